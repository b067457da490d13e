/**
 * Lets Marathon's API return an app as its client wrote it. An annotation lists where the client's JSON differs from
 * the JSON made from the spec. Each difference has the value that it replaces, and applies only while the spec still
 * gives that value.
 */
import { isDeepStrictEqual } from 'node:util';
import { isRecord, isTooDeep, type KeyPath } from '../../../base/documents/index.js';
import { instanceHash } from '../canonical.js';
import type { ServiceSpec } from '../service.js';
import { isEmpty, withoutNulls } from './reading.js';

export type JsonRecord = Record<string, unknown>;

export const WRITTEN_ANNOTATION = 'marathon/written';

/** One place where the client's JSON (`written`) differs from the JSON made from the spec (`shown`). Null means absent. */
export type Difference = readonly [path: KeyPath, shown: unknown, written: unknown];

export interface WrittenDefinition {
  /** The spec's `instanceHash` when the client wrote the JSON. Another hash means that the spec has been changed since. */
  readonly hash: string;
  readonly differences: readonly Difference[];
}

/** The fields that Marathon only reports. They are accepted so that a client can send back what it has read. */
export const REPORTED = [
  'version',
  'versionInfo',
  'tasks',
  'tasksStaged',
  'tasksRunning',
  'tasksHealthy',
  'tasksUnhealthy',
  'taskStats',
  'tasksStats',
  'deployments',
  'readinessCheckResults',
  'lastTaskFailure',
] as const;

/** The fields that always come from the cluster's state, whatever an annotation says. */
const LIVE: ReadonlySet<unknown> = new Set([
  ...REPORTED,
  'id',
  'role',
  'instances',
  'labels',
  'dependencies',
]);
const MAX_PATH = 16;

function isLive(path: KeyPath): boolean {
  return LIVE.has(path[0]) || (path[0] === 'scaling' && path[1] === 'instances');
}

/**
 * Returns whether a difference need not be recorded, because the spec's value is the right one to show: seconds and
 * sizes are rounded up for clients, and the cluster assigns TCP service ports.
 */
function isFilledIn([path, shown, written]: Difference, definition: JsonRecord): boolean {
  const key = path.at(-1);
  if (typeof written !== 'number') return false;
  if (key !== (path[0] === 'portDefinitions' ? 'port' : 'servicePort') || typeof shown !== 'number')
    return shown === Math.ceil(written);
  return written === 0 || [...path.slice(0, -1), 'protocol'].reduce<unknown>(childAt, definition) !== 'udp';
}

function childAt(node: unknown, step: string | number): unknown {
  return typeof node === 'object' && node !== null && Object.hasOwn(node, step)
    ? (node as JsonRecord)[step]
    : undefined;
}

export function findDifferences(shown: unknown, written: unknown, path: KeyPath = []): Difference[] {
  if (shown === written || (isEmpty(shown) && isEmpty(written)) || isLive(path)) return [];
  const within = (step: string | number): Difference[] =>
    findDifferences(childAt(shown, step), childAt(written, step), [...path, step]);
  if (Array.isArray(shown) && Array.isArray(written))
    return [...(shown.length > written.length ? shown : written).keys()].flatMap(within);
  if (isRecord(shown) && isRecord(written))
    return Object.keys({ ...shown, ...written })
      .sort()
      .flatMap(within);
  return [[path, withoutNulls(shown) ?? null, withoutNulls(written) ?? null]];
}

/**
 * Returns `node` with the value at a path replaced. Removing a list's item also removes those after it. Each node is
 * copied once, into `copies`, and then changed in place.
 */
function replaced(node: unknown, [step, ...rest]: KeyPath, value: unknown, copies: Set<unknown>): unknown {
  if (step === undefined) return value ?? undefined;
  const child = replaced(childAt(node, step), rest, value, copies);
  if (isRecord(node)) {
    const section = copies.has(node) ? node : { ...node };
    copies.add(section);
    // An assignment to `__proto__` would not make a key.
    const property = { value: child, enumerable: true, writable: true, configurable: true };
    return Object.defineProperty(section, step, property);
  }
  if (!Array.isArray(node) || typeof step !== 'number' || step < 0 || step > node.length) return node;
  const list: unknown[] = copies.has(node) ? node : node.slice();
  copies.add(list);
  if (child === undefined) list.length = step;
  else list[step] = child;
  return list;
}

