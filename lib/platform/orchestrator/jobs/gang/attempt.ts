// Steps one attempt of a gang (a run whose tasks start together), from the commit of its tasks' records until they are deleted.
import type { Delivery, EngineStep, Write } from '../../engine/core.js';
import type { World } from '../../engine/world.js';
import { endOfDuration, attemptVerdict, withAttempt } from '../attempts.js';
import type { JobDraft } from '../draft.js';
import { hasOtherBuild, notePull } from '../pins.js';
import {
  taskKey,
  type TaskAttempt,
  type GangCause,
  type GangState,
  type GangPlaced,
  type RunRecord,
  type GangStopping,
} from '../records.js';
import {
  firstLoss,
  hasSucceeded,
  isPrepared,
  isStarting,
  slowStartCause,
  timeLimitCause,
  type RankObservation,
} from './causes.js';
import { releaseDeliveries } from './release.js';
import type { GangRun, GangMember } from './state.js';

/** The lists of a job's step to which an attempt appends its effects. */
export interface GangStepEffects {
  readonly writes: Write[];
  readonly kills: string[];
  readonly deliveries: Delivery[];
  readonly outcomes: NonNullable<EngineStep['outcomes']>[number][];
  readonly alarmsMs: (number | null)[];
}

export class GangAttempt {
  private readonly draft: JobDraft;
  private readonly world: World;
  private readonly effects: GangStepEffects;
  private run: GangRun;

  constructor(draft: JobDraft, world: World, effects: GangStepEffects, run: GangRun) {
    this.draft = draft;
    this.world = world;
    this.effects = effects;
    this.run = run;
  }

  /** Advances the attempt by one step. `stored` has the ranks' records in order of rank, and is not empty. */
  follow(stored: readonly GangMember[]): void {
    for (const member of stored) this.run = notePull(this.draft, this.world, this.run, member) as GangRun;
    const { gang } = this.run;
    const wasRunning = gang.phase === 'running';
    const state = this.advance(
      gang.phase === 'preparing' || gang.phase === 'running' || gang.phase === 'stopping'
        ? gang
        : { phase: 'preparing', attempt: gang.attempt, sinceMs: stored[0]!.atMs },
      stored,
    );
    if (state !== gang) this.update({ gang: state });
    const members = this.observe(stored, state).map((sight) => this.track(sight, state));
    const isOver = state.phase === 'stopping' && members.every(({ taskIds }) => taskIds.length === 0);
    for (const [i, member] of members.entries())
      if (isOver || member !== stored[i])
        this.effects.writes.push({ key: taskKey(this.draft.name, member), value: isOver ? null : member });
    if (isOver) this.conclude(state, members);
    else if (wasRunning && state.phase === 'running')
      this.effects.deliveries.push(...releaseDeliveries(this.world, this.draft.desired, members));
  }

  private advance(
    state: GangPlaced | GangStopping,
    members: readonly GangMember[],
  ): GangPlaced | GangStopping {
    if (state.phase === 'stopping') return state;
    const sights = this.observe(members, state);
    const next = { attempt: state.attempt, sinceMs: this.draft.nowMs };
    if (this.run.startedMs === null && sights.every(({ verdict }) => verdict?.kind !== 'never-launched'))
      this.update({ startedMs: members[0]!.atMs });
    const cause = this.findCause(state, sights);
    if (cause?.kind === 'failure' && cause.agentId !== undefined)
      this.effects.outcomes.push({ agentId: cause.agentId, ok: false });
    if (cause !== null) return { ...next, phase: 'stopping', cause, wasReleased: state.phase === 'running' };
    return state.phase === 'preparing' && sights.every(isPrepared) ? { ...next, phase: 'running' } : state;
  }

  private findCause({ phase, sinceMs }: GangPlaced, sights: readonly RankObservation[]): GangCause | null {
    const { world, run } = this;
    const { spec, desired, nowMs } = this.draft;
    const { until, version = desired.version } = sights[0]!.member;
    if (sights.every(hasSucceeded) || (until === 'rankZero' && hasSucceeded(sights[0]!)))
      return { kind: 'completion', message: 'rank 0 has succeeded' };
    if (run.stop !== null) return { kind: 'request', message: run.stop };
    const loss = firstLoss(world, sights, phase === 'running', spec.retries > 0) ?? timeLimitCause(sights);
    if (loss !== null) return loss;
    if (version !== desired.version && sights.some(isStarting))
      return { kind: 'interruption', message: 'the job was changed while its ranks were starting' };
    if (phase === 'preparing' && sights.some(({ member }) => hasOtherBuild(world, run, member)))
      return { kind: 'interruption', message: 'its ranks got different builds of the image' };
    const late = sights.filter((sight) => (phase === 'running' ? isStarting(sight) : !isPrepared(sight)));
    if (late.length === 0) return null;
    const limit = spec.gang?.startTimeLimit;
    if (limit === undefined) return { kind: 'interruption', message: 'the job is no longer a gang' };
    const limitMs = endOfDuration(world, sinceMs, limit * 1000, nowMs);
    if (nowMs >= limitMs) return slowStartCause(world, late, limit);
    this.effects.alarmsMs.push(limitMs);
    return null;
  }

