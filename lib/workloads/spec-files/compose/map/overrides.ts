/** Applies `x-tepui`, which holds keys of the spec. In a service it applies to that service, and at the top to all. */
import { coerce, definedKeys, isBlank, isRecord, type KeyPath } from '../../../../base/documents/index.js';
import { copyFields, shapeOfKind } from '../../../spec/index.js';
import type { Extensions } from '../load/index.js';
import { WHOLE_LISTS } from '../load/spec-lists.js';
import type { ComposeFrame, ComposeWorkload } from './frame.js';

export const OVERRIDES = 'x-tepui';
/** The keys that configure a volume's copies on other hosts. In the top-level `x-tepui` they apply to all volumes. */
export const COPY_KEYS: readonly string[] = Object.keys(copyFields);

type Section = Readonly<Record<string, unknown>>;

/** For a key of `x-tepui`, the drafted keys that conflict with it and are therefore dropped. */
const DISPLACED: Readonly<Record<string, readonly string[]>> = {
  command: ['args'],
  args: ['command'],
  user: ['imageUser', 'extraGroups'],
  capabilities: ['capAdd', 'capDrop'],
  health: ['imageCheck'],
};

export function isRemoval(value: unknown): boolean {
  return value === null || isBlank(value);
}

/** Merges `above` into `below`. Sections are merged, lists are extended, and any other value is replaced. */
function overlaid(below: Section, above: Section): Section {
  const merged = Object.entries(above).map(([key, value]) => {
    const under = Object.hasOwn(below, key) ? below[key] : undefined;
    if (Array.isArray(under) && !WHOLE_LISTS.has(key) && !isRemoval(value))
      return [key, extended(under, Array.isArray(value) ? value : [value])] as const;
    return [key, isRecord(value) && isRecord(under) ? overlaid(under, value) : value] as const;
  });
  return { ...below, ...Object.fromEntries(merged) };
}

/** Appends items to a list. An item with the `name` or `path` of an earlier item is merged into that item instead. */
function extended(below: readonly unknown[], above: readonly unknown[]): unknown[] {
  const identity = (item: unknown): unknown =>
    isRecord(item) ? (item['name'] ?? item['path'] ?? item) : item;
  const all = [...below];
  const firstPlaces = new Map(below.map((item, i) => [identity(item), i] as const).reverse());
  for (const item of above) {
    const found = firstPlaces.get(identity(item)) ?? -1;
    const under = all[found];
    if (found < 0) all.push(item);
    else if (isRecord(item) && isRecord(under)) all[found] = overlaid(under, item);
  }
  return all;
}

function withoutRemoved(section: Section): Section {
  const kept = Object.entries(section).filter(([, value]) => !isRemoval(value));
  return Object.fromEntries(
    kept.map(([key, value]) => [key, isRecord(value) ? withoutRemoved(value) : value]),
  );
}

/** Applies `x-tepui` to a drafted spec. A `null` removes the drafted key. */
export function withOverrides(drafted: Section, overrides: Section): Section {
  const displaced = Object.entries(DISPLACED).flatMap(([key, others]) =>
    key in overrides && !isRemoval(overrides[key]) ? others : [],
  );
  const kept = Object.entries(drafted).filter(([key]) => !displaced.includes(key));
  return withoutRemoved(overlaid(Object.fromEntries(kept), overrides));
}

export function overridesIn(owner: Extensions): Section {
  const written = owner[OVERRIDES];
  return isRecord(written) ? written : {};
}

/**
 * Merges the project's `x-tepui` with a service's. A project's key that belongs to another kind of spec is left out,
 * but an unknown key stays, so that the schema refuses it.
 */
export function overridesFor(
  project: Extensions,
  service: Extensions,
  kind: ComposeWorkload['kind'],
): Section {
  const own = definedKeys(shapeOfKind(kind));
  const other = definedKeys(shapeOfKind(kind === 'job' ? 'service' : 'job'));
  const shared = Object.entries(overridesIn(project)).filter(
    ([key]) => own.includes(key) || !(other.includes(key) || COPY_KEYS.includes(key)),
  );
  const { stateful: _, ...withoutStateful } = overridesIn(service);
  const isJobOptOut = kind === 'job' && isStateless(project, service);
  return overlaid(Object.fromEntries(shared), isJobOptOut ? withoutStateful : overridesIn(service));
}

/** Whether `x-tepui` has `stateful: false`. A job's spec has no such key, but the job then gets no volume for a VOLUME. */
export function isStateless(project: Extensions, service: Extensions): boolean {
  return overrideValue({ ...overridesIn(project), ...overridesIn(service) }, 'service', 'stateful') === false;
}

/** Returns the value of one key of `x-tepui`, converted to the schema's type where that is possible. */
export function overrideValue(overrides: Section, kind: ComposeWorkload['kind'], key: string): unknown {
  if (!Object.hasOwn(overrides, key)) return undefined;
  return (coerce({ [key]: overrides[key] }, shapeOfKind(kind)).value as Section)[key];
}

/** Returns the value of the key `copies`, or NaN if it is absent or invalid. */
export function copiesKey({ copies }: Section): number {
  return Number((coerce({ copies }, shapeOfKind('volume')).value as Section)['copies']);
}

/**
 * Returns the keys for a volume's copies, from its own `x-tepui` over the project's. With `copies: 1`, only its own
 * count.
 */
export function copyOverrides(project: Extensions, own: Section): Section {
  const all = copiesKey(own) === 1 ? own : { ...overridesIn(project), ...own };
  return withoutRemoved(Object.fromEntries(Object.entries(all).filter(([key]) => COPY_KEYS.includes(key))));
}

export function checkOverrides(frame: ComposeFrame): void {
  const owners = [{ service: frame.project, at: [] }, ...frame.workloads.values()];
  for (const { service, at } of owners) {
    const written = service[OVERRIDES] ?? null;
    if (written !== null && !isRecord(written) && !isBlank(written))
      frame.error([...at, OVERRIDES], 'must be a section with keys of the spec, such as `priority: 60`');
    if ('name' in overridesIn(service))
      frame.error(
        [...at, OVERRIDES, 'name'],
        'cannot be set here, since names come from the project and its services. Rename the service or the project (CLI: --project-name)',
      );
  }
}

/** Returns the path of the `x-tepui` key that sets a key of the spec, or undefined if none does. */
export function overrideOrigin(
  frame: ComposeFrame,
  { service, at }: ComposeWorkload,
  key: KeyPath,
): KeyPath | undefined {
  const has = (section: unknown, [step, ...rest]: KeyPath): boolean =>
    step === undefined ||
    !isRecord(section) ||
    (Object.hasOwn(section, step) && has(section[step], rest.slice(0, 1)));
  if (key.length === 0) return undefined;
  if (has(overridesIn(service), key)) return [...at, OVERRIDES, ...key];
  return has(overridesIn(frame.project), key) ? [OVERRIDES, ...key] : undefined;
}

/** Returns whether `x-tepui` says how many instances run during an update. */
export function choosesUpdateOrder({ update }: ComposeWorkload['overrides']): boolean {
  return isRecord(update) && Object.keys(update).some((key) => /^(?:strategy|minHealthy|maxSurge)/.test(key));
}
