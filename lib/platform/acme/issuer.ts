import { isDeepStrictEqual } from 'node:util';
import { ACME_ACCOUNT_SECRET, acmeSecret } from '../../workloads/spec/ingress/index.js';
import { acmeHosts } from '../discovery/index.js';
import { LeaderTimer } from '../../cluster/master/index.js';
import {
  NAMESPACE,
  hostWrite,
  isSpent,
  readHost,
  readTxtRecords,
  recordedHosts,
  secretDeletion,
  withAttempt,
  withCertificate,
  withFailure,
  withHolder,
  type Account,
  type HostRecord,
  type TxtRecord,
  type Zone,
} from '../orchestrator/acme/index.js';
import { mapInSlices } from '../../base/offload/index.js';
import { updateRecords } from '../../consensus/replica/index.js';
import type { StateMachine, RecordWrite, StateEvent } from '../../consensus/state/index.js';
import { askCa, type AcmeReply, type AcmeResults } from './client.js';
import { TxtPublisher, removalTime } from './dns/publisher.js';
import { explainProblem } from './problems.js';
import { Schedule, nextOrder, type PlannedCertificate, type AcmeContext } from './schedule.js';
import { readRoutedHosts, readAcmeContext, type AcmeParts, type RoutedHost } from './status.js';

const TICK_MS = 500;
const LONGEST_PAUSE_MS = 60_000;
const RETRY_MS = 5000;
const STORE_ATTEMPTS = 12;
const HOSTS_PER_COMMIT = 200;

/** Orders certificates while this master leads. Its timer is off until a load balancer has announced a host name. */
export class Issuer {
  private readonly parts: AcmeParts;
  /** Maps each host name whose order is under way to the top-level role that the order counts against. */
  private readonly running: Map<string, string> = new Map();
  /**
   * The DNS zones with an order or a TXT removal under way. A zone does one of these at a time, since hosts can share a TXT
   * name, and the zone's command may replace all values of that name.
   */
  private readonly busyZones: Set<string> = new Set();
  private readonly publisher: TxtPublisher;
  private readonly timer: LeaderTimer;
  /** When the certificates are next checked for due orders, on the monotonic clock. */
  private nextStepMs = 0;
  private hasChanged = false;

  constructor(parts: AcmeParts) {
    this.parts = parts;
    this.publisher = new TxtPublisher(parts);
    this.timer = new LeaderTimer(parts, (term) => this.tick(term));
  }

  /** Starts the issuer, and returns a function that stops it. */
  start(): () => void {
    const forget = this.parts.replica.listen({
      applied: (events) => {
        if (events.some(concernsAcme)) this.wake();
      },
    });
    const unwatch = this.parts.directory.watch(({ changed }) => {
      if (this.timer.isSet) this.hasChanged ||= changed.some((service) => acmeHosts(service).size > 0);
    });
    const stop = this.timer.start(() => this.wake());
    return () => {
      forget();
      unwatch();
      this.publisher.stop();
      stop();
    };
  }

  private wake(): void {
    this.hasChanged = true;
    this.timer.every(TICK_MS);
  }

  private async tick(term: number): Promise<void> {
    const { replica, clock, logger } = this.parts;
    if (!this.hasChanged && clock.monotonicMs() < this.nextStepMs) return;
    if (recordedHosts(replica.stateMachine).length + readTxtRecords(replica.stateMachine).length === 0)
      return this.timer.cancel();
    this.hasChanged = false;
    const pauseMs = await this.step(term).catch((error: Error) => {
      logger.warn({ reason: error.message }, 'cannot plan the orders of certificates');
      return RETRY_MS;
    });
    this.nextStepMs = clock.monotonicMs() + pauseMs;
  }

  /**
   * Plans every host's certificate, and begins at most one order, so that the next step's rate limits count that order.
   * Resolves with the delay until the next step.
   */
  private async step(term: number): Promise<number> {
    const hosts = await readRoutedHosts(this.parts);
    const situation = await readAcmeContext(this.parts);
    const { records, nowMs } = situation;
    const schedule = new Schedule(situation);
    const plans = await mapInSlices([...hosts.values()], (host) => schedule.plan(host));
    const spent = [...records].filter(([host, record]) => !hosts.has(host) && isSpent(record, nowMs));
    if (spent.length > 0)
      await this.commit(term, (stateMachine) =>
        spent
          .slice(0, HOSTS_PER_COMMIT)
          .flatMap(([host, { certificate }]) => [
            hostWrite(stateMachine, host, null),
            ...(certificate === undefined ? [] : [secretDeletion(acmeSecret(host))]),
          ]),
      );
    await this.recordHolders(term, [...hosts.values()], situation);
    const free = plans.filter(({ zone }) => zone === undefined || !this.busyZones.has(zone.name));
    const next = nextOrder(free, this.running, nowMs);
    if (next !== undefined) await this.begin(term, next, situation);
    const removalTimes = situation.isRehearsal ? [] : this.removeLeftRecords(situation);
    return [...plans.map(({ orderMs }) => orderMs), ...removalTimes]
      .filter((dueMs) => dueMs > nowMs)
      .reduce((pauseMs, dueMs) => Math.min(pauseMs, dueMs - nowMs), LONGEST_PAUSE_MS);
  }

  /**
   * Starts to remove the TXT records that a former leader or a failed command has left. Returns when each is due for
   * removal.
   */
  private removeLeftRecords({ zones, nowMs }: AcmeContext): number[] {
    const dueTimes: number[] = [];
    for (const record of readTxtRecords(this.parts.replica.stateMachine)) {
      const zone = zones.find(({ name }) => name === record.zone);
      if (zone === undefined || this.busyZones.has(zone.name)) continue;
      const dueMs = removalTime(record, zone);
      dueTimes.push(dueMs);
      if (dueMs > nowMs) continue;
      this.busyZones.add(zone.name);
      void this.releaseZone(zone, [record]);
    }
    return dueTimes;
  }

