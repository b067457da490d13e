import { HOUR_MS, WEEK_MS } from '../../../base/primitives/index.js';
import {
  readTxtRecords,
  readZone,
  txtWrite,
  type TxtRecord,
  type Zone,
} from '../../orchestrator/acme/index.js';
import { updateRecords } from '../../../consensus/replica/index.js';
import type { AcmeParts } from '../status.js';
import { readProvider, runDnsCommand } from './command.js';
import { VIEW_REMEDY, checkPropagation, locateChallenge, type ChallengeLocation } from './name-servers.js';

const POLL_MS = 1000;
const RETRY_MS = { least: 60_000, most: 6 * HOUR_MS } as const;
const LONGEST_CACHE_WAIT_MS = 60_000;

/**
 * Returns when to remove a TXT record that no running order uses. The first try waits out the command's timeout, since a
 * former leader's command may still run. Retries back off, unless the zone has changed since.
 */
export function removalTime({ createdMs, failure }: TxtRecord, zone: Zone): number {
  if (failure === undefined) return createdMs + zone.commandTimeoutMs;
  if (zone.updatedMs > failure.atMs) return 0;
  return failure.atMs + Math.min(Math.max(failure.atMs - createdMs, RETRY_MS.least), RETRY_MS.most);
}

/** Creates and removes the TXT records of challenges. Calls for one zone must not overlap. */
export class TxtPublisher {
  private readonly parts: AcmeParts;
  private readonly stopping: AbortController = new AbortController();
  /** Maps each TXT name to when a value was last removed from it, on the monotonic clock. */
  private readonly removedMs: Map<string, number> = new Map();

  constructor(parts: AcmeParts) {
    this.parts = parts;
  }

  /** Kills the running commands. The next leader removes their TXT records. */
  stop(): void {
    this.stopping.abort(new Error('the leader was stopped during the order'));
  }

  /**
   * Creates the TXT record, and resolves when the CA can find it. The record is added to `created` first, since the caller
   * must remove it even after a failure.
   */
  async publish(term: number, zone: Zone, host: string, value: string, created: TxtRecord[]): Promise<void> {
    const { replica, clock } = this.parts;
    const location = await locateChallenge(zone, host);
    const { name } = location;
    // Remove a leftover with the same value first: a CA may repeat an unfinished challenge, and a provider may refuse a
    // duplicate.
    const left = readTxtRecords(replica.stateMachine).find((one) => one.name === name && one.value === value);
    if (left !== undefined) await this.remove(zone, left);
    const record = { zone: zone.name, host, name, value, createdMs: clock.wallMs() };
    await updateRecords(replica, (stateMachine) => {
      if (readZone(stateMachine, zone.name) === undefined)
        throw new Error(`the DNS zone ${zone.name} was removed`);
      return { kind: 'records-write', term, writes: [txtWrite(stateMachine, record, record)] };
    });
    created.push(record);
    const failure = await this.run(zone, 'present', record);
    if (failure !== null) throw new Error(failure);
    const ttlMs = await this.awaitPropagation(zone, location, value);
    // Wait out the TTL of a value that was just removed. A wildcard and its parent share a TXT name, and the CA's
    // resolver may have cached it.
    const cachedUntilMs = (this.removedMs.get(name) ?? -Infinity) + Math.min(ttlMs, LONGEST_CACHE_WAIT_MS);
    while (clock.monotonicMs() < cachedUntilMs) await this.pause();
  }

  /** Removes a TXT record from the DNS, and then from the state. A failed removal is retried for up to a week. */
  async remove(zone: Zone, record: TxtRecord): Promise<void> {
    const { replica, clock, logger } = this.parts;
    const atMs = clock.wallMs();
    const message = await this.run(zone, 'cleanup', record);
    if (message !== null) logger.warn({ record: record.name, reason: message }, 'cannot remove a TXT record');
    for (const [name, ms] of this.removedMs)
      if (clock.monotonicMs() - ms > LONGEST_CACHE_WAIT_MS) this.removedMs.delete(name);
    this.removedMs.set(record.name, clock.monotonicMs());
    await updateRecords(replica, (stateMachine) => {
      const isCurrent = readTxtRecords(stateMachine).some(
        (one) => one.value === record.value && one.createdMs === record.createdMs,
      );
      const isDone = message === null || atMs - record.createdMs > WEEK_MS;
      return isCurrent
        ? [txtWrite(stateMachine, record, isDone ? null : { ...record, failure: { atMs, message } })]
        : [];
    });
  }

  private async run(zone: Zone, action: 'present' | 'cleanup', record: TxtRecord): Promise<string | null> {
    const { secrets, replica } = this.parts;
    const limits = { timeoutMs: zone.commandTimeoutMs, signal: this.stopping.signal };
    const failure = await runDnsCommand(await readProvider(secrets, zone.name), action, record, limits);
    const verb = action === 'present' ? 'create' : 'remove';
    return (
      failure &&
      `master ${replica.memberId} could not ${verb} the TXT record ${record.name}, since the command of the DNS zone ${zone.name} ${failure}`
    );
  }

  /**
   * Waits until the name servers have the value, and resolves with its TTL. A server that is down delays the order but
   * does not fail it, since the CA asks another.
   */
  private async awaitPropagation(zone: Zone, location: ChallengeLocation, value: string): Promise<number> {
    const { clock } = this.parts;
    const deadlineMs = clock.monotonicMs() + zone.propagationTimeoutMs;
    for (;;) {
      const isLast = clock.monotonicMs() >= deadlineMs;
      const { lacking, silent, ttlMs } = await checkPropagation(location, value);
      if (lacking.length === 0 && (silent.length === 0 || isLast)) return ttlMs;
      if (isLast)
        throw new Error(
          `the TXT record ${location.name} did not reach ${lacking.toSorted().join(', ')} within the --propagation-timeout of ${zone.propagationTimeoutMs / 1000} s. ${VIEW_REMEDY}`,
        );
      await this.pause();
    }
  }

  private async pause(): Promise<void> {
    await new Promise<void>((resolve) => this.parts.timers.after(POLL_MS, resolve));
    this.stopping.signal.throwIfAborted();
  }
}
