import { accountOf, type Access } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import { hasSecret, type SecretStore } from '../../../cluster/master/secrets/index.js';
import type { Handlers } from '../../../protocol/net/index.js';
import { type RecordWrite, type StateMachine } from '../../../consensus/state/index.js';
import { secretName, type SecretsMethods, type api } from '../../../protocol/wire/index.js';

/** `checkUnused` throws SECRET_IN_USE, `checkReaders` PERMISSION_DENIED, and `checkValue` INVALID_ARGUMENT. */
export function secretsHandlers(
  store: SecretStore,
  checkUnused: (access: Access, name: string) => void,
  checkReaders: (access: Access, name: string) => RecordWrite[],
  checkValue: (access: Access, name: string, value: Uint8Array) => void,
): Handlers<SecretsMethods> {
  async function set(
    { name: given, value }: api.SetSecretRequest,
    access: Access,
    { mayReplace }: { readonly mayReplace: boolean },
  ): Promise<api.SecretInfo> {
    const name = secretName(given);
    access.check('secret.write', { secret: name });
    const check = (stateMachine: StateMachine): RecordWrite[] => {
      if (!mayReplace && hasSecret(stateMachine, name))
        throw new TepuiError(
          'SECRET_EXISTS',
          `the secret ${name} exists; choose another name, or replace its value`,
        );
      const alongside = checkReaders(access, name);
      checkValue(access, name, value);
      return alongside;
    };
    return store.set(name, value, access.principal.name, check, accountOf(access));
  }
  return {
    async listSecrets({ prefix }, { access }) {
      const { index, secrets } = await store.list(prefix);
      // The cluster's own secrets have names that begin with @.
      const listed = secrets.filter(
        ({ name }) => !name.startsWith('@') && access.allows('secret.list', { secret: name }),
      );
      return { index, secrets: listed };
    },
    createSecret: (request, { access }) => set(request, access, { mayReplace: false }),
    setSecret: (request, { access }) => set(request, access, { mayReplace: true }),
    async compareSecret({ name: given, sha256 }, { access }) {
      const name = secretName(given);
      access.check('secret.use', { secret: name });
      return store.compare(name, sha256);
    },
    async deleteSecret({ name: given }, { access }) {
      const name = secretName(given);
      access.check('secret.write', { secret: name });
      return { index: await store.delete(name, () => checkReaders(access, name)) };
    },
    async deleteUnusedSecret({ name: given }, { access }) {
      const name = secretName(given);
      access.check('secret.write', { secret: name });
      return { index: await store.delete(name, () => checkUnused(access, name)) };
    },
  };
}
