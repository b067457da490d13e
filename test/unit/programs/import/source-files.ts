import { deflateSync } from 'node:zlib';
import { JuteWriter, OP, type WireAcl } from '../../../../lib/protocol/wire/zookeeper/index.js';

/** Writes ZooKeeper's files by hand, for what a real server does only by chance. */

const OPEN = [{ permissions: 31, scheme: 'world', id: 'anyone' }];
export const SESSION = 'ff01020304050607';

export interface Znode {
  readonly path: string;
  readonly data?: string;
  readonly zxid?: number;
  readonly creations?: number;
  readonly aclNumber?: number;
  readonly owner?: string;
}

/** By zlib, which ends its stream with it. */
function adler32(bytes: Uint8Array): number {
  const packed = deflateSync(bytes);
  return packed.readUInt32BE(packed.length - 4);
}

function bytesOf(write: (w: JuteWriter) => unknown): Buffer {
  const w = new JuteWriter();
  write(w);
  return Buffer.from(w.take());
}

export function snapshotOf(znodes: readonly Znode[], session: string = SESSION): Buffer {
  const body = bytesOf((w) => {
    w.raw(Buffer.from('ZKSN')).int(2).long(-1).int(1).hexLong(session).int(30_000).int(0);
    for (const {
      path,
      data = '',
      zxid = 0,
      creations = 0,
      aclNumber = -1,
      owner = '0'.repeat(16),
    } of znodes) {
      w.text(path).buffer(Buffer.from(data)).long(aclNumber).long(zxid).long(zxid).long(0).long(0);
      w.int(0).int(creations).int(0).hexLong(owner).long(zxid);
    }
    w.text('/');
  });
  return Buffer.concat([body, bytesOf((w) => w.long(adler32(body)).text('/'))]);
}

export interface Txn {
  readonly type: number;
  readonly body: Buffer;
}

export const txn = {
  create: (
    path: string,
    parentCreations: number,
    data: string = '',
    acl: readonly WireAcl[] = OPEN,
  ): Txn => ({
    type: OP.create,
    body: bytesOf((w) => {
      w.text(path).buffer(Buffer.from(data));
      w.vector(acl, ({ permissions, scheme, id }) => void w.int(permissions).text(scheme).text(id));
      w.boolean(false).int(parentCreations);
    }),
  }),
  delete: (path: string): Txn => ({ type: OP.delete, body: bytesOf((w) => w.text(path)) }),
  set: (path: string, data: string, version: number): Txn => ({
    type: OP.setData,
    body: bytesOf((w) => w.text(path).buffer(Buffer.from(data)).int(version)),
  }),
  error: (): Txn => ({ type: -1, body: bytesOf((w) => w.int(-101)) }),
  multi: (...parts: readonly Txn[]): Txn => ({
    type: OP.multi,
    body: bytesOf((w) => w.vector(parts, ({ type, body }) => void w.int(type).buffer(body))),
  }),
};

/** Without the zeros that a server pads it with. */
export function logOf(firstZxid: number, transactions: readonly Txn[]): Buffer {
  return bytesOf((w) => {
    w.raw(Buffer.from('ZKLG')).int(2).long(0);
    for (const [i, { type, body }] of transactions.entries()) {
      const record = bytesOf((inner) =>
        inner
          .hexLong(SESSION)
          .int(i)
          .long(firstZxid + i)
          .long(1_000)
          .int(type)
          .raw(body),
      );
      w.long(adler32(record)).buffer(record).raw(Buffer.from('B'));
    }
  });
}
