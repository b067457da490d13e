/**
 * Converts a volume's spec to and from its stored form, which records and the API use: a service with `shared: true`,
 * one volume and no instance. The schema of services accepts that form, and other code reads it through this file.
 */
import type { JobSpec } from '../job.js';
import type { ServiceInput, ServiceSpec } from '../service.js';
import type { WorkloadVolumeSpec } from '../volume.js';

type Spec = ServiceSpec | JobSpec;

export function toStoredForm(spec: WorkloadVolumeSpec): ServiceInput {
  const { kind: _, name, role, constraints, ...volume } = spec;
  return { name, role, constraints, shared: true, volumes: [{ path: 'data', ...volume }] };
}

/** Returns the volume that a stored spec stands for, or null if the spec is a real service or a job. */
export function volumeSpecOf(spec: Spec): WorkloadVolumeSpec | null {
  if (spec.kind !== 'service' || !spec.shared) return null;
  const { name, role, constraints } = spec;
  const { path: _, ...volume } = spec.volumes[0]!;
  return { kind: 'volume', name, role, ...volume, constraints };
}

/** Returns the kind that the API uses for a document's `kind`: `service` for a volume, and otherwise the same. */
export function storedKind(kind: unknown): unknown {
  return kind === 'volume' ? 'service' : kind;
}

/** Returns the kind that users see, which is `volume` for the stored form of a volume. */
export function kindOf(spec: Spec): Spec['kind'] | 'volume' {
  return (volumeSpecOf(spec) ?? spec).kind;
}

/**
 * Prefixes a fault `KEY: cause` with the spec's kind and name. For a volume, it uses the kind and key that the user
 * wrote.
 */
export function faultLine(spec: Spec, fault: string): string {
  const kind = kindOf(spec);
  return `${kind} ${spec.name}: ${kind === 'volume' ? fault.replace(/^volumes(?:\.0\.size)?:/, 'size:') : fault}`;
}

/** Returns the stored spec of a volume with its size limited to `size` megabytes. */
export function withVolumeSize(spec: ServiceSpec, size: number): ServiceSpec {
  return { ...spec, volumes: spec.volumes.map((one) => ({ ...one, size, unlimited: false })) };
}

/** Returns the stored spec of a volume after an import, without `awaitImport` and with the imported files' digest. */
export function withImportDone(spec: ServiceSpec, importDigest: string | undefined): ServiceSpec {
  return { ...spec, volumes: spec.volumes.map((one) => ({ ...one, awaitImport: undefined, importDigest })) };
}
