// Encodes extended attributes and ACLs as the pax records of `tar --xattrs --acls`. Keys and values are latin1.
import type { Xattrs } from '../../common/confined/index.js';
import {
  ACCESS_ACL,
  DEFAULT_ACL,
  NO_ID,
  TAG,
  decodeAcl,
  encodeAcl,
  type PosixAclEntry,
} from '../../common/platform/posix-acl.js';

const XATTR = 'SCHILY.xattr.';
const ACL = 'SCHILY.acl.';
const ACL_KEYS: ReadonlyMap<string, string> = new Map([
  [ACCESS_ACL, `${ACL}access`],
  [DEFAULT_ACL, `${ACL}default`],
]);
const ACL_WORDS: readonly { word: string; tag: number; hasId: boolean }[] = [
  { word: 'user', tag: TAG.OWNER, hasId: false },
  { word: 'user', tag: TAG.USER, hasId: true },
  { word: 'group', tag: TAG.OWNING_GROUP, hasId: false },
  { word: 'group', tag: TAG.GROUP, hasId: true },
  { word: 'mask', tag: TAG.MASK, hasId: false },
  { word: 'other', tag: TAG.OTHER, hasId: false },
];
const MAX_ACL_BYTES = 65_536;
const LETTERS = ['r', 'w', 'x'];
/** Matches one entry of an ACL in text form. star and bsdtar add the id of a name as a fourth field. */
const ACL_LINE = /^(\w+):([^:]*):([rwx-]{1,3})(?::(\d+))?$/;

export function isXattrRecord(key: string): boolean {
  return key.startsWith(XATTR) || key.startsWith(ACL);
}

export function xattrRecords(xattrs: Xattrs = new Map()): [key: string, value: string][] {
  return [...xattrs].map(([name, value]) => {
    const aclKey = ACL_KEYS.get(name);
    if (aclKey !== undefined) return [aclKey, formatAcl(value)];
    return [XATTR + name.replaceAll('%', '%25').replaceAll('=', '%3D'), value.toString('latin1')];
  });
}

export function parseXattrs(records: ReadonlyMap<string, string>, warn: (text: string) => void): Xattrs {
  const xattrs = new Map<string, Buffer>();
  for (const [key, value] of records) {
    if (!key.startsWith(XATTR)) continue;
    const name = key.slice(XATTR.length).replaceAll('%3D', '=').replaceAll('%25', '%');
    xattrs.set(name, Buffer.from(value, 'latin1'));
  }
  // Use the text form only if the attribute is missing. GNU tar writes an ACL twice: as an attribute with ids, and as
  // text with names.
  for (const [name, key] of ACL_KEYS) {
    const entries = xattrs.has(name) ? [] : parseAcl(records.get(key) ?? '', warn);
    if (entries.length > 0) xattrs.set(name, encodeAcl(entries));
  }
  for (const name of ACL_KEYS.keys()) {
    // Limit an ACL's size, since the ACLs of all open directories stay in memory.
    if ((xattrs.get(name)?.length ?? 0) <= MAX_ACL_BYTES) continue;
    xattrs.delete(name);
    warn('left out an ACL that is larger than Linux allows');
  }
  if (records.has(`${ACL}ace`)) warn('left out an NFSv4 ACL');
  return xattrs;
}

function formatAcl(acl: Buffer): string {
  const lines = decodeAcl(acl).map(({ tag, id, permissions }) => {
    const { word, hasId } = ACL_WORDS.find((one) => one.tag === tag)!;
    const letters = LETTERS.map((letter, i) => (permissions & (4 >> i) ? letter : '-'));
    return `${word}:${hasId ? id : ''}:${letters.join('')}\n`;
  });
  return lines.join('');
}

function parseAcl(text: string, warn: (text: string) => void): PosixAclEntry[] {
  const entries: PosixAclEntry[] = [];
  for (const line of text.replaceAll(/#.*/g, '').split(/[\n,]/)) {
    if (line.trim() === '') continue;
    const [, word, name = '', letters = '', id = name] = ACL_LINE.exec(line.trim()) ?? [];
    const kind = ACL_WORDS.find((one) => one.word === word && one.hasId === (name !== ''));
    const permissions = LETTERS.reduce((sum, letter, i) => sum + (letters.includes(letter) ? 4 >> i : 0), 0);
    if (kind === undefined || Number(id) >= NO_ID) warn('left out an invalid entry of an ACL');
    else if (!kind.hasId) entries.push({ tag: kind.tag, permissions, id: NO_ID });
    else if (/^\d+$/.test(id)) entries.push({ tag: kind.tag, permissions, id: Number(id) });
    // A name is not looked up, since the agent's host or the task's image may know another user by that name.
    else
      warn('left out an entry of an ACL that has a name but no id (make the archive with --xattrs --acls)');
  }
  return entries;
}
