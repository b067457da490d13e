// What an apply does to a job, beyond storing its spec.
import {
  faultLine,
  isOneOff,
  keyed,
  type JobSpec,
  type Problem,
  type Spec,
} from '../../../workloads/spec/index.js';
import type { Desired } from '../engine/core.js';
import type { World } from '../engine/world.js';
import { desiredOf, stateOf } from '../jobs/records.js';
import { workHash } from '../jobs/triggers.js';

export interface JobEffects {
  readonly paused: boolean;
  /** Whether applying the changed spec starts a run of a one-off job. */
  readonly runs: boolean;
  readonly warnings: readonly Problem[];
}

/** Caches the hashes that `jobEffects` needs, so that an apply can spread that work over turns of the event loop. */
export function prepareJobEffects(spec: Spec, before: Desired<Spec>): void {
  if (spec.kind !== 'job' || before.spec.kind !== 'job' || !isOneOff(spec)) return;
  for (const one of [spec, before.spec]) workHash(one, before.createdMs);
}

/** Returns the one-off job's `workHash` if a service's deployment is to start this work, so that the job does not start by itself. */
export function leftToService(
  world: World,
  spec: JobSpec,
  createdMs: number,
  isRunForService: boolean,
): string | undefined {
  if (!isOneOff(spec)) return undefined;
  const hash = workHash(spec, createdMs);
  return isRunForService || desiredOf(world, spec.name)?.leftToService === hash ? hash : undefined;
}

/**
 * Returns whether an apply leaves the job paused, whether it starts a run, and any warnings. `replaced` is the stored job if the
 * apply changes one, and otherwise null.
 */
export function jobEffects(
  world: World,
  spec: JobSpec,
  replaced: Desired<Spec> | null,
  isRunForService: boolean,
): JobEffects {
  const state = stateOf(world, spec.name);
  const paused = state.paused ?? spec.paused;
  if (replaced?.spec.kind !== 'job' || !isOneOff(spec) || isRunForService)
    return { paused, runs: false, warnings: [] };
  const { spec: before, createdMs } = replaced;
  // Compare with the stored spec's `workHash`, since the leader may not have started that spec's run yet.
  const started =
    isOneOff(before) && !(state.paused ?? before.paused) ? workHash(before, createdMs) : state.onceHash;
  const isDue = workHash(spec, createdMs) !== started;
  const warnings = isDue && before.manual ? [lostTrigger('manual', paused)] : [];
  return { paused, runs: isDue && !paused, warnings };
}

/**
 * Returns a fault if the spec drops a job's schedule or parents. The job would become one-off and run at once, when the user
 * probably wants it to stop. Dropping a schedule that begins with `R0/` is allowed.
 */
export function lostTriggerFaults(world: World, spec: JobSpec, before: Desired<Spec> | null): string[] {
  if (before?.spec.kind !== 'job' || !isOneOff(spec)) return [];
  const { schedule, parents } = before.spec;
  const key = parents.length > 0 ? 'parents' : schedule?.startsWith('R0/') === false ? 'schedule' : null;
  if (key === null) return [];
  return [faultLine(spec, keyed(lostTrigger(key, stateOf(world, spec.name).paused ?? spec.paused)))];
}

function lostTrigger(key: string, paused: boolean): Problem {
  const when = paused ? 'as soon as it is resumed' : 'at once';
  return {
    path: [key],
    text: `without this key the job becomes a one-off job, which runs ${when}. Set \`manual: true\`, and start it with \`tepui jobs run\` when it should run`,
  };
}
