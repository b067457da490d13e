import { AssertionError } from 'node:assert';
import { TepuiError, type Logger, type TimerHandle } from '../../../../base/primitives/index.js';
import { CALL_METHODS } from '../../../../cluster/master/index.js';
import { drainHoldWrites } from '../../../../cluster/master/maintenance/index.js';
import { asTepuiError } from '../../../../protocol/net/index.js';
import { askReports } from '../../copies/agent-calls.js';
import { setIndexOf } from '../../copies/set-index.js';
import type { Write } from '../../engine/core.js';
import { splitOwner, type Owner } from '../../engine/records.js';
import { failoverWrites, isLeaseInDoubt } from '../core/copies/leases.js';
import { setKey, type CopySet } from '../core/copies/records.js';
import { afterReports, type Reports } from '../core/copies/reports.js';
import { holdsDrain } from '../core/copies/drains.js';
import { dueWork, type VolumeWork } from '../core/work.js';
import { volumeOwner } from '../../compat/stored-volumes.js';
import { performWork } from './perform.js';
import { renewLeases } from './renewals.js';
import { LeaderTerm, type DriverParts } from './leader-term.js';

const POLL_MS = 2_000;
const LEASE_POLL_MS = 500;
/**
 * How many work items of each kind may run at once, so that they do not crowd out clients or consensus. Restores have no limit,
 * since one may wait for the others; each agent queues its own downloads.
 */
const MOST_AT_ONCE = { transfer: 8, inspect: 8, discard: 8, call: 32, restore: Infinity } as const;

/** Runs on the leader: makes the calls to agents that volumes' records need, and records their reports. It has no timer while idle. */
export class VolumeDriver {
  private readonly parts: DriverParts;
  private readonly logger: Logger;
  private readonly running: Map<string, VolumeWork['kind']> = new Map();
  /** The services and shared volumes that had work at their last review. The next poll reviews them again. */
  private readonly again: Set<Owner> = new Set();
  /** The timer of each poll, by its interval. An entry stays until its poll has ended. */
  private readonly timers: Map<number, TimerHandle> = new Map();
  private last: LeaderTerm | null = null;
  private isWritingHolds = false;
  private stopped = false;

  constructor(parts: DriverParts, logger: Logger) {
    this.parts = parts;
    this.logger = logger;
  }

  /** Starts the driver, and returns the function that stops it. */
  start(): () => void {
    const { replica, view, timers } = this.parts;
    replica.handleCalls(CALL_METHODS.leases, (_from, question, reply) => {
      const answer = (body: Uint8Array | TepuiError): void =>
        body instanceof Error
          ? reply({ ok: false, code: body.code, message: body.message, unknown: false })
          : reply({ ok: true, revision: 0, body });
      void renewLeases(this.leaderTerm(), question).catch(asTepuiError).then(answer);
    });
    const begin = (): void => {
      if (this.leaderTerm() !== null) this.review(view.world().owners());
      this.reviewSets();
    };
    const stops = [
      view.listen((owners) => this.review(owners)),
      setIndexOf(view).listen(() => this.reviewSets()),
      replica.listen({ leadership: () => timers.soon(begin) }),
    ];
    timers.soon(begin);
    return () => {
      this.stopped = true;
      for (const timer of this.timers.values()) timer.cancel();
      for (const stop of stops) stop();
    };
  }

  private leaderTerm(): LeaderTerm | null {
    if (this.stopped || this.parts.replica.leadership().kind !== 'leading') return null;
    return this.last?.leads() ? this.last : (this.last = new LeaderTerm(this.parts, () => this.stopped));
  }

  private review(owners: Iterable<Owner>): void {
    const leaderTerm = this.leaderTerm();
    if (leaderTerm === null) return;
    for (const owner of owners) {
      const { kind, name } = splitOwner(owner);
      for (const [key, work] of kind === 'service' ? dueWork(this.parts.view.world(), name) : []) {
        this.again.add(owner);
        const alike = [...this.running.values()].filter((one) => one === work.kind);
        if (this.running.has(key) || alike.length >= MOST_AT_ONCE[work.kind]) continue;
        this.running.set(key, work.kind);
        void performWork({ leaderTerm, logger: this.logger, name, key }, work)
          .catch((error: unknown) => this.warn(name, error))
          .finally(() => this.running.delete(key));
      }
    }
    if (this.again.size > 0) this.pollAfter(POLL_MS, () => this.pollReports());
  }

