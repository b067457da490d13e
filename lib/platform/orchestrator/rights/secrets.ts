// Checks who may change a secret. It is a variable or a file in the tasks that read it, so its value can decide what they run.
import type { Access } from '../../../protocol/auth/index.js';
import type { RecordWrite } from '../../../consensus/state/index.js';
import { NAMESPACE, encodeRecord } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { secretExposureWrites } from './old-versions.js';
import { isOfPackage } from './packages.js';
import { checkReach, secretReaders } from './reach.js';

/**
 * Throws unless the caller could launch all readers of the secret, and returns the writes that mark earlier versions as exposed. A
 * caller whose rule for `secret.write` lacks `checksReaders` is exempt, since such a rule may be meant only to rotate secrets.
 */
export function checkMayChangeSecret(world: World, access: Access, secret: string): RecordWrite[] {
  if (access.allows('secret.write', { secret, anyReader: true })) return [];
  const readers = secretReaders(world, secret);
  if (readers.some(({ owner }) => isOfPackage(world, owner)))
    access.check('secret.write', { secret, ofPackage: true });
  checkReach(access, readers, `a change of the secret ${secret}`, 'secret');
  return secretExposureWrites(world, access, secret).map(({ key, value }) => ({
    namespace: NAMESPACE,
    key,
    expectedVersion: world.record(key)!.version,
    value: encodeRecord(value!),
  }));
}
