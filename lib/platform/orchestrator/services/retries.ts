// The back-off after failures. Each failed instance has its own, so one that keeps failing delays no other.
import { appendAt } from '../../../base/primitives/index.js';
import type { ServiceSpec } from '../../../workloads/spec/index.js';
import type { Want } from '../engine/core.js';
import { sharedVolume } from '../compat/stored-volumes.js';
import type { Inputs } from './inputs.js';
import { failuresInARow, type FailedInstance } from './observe.js';
import { isActive, type Pass, type ServiceMember } from './pass.js';
import type { Instance, Retry, ServiceStatusRecord } from './records.js';
import { keepsItsTask } from './restart-limits.js';

/** From this many failures in a row on, an instance that can run elsewhere is no longer restarted in place. */
const MOVE_AFTER = 3;
/**
 * From this many failures in a row on, an instance bound to its agent gets a new task, since
 * its sandbox or an old secret may be the cause.
 */
const RENEW_AFTER = 5;

/** Returns the request for resources, with its launch, for one instance. The instance's record gets the fields in `more`. */
export type InstanceLauncher = (more: Partial<Instance>) => Want;

/** Manages the back-off records of a service's failed instances during one step, and launches their successors when they are due. */
export class Retries {
  private readonly pass: Pass;
  private readonly all: Retry[];
  private readonly isNewVersion: boolean;
  private readonly unclaimed: Map<string, Retry[]> = new Map();
  private readonly claimed: Set<Retry> = new Set();

  /** Loads the stored retries and adds `fresh`. A new version drops the stored ones. A new deployment drops those that are `final`. */
  constructor(pass: Pass, fresh: readonly Retry[], isNewVersion: boolean, isNewDeployment: boolean) {
    this.pass = pass;
    this.isNewVersion = isNewVersion;
    this.all = [...pass.records.retries(), ...fresh];
    for (const retry of fresh) pass.write({ key: pass.records.keyOf('retry', retry.id), value: retry });
    if (isNewVersion) endAgentsBackOffs(pass);
    for (const retry of isNewVersion ? fresh : this.all) {
      if (retry.final && isNewDeployment && !fresh.includes(retry)) continue;
      const key = `${retry.hash} ${retry.place}`;
      appendAt(this.unclaimed, key, retry);
    }
  }

  /** Whether a missing instance is one that failed and is to be started again. Call `wants` first. */
  get arePending(): boolean {
    return [...this.claimed].some(({ final, stopped }) => !final && !stopped);
  }

  /** How many instances stay missing, because they have used up their restarts. */
  get givenUp(): number {
    return [...this.claimed].filter(({ final }) => final).length;
  }

  /**
   * Returns launch requests for `vacant` missing instances, less those whose back-off still runs. New instances that replace no
   * failed one inherit the failure counts of the `leaving` instances. Those requests are ordered so that a count is passed on only
   * once, even if placement takes several steps.
   */
  wants(
    hash: string,
    place: Retry['place'],
    vacant: number,
    launch: InstanceLauncher,
    leaving: readonly ServiceMember[] = [],
  ): Want[] {
    if (vacant <= 0) return [];
    const retries = this.unclaimed.get(`${hash} ${place}`)?.splice(0, vacant) ?? [];
    for (const retry of retries) this.claimed.add(retry);
    const due = retries.filter(
      ({ sinceMs, delayMs, limits = [], final }) =>
        limits.some(({ from, limitMb }) => sharedVolume(this.pass.world, from)?.limitMb !== limitMb) ||
        (!final && this.pass.hasAged(sinceMs, delayMs)),
    );
    const heirs = leaving
      .filter(({ instance }) => !retries.some(({ id }) => id === instance.id))
      .flatMap(({ instance }) => failuresInARow(instance) || [])
      .slice(0, vacant - retries.length)
      .map((inheritedStreak) => launch({ inheritedStreak }));
    const others = vacant - retries.length - heirs.length;
    const untried = others > 0 ? Array<Want>(others).fill(launch({})) : [];
    return [...untried, ...heirs.reverse(), ...due.map((retry) => this.successor(retry, launch))];
  }

