import { type ByteReader, type ByteWriter, type SessionId } from '../../../base/primitives/index.js';
import { readChoice, readList, writeChoice, writeList, type CodecsOf } from '../codec.js';
import { readCreate, readIdentity, readOp, writeCreate, writeIdentity, writeOp } from '../zookeeper/codec.js';
import type { Fence, Transaction, TransactionOp, TreeTransaction } from './types.js';

/** Operations are encoded by their position in this list, so new values may only be appended. */
const FORMS = [
  'zookeeper',
  'check-absent',
  'check-czxid',
  'create-with-parents',
  'contend',
  'contend-shared',
  'put',
  'delete-all',
] as const;

/** The version that has added each operation, unless it is the first. */
const VERSION_OF: Partial<Record<TransactionOp['op'], number>> = {
  'contend-shared': 2,
  put: 2,
  'delete-all': 2,
};

/** Returns the lowest version of a command that can hold these operations. */
export function transactionVersion(ops: readonly TransactionOp[]): number {
  let version = 1;
  for (const { op } of ops) version = Math.max(version, VERSION_OF[op] ?? 1);
  return version;
}

function writeTransactionOp(w: ByteWriter, op: TransactionOp): void {
  switch (op.op) {
    case 'create':
    case 'set':
    case 'delete':
    case 'set-acl':
    case 'check':
      writeChoice(w, FORMS, 'zookeeper');
      return writeOp(w, op);
    case 'check-absent':
      writeChoice(w, FORMS, op.op);
      return void w.text(op.path);
    case 'check-czxid':
      writeChoice(w, FORMS, op.op);
      return void w.text(op.path).uint(op.czxid).int(op.version);
    case 'create-with-parents':
      writeChoice(w, FORMS, op.op);
      return writeCreate(w.text(op.path).uint(op.fromDepth), op);
    case 'put':
      writeChoice(w, FORMS, op.op);
      return void w.text(op.path).uint(op.fromDepth).bytes(op.data).bool(op.ephemeral);
    case 'contend':
      writeChoice(w, FORMS, op.op);
      return void w.text(op.path).uint(op.fromDepth).bytes(op.data);
    case 'contend-shared':
      writeChoice(w, FORMS, op.op);
      return void w.text(op.path).uint(op.fromDepth).bytes(op.data).uint(op.limit);
    case 'delete-all':
      writeChoice(w, FORMS, op.op);
      return writeList(w.text(op.path).text(op.denied), op.descendants, (w, path) => void w.text(path));
  }
}

function readTransactionOp(r: ByteReader): TransactionOp {
  const op = readChoice(r, FORMS);
  switch (op) {
    case 'zookeeper':
      return readOp(r);
    case 'check-absent':
      return { op, path: r.text() };
    case 'check-czxid':
      return { op, path: r.text(), czxid: r.uint(), version: r.int() };
    case 'create-with-parents': {
      const path = r.text();
      const fromDepth = r.uint();
      const { data, acl, mode, ttlMs } = readCreate(r, path);
      return { op, path, fromDepth, data, acl, mode, ttlMs };
    }
    case 'put':
      return { op, path: r.text(), fromDepth: r.uint(), data: r.bytes(), ephemeral: r.bool() };
    case 'contend':
      return { op, path: r.text(), fromDepth: r.uint(), data: r.bytes() };
    case 'contend-shared':
      return { op, path: r.text(), fromDepth: r.uint(), data: r.bytes(), limit: r.uint() };
    case 'delete-all':
      return { op, path: r.text(), denied: r.text(), descendants: readList(r, (r) => r.text()) };
  }
}

export function writeTransaction(w: ByteWriter, { identities, owner, ops }: Transaction): void {
  writeList(w, identities, writeIdentity);
  w.bool(owner !== null);
  if (owner !== null) w.text(owner.session).bytes(owner.password);
  writeList(w, ops, writeTransactionOp);
}

export function readTransaction(r: ByteReader): Transaction {
  return {
    identities: readList(r, readIdentity),
    owner: r.bool() ? { session: r.text() as SessionId, password: r.bytes() } : null,
    ops: readList(r, readTransactionOp),
  };
}

export function writeFence(w: ByteWriter, { path, token }: Fence): void {
  w.text(path).uint(token);
}

export function readFence(r: ByteReader): Fence {
  return { path: r.recurringText(), token: r.uint() };
}

export const TRANSACTION_CODECS: CodecsOf<TreeTransaction> = {
  'tree-transaction': {
    // `isGrowth` ignores this flag, and decides from the command's operations.
    grows: false,
    version: ({ ops }) => transactionVersion(ops),
    write: writeTransaction,
    read: (r) => {
      const { identities, owner, ops } = readTransaction(r);
      return { kind: 'tree-transaction', identities, owner, ops };
    },
  },
};
