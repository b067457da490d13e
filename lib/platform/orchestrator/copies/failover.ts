// Handles a user's request for a failover. With `host_is_off` it promotes a copy without the primary. Otherwise the primary must
// answer, and the request becomes a planned move.
import { randomUUID } from 'node:crypto';
import type { Access } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import type { Caller } from '../../../protocol/net/index.js';
import { currentState } from '../../../consensus/replica/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { ApplyContext } from '../api/apply.js';
import { commitWrites } from '../api/commit.js';
import type { Write } from '../engine/core.js';
import type { World } from '../engine/world.js';
import { agentName } from '../services/problems.js';
import type { VolumeParts } from '../volumes/agent-calls.js';
import { checkNotRestoring, moveStatus } from '../volumes/move-handlers.js';
import { findVolumes } from '../volumes/named-handlers.js';
import { lastMoveOf, slotOf, volumesOf } from '../compat/stored-volumes.js';
import { askReports } from './agent-calls.js';
import { snapshotId } from '../volumes/core/copies/calls.js';
import { presentMembers } from '../volumes/core/copies/members.js';
import { copySetOf, liveCopies, switchOf, type CopySet } from '../volumes/core/copies/records.js';
import { bestCopy, compareSnapshots, type Reports } from '../volumes/core/copies/reports.js';
import { beginFailover } from '../volumes/core/copies/switches.js';
import { checkMayChange, plannedMoveWrites } from './planned-move.js';
import { copyView, volumeNamesIn } from './view.js';

const LONGEST_ID = 64;

export async function failOverVolume(
  parts: VolumeParts,
  given: api.FailoverRequest,
  caller: Caller,
): Promise<api.FailoverReply> {
  const { replica, view } = parts;
  if (given.id.length > LONGEST_ID)
    throw new TepuiError('INVALID_ARGUMENT', `id must have at most ${LONGEST_ID} characters`);
  const request = { ...given, id: given.id || randomUUID() };
  await currentState(replica);
  const asked = findSet(view.world(), caller.access, request.name);
  const [{ holder }] = findVolumes(view.world(), caller.access, request.name);
  const reports = (await askReports(parts, [asked]))(asked);
  let plan: api.FailoverPlan | undefined;
  const writesOf = (situation: ApplyContext): Write[] => {
    const { world, access } = situation;
    if (lastMoveOf(world, holder)?.id === request.id) return [];
    const set = findSet(world, access, request.name);
    if (set.id !== asked.id || set.epoch !== asked.epoch) throw changedMeanwhile(request.name);
    plan = planFailover(world, set, reports, request);
    return request.dry_run ? [] : failoverWrites(situation, set, plan, request);
  };
  await commitWrites(parts, caller, writesOf, { dryRun: request.dry_run });
  await currentState(replica);
  const move = lastMoveOf(view.world(), holder);
  return {
    ...(plan && { plan }),
    ...(move?.id === request.id && { move: moveStatus(view.world(), holder.name, move) }),
  };
}

function changedMeanwhile(name: string): TepuiError {
  return new TepuiError(
    'VOLUME_IN_USE',
    `the copies of ${name} have changed meanwhile; see \`tepui volumes show ${name}\`, and try again`,
  );
}

function findSet(world: World, access: Access, name: string): CopySet {
  const [{ holder, role }] = findVolumes(world, access, name);
  access.check('service.write', { role, name: holder.name });
  const set = copySetOf(world, slotOf(world, holder));
  if (set === null)
    throw new TepuiError(
      'INVALID_ARGUMENT',
      `the volume ${name} has no copies; use \`tepui volumes move\` if its agent works, or else \`tepui backups restore\``,
    );
  checkMayChange(world, access, set);
  return set;
}

export function planFailover(
  world: World,
  set: CopySet,
  reports: Reports,
  request: api.FailoverRequest,
): api.FailoverPlan {
  const { name, to_agent_id: to, snapshot: shown } = request;
  for (const volume of presentMembers(world, set.members).flatMap((member) => volumesOf(world, member)))
    checkNotRestoring(volume.name, volume.lastMove);
  const change = switchOf(set);
  const isStuck = change?.phase === 'promoting' && (change.fault !== undefined || !reports.has(set.primary));
  if (change?.kind === 'failover' && !isStuck)
    throw new TepuiError(
      'VOLUME_IN_USE',
      `a failover of ${name} is under way; see \`tepui volumes show ${name}\``,
    );
  const best = bestCopy(world, set, reports, to || undefined);
  if (best === undefined) {
    const states = liveCopies(set)
      .map((copy) => copyView(world, set, copy, reports))
      .map(
        ({ agent_name: agent, state, fault }) => `the copy on ${agent} is ${state}${fault && ` (${fault})`}`,
      );
    const remedy = reports.has(set.primary)
      ? "The original's agent answers, so wait for a copy"
      : `Start or repair the agent of the original or of a copy. Failing that, run \`tepui backups restore ${name}\`, which loses the writes since the backup`;
    throw new TepuiError(
      'INVALID_ARGUMENT',
      `${name} has no usable copy${to && ' on that agent'}: ${states.join('; ') || 'none was made'}. ${remedy}`,
    );
  }
  if (shown !== undefined && compareSnapshots(best.snapshot, shown) < 0) throw changedMeanwhile(name);
  return {
    volumes: volumeNamesIn(world, set),
    from_agent_name: agentName(world, set.primary) || set.primary,
    to_agent_id: best.agentId,
    to_agent_name: agentName(world, best.agentId),
    is_silent: !reports.has(set.primary),
    snapshot: best.snapshot,
  };
}

export function failoverWrites(
  situation: ApplyContext,
  set: CopySet,
  plan: api.FailoverPlan,
  request: api.FailoverRequest,
): Write[] {
  const { world, nowMs } = situation;
  const order = { id: request.id, to: plan.to_agent_id, nowMs };
  if (request.host_is_off)
    return beginFailover(world, set, { ...order, snapshot: snapshotId(plan.snapshot!) });
  if (plan.is_silent)
    throw new TepuiError(
      'VOLUME_IN_USE',
      `agent ${plan.from_agent_name} does not answer, and its tasks may still write to ${request.name}; make sure that its host is off, and add --host-is-off`,
    );
  return plannedMoveWrites(situation, set, order);
}
