import { setTimeout as pause } from 'node:timers/promises';
import { RENEW_MS, asksToUnseal, grantEndMs } from '../../../workloads/leases/index.js';
import { LEASE_GRANTS, LEASE_REQUESTS, type api } from '../../../protocol/wire/index.js';
import type { LocalCopySet } from '../copies/copy-set.js';
import type { SpawnOrder } from '../../tasks/supervisor/port.js';
import { markOf } from '../../tasks/isolation/containers.js';
import type { Container, Isolator } from '../../tasks/isolation/types.js';
import { identityOf } from '../../common/platform/index.js';
import type { Questions } from '../../common/questions.js';
import { LeaseEnforcer } from '../../tasks/supervisor/lease-enforcer.js';
import {
  LeaseFiles,
  hostClockMs,
  isInForce,
  type HeldLease,
  type LeaseUser,
} from '../../tasks/supervisor/lease-files.js';
import { GuardProcess, type GuardHost } from './guard-process.js';

const ANSWER_MS = 2 * RENEW_MS;
const LOOK_MS = 100;

export interface LeasesOptions extends GuardHost {
  readonly sets: () => readonly LocalCopySet[];
  readonly usersOf: (set: LocalCopySet) => readonly Container[];
  readonly cgroupOf: (container: Container) => string | undefined;
  readonly questions: Pick<Questions, 'ask'>;
}

type Renewed = Pick<HeldLease, 'leaderUntilMs' | 'copiedMs'>;

/** Asks the leader to renew the write leases of this agent's replicated volumes, and makes their tasks wait for a lease. */
export class AgentLeases implements Isolator {
  private readonly options: LeasesOptions;
  private readonly files: LeaseFiles;
  private readonly enforcer: LeaseEnforcer;
  private readonly guard: GuardProcess;
  /** By copy set id, when the leader's last grant runs out, and up to what time each copy has the writes. */
  private renewed: Map<string, Renewed>;
  private published: string;
  private readonly waiting: Set<Container> = new Set();
  private stream: AbortController | undefined;
  private askedMs: number = -Infinity;
  private isAsking: boolean = false;
  private fault: string = '';

  constructor(options: LeasesOptions) {
    this.options = options;
    this.files = new LeaseFiles(options.directory.root, options.platform.bootId);
    this.enforcer = new LeaseEnforcer(this.files, options.platform, options.logger);
    this.guard = new GuardProcess(this.files, options);
    const held = this.files.readHeld();
    this.renewed = new Map(held.map((lease) => [lease.id, lease]));
    this.published = JSON.stringify(held);
  }

  connected(): void {
    this.disconnected();
    this.stream = new AbortController();
    this.askedMs = -Infinity;
  }

  disconnected(): void {
    this.stream?.abort();
    this.stream = undefined;
  }

  /** Kills the lease guard. Call it only when no task runs. */
  stopGuard(): void {
    this.guard.stop();
  }

  /**
   * Enforces and renews the leases. Call it at least every `ENFORCE_MS` while the agent has a set, once all volumes'
   * users are known.
   */
  tick(): void {
    try {
      const leases = this.held();
      this.enforcer.enforce(leases);
      // Write the leases to their file before renewing. A request claims that its terms are in force, so the lease
      // guard must have them first.
      this.publish(leases);
      if (!this.isAsking && hostClockMs() - this.askedMs >= RENEW_MS) void this.renew();
      if (leases.length > 0) this.guard.ensure();
    } catch (error) {
      this.warn(error);
    }
  }

  prepare(container: Container, order: SpawnOrder, signal: AbortSignal): SpawnOrder | Promise<SpawnOrder> {
    return this.guardedSets().length === 0 ? order : this.untilLeased(container, signal).then(() => order);
  }

  restart(container: Container, order: SpawnOrder, signal: AbortSignal): SpawnOrder | Promise<SpawnOrder> {
    return this.prepare(container, order, signal);
  }

  isProgressing(container: Container): boolean {
    return this.waiting.has(container);
  }

  close(): void {
    this.disconnected();
  }

  private async untilLeased(container: Container, signal: AbortSignal): Promise<void> {
    this.waiting.add(container);
    try {
      for (;;) {
        const sets = this.guardedSets().filter((set) => this.options.usersOf(set).includes(container));
        for (const set of sets) set.checkPrimary();
        if (sets.every((set) => !set.isSealed && isInForce(this.leaseOf(set), this.files.readGuard()))) break;
        await pause(LOOK_MS, undefined, { signal });
      }
    } finally {
      this.waiting.delete(container);
    }
    this.publish(this.held());
  }

