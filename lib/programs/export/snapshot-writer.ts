import { writeFileSync } from 'node:fs';
import type { AclEntry, ZnodeRecord } from '../../consensus/state/index.js';
import { JuteWriter, writeAcls } from '../../protocol/wire/zookeeper/index.js';
import { adler32 } from '../import/index.js';

/** "ZKSN" */
const MAGIC = 0x5a4b534e;
const FORMAT = 2;
const DATABASE_ID = -1;
/** ZooKeeper's number for the open ACL, which has no entry in the list of ACLs. */
const OPEN_ACL_NUMBER = -1;
const BUFFER_BYTES = 1 << 20;
const POW32 = 2 ** 32;

/**
 * Writes a snapshot in the format of ZooKeeper's FileSnap, without sessions. It ends after the first checksum, as in
 * ZooKeeper 3.5. Later releases add a digest of the tree, which they do not require.
 */
export class SnapshotWriter {
  private readonly file: number;
  private readonly written: (bytes: number) => void;
  private readonly w: JuteWriter = new JuteWriter();
  private checksum = 1;

  constructor(file: number, written: (bytes: number) => void) {
    this.file = file;
    this.written = written;
  }

  begin(acls: ReadonlyMap<number, readonly AclEntry[]>): void {
    const sessions = 0;
    this.w.int(MAGIC).int(FORMAT).long(DATABASE_ID).int(sessions).int(acls.size);
    for (const [number, acl] of acls) {
      writeAcls(this.w.long(number), acl);
      this.flushIfFull();
    }
  }

  /** The znode's parent must have been written. */
  znode(znode: ZnodeRecord): void {
    const { w } = this;
    const { path, aclNumber, owner } = znode;
    w.text(path === '/' ? '' : path).buffer(znode.data);
    w.long(aclNumber === 0 ? OPEN_ACL_NUMBER : aclNumber);
    w.long(znode.czxid).long(znode.mzxid).long(znode.ctimeMs).long(znode.mtimeMs);
    w.int(znode.version).int(znode.creations).int(znode.aversion);
    // ZooKeeper's EphemeralType encodes containers and TTLs in the owner.
    if (owner.kind === 'container') w.int(0x8000_0000).int(0);
    else if (owner.kind === 'ttl') w.int(0xff00_0000 + Math.floor(owner.ttlMs / POW32)).int(owner.ttlMs);
    else w.long(0);
    w.long(znode.pzxid);
    this.flushIfFull();
  }

  end(): void {
    this.w.text('/');
    this.flush();
    this.w.long(this.checksum).text('/');
    this.flush();
  }

  private flushIfFull(): void {
    if (this.w.length >= BUFFER_BYTES) this.flush();
  }

  private flush(): void {
    const bytes = this.w.take();
    this.checksum = adler32(bytes, 0, bytes.length, this.checksum);
    writeFileSync(this.file, bytes);
    this.written(bytes.length);
  }
}