  private reviewSets(): void {
    const leaderTerm = this.leaderTerm();
    if (leaderTerm === null) return;
    const [world, sets] = [this.parts.view.world(), setIndexOf(this.parts.view).sets()];
    leaderTerm.keepLeases(sets);
    this.review(new Set(sets.map(({ home }) => volumeOwner(home))));
    const held = sets.flatMap((set) => (holdsDrain(world, set) ? set.primary : []));
    const holds = drainHoldWrites(this.parts.replica.stateMachine, new Set(held));
    if (sets.length + holds.length > 0) this.pollAfter(POLL_MS, () => this.pollReports());
    if (sets.length > 0) this.pollAfter(LEASE_POLL_MS, () => this.pollLeases());
    if (this.isWritingHolds || holds.length === 0) return;
    this.isWritingHolds = true;
    void Promise.allSettled([leaderTerm.commit(holds)]).then(() => (this.isWritingHolds = false));
  }

  private pollAfter(delayMs: number, poll: () => Promise<void>): void {
    if (this.timers.has(delayMs)) return;
    const timer = this.parts.timers.after(delayMs, () => void poll());
    this.timers.set(delayMs, timer);
  }

  private async pollReports(): Promise<void> {
    const { view, clock } = this.parts;
    await this.decide(setIndexOf(view).sets(), (set, reports) =>
      afterReports(view.world(), set, reports, clock.wallMs()),
    );
    this.timers.delete(POLL_MS);
    const owners = [...this.again];
    this.again.clear();
    this.review(owners);
    this.reviewSets();
  }

  private async pollLeases(): Promise<void> {
    const { replica, view, clock } = this.parts;
    const [leaderTerm, monotonicMs] = [this.leaderTerm(), clock.monotonicMs()];
    const sets = leaderTerm === null ? [] : setIndexOf(view).sets();
    const doubtful = sets.filter((set) =>
      isLeaseInDoubt(view.world(), set, leaderTerm!.leaseOf(set), monotonicMs),
    );
    await this.decide(doubtful, (set, reports) => {
      const now = { revision: replica.stateMachine.revision, monotonicMs, wallMs: clock.wallMs() };
      return failoverWrites(view.world(), set, leaderTerm!.leaseOf(set), reports, now);
    });
    this.timers.delete(LEASE_POLL_MS);
    if (sets.length > 0 && !this.stopped) this.pollAfter(LEASE_POLL_MS, () => this.pollLeases());
  }

  /**
   * Asks the agents about the copy sets, and commits the writes that `step` returns. Reports are dropped if the leader's term or the
   * set's record has changed meanwhile, or the state was restored.
   */
  private async decide(sets: CopySet[], step: (set: CopySet, reports: Reports) => Write[]): Promise<void> {
    const { view } = this.parts;
    const [leaderTerm, history] = [this.leaderTerm(), view.world().historyStart];
    if (leaderTerm === null) return;
    const reportsOn = await askReports(this.parts, sets);
    for (const set of sets) {
      const stored = (): CopySet | undefined => view.world().record<CopySet>(setKey(set))?.value;
      if (!leaderTerm.leads() || view.world().historyStart !== history || stored() !== set) continue;
      try {
        await leaderTerm.write(step(set, reportsOn(set)));
      } catch (error) {
        this.warn(set.home, error);
      }
      const change = stored()?.change;
      if (change?.kind !== 'failover' || !change.awaitsLease || change.id === set.change?.id) continue;
      const fields = { name: set.home, from: set.primary, to: change.to };
      this.logger.warn(fields, "a volume's lease has run out, so it fails over");
    }
  }

  private warn(name: string, error: unknown): void {
    const { code, message: why } = asTepuiError(error);
    if (error instanceof AssertionError) this.logger.error({ name, why: error.stack }, 'a step failed');
    else if (code !== 'BAD_VERSION') this.logger.warn({ name, why }, 'work on a volume is tried again');
  }
}
