/** The secrets that a package's `generatedSecrets` asks for. */
import { randomBytes } from 'node:crypto';
import type { Operator } from '../../../client/index.js';
import {
  generatedSecret,
  type PackageInstallation,
  type PackageNeeds,
} from '../../../platform/packages/index.js';
import type { Context } from '../context.js';
import { report } from './cluster.js';
import { createSecret, storedSecrets } from './credentials.js';

const GENERATORS = {
  token: () => Promise.resolve(randomBytes(32).toString('hex')),
  async certificate() {
    const { selfSignedPeer } = await import('../../../cluster/pki/index.js');
    const { cert, key } = await selfSignedPeer(Date.now());
    return cert + key;
  },
};

/** Those of the installation before an upgrade stay listed, so that uninstalling deletes them too. */
export function generatedSecretNames(
  name: string,
  needs: PackageNeeds,
  before?: PackageInstallation,
): string[] | undefined {
  const present = Object.keys(needs.generatedSecrets).map((key) => generatedSecret(name, key));
  const names = [...new Set([...(before?.generatedSecrets ?? []), ...present])];
  return names.length > 0 ? names : undefined;
}

/** A secret that exists is kept: running tasks use it, or the user has chosen it. */
export async function generateSecrets(
  context: Context,
  operator: Operator,
  name: string,
  needs: PackageNeeds,
): Promise<void> {
  for (const [key, kind] of Object.entries(needs.generatedSecrets)) {
    const secret = generatedSecret(name, key);
    if ((await storedSecrets(operator)).has(secret)) continue;
    // The list leaves out what the caller may not list, and what was stored since.
    if (await createSecret(operator, secret, await GENERATORS[kind]()))
      report(context, `${name} has a new ${kind} in the secret ${secret}`);
  }
}
