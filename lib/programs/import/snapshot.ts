import { MalformedError, type SessionId } from '../../base/primitives/index.js';
import {
  ImportedTree,
  MAX_RESTORED_COUNTER,
  OPEN_ACL,
  type AclEntry,
  type StoredNode,
} from '../../consensus/state/index.js';
import { readAcls, type JuteReader } from '../../protocol/wire/zookeeper/index.js';
import { snapshotChunks, type OnBytes } from './chunks.js';
import { SourceDamage } from './files.js';
import { JuteStream } from './jute-stream.js';

/** "ZKSN" */
const MAGIC = 0x5a4b534e;
const OPEN_ACL_NUMBER = -1;
const POW32 = 2 ** 32;

/** What a ZooKeeper server holds. */
export interface ImportedDatabase {
  readonly tree: ImportedTree;
  readonly sessions: Set<SessionId>;
  /** The highest zxid that shows in the snapshot's znodes. */
  newestZxid: number;
}

/** Reads and verifies a snapshot (FileSnap). Rejects with SourceDamage. */
export async function readSnapshot(file: string, onBytes: OnBytes): Promise<ImportedDatabase> {
  const database: ImportedDatabase = { tree: new ImportedTree(), sessions: new Set(), newestZxid: 0 };
  const stream = new JuteStream(snapshotChunks(file, onBytes));
  const damage = (what: string): SourceDamage => new SourceDamage(file, stream.offset, what);
  try {
    const [magic] = await stream.one((r) => [r.int(), r.int(), r.long()]);
    if (magic !== MAGIC) throw new SourceDamage(file, 0, 'no header of a ZooKeeper snapshot');
    await eachOfList(stream, (r) => {
      const session = r.hexLong() as SessionId;
      r.int();
      database.sessions.add(session);
    });
    const acls = new Map<number, readonly AclEntry[]>([[OPEN_ACL_NUMBER, OPEN_ACL]]);
    await eachOfList(stream, (r) => void acls.set(r.long(), readAcls(r)));
    await stream.each((r) => {
      const node = readNode(r, acls, database.sessions);
      if (node === null) return false;
      if (!isPlausible(node)) throw damage('a corrupt znode');
      if (!database.tree.load(node)) throw damage('a znode that has no parent, or comes twice,');
      database.newestZxid = Math.max(database.newestZxid, node.mzxid, node.pzxid);
      return true;
    });
    // From 3.6 on more follows, each part with a seal of its own: a digest of the tree, and the zxid of the file's name.
    const sum = stream.checksum();
    const { offset } = stream;
    const [sealed] = await stream.one((r) => [r.long(), r.text()]);
    if (sealed !== sum) throw new SourceDamage(file, offset, 'corrupt data somewhere before the checksum');
    return database;
  } catch (error) {
    throw error instanceof MalformedError ? damage('a truncated or corrupt record') : error;
  } finally {
    await stream.close();
  }
}

async function eachOfList(stream: JuteStream, item: (r: JuteReader) => void): Promise<void> {
  let left = await stream.one((r) => r.int());
  if (left <= 0) return;
  await stream.each((r) => {
    item(r);
    return --left > 0;
  });
}

/** The root has the empty path, and `/` ends the list. */
function readNode(
  r: JuteReader,
  acls: ReadonlyMap<number, readonly AclEntry[]>,
  sessions: ReadonlySet<SessionId>,
): StoredNode | null {
  const path = r.requiredText('a path');
  if (path === '/') return null;
  return {
    path: path === '' ? '/' : path,
    data: r.buffer(),
    acl: acls.get(r.long()) ?? null,
    czxid: r.long(),
    mzxid: r.long(),
    ctimeMs: r.long(),
    mtimeMs: r.long(),
    version: r.int(),
    creations: r.int(),
    aversion: r.int(),
    owner: ownerOf(r.int() >>> 0, r.int() >>> 0, sessions),
    pzxid: r.long(),
  };
}

/** The checksum comes last, and the tables must not be given nonsense before. */
function isPlausible({ path, czxid, mzxid, pzxid, ctimeMs, mtimeMs }: StoredNode): boolean {
  return (
    path.startsWith('/') &&
    Math.min(czxid, mzxid, pzxid, ctimeMs, mtimeMs) >= 0 &&
    Math.max(czxid, mzxid, pzxid, ctimeMs, mtimeMs) < MAX_RESTORED_COUNTER
  );
}

const PERSISTENT = { kind: 'persistent' } as const;

/**
 * ZooKeeper's EphemeralType. A TTL has 0xff in the highest byte (0x80 in 3.5.3), then two bytes of zeros. Sessions of the
 * servers 255 and 128 can begin alike, since the next bytes hold the host's uptime. A session that is too new for the
 * snapshot's list does no harm, because the log creates its znodes again.
 */
function ownerOf(high: number, low: number, sessions: ReadonlySet<SessionId>): StoredNode['owner'] {
  if (high === 0 && low === 0) return PERSISTENT;
  if (high === 0x8000_0000 && low === 0) return { kind: 'container' };
  const session = [high, low].map((half) => half.toString(16).padStart(8, '0')).join('') as SessionId;
  if ((high >>> 8 === 0xff_0000 || high >>> 8 === 0x80_0000) && !sessions.has(session))
    return { kind: 'ttl', ttlMs: (high & 0xff) * POW32 + low };
  return { kind: 'session', session };
}
