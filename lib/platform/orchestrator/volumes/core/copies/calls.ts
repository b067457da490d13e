// The calls that the leader must make to agents for a copy set (volumes replicated together), and how the answers change its record.
import type { api } from '../../../../../protocol/wire/index.js';
import { isHeard, type World } from '../../../engine/world.js';
import { agentName } from '../../../services/problems.js';
import { memberAt, presentMembers } from './members.js';
import {
  isConfirmed,
  switchOf,
  withCopy,
  type CopySet,
  type SetMember,
  type SnapshotId,
  type Switch,
} from './records.js';
import { compareSnapshots, isSealedCopy, usableSnapshot } from './reports.js';

export interface DueCall {
  readonly verb: 'CONVERT' | 'FLUSH' | 'FENCE' | 'PROMOTE' | 'DROP';
  readonly agentId: string;
  readonly epoch: number;
  readonly members: readonly SetMember[];
  /** The id of the conversion or switch that the call is for, so that a late answer does not count for the next one. */
  readonly changeId?: string;
  readonly to?: string;
  readonly snapshot?: SnapshotId | undefined;
}

/** Returns the calls to agents that the copy set needs now, except those to silent agents. */
export function dueCalls(world: World, set: CopySet): DueCall[] {
  const mayDrop = isConfirmed(world, set) || presentMembers(world, set.members).length === 0;
  const drops = set.copies
    .filter(({ end }) => end === 'retired' && mayDrop)
    .map(({ agentId, places, keepsFiles }): DueCall => ({
      verb: 'DROP',
      agentId,
      epoch: set.epoch,
      members: keepsFiles ? places.map((one) => memberAt(world, one, one)) : [],
    }));
  return [...changeCalls(world, set), ...drops].filter(({ agentId }) => isHeard(world.agent(agentId)));
}

function changeCalls(world: World, set: CopySet): DueCall[] {
  const { change, primary, epoch, members } = set;
  if (change === undefined || !isConfirmed(world, set)) return [];
  const common = { agentId: primary, epoch, members, changeId: change.id };
  if (change.kind === 'conversion')
    return change.phase === 'converting' ? [{ ...common, verb: 'CONVERT', members: change.members }] : [];
  if (change.abort !== undefined) return [];
  if (change.phase === 'flushing') return [{ ...common, verb: 'FLUSH', to: change.to! }];
  if (change.phase === 'fencing')
    return [{ ...common, verb: 'FENCE', agentId: change.to!, epoch: change.epoch }];
  return change.phase === 'promoting' ? [{ ...common, verb: 'PROMOTE', snapshot: change.snapshot }] : [];
}

/** Returns the copy set's next record after an agent has answered that the call is `done`. */
export function afterAnswer(
  world: World,
  set: CopySet,
  { verb, agentId, to }: DueCall,
  status: api.CopySetStatus | undefined,
  nowMs: number,
): CopySet {
  if (verb === 'DROP') return withCopy(set, agentId, { end: 'dropped' });
  if (verb === 'CONVERT' || verb === 'PROMOTE') return { ...set, change: { ...set.change!, phase: 'done' } };
  if (verb === 'FLUSH') {
    const sent = status?.copies.find((one) => one.agent_id === to)?.snapshot;
    return withSwitch(set, {
      phase: 'fencing',
      sinceMs: nowMs,
      lossMs: 0,
      ...(sent && { snapshot: snapshotId(sent) }),
    });
  }
  const [least, found] = [switchOf(set)!.snapshot, usableSnapshot(world, set, status)];
  if (found === undefined || (least !== undefined && compareSnapshots(found, least) < 0))
    return withSwitch(set, { abort: `the copy on agent ${agentName(world, agentId)} is incomplete` });
  const { lossMs = isSealedCopy(world, set, status) ? 0 : Math.max(1, found.age_ms) } = switchOf(set)!;
  return withSwitch(set, { phase: 'fenced', sinceMs: nowMs, lossMs, snapshot: snapshotId(found) });
}

/** Returns the copy set's next record after an agent has refused the call. Do not use it for a call that was lost on its way. */
export function afterRefusal(set: CopySet, { verb }: DueCall, message: string, nowMs: number): CopySet {
  const { change } = set;
  if (verb === 'DROP' || change === undefined) return set;
  if (change.kind === 'conversion') {
    if (change.isUndone) return set;
    const failure = { message, atMs: nowMs, members: change.members };
    return { ...set, failure, change: { ...change, members: set.members, isUndone: true } };
  }
  if (verb === 'PROMOTE') return withSwitch(set, { fault: message });
  const goesOn = verb === 'FLUSH' && change.kind === 'failover';
  return withSwitch(set, goesOn ? { phase: 'fencing', sinceMs: nowMs } : { abort: message });
}

export function snapshotId({ epoch, sequence }: SnapshotId): SnapshotId {
  return { epoch, sequence };
}

function withSwitch(set: CopySet, change: Partial<Switch>): CopySet {
  return { ...set, change: { ...switchOf(set)!, ...change } };
}
