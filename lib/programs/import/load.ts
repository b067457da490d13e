import { MalformedError, TepuiError } from '../../base/primitives/index.js';
import { ImportedTree, MAX_RESTORED_COUNTER } from '../../consensus/state/index.js';
import { JuteReader } from '../../protocol/wire/zookeeper/index.js';
import type { OnBytes } from './chunks.js';
import { IncompleteSource, SourceDamage, hex, sourceFiles, type SourceFile } from './files.js';
import { readLog } from './log.js';
import { readSnapshot, type ImportedDatabase } from './snapshot.js';
import { readTxnHeader, replay } from './transactions.js';

const EPOCH = 2 ** 32;

export interface ImportLoadOptions {
  readonly snapshotDirectory: string;
  readonly logDirectory: string;
  readonly allowMissingLogs: boolean;
  /** A file is about to be read. */
  readonly reading: (file: SourceFile) => OnBytes;
  readonly warn: (text: string) => void;
}

export interface Loaded {
  readonly database: ImportedDatabase;
  readonly snapshot: string | null;
  readonly transactions: number;
  readonly lastZxid: number;
}

/** What a ZooKeeper server would hold after a start on these files (FileTxnSnapLog.restore). Throws SNAPSHOT_DAMAGED or USAGE. */
export async function loadDatabase(options: ImportLoadOptions): Promise<Loaded> {
  const { snapshotDirectory, logDirectory } = options;
  const snapshots = sourceFiles(snapshotDirectory, 'snapshot');
  const logs = sourceFiles(logDirectory, 'log');
  if (snapshots.length + logs.length === 0)
    throw new TepuiError(
      'USAGE',
      `${snapshotDirectory} has no ZooKeeper snapshots or transaction logs: give the dataDir of zoo.cfg`,
    );
  if (logs.length === 0) missing(options, `${logDirectory} has no transaction logs`);
  const { database, file } = await newestSnapshot(options, snapshots, logs);
  const from = file?.zxid ?? 0;
  const first = Math.max(
    0,
    logs.findLastIndex(({ zxid }) => zxid <= from + 1),
  );
  // A damaged snapshot still shows by its name how far the server was. One that begins an epoch stands for no transaction.
  const named = snapshots.map(({ zxid }) => zxid).filter((zxid) => zxid % EPOCH !== 0);
  const reached = [...named, database.newestZxid];
  const known = Math.max(database.newestZxid, named.at(-1) ?? 0);
  const replayed = { transactions: 0, lastZxid: from, lastLogged: 0 };
  for (const log of logs.slice(first)) await replayLog(options, database, log, from, reached, replayed);
  // A follower that got its snapshot from the leader has such logs too, so this is no error.
  if (file !== null && from % EPOCH !== 0 && replayed.lastLogged > 0 && replayed.lastLogged < from)
    options.warn(
      `the logs in ${logDirectory} end at zxid ${hex(replayed.lastLogged)}, before ${file.path}; unless that is the server's current dataLogDir, the writes after the snapshot are missing`,
    );
  if (known > replayed.lastZxid && logs.length > 0)
    missing(
      options,
      `the logs in ${logDirectory} end at zxid ${hex(replayed.lastZxid)}, but a snapshot has ${hex(known)}`,
    );
  const lastZxid = Math.max(replayed.lastZxid, known, snapshots.at(-1)?.zxid ?? 0);
  if (lastZxid >= MAX_RESTORED_COUNTER)
    throw new TepuiError('USAGE', `zxid ${hex(lastZxid)} is too high: Tepui takes epochs below 2^20`);
  return { database, snapshot: file?.path ?? null, transactions: replayed.transactions, lastZxid };
}

async function newestSnapshot(
  { reading, warn, snapshotDirectory }: ImportLoadOptions,
  snapshots: readonly SourceFile[],
  logs: readonly SourceFile[],
): Promise<{ readonly database: ImportedDatabase; readonly file: SourceFile | null }> {
  let damage: SourceDamage | null = null;
  for (const file of snapshots.toReversed()) {
    try {
      return { database: await readSnapshot(file.path, reading(file)), file };
    } catch (error) {
      if (!(error instanceof SourceDamage)) throw error;
      damage ??= error;
      warn(`${error.message}; this snapshot is skipped`);
    }
  }
  // ZooKeeper 3.4 writes its first snapshot late. Until then the logs hold everything.
  if (logs[0]?.zxid === 1 || logs[0]?.zxid === EPOCH + 1) {
    const tree = new ImportedTree();
    tree.loadEmpty();
    return { database: { tree, sessions: new Set(), newestZxid: 0 }, file: null };
  }
  const why = damage?.message ?? `${snapshotDirectory} has no snapshot`;
  throw new IncompleteSource(`${why}, and the logs do not go back to the start`);
}

/** `reached` has zxids that the server is known to have written. */
async function replayLog(
  options: ImportLoadOptions,
  database: ImportedDatabase,
  log: SourceFile,
  snapshotZxid: number,
  reached: readonly number[],
  replayed: { transactions: number; lastZxid: number; lastLogged: number },
): Promise<void> {
  let isFirst = true;
  const visit = (transaction: Buffer, offset: number): void => {
    try {
      const r = new JuteReader(transaction);
      const header = readTxnHeader(r);
      if (isFirst && !follows(replayed.lastZxid, header.zxid))
        missing(
          options,
          `${log.path} begins at zxid ${hex(header.zxid)}, but what comes before it ends at ${hex(replayed.lastZxid)}`,
        );
      else if (header.zxid % EPOCH === 1) {
        // A new epoch can follow any zxid, so only a snapshot shows that the end of the old epoch is missing.
        const skipped = reached.find(
          (zxid) => replayed.lastZxid < zxid && zxid < header.zxid && zxid % EPOCH !== 0,
        );
        if (skipped !== undefined)
          missing(
            options,
            `the logs in ${options.logDirectory} go from zxid ${hex(replayed.lastZxid)} to ${hex(header.zxid)}, but a snapshot has ${hex(skipped)}`,
          );
      }
      isFirst = false;
      replayed.lastLogged = header.zxid;
      if (header.zxid <= snapshotZxid) return;
      replay(database, header, r);
      replayed.transactions++;
      replayed.lastZxid = Math.max(replayed.lastZxid, header.zxid);
    } catch (error) {
      if (!(error instanceof MalformedError)) throw error;
      throw new SourceDamage(log.path, offset, `a transaction that cannot be read (${error.message})`);
    }
  };
  try {
    const tornAt = await readLog(log, options.reading(log), visit);
    if (tornAt !== null)
      options.warn(
        `${log.path}: the last record, at offset ${tornAt}, is incomplete; it is ignored, as ZooKeeper does`,
      );
  } catch (cause) {
    if (!(cause instanceof SourceDamage)) throw cause;
    throw new IncompleteSource(cause.message, { cause });
  }
}

/** Whether no transaction is missing between the two. Each leader begins an epoch, and counts from 1. */
function follows(before: number, zxid: number): boolean {
  return zxid <= before + 1 || (zxid % EPOCH === 1 && zxid - 1 > before);
}

function missing({ allowMissingLogs, warn }: ImportLoadOptions, what: string): void {
  if (allowMissingLogs) return warn(`${what}; writes may be missing`);
  const remedy =
    'Give the dataLogDir of zoo.cfg as --log-dir, import the files of another server, or add --allow-missing-logs to go on without those writes.';
  throw new IncompleteSource(what, { remedy });
}
