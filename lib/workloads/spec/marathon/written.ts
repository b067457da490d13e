/**
 * What a client wrote, where its spec would read back otherwise. An annotation holds the differences, so they restart
 * nothing. Each has the value that it replaces, and counts only while the spec still reads back as that value.
 */
import { isDeepStrictEqual } from 'node:util';
import { isRecord, isTooDeep, type KeyPath } from '../../../base/documents/index.js';
import { instanceHash } from '../canonical.js';
import type { ServiceSpec } from '../service.js';
import { isEmpty, withoutNulls } from './reading.js';

export type JsonRecord = Record<string, unknown>;

export const WRITTEN_ANNOTATION = 'marathon/written';

/** Null stands for an absent value. */
export type Difference = readonly [path: KeyPath, shown: unknown, written: unknown];

export interface WrittenDefinition {
  /** The spec's `instanceHash` at the time. */
  readonly hash: string;
  readonly differences: readonly Difference[];
}

/** What Marathon only reports, so that what a client read can be sent back. */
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

/** These always come from the cluster, whatever an annotation says. */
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

/** Clients decode seconds and sizes as integers, and the cluster gives a number to a service port of TCP. */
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

export function differences(shown: unknown, written: unknown, path: KeyPath = []): Difference[] {
  if (shown === written || (isEmpty(shown) && isEmpty(written)) || isLive(path)) return [];
  const within = (step: string | number): Difference[] =>
    differences(childAt(shown, step), childAt(written, step), [...path, step]);
  if (Array.isArray(shown) && Array.isArray(written))
    return [...(shown.length > written.length ? shown : written).keys()].flatMap(within);
  if (isRecord(shown) && isRecord(written))
    return Object.keys({ ...shown, ...written })
      .sort()
      .flatMap(within);
  return [[path, withoutNulls(shown) ?? null, withoutNulls(written) ?? null]];
}

/** A list only ever loses items at its end. Each node is copied once, into `copies`, and changed in place from then on. */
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

/** Those that still count. An item that a list loses need not be the same: its service port may have been assigned since. */
export function holding(shown: JsonRecord, all: readonly Difference[]): Difference[] {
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

/** Whoever writes a spec can write any annotation, so one that has another form is ignored. */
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

/** Whether it is an app whose image was meant for Mesos's containerizer. */
export function hasMesosContainer(spec: ServiceSpec): boolean {
  const all = findWritten(spec)?.differences ?? [];
  return all.some(([path, , written]) => path.join() === 'container,type' && written === 'MESOS');
}

export function withoutWritten(spec: ServiceSpec): ServiceSpec {
  const { [WRITTEN_ANNOTATION]: _, ...annotations } = spec.annotations;
  return { ...spec, annotations };
}

/** Docker's `parameters` can set variables too. */
const NAMES_VARIABLES = /"(?:env|environment|parameters)"/;

export function withoutWrittenVariables(spec: ServiceSpec): ServiceSpec {
  const written = findWritten(spec);
  if (written === undefined) return withoutWritten(spec);
  const rest = written.differences.filter((one) => !NAMES_VARIABLES.test(JSON.stringify(one)));
  const text = JSON.stringify({ hash: written.hash, differences: rest } satisfies WrittenDefinition);
  return { ...spec, annotations: { ...spec.annotations, [WRITTEN_ANNOTATION]: text } };
}

/** `shown` is how the spec reads back by itself. Only a spec with the annotation gets Marathon's warnings again. */
export function withWritten(
  spec: ServiceSpec,
  shown: JsonRecord,
  written: JsonRecord,
  hasWarnings: boolean,
): ServiceSpec {
  const all = differences(shown, written).filter((one) => !isFilledIn(one, written));
  if (all.length === 0 && !hasWarnings) return withoutWritten(spec);
  const text = JSON.stringify({ hash: instanceHash(spec), differences: all } satisfies WrittenDefinition);
  return { ...spec, annotations: { ...spec.annotations, [WRITTEN_ANNOTATION]: text } };
}
