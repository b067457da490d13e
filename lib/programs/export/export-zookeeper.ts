import { closeSync, fsyncSync, mkdirSync, openSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { MEGABYTE, TepuiError } from '../../base/primitives/index.js';
import { syncDirectory } from '../../base/tools/index.js';
import {
  PERMISSION,
  decodeZnodeRecord,
  type AclEntry,
  type ZnodeRecord,
} from '../../consensus/state/index.js';
import { readArchive } from '../../consensus/storage/archive/index.js';
import { SnapshotWriter } from './snapshot-writer.js';
import { CONFIG, ExportSurvey, parentPath } from './survey.js';

/** JSON of `export zookeeper`; fields may be added. */
export interface ZkExportJson {
  readonly directory: string;
  /** The last zxid of Tepui that the export includes. */
  readonly revision: number;
  /** The zxid at which ZooKeeper starts. */
  readonly zxid: number;
  readonly znodes: number;
  readonly containers: number;
  readonly ttlNodes: number;
  readonly quotas: number;
  readonly sessionsEnded: number;
  readonly ephemeralsDeleted: number;
  /** The paths of the masters' own znodes, which the export lacks. */
  readonly leftOut: readonly string[];
  /** The schemes that the ACLs use. */
  readonly aclSchemes: readonly string[];
  /** What every ZooKeeper server needs on its `java` command line to treat the znodes as Tepui did. */
  readonly jvmFlags: readonly string[];
}

const EPOCH = 2 ** 32;
/** ZooKeeper's default for `jute.maxbuffer`. */
const MAX_BUFFER = 0xf_ffff;
/** What a request or a reply needs besides a znode's path and data. */
const HEADROOM_BYTES = 1024;

const READ_ONLY: readonly AclEntry[] = [{ permissions: PERMISSION.read, scheme: 'world', id: 'anyone' }];
const NO_BYTES = new Uint8Array(0);
const BUILT_IN: Omit<ZnodeRecord, 'path'> = {
  data: NO_BYTES,
  aclNumber: 0,
  owner: { kind: 'persistent' },
  czxid: 0,
  mzxid: 0,
  pzxid: 0,
  ctimeMs: 0,
  mtimeMs: 0,
  version: 0,
  creations: 0,
  aversion: 0,
};

/**
 * Fills the empty directory `dataDir` with the files from which a ZooKeeper server starts with the tree of the Tepui
 * snapshot `source`. It reads the snapshot twice, and never holds the tree in memory.
 */
export async function writeDataDir(
  source: string,
  dataDir: string,
  written: (bytes: number) => void,
): Promise<Omit<ZkExportJson, 'directory'>> {
  const survey = new ExportSurvey();
  const { meta, sum } = await survey.read(source);
  // ZooKeeper refuses a client that has seen a higher zxid than its own. The masters use up zxids until they stop, so
  // leave them a whole epoch.
  const epoch = Math.floor(meta.revision / EPOCH) + 2;
  const zxid = epoch * EPOCH;
  const directory = path.join(dataDir, 'version-2');
  mkdirSync(directory, { mode: 0o700 });
  for (const name of ['currentEpoch', 'acceptedEpoch'])
    writeFileSync(path.join(directory, name), `${epoch}`, { mode: 0o600, flag: 'wx', flush: true });
  const file = openSync(path.join(directory, `snapshot.${zxid.toString(16)}`), 'wx', 0o600);
  let znodes: number;
  try {
    znodes = await writeTree({ source, sum, survey, zxid }, new SnapshotWriter(file, written));
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
  await syncDirectory(directory);
  const { containers, ttlNodes, quotas, acls } = survey;
  return {
    revision: meta.revision,
    zxid,
    znodes,
    containers,
    ttlNodes,
    quotas,
    sessionsEnded: survey.sessions,
    ephemeralsDeleted: survey.ephemerals,
    leftOut: [...survey.ownZnodes],
    aclSchemes: [...new Set([...acls.values()].flatMap((acl) => acl.map(({ scheme }) => scheme)))].sort(),
    jvmFlags: neededFlags(survey),
  };
}

interface Surveyed {
  readonly source: string;
  /** The SHA-256 that the source had at the survey. */
  readonly sum: string;
  readonly survey: ExportSurvey;
  readonly zxid: number;
}

/** Returns the number of znodes that it wrote. */
async function writeTree({ source, sum, survey, zxid }: Surveyed, writer: SnapshotWriter): Promise<number> {
  const { ownZnodes, parentsOfEphemerals } = survey;
  const parentsOfOwn = new Set([...ownZnodes].map(parentPath));
  const readOnly = [...survey.acls.keys()].reduce((a, b) => Math.max(a, b), 0) + 1;
  // A cluster has the built-in znodes only once it has served the ZooKeeper port.
  const missing = new Map<string, Omit<ZnodeRecord, 'path'>>([
    ['/zookeeper', BUILT_IN],
    ['/zookeeper/quota', BUILT_IN],
    [CONFIG, { ...BUILT_IN, aclNumber: readOnly, aversion: -1 }],
  ]);
  let znodes = 0;
  const write = (znode: ZnodeRecord): void => {
    const lostChildren = parentsOfEphemerals.has(znode.path) || parentsOfOwn.has(znode.path);
    const kept = lostChildren ? { ...znode, pzxid: zxid } : znode;
    // The list of masters would lead Curator's clients back to Tepui.
    writer.znode(znode.path === CONFIG ? { ...kept, data: NO_BYTES } : kept);
    missing.delete(znode.path);
    znodes++;
  };
  writer.begin(survey.hasConfig ? survey.acls : new Map([...survey.acls, [readOnly, READ_ONLY]]));
  let failure: unknown = null;
  const again = await readArchive(source, {
    begin: () => undefined,
    records: (records) => {
      try {
        for (const znode of records.map(decodeZnodeRecord))
          if (znode !== null && znode.owner.kind !== 'session' && !ownZnodes.has(znode.path)) write(znode);
      } catch (error) {
        failure = error;
        throw error;
      }
    },
    // The reader would report a full disk as a fault of the source.
  }).catch((error: unknown) => Promise.reject(failure ?? error));
  if (again.sum !== sum)
    throw new TepuiError('STORAGE', `${source} changed while it was read: run the export again`);
  for (const [name, znode] of missing) write({ ...znode, path: name });
  writer.end();
  return znodes;
}

function neededFlags({ ttlNodes, hardQuotas, largestBytes }: ExportSurvey): string[] {
  const bytes = largestBytes + HEADROOM_BYTES;
  return [
    ...(ttlNodes > 0 ? ['-Dzookeeper.extendedTypesEnabled=true'] : []),
    ...(hardQuotas > 0 ? ['-Dzookeeper.enforceQuota=true'] : []),
    ...(bytes > MAX_BUFFER ? [`-Djute.maxbuffer=${Math.ceil(bytes / MEGABYTE) * MEGABYTE}`] : []),
  ];
}
