import type { Access } from '../../auth/index.js';
import type { SecretStore } from '../../master/secrets/index.js';
import type { Handlers } from '../../net/index.js';
import { secretName, type SecretsMethods } from '../../wire/index.js';

/** `checkUnused` throws SECRET_IN_USE. */
export function secretsHandlers(
  store: SecretStore,
  checkUnused: (access: Access, name: string) => void,
): Handlers<SecretsMethods> {
  return {
    async listSecrets({ prefix }, { access }) {
      const { index, secrets } = await store.list(prefix);
      return { index, secrets: secrets.filter(({ name }) => access.allows('secret.list', { secret: name })) };
    },
    async setSecret({ name: given, value }, { access }) {
      const name = secretName(given);
      access.check('secret.write', { secret: name });
      return store.set(name, value, access.principal.name);
    },
    async deleteSecret({ name: given }, { access }) {
      const name = secretName(given);
      access.check('secret.write', { secret: name });
      return { index: await store.delete(name) };
    },
    async deleteUnusedSecret({ name: given }, { access }) {
      const name = secretName(given);
      access.check('secret.write', { secret: name });
      return { index: await store.delete(name, () => checkUnused(access, name)) };
    },
  };
}