  /** Removes the TXT records, and marks the zone as free, so that its next order can begin. */
  private async releaseZone(zone: Zone, records: readonly TxtRecord[]): Promise<void> {
    try {
      for (const record of records) await this.publisher.remove(zone, record);
      this.hasChanged = true;
    } catch (error) {
      this.parts.logger.warn(
        { zone: zone.name, reason: (error as Error).message },
        'cannot remove a TXT record',
      );
    }
    this.busyZones.delete(zone.name);
  }

  /**
   * Records the oldest service that routes each host name. The record outlasts the service, so that when another service
   * claims the name, Tepui can tell whose certificate is stored.
   */
  private async recordHolders(
    term: number,
    hosts: readonly RoutedHost[],
    { records }: AcmeContext,
  ): Promise<void> {
    const changed = hosts.filter(({ host, services }) => {
      const record = records.get(host);
      return record !== undefined && withHolder(record, services[0]!) !== record;
    });
    if (changed.length === 0) return;
    await this.commit(term, (stateMachine) =>
      changed.slice(0, HOSTS_PER_COMMIT).flatMap(({ host, services }) => {
        const record = readHost(stateMachine, host);
        return record === undefined ? [] : hostWrite(stateMachine, host, withHolder(record, services[0]!));
      }),
    );
  }

  private async begin(
    term: number,
    { host, team, zone }: PlannedCertificate,
    situation: AcmeContext,
  ): Promise<void> {
    const [account, before] = [situation.account!, situation.records.get(host)!];
    const begun = withAttempt(before, account.directory, team, situation.nowMs);
    // Begin only if the host's record is unchanged, since an order may have ended while the step was reading.
    let isCurrent = false as boolean;
    await this.commit(term, (stateMachine) => {
      isCurrent = isDeepStrictEqual(readHost(stateMachine, host), before);
      return isCurrent ? [hostWrite(stateMachine, host, begun)] : [];
    });
    if (!isCurrent) return;
    this.running.set(host, team);
    if (zone !== undefined) this.busyZones.add(zone.name);
    const created: TxtRecord[] = [];
    const publish = zone && ((value: string) => this.publisher.publish(term, zone, host, value, created));
    void this.order(account, host, situation.nowMs, publish).finally(() => {
      // A deposed leader leaves its TXT records to the next leader, which may be using the same value for the same
      // challenge.
      const view = this.parts.replica.leadership();
      if (zone !== undefined)
        void this.releaseZone(zone, view.kind === 'leading' && view.term === term ? created : []);
      this.running.delete(host);
      this.hasChanged = true;
    });
  }

  /**
   * Orders a certificate and stores the result, even if this master no longer leads, since the CA has counted the
   * order.
   */
  private async order(
    account: Account,
    host: string,
    atMs: number,
    publish?: (value: string) => Promise<void>,
  ): Promise<void> {
    const { secrets, timers, logger } = this.parts;
    const challengeType = publish === undefined ? 'http-01' : 'dns-01';
    const reply = await secrets
      .valueOf(ACME_ACCOUNT_SECRET)
      .then((key) =>
        askCa(
          {
            kind: 'order',
            settings: account,
            key: key.toString(),
            accountUrl: account.url,
            host,
            challengeType,
          },
          publish,
        ),
      )
      .catch((error: Error): AcmeReply<never> => ({
        problem: { stage: 'exchange', type: '', detail: error.message, retryAfterMs: 0 },
      }));
    for (let attempt = 0; attempt < STORE_ATTEMPTS; attempt++) {
      try {
        return await this.store(account, host, atMs, reply, challengeType === 'dns-01');
      } catch (error) {
        logger.warn({ host, reason: (error as Error).message }, 'cannot store the result of an order');
        await new Promise<void>((resolve) => timers.after(RETRY_MS, resolve));
      }
    }
  }

  private async store(
    { directory }: Account,
    host: string,
    atMs: number,
    reply: AcmeReply<AcmeResults['order']>,
    usesDns: boolean,
  ): Promise<void> {
    const { replica, secrets, clock, logger } = this.parts;
    const nowMs = clock.wallMs();
    const current = (stateMachine: StateMachine): HostRecord =>
      readHost(stateMachine, host) ?? { announcedMs: atMs };
    if ('problem' in reply) {
      const { retryAfterMs, isUnplaced } = reply.problem;
      const failure = {
        message: explainProblem(reply.problem, usesDns),
        notBeforeMs: retryAfterMs && nowMs + retryAfterMs,
      };
      await updateRecords(replica, (stateMachine) => [
        hostWrite(stateMachine, host, withFailure(current(stateMachine), atMs, failure, isUnplaced)),
      ]);
      return logger.warn({ host, reason: failure.message }, 'the order of a certificate failed');
    }
    const certificate = { directory, issuedMs: nowMs, expiresMs: reply.expiresMs };
    await secrets.set(acmeSecret(host), Buffer.from(reply.pem), 'acme', (stateMachine) => [
      hostWrite(stateMachine, host, withCertificate(current(stateMachine), atMs, certificate)),
    ]);
    logger.info({ host, expiresMs: reply.expiresMs }, 'stored a new certificate');
  }

  private commit(term: number, writes: (stateMachine: StateMachine) => RecordWrite[]): Promise<number> {
    return updateRecords(this.parts.replica, (stateMachine) => ({
      kind: 'records-write',
      term,
      writes: writes(stateMachine),
    }));
  }
}

function concernsAcme(event: StateEvent): boolean {
  return event.kind === 'restored' || (event.kind === 'record-changed' && event.namespace === NAMESPACE);
}
