import { createHash } from 'node:crypto';
import { FILLED_LABEL } from '../../base/primitives/index.js';
import type { ServiceSpec } from './service.js';
import { withoutLaterDefaults } from './compat/defaults.js';

/** Returns JSON with sorted keys and no spaces, so that equal specs are equal texts. */
export function canonicalJson(value: unknown): string {
  return JSON.stringify(value, (_, one: unknown) =>
    typeof one === 'object' && one !== null && !Array.isArray(one)
      ? Object.fromEntries(Object.entries(one).sort(([a], [b]) => (a < b ? -1 : 1)))
      : one,
  );
}

/** The keys that can change without replacing the running instances. */
const CHANGED_IN_PLACE: ReadonlySet<string> = new Set<keyof ServiceSpec>([
  'instances',
  'description',
  'annotations',
  'dependsOn',
  'dependsOnStart',
  'keepHostname',
  'earlyTraffic',
  'aliases',
  'subsets',
  'allowFrom',
  'networkUsers',
  'update',
  'restart',
  'unreachable',
  'rebalance',
  'drainDelay',
  'maxUnavailable',
  'autoscale',
  'startOrder',
  'affinity',
  'spread',
  'packing',
  'priority',
  'preempt',
]);

/** Hashes the keys that running instances depend on. An update that keeps the hash replaces no instance. */
export function instanceHash(service: ServiceSpec): string {
  const spec = withoutLaterDefaults(service);
  const kept = Object.entries(spec).filter(([key]) => !CHANGED_IN_PLACE.has(key));
  const ports = spec.ports.map((port) => ({ ...port, lb: undefined }));
  const volumes = spec.volumes.map((volume) => ({
    ...volume,
    backup: undefined,
    copies: undefined,
    failover: undefined,
    maxLoss: undefined,
  }));
  // Leave out `FILLED_LABEL`, which only says which labels are hidden from readers.
  const { [FILLED_LABEL]: _, ...labels } = spec.labels;
  // Use only the bundle's digest, because another version of zlib compresses the same files to other bytes.
  const bundle = spec.bundle?.sha256;
  return createHash('sha256')
    .update(canonicalJson({ ...Object.fromEntries(kept), ports, volumes, bundle, labels }))
    .digest('hex')
    .slice(0, 16);
}