  /** Clears the retries that `wants` did not use, and returns the status's `backoff`. `count` instances of `hash` should run. */
  finish(hash: string, count: number): ServiceStatusRecord['backoff'] {
    const { pass } = this;
    const staying = pass.members.filter(
      (one) => isActive(one) && (one.instance.evictedMs ?? one.instance.replacedMs) === undefined,
    );
    const filled = new Set(staying.flatMap(({ instance }) => [instance.ordinal, instance.agentId]));
    const mayHandOn = (retry: Retry): boolean =>
      retry.hash === hash && staying.length < count && !filled.has(retry.place ?? '') && !retry.final;
    const fresh = new Set(this.all.slice(pass.records.retries().length));
    // Keep the retry of an instance that was stopped for its failures but has not ended yet. Its successor needs it later.
    const stopping = new Set(pass.members.map(({ instance }) => instance.id));
    for (const retry of this.all) {
      if (stopping.has(retry.id) && !this.isNewVersion) continue;
      if (this.claimed.has(retry) || (pass.isFull && !fresh.has(retry))) continue;
      const key = pass.records.keyOf('retry', retry.id);
      if (this.isNewVersion || !mayHandOn(retry)) pass.write({ key, value: null });
      else if (!retry.stopped) pass.write({ key, value: { ...retry, delayMs: 0, stopped: true } });
    }
    const waiting = [...this.claimed].filter(({ delayMs, final }) => delayMs > 0 && !final);
    if (waiting.length === 0) return null;
    const next = waiting.reduce((a, b) => (b.sinceMs + b.delayMs < a.sinceMs + a.delayMs ? b : a));
    const failures = waiting.reduce((most, { streak }) => Math.max(most, streak), 0);
    return { failures, sinceMs: next.sinceMs, untilMs: next.sinceMs + next.delayMs };
  }

  private successor({ id, streak, lastUpMs, stopped }: Retry, launch: InstanceLauncher): Want {
    const want = launch(stopped ? { inheritedStreak: streak } : { streak, lastUpMs, retried: true });
    const done = { key: this.pass.records.keyOf('retry', id), value: null };
    return {
      ...want,
      grant(grant) {
        const { writes, operations } = want.grant(grant);
        return { writes: [...writes, done], operations };
      },
    };
  }
}

/** Returns the retries for failed instances. It also stops instances that keep failing in place, so that they get a new task. */
export function retriesAfter(pass: Pass, spec: ServiceSpec, failed: readonly FailedInstance[]): Retry[] {
  return failed.flatMap(({ instance, member, failure: { final } }) => {
    const { id, hash, streak = 1, lastUpMs = 0 } = instance;
    const place = placeOf(instance, spec);
    if (member !== null) {
      const limit = place === null ? MOVE_AFTER : RENEW_AFTER;
      const needsNewTask = streak >= limit && member.phase === 'starting' && !keepsItsTask(pass, instance);
      if (!(needsNewTask || final) || pass.isFull) return [];
      pass.stop(member, 0);
    }
    const limits = instance.shares?.flatMap(({ from, writes, limitMb }) =>
      writes && limitMb ? { from, limitMb } : [],
    );
    return {
      id,
      hash,
      place,
      streak,
      lastUpMs,
      sinceMs: pass.nowMs,
      delayMs: delayMsAfter(streak, spec),
      ...(final && { final }),
      ...(limits && { limits }),
    };
  });
}

/** Returns retries without a delay, which pass on the failure counts of instances that ended after a kill, a drain or a move. */
export function retriesAfterStops(
  pass: Pass,
  spec: ServiceSpec,
  failed: readonly FailedInstance[],
  inputs: Inputs,
): Retry[] {
  const ended = pass.found.filter((one) => one.phase === 'ended' && failuresInARow(one.instance) > 0);
  if (ended.length === 0) return [];
  const others = [...pass.records.retries(), ...[...failed, ...pass.members].map(({ instance }) => instance)];
  const taken = new Set(others.map(({ id }) => id));
  // Do not pass the count on if lookups or secrets have changed, since the outdated values may have caused the failures.
  return ended
    .filter((one) => !taken.has(one.instance.id) && inputs.areThoseOf(one))
    .map(({ instance }) => ({
      id: instance.id,
      hash: instance.hash,
      place: placeOf(instance, spec),
      streak: failuresInARow(instance),
      lastUpMs: 0,
      sinceMs: pass.nowMs,
      delayMs: 0,
      stopped: true,
    }));
}

function placeOf({ ordinal, agentId }: Instance, spec: ServiceSpec): Retry['place'] {
  return ordinal ?? (spec.instances === 'per-agent' ? agentId : null);
}

/** Stops the instances that wait for a restart in place. An agent cannot be told to restart sooner, but the task can be replaced. */
function endAgentsBackOffs(pass: Pass): void {
  for (const member of pass.members) {
    const backsOff = member.tasks.some(({ restarts }) => restarts?.dueMs !== undefined);
    if (backsOff && member.phase === 'starting' && !pass.isFull) pass.stop(member, 0);
  }
}

/** Returns the delay before the retry that follows `streak` failures in a row. The first failure is retried at once. */
function delayMsAfter(streak: number, { restart }: ServiceSpec): number {
  const growth = Math.min(restart.factor ** (streak - 2), Number.MAX_SAFE_INTEGER);
  return streak === 1 ? 0 : Math.round(Math.min(restart.delay * growth, restart.maxDelay) * 1000);
}
