// Finds and replaces the old hosts' addresses and names in specs.
import type { Spec } from '../../../workloads/spec/index.js';
import type { Write } from '../../orchestrator/engine/index.js';
import type { ServiceRecords } from '../../orchestrator/services/index.js';
import type { MasterAddresses } from './records.js';

const LISTENERS = ['grpc', 'zk'] as const;

/** Returns a pattern that matches the text, but not as a part of a longer name or address. */
export function wholeNamePattern(text: string): RegExp {
  return new RegExp(String.raw`(?<![\w.-])${text.replaceAll(/[^\w]/g, '\\$&')}(?![\w-]|\.\d)`, 'g');
}

/** Returns `before` updated to the present masters' addresses, or null if nothing changes. */
export function changedMasters(before: MasterAddresses, present: MasterAddresses): MasterAddresses | null {
  const changed = LISTENERS.filter((one) => before[one] && present[one] && before[one] !== present[one]);
  if (changed.length === 0) return null;
  return { ...before, ...Object.fromEntries(changed.map((one) => [one, present[one]])) };
}

/** Returns the spec with the masters' addresses replaced. Only free-text keys change, so the spec needs no new rights. */
export function withMasters<T extends Spec>(spec: T, before: MasterAddresses, after: MasterAddresses): T {
  const { command, args, env, files, annotations } = spec;
  const replaced = (text: string): string =>
    LISTENERS.reduce(
      (result, one) =>
        before[one] ? result.replaceAll(wholeNamePattern(before[one]), () => after[one] ?? '') : result,
      text,
    );
  const changed = JSON.parse(
    JSON.stringify({ command, args, env, files, annotations }),
    (_, value: unknown) => (typeof value === 'string' ? replaced(value) : value),
  ) as Partial<T>;
  return { ...spec, ...changed };
}

/**
 * Returns the writes that replace the masters' addresses in every version of a service, so that no rollback leads to the
 * old masters. The versions' spec hashes need no update, since the service has no instance.
 */
export function masterAddressWrites(
  records: ServiceRecords,
  before: MasterAddresses,
  after: MasterAddresses,
): Write[] {
  return records.versions().map((version) => ({
    key: version === records.desired() ? records.key : records.keyOf('version', version.version),
    value: { ...version, spec: withMasters(version.spec, before, after) },
  }));
}
