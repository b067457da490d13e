import type { AclEntry, Identity, TreeOp } from './types.js';

/**
 * Who an ACL entry may name, and whom it lets in, by scheme: the rules of ZooKeeper's authentication providers.
 * `authenticated`: an entry of the scheme `auth` stands for ids of such schemes that the creator has.
 */
interface Scheme {
  readonly authenticated: boolean;
  isValid(id: string): boolean;
  matches(entryId: string, identity: string): boolean;
}

const SCHEMES: ReadonlyMap<string, Scheme> = new Map<string, Scheme>([
  [
    'digest',
    {
      authenticated: true,
      isValid: (id) => id.split(':').length === 2,
      matches: same,
    },
  ],
  ['ip', { authenticated: false, isValid: (id) => networkOf(id) !== null, matches: isInNetwork }],
  ['x509', { authenticated: true, isValid: (id) => id.includes('='), matches: same }],
  ['sasl', { authenticated: true, isValid: (id) => id.trim() !== '', matches: same }],
]);

function same(entryId: string, identity: string): boolean {
  return entryId === identity;
}

export function isWorld({ scheme, id }: AclEntry): boolean {
  return scheme === 'world' && id === 'anyone';
}

/** Passes every check. */
export function isSuper(identities: readonly Identity[]): boolean {
  return identities.some(({ scheme }) => scheme === 'super');
}

/** Up to so many pairs of an entry and an identity are gone through each time. */
const FEW_PAIRS = 8;
/** Then all are forgotten. */
const REMEMBERED_GRANTS = 100_000;

/**
 * What lists give, and to whom: a multi may ask tens of thousands of times, and so does each watcher of its nodes. Neither list
 * ever changes.
 */
let grants: WeakMap<readonly AclEntry[], WeakMap<readonly Identity[], number>> = new WeakMap();
let grantCount = 0;

/** Whether the list gives one of `permissions` to one of `identities`. */
export function allows(
  acl: readonly AclEntry[],
  permissions: number,
  identities: readonly Identity[],
): boolean {
  if (acl.length * Math.max(1, identities.length) > FEW_PAIRS)
    return (granted(acl, identities) & permissions) !== 0 || isSuper(identities);
  for (const entry of acl) {
    if ((entry.permissions & permissions) !== 0 && (isWorld(entry) || names(entry, identities))) return true;
  }
  return isSuper(identities);
}

function granted(acl: readonly AclEntry[], identities: readonly Identity[]): number {
  const known = grants.get(acl)?.get(identities);
  if (known !== undefined) return known;
  let permissions = 0;
  for (const entry of acl) if (isWorld(entry) || names(entry, identities)) permissions |= entry.permissions;
  if (++grantCount % REMEMBERED_GRANTS === 0) grants = new WeakMap();
  grants.set(
    acl,
    (grants.get(acl) ?? new WeakMap<readonly Identity[], number>()).set(identities, permissions),
  );
  return permissions;
}

function names({ scheme, id }: AclEntry, identities: readonly Identity[]): boolean {
  const rules = SCHEMES.get(scheme);
  if (rules === undefined) return false;
  return identities.some((one) => one.scheme === scheme && rules.matches(id, one.id));
}

/** Letters of all ids that `auth` stands for in one list: few bytes of a request could make hundreds of megabytes. */
const OWN_LETTERS = 8192;

/**
 * The list as a node gets it: entries once each, `auth` replaced by the creator's own ids. Null when it is empty, names
 * somebody who cannot be, or gets too long by `auth`.
 */
export function settled(
  acl: readonly AclEntry[],
  identities: readonly Identity[],
): readonly AclEntry[] | null {
  const list: AclEntry[] = [];
  let letters = 0;
  for (const entry of withoutRepetitions(acl)) {
    if (isWorld(entry)) list.push(entry);
    else if (entry.scheme === 'auth') {
      const own = identities.filter(isProved);
      for (const { scheme, id } of own) {
        list.push({ permissions: entry.permissions, scheme, id });
        letters += id.length;
      }
      if (own.length === 0 || letters > OWN_LETTERS) return null;
    } else {
      if (SCHEMES.get(entry.scheme)?.isValid(entry.id) !== true) return null;
      list.push(entry);
    }
  }
  return list.length === 0 ? null : list;
}

function isProved({ scheme }: Identity): boolean {
  return SCHEMES.get(scheme)?.authenticated === true;
}

/** Letters of all ids that `auth` stands for in the lists of a multi, repetitions included. */
export function ownLetters(ops: readonly TreeOp[], identities: readonly Identity[]): number {
  const letters = identities.filter(isProved).reduce((sum, { id }) => sum + id.length, 0);
  let entries = 0;
  for (const op of ops) {
    if ('acl' in op) for (const { scheme } of op.acl) if (scheme === 'auth') entries++;
  }
  return entries * letters;
}

function withoutRepetitions(acl: readonly AclEntry[]): readonly AclEntry[] {
  if (acl.length < 2) return acl;
  const texts = new Set<string>();
  return acl.filter(({ permissions, scheme, id }) => {
    const before = texts.size;
    return texts.add(`${permissions}:${scheme.length}:${scheme}:${id}`).size > before;
  });
}

interface Network {
  readonly bytes: readonly number[];
  readonly bits: number;
}

/** `address` or `address/bits`, of IPv4 or IPv6. */
function networkOf(text: string): Network | null {
  const slash = text.indexOf('/');
  const bytes = addressOf(slash < 0 ? text : text.slice(0, slash));
  if (bytes === null) return null;
  const all = bytes.length * 8;
  if (slash < 0) return { bytes, bits: all };
  const digits = text.slice(slash + 1);
  const bits = Number(digits);
  return /^\d{1,3}$/.test(digits) && bits <= all ? { bytes, bits } : null;
}

function isInNetwork(entryId: string, identity: string): boolean {
  const network = networkOf(entryId);
  const address = addressOf(identity);
  if (network === null || address === null || address.length !== network.bytes.length) return false;
  for (let i = 0; i < address.length; i++) {
    const left = Math.min(8, Math.max(0, network.bits - i * 8));
    const mask = (0xff << (8 - left)) & 0xff;
    if (((address[i]! ^ network.bytes[i]!) & mask) !== 0) return false;
  }
  return true;
}

function addressOf(text: string): number[] | null {
  return text.includes(':') ? ipv6Of(text) : ipv4Of(text);
}

function ipv4Of(text: string): number[] | null {
  const parts = text.split('.');
  if (parts.length !== 4) return null;
  const bytes = parts.map((part) => (/^\d{1,3}$/.test(part) ? Number(part) : 256));
  return bytes.every((byte) => byte < 256) ? bytes : null;
}

function ipv6Of(text: string): number[] | null {
  const halves = text.split('::');
  if (halves.length > 2) return null;
  const head = groupsOf(halves[0]!);
  const tail = halves.length === 2 ? groupsOf(halves[1]!) : [];
  if (head === null || tail === null) return null;
  const gap = 8 - head.length - tail.length;
  if (halves.length === 2 ? gap < 1 : gap !== 0) return null;
  return [...head, ...Array<number>(gap).fill(0), ...tail].flatMap((group) => [group >> 8, group & 0xff]);
}

function groupsOf(text: string): number[] | null {
  if (text === '') return [];
  const groups = text
    .split(':')
    .map((group) => (/^[0-9a-fA-F]{1,4}$/.test(group) ? parseInt(group, 16) : -1));
  return groups.every((group) => group >= 0) ? groups : null;
}
