import { ANY_VERSION, index, must, unindex } from '../../../base/primitives/index.js';
import { countFault, firstFault, lengthFault, textFault } from '../checks.js';
import { readList, writeList, type CodecsOf } from '../codec.js';
import type { CommandResult } from '../results.js';
import type { Digest } from '../store/digest.js';
import { ObjectTable, type RecordCodec } from '../store/object-table.js';
import { effectResult, refuseWith, type Refusal, type CommandContext } from '../command-context.js';
import { recordsWriteLimits } from './limits.js';
import type { RecordsView, RecordsWrite, RecordView, RecordWrite } from './types.js';
import { refusal } from '../refusals/refusal.js';

const RECORD_FIXED_BYTES = 384;
const NO_KEYS: ReadonlySet<string> = new Set();
const NAMESPACE = /^[a-z][a-z0-9-]{0,62}$/;

export const RECORD_CODECS: CodecsOf<RecordsWrite> = {
  'records-write': {
    grows: true,
    write: (w, c) =>
      writeList(w.uint(c.term), c.writes, (w, { namespace, key, expectedVersion, value }) => {
        w.text(namespace)
          .text(key)
          .int(expectedVersion)
          .bool(value !== null);
        if (value !== null) w.bytes(value);
      }),
    read: (r, version) => ({
      kind: 'records-write',
      ...(version === 1 ? {} : { commandVersion: 2 }),
      term: r.uint(),
      writes: readList(r, (r) => ({
        namespace: r.text(),
        key: r.text(),
        expectedVersion: r.int(),
        value: r.bool() ? r.bytes() : null,
      })),
    }),
  },
};

const RECORD: RecordCodec<RecordView> = {
  write: (w, { namespace, key, version, value }) => {
    w.text(namespace).text(key).uint(version).bytes(value);
  },
  read: (r) => ({ namespace: r.text(), key: r.text(), version: r.uint(), value: r.bytes() }),
};

export class RecordTable implements RecordsView {
  readonly table: ObjectTable<RecordView>;
  private readonly keys: Map<string, Set<string>> = new Map();
  private readonly bytes: Map<string, number> = new Map();
  /**
   * Counts the changes to this table, so that readers know when a value that they derived from a record may be stale.
   */
  changes = 0;

  constructor(number: number, digest: Digest) {
    this.table = new ObjectTable({
      number,
      name: 'records',
      version: 1,
      fixedBytes: RECORD_FIXED_BYTES,
      digest,
      codec: RECORD,
    });
  }

  get(namespace: string, key: string): RecordView | null {
    return this.table.get(`${namespace}/${key}`);
  }

  list(namespace: string, prefix: string = ''): RecordView[] {
    const keys = [...(this.keys.get(namespace) ?? [])].filter((key) => key.startsWith(prefix));
    return keys.sort().map((key) => must(this.get(namespace, key), 'a listed key has a record'));
  }

  keysOf(namespace: string): ReadonlySet<string> {
    return this.keys.get(namespace) ?? NO_KEYS;
  }

  accountOf(namespace: string, key: string): number {
    return this.table.accountOf(`${namespace}/${key}`);
  }

  bytesOf(namespace: string): number {
    return this.bytes.get(namespace) ?? 0;
  }

  write({ namespace, key, value }: RecordWrite, version: number): void {
    this.changes++;
    this.addBytes(
      namespace,
      recordBytes(key, value) - recordBytes(key, this.get(namespace, key)?.value ?? null),
    );
    if (value === null) {
      this.table.delete(`${namespace}/${key}`);
      unindex(this.keys, namespace, key);
      return;
    }
    // The value is a view into the log entry. Copy it, because the record outlives the entry.
    this.table.put(`${namespace}/${key}`, { namespace, key, version, value: value.slice() });
    index(this.keys, namespace, key);
  }

  finishLoad(): void {
    this.changes++;
    this.bytes.clear();
    for (const { namespace, key, value } of this.table.list()) {
      index(this.keys, namespace, key);
      this.addBytes(namespace, recordBytes(key, value));
    }
  }

  private addBytes(namespace: string, difference: number): void {
    const bytes = this.bytesOf(namespace) + difference;
    if (bytes === 0) this.bytes.delete(namespace);
    else this.bytes.set(namespace, bytes);
  }
}

/** Returns about how much of the memory budget a record uses, or 0 for a record that does not exist. */
export function recordBytes(key: string, value: Uint8Array | null): number {
  return value === null ? 0 : RECORD_FIXED_BYTES + 2 * key.length + value.length;
}

/**
 * Returns whether the command creates or enlarges a record. Other writes are allowed even when the state is over its
 * budget.
 */
export function recordsGrow(records: RecordTable, { writes }: RecordsWrite): boolean {
  return writes.some(
    ({ namespace, key, value }) => (value?.length ?? -1) > (records.get(namespace, key)?.value.length ?? -1),
  );
}

export function applyRecordsWrite(
  records: RecordTable,
  context: CommandContext,
  command: RecordsWrite,
  level: number,
): CommandResult {
  const fault = recordsWriteFault(records, context, command, level);
  if (fault !== null) return refuseWith(context, fault);
  return effectResult(context, writeRecords(records, context, command.writes));
}

export function recordsWriteFault(
  records: RecordTable,
  context: CommandContext,
  { term, writes }: RecordsWrite,
  level: number,
): Refusal | null {
  if (term !== 0 && term !== context.term) return refusal('writeOfOldTerm', term, context.term);
  const many = countFault('records', writes.length, recordsWriteLimits(context.limits, level).writes);
  if (many !== null) return many;
  for (const write of writes) {
    const fault = formFault(context, write) ?? versionFault(records, write);
    if (fault !== null) return fault;
  }
  return null;
}

/** Applies writes that `recordsWriteFault` has passed, and returns whether they changed anything. */
export function writeRecords(
  records: RecordTable,
  context: CommandContext,
  writes: readonly RecordWrite[],
): boolean {
  const { revision } = context;
  let changed = false;
  for (const write of writes) {
    const { namespace, key } = write;
    if (write.value === null && records.get(namespace, key) === null) continue;
    records.write(write, revision);
    context.events.push({ kind: 'record-changed', revision, namespace, key });
    changed = true;
  }
  return changed;
}

function formFault({ limits }: CommandContext, { namespace, key, value }: RecordWrite): Refusal | null {
  return firstFault(
    NAMESPACE.test(namespace) ? null : refusal('badNamespace'),
    textFault('recordKey', key, limits.pathBytes),
    lengthFault('record', value?.length ?? 0, limits.nodeDataBytes, namespace),
  );
}

function versionFault(
  records: RecordTable,
  { namespace, key, expectedVersion }: RecordWrite,
): Refusal | null {
  const version = records.get(namespace, key)?.version ?? 0;
  if (expectedVersion === ANY_VERSION || expectedVersion === version) return null;
  return refusal('recordVersion', namespace, key, version, expectedVersion);
}
