import { TepuiError, compareBytes } from '../../base/primitives/index.js';
import {
  TABLE_NUMBERS,
  decodeAclRecord,
  decodeZnodeRecord,
  readStatsTrack,
  type AclEntry,
  type ZnodeRecord,
} from '../../consensus/state/index.js';
import { readArchive, type ArchiveContents } from '../../consensus/storage/archive/index.js';
import { HOST_LOCK } from '../../protocol/auth/index.js';

export const CONFIG = '/zookeeper/config';
const MASTER_ZNODE = /\/json\.info_\d{10}$/;
const QUOTA_LIMITS = /^\/zookeeper\/quota\/.+\/zookeeper_limits$/;

/** What the export must know of a Tepui snapshot before it writes the first znode. */
export class ExportSurvey {
  /** The ACLs by their numbers, without the open ACL. */
  readonly acls: Map<number, readonly AclEntry[]> = new Map();
  /** The paths of the znodes that the masters keep for themselves, and that would mislead clients in ZooKeeper. */
  readonly ownZnodes: Set<string> = new Set();
  readonly parentsOfEphemerals: Set<string> = new Set();
  hasConfig = false;
  sessions = 0;
  ephemerals = 0;
  containers = 0;
  ttlNodes = 0;
  quotas = 0;
  hardQuotas = 0;
  /** The most bytes that one znode has in its path and data together. */
  largestBytes = 0;
  private lastKey: Uint8Array = new Uint8Array(0);

  /** Reads and verifies the whole file. Throws SNAPSHOT_DAMAGED, NEWER_FORMAT, STORAGE or USAGE. */
  read(file: string): Promise<ArchiveContents> {
    return readArchive(file, {
      begin: () => undefined,
      records: (records) => {
        for (const record of records) {
          const [znode, acl] = [decodeZnodeRecord(record), decodeAclRecord(record)];
          if (znode !== null) this.add(znode, record.key);
          else if (acl !== null) this.acls.set(acl.number, acl.acl);
          else if (record.table === TABLE_NUMBERS.coordination) this.sessions++;
        }
      },
    });
  }

  private add(znode: ZnodeRecord, key: Uint8Array): void {
    // ZooKeeper must read each parent before its children, which the order of the paths ensures.
    if (compareBytes(this.lastKey, key) >= 0) throw new TepuiError('DAMAGED', 'its znodes are out of order');
    this.lastKey = key;
    const { path, data, owner } = znode;
    // A znode with children is in use by a client, whatever its name.
    if (this.ownZnodes.size > 0) this.ownZnodes.delete(parentPath(path));
    if (owner.kind === 'session') {
      this.ephemerals++;
      this.parentsOfEphemerals.add(parentPath(path));
      return;
    }
    if (owner.kind === 'container') this.containers++;
    else if (owner.kind === 'ttl') this.ttlNodes++;
    else if (path === HOST_LOCK || announcesMaster(znode)) this.ownZnodes.add(path);
    if (path === CONFIG) this.hasConfig = true;
    if (QUOTA_LIMITS.test(path)) {
      const { countHardLimit, byteHardLimit } = readStatsTrack(data ?? new Uint8Array(0));
      this.quotas++;
      if (Math.max(countHardLimit, byteHardLimit) >= 0) this.hardQuotas++;
    }
    this.largestBytes = Math.max(this.largestBytes, key.length + (data?.length ?? 0));
  }
}

export function parentPath(path: string): string {
  return path.slice(0, Math.max(1, path.lastIndexOf('/')));
}

/**
 * Returns whether a persistent znode is one that the masters publish under `mesos.zkPath`. A Mesos master would never
 * become the leader behind such a znode. The snapshot lacks the configuration, so this looks for a MasterInfo whose id
 * is `MEMBER@INSTANCE`.
 */
function announcesMaster({ path, data }: ZnodeRecord): boolean {
  if (data === null || !MASTER_ZNODE.test(path)) return false;
  const text = Buffer.from(data).toString();
  return /"id":"[^"@]+@[^"@]+"/.test(text) && text.includes('"pid":"master@');
}
