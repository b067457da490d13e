/** The secrets and tokens that are made for an installation. */
import { TepuiError } from '../../../base/primitives/index.js';
import type { Operator } from '../../../client/index.js';
import { authService, secretsService, type api } from '../../../protocol/wire/index.js';

const auth = authService.methods;
const secrets = secretsService.methods;

export async function storedSecrets(operator: Operator): Promise<Set<string>> {
  return new Set((await operator.invoke(secrets.listSecrets, {})).secrets.map(({ name }) => name));
}

export async function storeSecret(operator: Operator, name: string, text: string): Promise<void> {
  await operator.invoke(secrets.setSecret, { name, value: Buffer.from(text) });
}

/** Stores the secret unless it exists, and resolves with whether it did. */
export async function createSecret(operator: Operator, name: string, text: string): Promise<boolean> {
  try {
    await operator.invoke(secrets.createSecret, { name, value: Buffer.from(text) });
  } catch (error) {
    if (error instanceof TepuiError && error.code === 'SECRET_EXISTS') return false;
    throw error;
  }
  return true;
}

export async function deleteSecrets(operator: Operator, names: readonly string[]): Promise<void> {
  const stored = await storedSecrets(operator);
  for (const name of names.filter((one) => stored.has(one)))
    await operator.invoke(secrets.deleteSecret, { name });
}

/** The principal has one policy, of its own name. */
export async function putPolicy(
  operator: Operator,
  principal: string,
  description: string,
  rules: readonly Partial<api.AccessRule>[],
): Promise<void> {
  await operator.invoke(auth.putPolicies, {
    policies: [{ name: principal, description, rules: [...rules] }],
  });
}

export async function createToken(
  operator: Operator,
  principal: string,
  description: string,
): Promise<string> {
  return (await operator.invoke(auth.createToken, { principal, policies: [principal], description })).token;
}

export async function deletePrincipal(operator: Operator, principal: string): Promise<void> {
  await operator.invoke(auth.revokeToken, { principal });
  await operator.invoke(auth.deletePolicy, { name: principal });
}
