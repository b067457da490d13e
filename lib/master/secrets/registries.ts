import { X509Certificate } from 'node:crypto';
import { TepuiError } from '../../base/index.js';
import { ownCodec, type api } from '../../wire/index.js';
import type { SecretStore } from './store.js';

/** No secret of a user can have such a name, so neither a policy on secrets nor a task reaches these. */
const REGISTRY_PREFIX = '@registries/';
const LOGIN = ownCodec<api.RegistryLogin>('tepui.v1.RegistryLogin');
const ADDRESS = /^(?:[a-z\d][a-z\d.-]{0,252}|\[[\da-f:]{2,39}\])(?::\d{1,5})?$/;
const MOST_REGISTRIES = 64;

/** The registries that agents trust. Each is kept as a secret, and so is encrypted, backed up and resealed like one. */
export class RegistryStore {
  private readonly secrets: SecretStore;

  constructor(secrets: SecretStore) {
    this.secrets = secrets;
  }

  async list(): Promise<api.RegistryInfo[]> {
    const { secrets } = await this.secrets.list(REGISTRY_PREFIX);
    return Promise.all(
      secrets.map(async (one) => registryInfo(LOGIN.decode(await this.secrets.valueOf(one.name)), one)),
    );
  }

  async trust(login: api.RegistryLogin, principal: string): Promise<api.RegistryInfo> {
    const fault = loginFault(login);
    if (fault !== null) throw new TepuiError('INVALID_ARGUMENT', fault);
    const name = REGISTRY_PREFIX + login.address;
    const { secrets } = await this.secrets.list(REGISTRY_PREFIX);
    if (secrets.filter((one) => one.name !== name).length >= MOST_REGISTRIES)
      throw new TepuiError('TOO_LARGE', `a cluster trusts at most ${MOST_REGISTRIES} registries; remove one`);
    return registryInfo(login, await this.secrets.set(name, LOGIN.encode(login), principal));
  }

  /** An encoded `RegistryLogin`, or no bytes. It has every change that was made before the call. */
  async encodedLogin(address: string): Promise<Uint8Array> {
    const name = REGISTRY_PREFIX + address;
    const { secrets } = await this.secrets.list(name);
    return secrets.some((one) => one.name === name) ? this.secrets.valueOf(name) : new Uint8Array(0);
  }

  /** Throws UNKNOWN_SECRET. */
  async login(address: string): Promise<api.RegistryLogin> {
    const bytes = await this.encodedLogin(address);
    if (bytes.length > 0) return LOGIN.decode(bytes);
    throw new TepuiError(
      'UNKNOWN_SECRET',
      `the cluster has no login for the registry ${JSON.stringify(address)}; \`tepui registries\` lists those that it has`,
    );
  }

  /** Throws UNKNOWN_SECRET. */
  async remove(address: string): Promise<void> {
    await this.login(address);
    await this.secrets.delete(REGISTRY_PREFIX + address);
  }
}

function registryInfo(
  { address, manager }: api.RegistryLogin,
  { updated_ms, updated_by }: api.SecretInfo,
): api.RegistryInfo {
  return { address, manager, updated_ms, updated_by };
}

function loginFault({ address, manager, ca, username, password }: api.RegistryLogin): string | null {
  if (!ADDRESS.test(address)) return 'the address must be HOST or HOST:PORT in lower case, without a path';
  if (manager.length > 256) return 'the manager may have 256 characters';
  if (!/^[^:]+$/.test(username) || password === '')
    return 'a login needs a password, and a user name without a colon';
  try {
    if (ca !== '') void new X509Certificate(ca);
    return null;
  } catch {
    return 'the CA must be a certificate in PEM';
  }
}
