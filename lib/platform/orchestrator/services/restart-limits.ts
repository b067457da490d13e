// Applies `restart.maxRestarts` and `restart.keepFiles` to an instance that fails.
import type { ServiceSpec } from '../../../workloads/spec/index.js';
import type { Pass } from './pass.js';
import type { Instance } from './records.js';

/** Returns the instance's `restart` settings. They change in place, so an instance of the current hash follows the current spec. */
export function restartKeysOf({ records }: Pass, instance: Instance): ServiceSpec['restart'] | undefined {
  const desired = records.desired();
  return (desired?.hash === instance.hash ? desired : records.version(instance.version))?.spec.restart;
}

/** Whether the instance may not start again after its process has exited this many times. */
export function isOutOfRestarts(pass: Pass, instance: Instance, exits: number): boolean {
  return exits > (restartKeysOf(pass, instance)?.maxRestarts ?? Infinity);
}

/** Whether a failing instance must be restarted in place, because a new task would lose its kept files or its count of restarts. */
export function keepsItsTask(pass: Pass, instance: Instance): boolean {
  const { keepFiles = false, maxRestarts } = restartKeysOf(pass, instance) ?? {};
  return keepFiles || maxRestarts !== undefined;
}