/**
 * Returns the differences whose replaced value is still in `shown`. The removal of a list's item applies even if the
 * item has changed, since its service port may have been assigned meanwhile.
 */
export function applicableDifferences(shown: JsonRecord, all: readonly Difference[]): Difference[] {
  return all.filter(
    ([path, before, written]) =>
      (written === null && typeof path.at(-1) === 'number') ||
      isDeepStrictEqual(withoutNulls(path.reduce<unknown>(childAt, shown)) ?? null, before),
  );
}

export function withDifferences(shown: JsonRecord, all: readonly Difference[]): JsonRecord {
  const copies = new Set<unknown>();
  return all.reduce((json, [path, , written]) => replaced(json, path, written, copies) as JsonRecord, shown);
}

function isDifference(one: unknown): one is Difference {
  const path: unknown = Array.isArray(one) && one.length === 3 ? one[0] : undefined;
  return (
    Array.isArray(path) &&
    path.length <= MAX_PATH &&
    typeof path[0] === 'string' &&
    path.every((step) => typeof step === 'string' || Number.isInteger(step)) &&
    !isLive(path)
  );
}

/** Parses the annotation `marathon/written`. Returns undefined if it is absent, or malformed by a spec's author. */
export function findWritten({ annotations }: ServiceSpec): WrittenDefinition | undefined {
  const text = annotations[WRITTEN_ANNOTATION];
  if (text === undefined) return undefined;
  try {
    const { hash, differences: all } = JSON.parse(text) as { hash: string; differences: unknown[] };
    return isTooDeep([hash, all]) ? undefined : { hash, differences: all.filter(isDifference) };
  } catch {
    return undefined;
  }
}

/** Returns whether the service is a Marathon app whose image was meant for Mesos's containerizer. */
export function hasMesosContainer(spec: ServiceSpec): boolean {
  const all = findWritten(spec)?.differences ?? [];
  return all.some(([path, , written]) => path.join() === 'container,type' && written === 'MESOS');
}

export function withoutWritten(spec: ServiceSpec): ServiceSpec {
  const { [WRITTEN_ANNOTATION]: _, ...annotations } = spec.annotations;
  return { ...spec, annotations };
}

/** Matches a difference that may hold variables. Docker's `parameters` can set variables too. */
const NAMES_VARIABLES = /"(?:env|environment|parameters)"/;

export function withoutWrittenVariables(spec: ServiceSpec): ServiceSpec {
  const written = findWritten(spec);
  if (written === undefined) return withoutWritten(spec);
  const rest = written.differences.filter((one) => !NAMES_VARIABLES.test(JSON.stringify(one)));
  const text = JSON.stringify({ hash: written.hash, differences: rest } satisfies WrittenDefinition);
  return { ...spec, annotations: { ...spec.annotations, [WRITTEN_ANNOTATION]: text } };
}

/**
 * Returns the spec with an annotation of how the client's JSON (`written`) differs from the JSON made from the spec
 * (`shown`). An empty list is stored only with `hasWarnings`: `marathonWarnings` skips a spec without the annotation.
 */
export function withWritten(
  spec: ServiceSpec,
  shown: JsonRecord,
  written: JsonRecord,
  hasWarnings: boolean,
): ServiceSpec {
  const all = findDifferences(shown, written).filter((one) => !isFilledIn(one, written));
  if (all.length === 0 && !hasWarnings) return withoutWritten(spec);
  const text = JSON.stringify({ hash: instanceHash(spec), differences: all } satisfies WrittenDefinition);
  return { ...spec, annotations: { ...spec.annotations, [WRITTEN_ANNOTATION]: text } };
}
