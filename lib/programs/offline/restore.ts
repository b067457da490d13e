import path from 'node:path';
import {
  TepuiError,
  nodeId,
  randomHex,
  type ClusterId,
  type MemberId,
  type Random,
} from '../../base/primitives/index.js';
import { gapWrite, type StateMachine } from '../../consensus/state/index.js';
import { readArchive } from '../../consensus/storage/archive/index.js';
import { readDirectory, type DirectoryReading } from '../../consensus/storage/offline/index.js';
import { livingPid, completeExchange, dataIn, freeStamp } from '../node/index.js';
import { buildDirectory, type BuiltDirectory } from './build.js';
import { loadArchive, type LoadedArchive } from './load-archive.js';
import { stateIn, type LoadedDirectory } from './load-directory.js';
import { beginHistory, nextGeneration, type HistoryOptions } from './new-history.js';
import { revocationsFor, type RevocationsJson, type UndoneChanges } from './revocations.js';

export interface RestoreTarget {
  readonly memberId: MemberId;
  readonly directory: string;
}

export interface OfflineRestoreOptions extends UndoneChanges {
  readonly targets: readonly RestoreTarget[];
  /** Draw a new cluster id: a copy of the cluster beside it, which its agents do not follow. */
  readonly newCluster: boolean;
  /** A directory that holds data has it set aside, instead of being refused. */
  readonly replace: boolean;
  /** Also one of another cluster or member, or one that cannot be read. */
  readonly force: boolean;
  /** A revision that clients may have seen, and that no directory here records; 0: none. */
  readonly aboveRevision: number;
  readonly wallMs: number;
  readonly random: Random;
}

/** JSON of `snapshot restore`. */
export interface OfflineRestoreJson {
  readonly clusterId: string;
  readonly generation: number;
  readonly index: number;
  readonly revision: number;
  readonly members: readonly { readonly id: string; readonly node: string; readonly folder: string }[];
  /** Members of the snapshot that are admitted again as learners when they come with a new or former data directory. */
  readonly learners: readonly string[];
  /** Where the data went that was replaced; empty when there was none. */
  readonly setAside: readonly string[];
  readonly revocations: RevocationsJson;
}

/**
 * Creates the data directories of a cluster that continues from a snapshot file. All are built and verified before any
 * is moved into place.
 */
export async function restore(file: string, options: OfflineRestoreOptions): Promise<OfflineRestoreJson> {
  const { targets, random } = options;
  const { contents, stateMachine } = await loadArchive(file);
  const { header } = contents;
  const held: DirectoryReading[] = [];
  const built: BuiltDirectory[] = [];
  const stamp = freeStamp(
    targets.map(({ directory }) => directory),
    options.wallMs,
  );
  let placing = false;
  try {
    const setAside: string[] = [];
    for (const target of targets) {
      await completeExchange(target.directory);
      if ((await dataIn(target.directory)).length === 0) continue;
      const reading = await replaceable(target, header.clusterId, options);
      if (reading !== null) held.push(reading);
      setAside.push(path.join(target.directory, `before-${stamp}`));
    }
    const generations = [header.generation, ...held.map(({ identity }) => identity.generation)];
    let knownRevision = options.aboveRevision;
    const later: StateMachine[] = [];
    let complete = false;
    for (const reading of held) {
      const found = await stateIn(reading);
      // Use the revision at the end of the log, where a restore may have raised it. If the log cannot be replayed, use
      // that of the newest state flush.
      knownRevision = Math.max(
        knownRevision,
        found?.stateMachine.revision ?? reading.state?.meta.revision ?? 0,
      );
      if (found === null || reading.identity.clusterId !== header.clusterId) continue;
      later.push(found.stateMachine);
      complete ||= isWhole(reading, found) && found.stateMachine.revision >= header.revision;
    }
    const revocations = revocationsFor(stateMachine, later, complete, options.wallMs, options);
    const lastRead = Math.max(header.revision, ...later.map(({ revision }) => revision));
    const clusterId = options.newCluster ? (randomHex(random, 16) as ClusterId) : header.clusterId;
    const history = beginHistory(
      { stateMachine, index: header.index, term: header.term },
      {
        members: targets.map(({ memberId }) => memberId),
        former: options.newCluster ? [] : [...header.voters, ...header.learners],
        clusterId,
        generation: nextGeneration(Math.max(...generations), options.wallMs),
        knownRevision,
        wallMs: options.wallMs,
        savedMs: header.createdAtMs,
        leaseMs: header.leaseMs,
        commands: revocations.commands,
        writes: [...revocations.writes, gapWrite(lastRead)],
        random,
      },
    );
    for (const [i, { directory }] of targets.entries())
      built.push(await buildDirectory(directory, history.owners[i]!, history, stamp, copierOf(file)));
    placing = true;
    for (const one of built) await one.place();
    const { configuration, index, revision } = history.meta;
    return {
      clusterId,
      generation: history.owners[0]!.generation,
      index,
      revision,
      members: built.map(({ owner, directory }) => {
        return { id: owner.memberId, node: nodeId(owner.memberId, owner.instance), folder: directory };
      }),
      learners: configuration.learners,
      setAside,
      revocations: revocations.json,
    };
  } catch (error) {
    // An exchange that has begun is completed from what was built.
    if (!placing) for (const one of built) await one.abandon();
    throw error;
  } finally {
    for (const reading of held) await reading.close();
  }
}

