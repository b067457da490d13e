/**
 * The rules for an instance that must not run twice: a single one that writes to a network share, has a device, or has
 * `update.stopFirst`. They do not apply to replicas, which are meant to run side by side.
 */
import type { ContainerSpec } from './container.js';
import { DEFAULT_LOST_AFTER, type JobSpec } from './job.js';
import type { ServiceSpec } from './service.js';
import { DEFAULT_REPLACE_AFTER, hasReplicas } from './unreachable.js';

type Container = Pick<ContainerSpec, 'networkShares' | 'devices' | 'readsSandboxes'>;
type Pod = Container & { readonly sidecars?: readonly Container[] };

function containersIn(spec: Pod): Container[] {
  return [spec, ...(spec.sidecars ?? [])];
}

export function writtenShares(spec: Pod): string[] {
  return containersIn(spec)
    .flatMap(({ networkShares }) => networkShares)
    .flatMap(({ source, subpath, readOnly }) =>
      readOnly ? [] : subpath === undefined ? source : `${source}/${subpath}`,
    );
}

export function exclusiveSources(spec: Pod): string[] {
  const devices = containersIn(spec).flatMap((one) => one.devices.map(({ source }) => source));
  return [...new Set([...writtenShares(spec), ...devices])];
}

/** Returns the first key in use that only an admin may use, if there is one. */
export function adminOnlyKey(spec: Pod): keyof Container | undefined {
  if (containersIn(spec).some((one) => one.readsSandboxes === true)) return 'readsSandboxes';
  return (['networkShares', 'devices'] as const).find((key) =>
    containersIn(spec).some((one) => one[key].length > 0),
  );
}

function isSingle({ instances, autoscale }: ServiceSpec): boolean {
  return instances !== 'per-agent' && (autoscale?.max ?? instances) <= 1;
}

/** Returns whether the service's instance must end before its successor starts. */
export function stopsBeforeSuccessor(spec: ServiceSpec): boolean {
  const { strategy, stopFirst } = spec.update;
  return isSingle(spec) && strategy === 'rolling' && (stopFirst || exclusiveSources(spec).length > 0);
}

/**
 * Returns whether an unreachable instance must not be replaced, because it is the only one and may still write to its
 * network share. A spec can override that with its own `unreachable` settings.
 */
export function waitsForUnreachableWriter(spec: ServiceSpec): boolean {
  if (!isSingle(spec) || writtenShares(spec).length === 0) return false;
  const { replaceAfter, replaceWhenGone } = spec.unreachable;
  const isDefault =
    replaceAfter === DEFAULT_REPLACE_AFTER && (replaceWhenGone === 'auto' || replaceWhenGone === false);
  return isDefault || replaceAfter === 'never' || !hasReplicas(spec);
}

/**
 * Returns whether a job must wait for an unreachable task, which may still write to its network share. This applies to
 * a job that runs one task at a time, and holds back both a retry and the next run.
 */
export function waitsForUnreachableTask(spec: JobSpec): boolean {
  const { count, parallelism = count, gang, overlap, lostAfter } = spec;
  const isSerial = Math.min(count, parallelism) === 1 && gang === undefined && overlap !== 'allow';
  return isSerial && lostAfter === DEFAULT_LOST_AFTER && writtenShares(spec).length > 0;
}

/** Returns the `unreachable` settings that are in effect. They are not stored, since scaling changes them. */
export function unreachablePolicy(spec: ServiceSpec): ServiceSpec['unreachable'] {
  return waitsForUnreachableWriter(spec) ? { replaceAfter: 'never', forgetAfter: 'never' } : spec.unreachable;
}
