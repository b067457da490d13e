import { TepuiError, type Logger, type TimerHandle } from '../../../base/index.js';
import { LeaderLease, type LeaderRenewal } from '../../../leases/index.js';
import { CALL_METHODS } from '../../../master/index.js';
import { asTepuiError } from '../../../net/index.js';
import { currentState, type Replica } from '../../../replica/index.js';
import { LEASE_GRANTS, LEASE_REQUESTS, type api } from '../../../wire/index.js';
import type { VolumeParts } from '../../volumes/agent-calls.js';
import { askReports, callCopies, unlessLate } from '../agent-calls.js';
import { commitSetWrites } from '../commit.js';
import { isConfirmed, setKey, setWrite, switchOf, type CopySet } from '../core/records.js';
import { peerOf } from '../plan.js';
import { setIndexOf } from '../set-index.js';
import { failoverWrites, leasedSet, maxLossMs } from './decisions.js';

const REVIEW_MS = 500;

/** What one leader remembers, until its term ends or the state is restored. */
interface Tenure {
  readonly key: string;
  readonly startedMs: number;
  readonly leases: Map<string, LeaderLease>;
}

/** Passes an agent's question `leases` to the leader, in the name of the agent that owns the stream. */
export function askForLeases(replica: Replica, agentId: string, question: Uint8Array): Promise<Uint8Array> {
  const body = LEASE_REQUESTS.encode({ ...LEASE_REQUESTS.decode(question), agent_id: agentId });
  return new Promise((resolve, reject) =>
    replica.callLeader(CALL_METHODS.leases, body, (reply) =>
      reply.ok ? resolve(reply.body) : reject(new TepuiError(reply.code, reply.message)),
    ),
  );
}

/** On the leader, it renews leases and fails over when they have run out. Without a set it has no timer. */
export class LeaseDriver {
  private readonly parts: VolumeParts;
  private readonly logger: Logger;
  private tenure: Tenure | undefined;
  /** It stays set during the review. */
  private timer: TimerHandle | null = null;
  private stopped = false;

  constructor(parts: VolumeParts, logger: Logger) {
    this.parts = parts;
    this.logger = logger;
  }

  /** Returns its stop. */
  start(): () => void {
    const { replica, view, timers } = this.parts;
    replica.handleCalls(CALL_METHODS.leases, (_from, question, reply) => {
      this.renewAll(question).then(
        (body) => reply({ ok: true, revision: 0, body }),
        (error: unknown) => {
          const { code, message } = asTepuiError(error);
          reply({ ok: false, code, message, unknown: false });
        },
      );
    });
    const wake = (): void => timers.soon(() => this.schedule());
    const stops = [setIndexOf(view).listen(wake), replica.listen({ leadership: wake })];
    wake();
    return () => {
      this.stopped = true;
      this.timer?.cancel();
      for (const stop of stops) stop();
    };
  }

  private currentTenure(): Tenure | undefined {
    const { replica, view, clock } = this.parts;
    const leadership = replica.leadership();
    if (this.stopped || leadership.kind !== 'leading') return (this.tenure = undefined);
    const key = `${leadership.term} ${view.world().historyStart}`;
    if (this.tenure?.key !== key) this.tenure = { key, startedMs: clock.monotonicMs(), leases: new Map() };
    return this.tenure;
  }

  private sets(): CopySet[] {
    return setIndexOf(this.parts.view).sets();
  }

  private async renewAll(question: Uint8Array): Promise<Uint8Array> {
    const { replica } = this.parts;
    const { agent_id: agentId, requests } = LEASE_REQUESTS.decode(question);
    const tenure = this.currentTenure();
    const hasQuorum = await new Promise<boolean>((resolve) => replica.verifyLeadership(resolve));
    if (tenure === undefined || !hasQuorum)
      throw new TepuiError('NO_LEADER', 'no quorum has confirmed the leader');
    await currentState(replica);
    const sets = new Map(this.sets().map((set) => [set.id, set]));
    const grants = await Promise.all(
      requests.map(async (request) => {
        const set = sets.get(request.set_id);
        // Nobody promotes a copy of a set that the masters do not have.
        if (set === undefined) return [{ set_id: request.set_id, version: 0, grantors: [] }];
        return this.renew(tenure, setKey(set), renewalOf(agentId, request)).catch(() => []);
      }),
    );
    return LEASE_GRANTS.encode({ grants: grants.flat() });
  }

