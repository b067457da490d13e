/** `x-tepui`, which holds keys of the spec: in a service for that one, and at the top for all. */
import { coerce, definedKeys, isBlank, isRecord, type KeyPath } from '../../../documents/index.js';
import { shapeOfKind } from '../../parse.js';
import type { Extensions } from '../load/index.js';
import type { Frame, Workload } from './frame.js';

export const OVERRIDES = 'x-tepui';

type Section = Readonly<Record<string, unknown>>;

/** Sections are merged. Any other value replaces what is below it, and `null` removes that. */
export function overlaid(below: Section, above: Section): Record<string, unknown> {
  const merged = Object.entries(above).map(([key, value]) => {
    const under = Object.hasOwn(below, key) ? below[key] : undefined;
    return [key, isRecord(value) && isRecord(under) ? overlaid(under, value) : value] as const;
  });
  const all = Object.entries({ ...below, ...Object.fromEntries(merged) });
  return Object.fromEntries(all.filter(([, value]) => value !== null && !isBlank(value)));
}

export function overridesIn(owner: Extensions): Section {
  const written = owner[OVERRIDES];
  return isRecord(written) ? written : {};
}

/** The project's keys apply to the kinds that have them. One that neither kind has is left for the schema to refuse. */
export function overridesFor(project: Extensions, service: Extensions, kind: Workload['kind']): Section {
  const own = definedKeys(shapeOfKind(kind));
  const other = definedKeys(shapeOfKind(kind === 'job' ? 'service' : 'job'));
  const shared = Object.entries(overridesIn(project)).filter(
    ([key]) => own.includes(key) || !other.includes(key),
  );
  const [below, above] = [Object.fromEntries(shared), overridesIn(service)];
  // A null stays, since it is meant for the draft.
  return { ...below, ...above, ...overlaid(below, above) };
}

/** An override in the type that the schema wants, if it can be converted. */
export function overrideValue(overrides: Section, kind: Workload['kind'], key: string): unknown {
  if (!Object.hasOwn(overrides, key)) return undefined;
  return (coerce({ [key]: overrides[key] }, shapeOfKind(kind)).value as Section)[key];
}

export function checkOverrides(frame: Frame): void {
  const owners = [{ service: frame.project, at: [] }, ...frame.workloads.values()];
  for (const { service, at } of owners) {
    const written = service[OVERRIDES] ?? null;
    if (written !== null && !isRecord(written) && !isBlank(written))
      frame.error([...at, OVERRIDES], 'must be a section with keys of the spec, such as `priority: 60`');
    if ('name' in overridesIn(service))
      frame.error(
        [...at, OVERRIDES, 'name'],
        'cannot be set here, since names come from the project and its services. Rename the service, or use --project-name',
      );
  }
}

/** Where a key of the spec is overridden, if it is. */
export function overrideOrigin(frame: Frame, { service, at }: Workload, key: KeyPath): KeyPath | undefined {
  const has = (section: unknown, [step, ...rest]: KeyPath): boolean =>
    step === undefined ||
    !isRecord(section) ||
    (Object.hasOwn(section, step) && has(section[step], rest.slice(0, 1)));
  if (key.length === 0) return undefined;
  if (has(overridesIn(service), key)) return [...at, OVERRIDES, ...key];
  return has(overridesIn(frame.project), key) ? [OVERRIDES, ...key] : undefined;
}
