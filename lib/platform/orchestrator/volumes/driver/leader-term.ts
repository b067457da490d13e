import { TepuiError, type AgentId, type ErrorCode } from '../../../../base/primitives/index.js';
import { LeaderLease } from '../../../../workloads/leases/index.js';
import { asTepuiError } from '../../../../protocol/net/index.js';
import { commit } from '../../../../consensus/replica/index.js';
import type { RecordWrite } from '../../../../consensus/state/index.js';
import { Repositories } from '../backups/repositories.js';
import type { Write } from '../../engine/core.js';
import { NAMESPACE, encodeRecord } from '../../engine/records.js';
import type { ReleaseRecord } from '../../services/records.js';
import type { VolumeParts } from '../agent-calls.js';
import type { CopySet } from '../core/copies/records.js';
import { assertInvariants } from '../core/invariants.js';
import type { FillingMove, VolumeMove } from '../core/move-records.js';
import { needsFiles } from '../core/work.js';
import { volumesOn, type KnownVolume } from '../inventory.js';
import { lastMoveOf, moveWrite } from '../../compat/stored-volumes.js';

export const PASSING: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'AGENT_UNREACHABLE',
  'DEADLINE',
  'OVERLOADED',
  'NO_LEADER',
  'OUTCOME_UNKNOWN',
  'VOLUME_IN_USE',
]);

export interface DriverParts extends VolumeParts {
  readonly repositories: Pick<Repositories, 'access'>;
}

/** The volume driver's state for one term as the leader. Its writes carry the term, so they are refused in any other. */
export class LeaderTerm {
  readonly parts: DriverParts;
  private readonly term: number;
  private readonly isStopped: () => boolean;
  private leases: { history: number; startedMs: number; bySet: Map<string, LeaderLease> } | undefined;

  constructor(parts: DriverParts, isStopped: () => boolean) {
    this.parts = parts;
    this.term = parts.replica.leadership().term;
    this.isStopped = isStopped;
  }

  leads(): boolean {
    const { kind, term } = this.parts.replica.leadership();
    return kind === 'leading' && term === this.term && !this.isStopped();
  }

  /** Returns the leader's view of the lease under which a copy set's primary may write. A restore of the state resets all leases. */
  leaseOf({ id }: CopySet): LeaderLease {
    const history = this.parts.view.world().historyStart;
    if (this.leases?.history !== history)
      this.leases = { history, startedMs: this.parts.clock.monotonicMs(), bySet: new Map() };
    const { bySet, startedMs } = this.leases;
    return bySet.get(id) ?? bySet.set(id, new LeaderLease(startedMs)).get(id)!;
  }

  keepLeases(sets: readonly CopySet[]): void {
    const bySet = new Map(sets.map((set) => [set.id, this.leaseOf(set)]));
    if (this.leases !== undefined) this.leases.bySet = bySet;
  }

  /** Commits writes that were planned in this turn of the event loop. Fails with BAD_VERSION if one of the records changes first. */
  async write(writes: readonly Write[]): Promise<void> {
    const world = this.parts.view.world();
    assertInvariants(world, writes);
    const encoded = writes.map(({ key, value }) => {
      const expectedVersion = world.record(key)?.version ?? 0;
      return { namespace: NAMESPACE, key, expectedVersion, value: value && encodeRecord(value) };
    });
    await this.commit(encoded);
  }

  async commit(writes: readonly RecordWrite[]): Promise<void> {
    const { parts, term } = this;
    if (writes.length > 0) await commit(parts.replica, { kind: 'records-write', term, writes });
  }

  /** Returns the move's current record, or null if this leader should stop filling its target, as when it was given up. */
  current<Kind extends FillingMove>(name: string, { id, kind, ordinal, target }: Kind): Kind | null {
    const world = this.parts.view.world();
    const move = lastMoveOf(world, { name, ordinal });
    if (move?.id !== id || move.kind !== kind || move.target?.reservation !== target!.reservation)
      return null;
    return this.leads() && needsFiles(world, name, move) ? (move as Kind) : null;
  }

  async update<Kind extends FillingMove>(
    name: string,
    own: Kind,
    next: (move: Kind) => VolumeMove,
  ): Promise<void> {
    for (let move = this.current(name, own); move !== null; move = this.current(name, own)) {
      if (JSON.stringify(next(move)) === JSON.stringify(move)) return;
      try {
        return await this.write([moveWrite(name, next(move))]);
      } catch (error) {
        if (asTepuiError(error).code !== 'BAD_VERSION') throw error;
      }
    }
  }

  pause(durationMs: number): Promise<void> {
    return new Promise((resolve) => this.parts.timers.after(durationMs, resolve));
  }
}

export function volumeIn(
  { replica }: VolumeParts,
  { agentId, reservation }: ReleaseRecord,
  path: string,
): KnownVolume {
  const agent = replica.stateMachine.agents.get(agentId as AgentId);
  const found = agent && volumesOn(agent).find((one) => one.reservation === reservation && one.path === path);
  if (!found)
    throw new TepuiError('UNKNOWN_VOLUME', `agent ${agentId} has no volume ${path} of the instance`);
  return found;
}
