/**
 * The released form of a volume's spec, which records and the API keep: a service with `shared: true`, one volume and no
 * instance. The schema of services accepts that form, and other code reads it through this file.
 */
import type { Spec } from '../parse.js';
import type { ServiceInput } from '../service.js';
import type { VolumeSpec } from '../volume.js';
import type { Refuse } from '../workload.js';

export function toStoredForm({ name, role, size, unlimited, constraints }: VolumeSpec): ServiceInput {
  return { name, role, constraints, shared: true, volumes: [{ path: 'data', size, unlimited }] };
}

/** Null for the spec of a service or job. */
export function volumeSpecOf(spec: Spec): VolumeSpec | null {
  if (spec.kind !== 'service' || !spec.shared) return null;
  const { name, role, constraints } = spec;
  const { size, unlimited } = spec.volumes[0]!;
  return { kind: 'volume', name, role, size, unlimited, constraints };
}

/** The kind under which the API knows a document. */
export function storedKind(kind: unknown): unknown {
  return kind === 'volume' ? 'service' : kind;
}

/** What users call it. */
export function kindOf(spec: Spec): Spec['kind'] | 'volume' {
  return (volumeSpecOf(spec) ?? spec).kind;
}

/** `KIND NAME: KEY: cause`, with the kind and key that the user wrote, for a fault `KEY: cause` of the stored form. */
export function faultLine(spec: Spec, fault: string): string {
  const kind = kindOf(spec);
  return `${kind} ${spec.name}: ${kind === 'volume' ? fault.replace(/^volumes(?:\.0\.size)?:/, 'size:') : fault}`;
}

/** The stored spec of a volume, with a limit of `size` megabytes. */
export function withVolumeSize<T extends Extract<Spec, { kind: 'service' }>>(spec: T, size: number): T {
  return { ...spec, volumes: spec.volumes.map(({ path }) => ({ path, size, unlimited: false })) };
}

const LISTS = ['sidecars', 'ports', 'sharedVolumes', 'dependsOn'] as const;
const VALUES = ['command', 'image', 'autoscale'] as const;

type StoredFields = Record<(typeof LISTS)[number] | 'volumes', readonly unknown[]> &
  Partial<Record<(typeof VALUES)[number] | 'instances', unknown>>;

/** For a document that is written in the released form. */
export function checkStoredForm(spec: StoredFields, refuse: Refuse): void {
  if (spec.volumes.length !== 1) refuse(['volumes'], 'must have exactly one volume with shared: true');
  for (const key of [
    ...VALUES.filter((one) => spec[one] !== undefined),
    ...LISTS.filter((one) => spec[one].length > 0),
    ...(spec.instances === 0 || spec.instances === 1 ? [] : ['instances']),
  ])
    refuse(
      [key],
      'does not go with shared: true, which runs nothing. Move it to a service that lists this one in sharedVolumes',
    );
}
