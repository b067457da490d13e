// Gives containers host names that their successors keep, since programs such as RabbitMQ find their data by the host name.
import { createHash } from 'node:crypto';
import { remembered } from '../../../base/primitives/index.js';
import { isActive } from './pass.js';
import type { Instance, VersionRecord } from './records.js';
import type { Rollout } from './rollout.js';

/** Returns the host names that staying instances and this step's launches have taken, each as the version's hash and `nameIndex`. */
const takenNames = remembered((rollout: Rollout): Set<string> => {
  const staying = rollout.pass.members.filter(
    (one) => isActive(one) && one.instance.replacedMs === undefined && !rollout.isEvicted(one),
  );
  return new Set(staying.map(({ instance }) => `${instance.hash} ${instance.nameIndex}`));
});

/** Assigns a new instance its ordinal's host name, or else the first free one of its version. Null if the spec keeps no names. */
export function takeHostName(
  rollout: Rollout,
  { spec, hash }: VersionRecord,
  { ordinal }: Partial<Instance>,
): { readonly nameIndex: number; readonly hostname: string } | null {
  const hasOwn = spec.image !== undefined && spec.network !== 'host' && spec.sidecars.length === 0;
  if (!spec.keepHostname || !hasOwn || spec.hostname !== undefined) return null;
  const taken = takenNames(rollout);
  let nameIndex = ordinal ?? 0;
  if (ordinal === undefined && rollout.count > 1) while (taken.has(`${hash} ${nameIndex}`)) nameIndex++;
  taken.add(`${hash} ${nameIndex}`);
  return { nameIndex, hostname: keptHostName(spec.name, nameIndex) };
}

export function keptHostName(service: string, nameIndex: number): string {
  return createHash('sha256').update(`${service} ${nameIndex}`).digest('hex').slice(0, 12);
}