  /** Empty for a refusal. */
  private async renew(tenure: Tenure, key: string, request: LeaderRenewal): Promise<api.LeaseGrant[]> {
    const { replica, view, clock } = this.parts;
    const world = view.world();
    const set = world.record<CopySet>(key)?.value;
    if (set?.primary !== request.agentId || !isConfirmed(world, set) || this.currentTenure() !== tenure)
      return [];
    const lease = leaseIn(tenure, set);
    const leased = leasedSet(world, set, replica.machine.revision);
    for (const agentId of lease.awaitedCopies(leased, request)) void this.hear(lease, set, agentId);
    const step = lease.renew(leased, request, clock.monotonicMs());
    if (step.kind === 'refuse') return [];
    if (step.kind === 'grant')
      return [
        {
          set_id: set.id,
          version: step.terms.version,
          grantors: step.terms.grantors.map((id) => peerOf(world, id)),
        },
      ];
    await commitSetWrites(this.parts, [setWrite({ ...set, lease: step.record })]);
    return this.renew(tenure, key, request);
  }

  /** The operator answers for an agent that was removed. */
  private async hear(lease: LeaderLease, set: CopySet, agentId: string): Promise<void> {
    const isRemoved = this.parts.view.world().agent(agentId) === null;
    const sets = isRemoved
      ? []
      : (await unlessLate(this.parts, callCopies(this.parts, agentId, { verb: 'STATUS' })))?.sets;
    const status = sets?.find(({ id }) => id === set.id);
    if (sets !== undefined)
      lease.heard(agentId, { epoch: status?.epoch ?? 0, isPrimary: status?.primary ?? false });
  }

  private schedule(): void {
    if (this.timer !== null || this.sets().length === 0 || this.currentTenure() === undefined) return;
    this.timer = this.parts.timers.after(REVIEW_MS, () => {
      void this.review().finally(() => {
        this.timer = null;
        this.schedule();
      });
    });
  }

  private async review(): Promise<void> {
    const { replica, view, clock } = this.parts;
    const tenure = this.currentTenure();
    if (tenure === undefined) return;
    const sets = this.sets();
    const ids = new Set(sets.map(({ id }) => id));
    for (const id of tenure.leases.keys()) if (!ids.has(id)) tenure.leases.delete(id);
    const doubtful = sets.filter((set) => {
      if (set.declined !== undefined || switchOf(set)?.awaitsLease === true) return true;
      return (
        !leaseIn(tenure, set).isOutstanding(clock.monotonicMs()) && maxLossMs(view.world(), set) !== null
      );
    });
    const askedMs = clock.monotonicMs();
    const reportsOn = await askReports(this.parts, doubtful);
    for (const set of doubtful) {
      if (this.currentTenure() !== tenure || view.world().record(setKey(set))?.value !== set) continue;
      const now = {
        revision: replica.machine.revision,
        monotonicMs: askedMs,
        wallMs: clock.wallMs(),
      };
      try {
        await commitSetWrites(
          this.parts,
          failoverWrites(view.world(), set, leaseIn(tenure, set), reportsOn(set), now),
        );
        const next = view.world().record<CopySet>(setKey(set))?.value;
        if (next?.change?.kind === 'failover' && set.change?.kind !== 'failover')
          this.logger.warn(
            { name: set.home, from: set.primary, to: next.change.to },
            "a volume's lease has run out, so it fails over",
          );
      } catch (error) {
        const { code, message } = asTepuiError(error);
        if (code !== 'BAD_VERSION')
          this.logger.warn({ name: set.home, why: message }, 'an automatic failover is delayed');
      }
    }
  }
}

function leaseIn({ leases, startedMs }: Tenure, { id }: CopySet): LeaderLease {
  if (!leases.has(id)) leases.set(id, new LeaderLease(startedMs));
  return leases.get(id)!;
}

function renewalOf(agentId: string, { epoch, version, grantors, lags }: api.LeaseRequest): LeaderRenewal {
  const lagsMs = Object.fromEntries(lags.map((one) => [one.agent_id, one.lag_ms]));
  return { agentId, epoch, terms: { version, grantors }, lagsMs };
}