  private observe(members: readonly GangMember[], state: GangPlaced | GangStopping): RankObservation[] {
    const { world, draft } = this;
    const run = { ...this.run, stop: this.run.stop ?? waiver(state) };
    return members.map((member) =>
      member.taskIds.length === 0
        ? { member, task: null, verdict: null }
        : {
            member,
            task: world.task(member.taskIds[0]!),
            verdict: attemptVerdict(world, member, draft.spec, run, draft.nowMs),
          },
    );
  }

  /** Returns the rank's record after this step, and kills its task if the attempt is stopping. */
  private track({ member, task, verdict }: RankObservation, state: GangPlaced | GangStopping): GangMember {
    if (verdict === null) return member;
    if (verdict.kind === 'never-launched') return { ...member, taskIds: [] };
    if (verdict.kind === 'ended') return this.end(member, verdict.attempt, state);
    const { lostMs, wakeAtMs } = verdict;
    this.effects.alarmsMs.push(wakeAtMs);
    if (state.phase === 'stopping' && !task!.killRequested) this.effects.kills.push(task!.id);
    const address = member.address ?? (state.phase === 'running' ? task!.address : null) ?? undefined;
    const launcherKey =
      member.launcherKey ?? (state.phase === 'running' ? task!.prepared?.launcher_key : undefined);
    const isSame =
      member.lostMs === lostMs && member.address === address && member.launcherKey === launcherKey;
    if (member.launched && isSame) return member;
    return {
      ...member,
      launched: true,
      lostMs,
      ...(address !== undefined && { address }),
      ...(launcherKey !== undefined && { launcherKey }),
    };
  }

  private end(member: GangMember, seen: TaskAttempt, state: GangPlaced | GangStopping): GangMember {
    const ended =
      state.phase === 'stopping' && seen.outcome !== 'succeeded' ? blame(seen, state.cause) : seen;
    if (ended.outcome === 'succeeded') this.effects.outcomes.push({ agentId: member.agentId, ok: true });
    if (ended.outcome === 'failed') this.draft.set({ lastFailure: { ...ended, run: this.run.number } });
    this.update({ attempts: withAttempt(this.run.attempts, ended) });
    return { ...member, taskIds: [], ended };
  }

  /** Closes the run, or queues it again, once no task of the attempt can still run. */
  private conclude({ attempt, cause, wasReleased }: GangStopping, members: readonly GangMember[]): void {
    const { draft, run } = this;
    const { retries = 0 } = run;
    const ranks = members.flatMap(({ ended }) => ended ?? []);
    const count = (outcome: TaskAttempt['outcome']): number =>
      ranks.filter((one) => one.outcome === outcome).length;
    const idle = { attempt, sinceMs: draft.nowMs, delaySeconds: 0, message: cause.message, ranks };
    const close = (outcome: 'succeeded' | 'failed' | 'stopped', message: string): void => {
      const gang: GangState = { ...idle, phase: 'ended', message };
      this.update({ gang, succeeded: count('succeeded'), failed: count('failed') });
      draft.close(run.number, outcome, message);
    };
    // With `until: rankZero`, go by rank 0 alone, since other ranks may fail when it exits and be reported before it.
    const { until, ended } = members[0]!;
    if (count('succeeded') === run.count || (until === 'rankZero' && ended?.outcome === 'succeeded'))
      return close('succeeded', '');
    if (cause.kind === 'failure' && retries >= draft.spec.retries) return close('failed', cause.message);
    if (run.stop !== null) return close('stopped', run.stop);
    if (cause.kind !== 'failure')
      return this.update({ gang: { ...idle, phase: 'queued', attempt: attempt + Number(wasReleased) } });
    draft.set({ retries: (draft.state.retries ?? 0) + 1 });
    this.update({
      retries: retries + 1,
      gang: { ...idle, phase: 'queued', attempt: attempt + 1, delaySeconds: draft.spec.retryDelay },
    });
  }

  private update(change: Partial<RunRecord>): void {
    this.run = this.draft.update(this.run.number, change) as GangRun;
  }
}

/**
 * Returns the stop's message if the attempt need not wait for unreachable ranks, and otherwise null. That holds for a stopping
 * attempt whose commands never started, or whose work is complete.
 */
function waiver(state: GangPlaced | GangStopping): string | null {
  if (state.phase !== 'stopping') return null;
  return state.wasReleased && state.cause.kind !== 'completion' ? null : state.cause.message;
}

/** Returns a rank's ended attempt as `failed` if that rank's failure stopped the gang, and otherwise as `stopped`. */
function blame(attempt: TaskAttempt, cause: GangCause): TaskAttempt {
  if (cause.kind !== 'failure') return { ...attempt, outcome: 'stopped', message: cause.message };
  return cause.rank === attempt.index
    ? { ...attempt, outcome: 'failed', message: cause.why }
    : { ...attempt, outcome: 'stopped', message: `stopped because rank ${cause.rank} failed` };
}