  private leasedSets(): LocalCopySet[] {
    return this.options.sets().filter(({ state }) => state.live !== null && state.lease !== undefined);
  }

  private guardedSets(): LocalCopySet[] {
    return [...this.leasedSets(), ...this.options.sets().filter(({ isSealed }) => isSealed)];
  }

  private held(): HeldLease[] {
    return this.leasedSets().map((set) => this.leaseOf(set));
  }

  private leaseOf(set: LocalCopySet): HeldLease {
    const { plan, liveEpoch: epoch, lease } = set.state;
    const { leaderUntilMs = 0, copiedMs = {} } = this.renewed.get(plan.id) ?? {};
    const peers = lease?.grantors ?? [];
    const users = this.options
      .usersOf(set)
      .filter((one) => !this.waiting.has(one))
      .map((one) => this.describe(one));
    return { id: plan.id, epoch, terms: set.terms, peers, leaderUntilMs, copiedMs, users };
  }

  private describe(container: Container): LeaseUser {
    const leader = container.pid === null ? undefined : identityOf(this.options.platform, container.pid);
    return {
      ...(leader && { leader }),
      leaderIsOurs: false,
      mark: markOf(container),
      cgroup: this.options.cgroupOf(container),
    };
  }

  private publish(leases: readonly HeldLease[]): void {
    const text = JSON.stringify(leases);
    if (text !== this.published) this.files.writeHeld(leases);
    this.published = text;
  }

  /**
   * Asks the leader to renew all leases. Requests must not overlap, or older terms could replace newer ones. Never
   * rejects.
   */
  private async renew(): Promise<void> {
    const sets = this.options.sets().filter(({ isPrimary }) => isPrimary);
    const sentMs = (this.askedMs = hostClockMs());
    this.renewed = new Map(sets.map((set) => [set.state.plan.id, this.withProgress(set, sentMs)]));
    if (sets.length === 0 || this.stream === undefined) return;
    const requests = sets.map((set) => ({
      ...leaseRequest(this.leaseOf(set), sentMs),
      ...(asksToUnseal(set.shutdown) && { lags: [] }),
    }));
    this.isAsking = true;
    const grants = await this.ask(requests, this.stream.signal).catch(() => []);
    this.isAsking = false;
    for (const [i, set] of sets.entries()) {
      const { set_id: id, epoch } = requests[i]!;
      const grant = grants.find((one) => one.set_id === id);
      if (grant === undefined || !set.isPrimary || set.state.epoch !== epoch) continue;
      this.renewed.set(id, { ...this.renewed.get(id)!, leaderUntilMs: grantEndMs(sentMs) });
      try {
        set.saveLease(grant.grantors.length === 0 ? undefined : grant);
      } catch (error) {
        // The old terms stay valid until a request names the new ones.
        this.warn(error);
      }
    }
  }

  private async ask(requests: api.LeaseRequest[], stream: AbortSignal): Promise<readonly api.LeaseGrant[]> {
    const own = new AbortController();
    const timer = setTimeout(() => own.abort(), ANSWER_MS);
    stream.addEventListener('abort', () => own.abort(), { signal: own.signal });
    try {
      const question = {
        kind: 'leases',
        requests: LEASE_REQUESTS.encode({ agent_id: '', requests }),
      } as const;
      const { leases = new Uint8Array(0) } = await this.options.questions.ask(question, own.signal);
      return LEASE_GRANTS.decode(leases).grants;
    } finally {
      clearTimeout(timer);
      own.abort();
    }
  }

  /**
   * Returns a copy set's leader grant, and up to what time each copy has its writes. A time from an earlier agent
   * process stays until that copy acknowledges a snapshot.
   */
  private withProgress(set: LocalCopySet, nowMs: number): Renewed {
    const { leaderUntilMs, copiedMs } = this.leaseOf(set);
    const acknowledged = set
      .status()
      .copies.flatMap(({ agent_id, snapshot }) =>
        snapshot ? [[agent_id, nowMs - snapshot.age_ms] as const] : [],
      );
    return { leaderUntilMs, copiedMs: { ...copiedMs, ...Object.fromEntries(acknowledged) } };
  }

  private warn(error: unknown): void {
    if (String(error) !== this.fault)
      this.options.logger.error({ error: String(error) }, 'cannot keep the leases of volumes');
    this.fault = String(error);
  }
}

function leaseRequest({ id, epoch, terms, copiedMs }: HeldLease, nowMs: number): api.LeaseRequest {
  const lags = Object.entries(copiedMs).map(([agent_id, atMs]) => ({ agent_id, lag_ms: nowMs - atMs }));
  return { set_id: id, epoch, version: terms.version, grantors: [...terms.grantors], lags };
}
