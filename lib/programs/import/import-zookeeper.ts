import { lstatSync, realpathSync } from 'node:fs';
import path from 'node:path';
import { TepuiError, randomHex, type ClusterId, type MemberId } from '../../base/primitives/index.js';
import { count, printable, release } from '../../interfaces/cli/index.js';
import { SYSTEM } from '../../client/internal/index.js';
import { simpleConfiguration } from '../../consensus/raft/index.js';
import {
  DEFAULT_LIMITS,
  DEFAULT_REQUEST_BYTES,
  LONGEST_PATH_BYTES,
  type ImportedTree,
  type TreeSurvey,
} from '../../consensus/state/index.js';
import { AtomicFile, archiveBytes, snapshotOfRuns } from '../../consensus/storage/archive/index.js';
import type { OnBytes } from './chunks.js';
import { IncompleteSource, sourceDirectory } from './files.js';
import { loadDatabase } from './load.js';

export interface ZkImportOptions {
  readonly dataDir: string;
  readonly logDir: string;
  readonly out: string;
  readonly allowMissingLogs: boolean;
  /** A step begins, of so many bytes if that is known. */
  readonly step: (what: string, bytes: number | null) => OnBytes;
  readonly warn: (text: string) => void;
}

/** JSON of `import zookeeper`; fields may be added. */
export interface ImportedJson {
  readonly file: string;
  readonly snapshot: string | null;
  readonly transactions: number;
  readonly lastZxid: number;
  readonly revision: number;
  readonly znodes: number;
  readonly containers: number;
  readonly ttlNodes: number;
  readonly quotas: number;
  readonly sessionsEnded: number;
  readonly ephemeralsDeleted: number;
  /** The least `memoryBudgetMb` under which the tree can still grow. */
  readonly memoryBudgetMb: number;
  readonly warnings: readonly string[];
}

const KNOWN_SCHEMES = ['world', 'digest', 'ip', 'x509', 'sasl'];

/** Makes a snapshot file of a ZooKeeper server's data. The file appears only when it is complete. */
export async function importZooKeeper(options: ZkImportOptions): Promise<ImportedJson> {
  const { out, step, allowMissingLogs } = options;
  const [snapshotDirectory, logDirectory] = [
    sourceDirectory(options.dataDir),
    sourceDirectory(options.logDir),
  ];
  checkTarget(out, [snapshotDirectory, logDirectory]);
  const warnings: string[] = [];
  const warn = (text: string): void => {
    warnings.push(text);
    options.warn(text);
  };
  const file = await AtomicFile.create(out);
  try {
    const { database, snapshot, transactions, lastZxid } = await loadDatabase({
      snapshotDirectory,
      logDirectory,
      allowMissingLogs,
      reading: (source) => step(`reading ${source.path}`, source.bytes),
      warn,
    });
    const revision = lastZxid + 1;
    const ephemeralsDeleted = database.tree.finishImport(revision);
    const survey = database.tree.survey();
    review(survey, warn);
    await write(database.tree, file, step(`writing ${out}`, null));
    const { znodes, containers, ttlNodes, quotas, bytes } = survey;
    const memoryBudgetMb = Math.ceil((bytes * 1000) / DEFAULT_LIMITS.growthShareMilli / 2 ** 20);
    const sessionsEnded = database.sessions.size;
    return {
      file: out,
      snapshot,
      transactions,
      lastZxid,
      revision,
      znodes,
      containers,
      ttlNodes,
      quotas,
      sessionsEnded,
      ephemeralsDeleted,
      memoryBudgetMb,
      warnings,
    };
  } catch (error) {
    await file.abandon();
    throw error;
  }
}

function checkTarget(out: string, sources: readonly string[]): void {
  if (lstatSync(out, { throwIfNoEntry: false })?.isFile() === false)
    throw new TepuiError('USAGE', `${out} exists and is not a regular file: choose another path`);
  const directory = realpathSync(path.dirname(out));
  if (sources.some((source) => realpathSync(source) === directory))
    throw new TepuiError('USAGE', `${out} is among ZooKeeper's files: choose another directory`);
}

function review(
  { withoutAcl, largestDataBytes, longPaths, aclSchemes }: TreeSurvey,
  warn: (text: string) => void,
): void {
  if (withoutAcl !== null)
    throw new IncompleteSource(`neither the snapshot nor the logs have the ACL of ${printable(withoutAcl)}`);
  if (largestDataBytes > DEFAULT_REQUEST_BYTES)
    warn(
      `the largest znode has ${count(largestDataBytes)} bytes: raise zookeeper.maxRequestBytes above that, or it cannot be written again`,
    );
  if (longPaths > 0)
    warn(
      `znodes with a path above ${count(LONGEST_PATH_BYTES)} bytes can only be read and deleted; there are ${count(longPaths)}`,
    );
  for (const scheme of aclSchemes.filter((one) => !KNOWN_SCHEMES.includes(one)))
    warn(
      `ACL entries of the scheme "${printable(scheme)}" are kept, but match no client: Tepui has no such provider`,
    );
}

async function write(tree: ImportedTree, file: AtomicFile, onBytes: OnBytes): Promise<void> {
  const clusterId = randomHex(SYSTEM.random, 16) as ClusterId;
  const { index, term, revision, digest, records } = tree.encode(clusterId);
  const meta = {
    index,
    term,
    revision,
    digest,
    configuration: simpleConfiguration([]),
    chain: new Uint8Array(16),
  };
  const origin = {
    clusterId,
    generation: 0,
    member: 'import' as MemberId,
    release: release(),
    createdAtMs: SYSTEM.clock.wallMs(),
  };
  for await (const bytes of archiveBytes(origin, snapshotOfRuns(meta, records.runs))) {
    await file.write(bytes);
    onBytes(bytes.length);
  }
  // A restore loads and verifies the file before it changes anything.
  await file.finish(() => Promise.resolve());
}
