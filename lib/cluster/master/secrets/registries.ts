import { X509Certificate } from 'node:crypto';
import { TepuiError, utf8Decode, utf8Encode } from '../../../base/primitives/index.js';
import type { KeySet } from '../../pki/index.js';
import { updateRecords, type Replica } from '../../../consensus/replica/index.js';
import { ANY_VERSION, type StateMachine, type RecordWrite } from '../../../consensus/state/index.js';
import { ownCodec, type api } from '../../../protocol/wire/index.js';
import { openSecret } from './offline.js';
import { NAMESPACE, hasSecret, type SecretStore } from './store.js';

/**
 * The name prefix of the secrets that hold the trusted registries' logins. A user's secret cannot have such a name, so
 * neither tasks nor policies on secrets give access to these.
 */
export const REGISTRY_PREFIX = '@registries/';
export const LOGIN = ownCodec<api.RegistryLogin>('tepui.v1.RegistryLogin');
const ADDRESS = /^(?:[a-z\d][a-z\d.-]{0,252}|\[[\da-f:]{2,39}\])(?::\d{1,5})?$/;
const MOST_REGISTRIES = 64;
/**
 * The namespace that maps a registry's former address, from before a rebuild or a move, to the registry's manager.
 * Image names still contain the former address.
 */
const FORMER_ADDRESSES = 'former-registries';
/** Stands in for the manager of a registry that was removed, so that no pull is redirected. */
const REMOVED = 'removed';

/**
 * Stores the registries that agents trust. Each registry's login is stored as a secret, so it is encrypted, backed up
 * and re-encrypted like any other secret.
 */
export class RegistryStore {
  private readonly secrets: SecretStore;
  private readonly replica: Replica;

  constructor(secrets: SecretStore, replica: Replica) {
    this.replica = replica;
    this.secrets = secrets;
  }

  async list(): Promise<api.RegistryInfo[]> {
    const { secrets } = await this.secrets.list(REGISTRY_PREFIX);
    return Promise.all(
      secrets.map(async (one) => this.describe(LOGIN.decode(await this.secrets.valueOf(one.name)), one)),
    );
  }

  async trust(login: api.RegistryLogin, principal: string): Promise<api.RegistryInfo> {
    const fault = loginFault(login);
    if (fault !== null) throw new TepuiError('INVALID_ARGUMENT', fault);
    const name = REGISTRY_PREFIX + login.address;
    const { secrets } = await this.secrets.list(REGISTRY_PREFIX);
    if (secrets.filter((one) => one.name !== name).length >= MOST_REGISTRIES)
      throw new TepuiError('TOO_LARGE', `a cluster trusts at most ${MOST_REGISTRIES} registries; remove one`);
    return this.describe(login, await this.secrets.set(name, LOGIN.encode(login), principal));
  }

  /** Like `encodedLogin`, but for a registry's former address it returns the login for the current address. */
  async encodedLoginForPull(address: string): Promise<Uint8Array> {
    const own = await this.encodedLogin(address);
    if (own.length > 0 || this.replica.stateMachine.store.get(FORMER_ADDRESSES, address) === null) return own;
    const moved = (await this.list()).find(({ former_addresses }) => former_addresses.includes(address));
    return moved === undefined ? own : this.encodedLogin(moved.address);
  }

  /**
   * Returns the registry's encoded `RegistryLogin`, or no bytes if there is none. The result reflects every change
   * committed before the call.
   */
  private async encodedLogin(address: string): Promise<Uint8Array> {
    const name = REGISTRY_PREFIX + address;
    const { secrets } = await this.secrets.list(name);
    return secrets.some((one) => one.name === name) ? this.secrets.valueOf(name) : new Uint8Array(0);
  }

  /** Returns the registry's login. Throws UNKNOWN_SECRET if there is none. */
  async login(address: string): Promise<api.RegistryLogin> {
    const bytes = await this.encodedLogin(address);
    if (bytes.length > 0) return LOGIN.decode(bytes);
    throw new TepuiError(
      'UNKNOWN_SECRET',
      `the cluster has no login for the registry ${JSON.stringify(address)}; \`tepui registries\` lists those that it has`,
    );
  }

  /**
   * Removes a trusted registry. If its manager also has a registry at another address, the registry has moved, and this
   * address is kept as a former address. Throws UNKNOWN_SECRET if there is no such registry.
   */
  async remove(address: string): Promise<void> {
    const { manager } = await this.login(address);
    const own = manager === '' ? [] : (await this.list()).filter((one) => one.manager === manager);
    if (own.length > 1) await this.retire({ address, manager });
    else if (own.length === 1) await this.retire({ address, manager: REMOVED });
    else await this.secrets.delete(REGISTRY_PREFIX + address);
  }

  /**
   * Deletes the login and records its address as a former address, so that pulls from it go to the manager's other
   * registry.
   */
  async retire({ address, manager }: Pick<api.RegistryInfo, 'address' | 'manager'>): Promise<void> {
    await updateRecords(this.replica, () => retirementWrites(address, manager));
  }

  private describe(
    { address, manager }: api.RegistryLogin,
    { updated_ms, updated_by }: api.SecretInfo,
  ): api.RegistryInfo {
    const former = formerAddresses(this.replica.stateMachine, manager).filter((one) => one !== address);
    return { address, manager, updated_ms, updated_by, former_addresses: former };
  }
}

/** A former address counts, and so does that of a removed package, since agents still have images with those names. */
export function isOwnRegistry(stateMachine: StateMachine, address: string): boolean {
  return (
    hasSecret(stateMachine, REGISTRY_PREFIX + address) ||
    stateMachine.store.get(FORMER_ADDRESSES, address) !== null
  );
}

function formerAddresses({ store }: StateMachine, manager: string): string[] {
  return store.list(FORMER_ADDRESSES).flatMap(({ key, value }) => (utf8Decode(value) === manager ? key : []));
}

/**
 * Returns the writes that retire a manager's registry logins during a rebuild, because those logins would reach the old
 * cluster's registry. Their addresses are kept as former addresses. `addresses` is empty if agents have never trusted a
 * registry of this manager.
 */
export function retireLogins(
  stateMachine: StateMachine,
  keys: KeySet,
  manager: string,
): { addresses: string[]; writes: RecordWrite[] } {
  const present = stateMachine.store
    .list(NAMESPACE, REGISTRY_PREFIX)
    .map((record) => LOGIN.decode(openSecret(keys, record)))
    .flatMap((login) => (login.manager === manager ? login.address : []));
  return {
    addresses: [...new Set([...present, ...formerAddresses(stateMachine, manager)])],
    writes: present.flatMap((address) => retirementWrites(address, manager)),
  };
}

function retirementWrites(address: string, manager: string): RecordWrite[] {
  return [
    { namespace: NAMESPACE, key: REGISTRY_PREFIX + address, expectedVersion: ANY_VERSION, value: null },
    { namespace: FORMER_ADDRESSES, key: address, expectedVersion: ANY_VERSION, value: utf8Encode(manager) },
  ];
}

export function loginFault({ address, manager, ca, username, password }: api.RegistryLogin): string | null {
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