/** Fills an empty data directory for the only master of a new cluster, which begins with a changed snapshot. */
export async function restoreAsNewCluster(
  file: string,
  { contents: { header }, stateMachine }: LoadedArchive,
  { memberId, directory }: RestoreTarget,
  options: Pick<HistoryOptions, 'commands' | 'writes' | 'random' | 'wallMs'>,
): Promise<void> {
  const history = beginHistory(
    { stateMachine, index: header.index, term: header.term },
    {
      ...options,
      members: [memberId],
      former: [],
      clusterId: randomHex(options.random, 16) as ClusterId,
      generation: nextGeneration(header.generation, options.wallMs),
      knownRevision: 0,
      savedMs: header.createdAtMs,
      leaseMs: header.leaseMs,
    },
  );
  const stamp = freeStamp([directory], options.wallMs);
  await (await buildDirectory(directory, history.owners[0]!, history, stamp, copierOf(file))).place();
}

function copierOf(file: string): Parameters<typeof buildDirectory>[4] {
  return async (put) => void (await readArchive(file, { begin: () => undefined, records: put }));
}

/** Checks whether the data in a directory may be replaced. The returned reading holds its lock until the exchange. */
async function replaceable(
  { directory, memberId }: RestoreTarget,
  clusterId: ClusterId,
  { replace, force }: OfflineRestoreOptions,
): Promise<DirectoryReading | null> {
  let reading: DirectoryReading;
  try {
    reading = await readDirectory(directory);
  } catch (error) {
    if (!force || (error instanceof TepuiError && error.code === 'FOLDER_IN_USE')) throw error;
    if (!replace)
      throw new TepuiError('FOLDER_OCCUPIED', `${directory} holds data that cannot be read`, {
        cause: error,
      });
    // Reading may have failed before it came to the lock.
    const pid = livingPid(directory);
    if (pid !== null)
      throw new TepuiError(
        'FOLDER_IN_USE',
        `${path.join(directory, 'pid')} names process ${pid}, which is running`,
      );
    return null;
  }
  try {
    if (!force) checkOwner(reading, memberId, clusterId);
    if (!replace) {
      const found = reading.identity.clusterId;
      const cluster = found === null ? ', which has joined no cluster' : ` in cluster ${found}`;
      throw new TepuiError('FOLDER_OCCUPIED', `${directory} holds data of ${memberId}${cluster}`);
    }
    return reading;
  } catch (error) {
    await reading.close();
    throw error;
  }
}

function isWhole({ problems, log }: DirectoryReading, { index }: LoadedDirectory): boolean {
  return problems.length === 0 && index >= (log?.table.last ?? 0);
}

function checkOwner(
  { path: directory, identity }: DirectoryReading,
  memberId: MemberId,
  clusterId: ClusterId,
): void {
  const found = identity.clusterId ?? identity.formerCluster;
  if (found !== null && found !== clusterId) {
    const message = `${directory} belongs to cluster ${found}, but the snapshot is from ${clusterId}; --force-cluster replaces it anyway`;
    throw new TepuiError('FOREIGN_CLUSTER', message);
  }
  if (identity.memberId !== memberId) {
    const message = `${directory} belongs to member ${identity.memberId}, not ${memberId}`;
    throw new TepuiError('FOREIGN_MEMBER', message);
  }
}
