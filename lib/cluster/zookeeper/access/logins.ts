import type { AclIdentity } from '../../../consensus/state/index.js';
import { OP, type ZkRequest } from '../../../protocol/wire/zookeeper/index.js';
import { SUPER_IDENTITY, constantTimeEquals } from '../../coordination/index.js';

const SUPER_PRINCIPAL = 'zookeeper:super';

/** Adds the superuser's identity in front if one of the identities is in `superUsers`, which has them as `SCHEME:ID`. */
export function withSuperUser(
  identities: readonly AclIdentity[],
  superUsers: readonly string[],
): readonly AclIdentity[] {
  const isListed = identities.some(({ scheme, id }) => superUsers.includes(`${scheme}:${id}`));
  return isListed ? [SUPER_IDENTITY, ...identities] : identities;
}

/**
 * Returns the principal that the identities of a `digest` login prove, or null. ZooKeeper accepts every user name with
 * every password, so only an id that is listed in `digestUsers` proves a name.
 */
export function digestPrincipal(
  identities: readonly AclIdentity[],
  digestUsers: readonly string[],
): string | null {
  if (identities.includes(SUPER_IDENTITY)) return SUPER_PRINCIPAL;
  const id = identities.find(({ scheme }) => scheme === 'digest')?.id;
  if (id === undefined) return null;
  const user = id.slice(0, id.indexOf(':'));
  const isListed = digestUsers.some(
    (listed) => listed.startsWith(`${user}:`) && constantTimeEquals(listed, id),
  );
  return isListed ? `digest:${user}` : null;
}

/** Whether a connection has the login that `zookeeper.requireLogin` asks for, as in ZooKeeper's AuthenticationHelper. */
export class LoginRequirement {
  private readonly schemes: readonly string[];
  private isMet: boolean;

  /** With no `schemes`, no login is required. */
  constructor(schemes: readonly string[]) {
    this.schemes = schemes;
    this.isMet = schemes.length === 0;
  }

  /** Call this before the identities are committed, because clients send requests right behind a login. */
  add(identities: readonly AclIdentity[]): void {
    this.isMet ||= identities.some(({ scheme }) => this.schemes.includes(scheme));
  }

  admits({ op }: ZkRequest): boolean {
    return this.isMet || op === OP.auth || op === OP.sasl;
  }
}
