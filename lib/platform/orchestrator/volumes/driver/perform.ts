import type { AgentId, Logger } from '../../../../base/primitives/index.js';
import { asTepuiError } from '../../../../protocol/net/index.js';
import { commit, currentState } from '../../../../consensus/replica/index.js';
import { destroyVolumes, toMesos, unreserve } from '../../../../base/resources/index.js';
import { callCopies } from '../../copies/agent-calls.js';
import { setPlan } from '../../copies/plan.js';
import { agentName } from '../../services/problems.js';
import type { ReleaseRecord } from '../../services/records.js';
import { askEach, callVolumes } from '../agent-calls.js';
import { afterAnswer, afterRefusal, type DueCall } from '../core/copies/calls.js';
import { setWrite } from '../core/copies/records.js';
import { holdingOf } from '../core/reservations.js';
import { dueWork, type VolumeWork } from '../core/work.js';
import { volumesOn } from '../inventory.js';
import { releaseWrite } from '../../compat/stored-volumes.js';
import { RestoreRun } from './restore.js';
import { PASSING, LeaderTerm } from './leader-term.js';
import { MoveCopy } from './transfer.js';

const REPEAT_MS = 100;

interface Job {
  readonly leaderTerm: LeaderTerm;
  readonly logger: Logger;
  readonly name: string;
  readonly key: string;
}

export function performWork(job: Job, work: VolumeWork): Promise<void> {
  if (work.kind === 'transfer') return new MoveCopy(job.leaderTerm, job.name, work.move).run();
  if (work.kind === 'restore') return new RestoreRun(job.leaderTerm, job.name, work.move).run();
  if (work.kind === 'call') return callAgent(job, work.call);
  return work.kind === 'inspect' ? inspect(job, work.release) : discard(job, work.release);
}

function stillDue({ leaderTerm, name, key }: Job): VolumeWork | undefined {
  return leaderTerm.leads() ? dueWork(leaderTerm.parts.view.world(), name).get(key) : undefined;
}

async function callAgent(job: Job, call: DueCall): Promise<void> {
  const { leaderTerm, logger, name } = job;
  const { replica, view, clock } = leaderTerm.parts;
  const { verb, agentId, epoch, members, to = '', snapshot } = call;
  for (; ; await leaderTerm.pause(REPEAT_MS)) {
    // Read the current state first, since a leader that was replaced must not act on an old record.
    await currentState(replica);
    const before = stillDue(job);
    if (before?.kind !== 'call') return;
    const primary = verb === 'DROP' && members.length > 0 ? agentId : before.set.primary;
    const answer = await callCopies(leaderTerm.parts, agentId, {
      verb,
      set: setPlan(replica.stateMachine, view.world(), { ...before.set, primary, epoch, members }, agentId),
      to_agent_id: to,
      ...(snapshot && { snapshot: { ...snapshot, age_ms: 0, age_is_estimate: false } }),
    }).catch(asTepuiError);
    const [due, world, nowMs] = [stillDue(job), view.world(), clock.wallMs()];
    if (due?.kind !== 'call') return;
    if (answer instanceof Error) {
      logger.warn({ set: due.set.id, name, why: answer.message }, "work on a volume's copies failed");
      const next = afterRefusal(
        due.set,
        call,
        `agent ${agentName(world, agentId)}: ${answer.message}`,
        nowMs,
      );
      const isSame = PASSING.has(answer.code) || JSON.stringify(next) === JSON.stringify(due.set);
      return leaderTerm.write(isSame ? [] : [setWrite(next)]);
    }
    if (answer.done)
      return leaderTerm.write([setWrite(afterAnswer(world, due.set, call, answer.sets[0], nowMs))]);
  }
}

/** Checks the volumes that an abandoned move has left. They are deleted if empty and unused, and kept if they have files. */
async function inspect(job: Job, release: ReleaseRecord): Promise<void> {
  const { parts } = job.leaderTerm;
  const agent = parts.replica.stateMachine.agents.get(release.agentId as AgentId)!;
  const own = volumesOn(agent).flatMap(({ name, reservation }) =>
    reservation === release.reservation ? name : [],
  );
  const areEmpty = async (exact: boolean): Promise<boolean> => {
    const all = await askEach(own, (volume) => callVolumes(parts, agent, { verb: 'INSPECT', volume, exact }));
    return all.every(({ empty }) => empty);
  };
  const hasFiles = !(await areEmpty(true));
  // Leave the hold while the volumes are in use, since a task or the copying may still write.
  if (!hasFiles && !(await areEmpty(false))) return;
  const due = stillDue(job);
  if (due?.kind !== 'inspect' || due.release !== release) return;
  await job.leaderTerm.write([releaseWrite(job.name, release, hasFiles ? 'kept' : undefined)]);
  if (hasFiles)
    job.logger.warn({ ...release }, 'the volumes that a move or a restore has left have files, and are kept');
}

/**
 * Destroys the volumes of a released reservation, or unreserves it once it has none. It first confirms through a quorum that the
 * release is still due, since the command carries no term.
 */
async function discard(job: Job, release: ReleaseRecord): Promise<void> {
  const { replica, view } = job.leaderTerm.parts;
  await currentState(replica);
  if (stillDue(job)?.kind !== 'discard') return;
  const { all, volumes } = holdingOf(view.world(), release);
  const conversions = [volumes.length > 0 ? destroyVolumes(toMesos(volumes)) : unreserve(toMesos(all))];
  await commit(replica, { kind: 'agent-convert', agentId: release.agentId as AgentId, conversions });
}
