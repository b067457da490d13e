import path from 'node:path';
import {
  TepuiError,
  memberOf,
  nodeId,
  type ClusterId,
  type NodeId,
  type Random,
} from '../../base/primitives/index.js';
import { gapWrite, type StateMachine } from '../../consensus/state/index.js';
import { readDirectory, type DirectoryReading } from '../../consensus/storage/offline/index.js';
import { buildDirectory } from './build.js';
import { loadDirectory, stateIn } from './load-directory.js';
import { beginHistory, nextGeneration } from './new-history.js';
import { completeExchange, freeStamp } from '../node/index.js';
import { revocationsFor, type RevocationsJson } from './revocations.js';
import { bestOf, lossOf, surveyDirectory, type VoterLoss, type Survivor } from './survey.js';

export interface RecoverOptions {
  readonly directories: readonly string[];
  /** Entries that are left out because they break this release. */
  readonly skip: ReadonlySet<number>;
  /** Recover even if the cluster may be serving, or the surviving directories could elect a leader themselves. */
  readonly force: boolean;
  readonly wallMs: number;
  readonly random: Random;
  /** Addresses of masters that the survivors know: says who leads there, null when nobody does. */
  readonly whoLeads: (addresses: readonly string[], clusterId: ClusterId) => Promise<string | null>;
  /** Only look, and tell. */
  readonly surveyOnly: boolean;
  /** Reports what was found, before anything else is checked or loaded. */
  readonly tell: (plan: RecoveryPlan) => void;
  /** Everything is ready and nothing was changed; false ends it. */
  readonly confirm: (plan: RecoveryPlan) => Promise<boolean>;
}

export interface RecoveryPlan {
  readonly survivors: readonly Survivor[];
  readonly best: Survivor;
  readonly loss: VoterLoss;
}

export interface Recovered {
  readonly clusterId: ClusterId;
  readonly generation: number;
  readonly node: NodeId;
  readonly folder: string;
  readonly setAside: string;
  readonly index: number;
  readonly revision: number;
  readonly learners: readonly NodeId[];
  readonly revocations: RevocationsJson;
}

/**
 * Restarts a cluster from the best of its surviving data directories. Its whole log counts as committed, and a new
 * history begins above it with that member as the only voter. Only this directory is changed, and its old contents are
 * set aside. Returns null if the operator did not confirm.
 */
export async function recover(options: RecoverOptions): Promise<Recovered | null> {
  const held: DirectoryReading[] = [];
  try {
    for (const directory of options.directories) {
      if (await completeExchange(directory)) return interrupted(directory);
    }
    for (const directory of options.directories) held.push(await readDirectory(directory));
    const plan = planRecovery(held);
    options.tell(plan);
    if (options.surveyOnly) return null;
    checkNeed(plan, options);
    const loaded = await loadDirectory(plan.best.reading, { skip: skipped(plan, options.skip) });
    await checkSilence(plan.best, loaded.stateMachine, options);
    if (!(await options.confirm(plan))) return null;
    return await goOn(plan, loaded, options);
  } finally {
    for (const reading of held) await reading.close();
  }
}

/** An earlier recovery or restore of this directory was interrupted in its last step, and has now been completed. */
function interrupted(directory: string): never {
  const message = `an earlier recovery or restore of ${directory} was interrupted and has now been completed`;
  throw new TepuiError('FOLDER_OCCUPIED', `${message}: start it, or run this again to begin another`);
}

export function planRecovery(readings: readonly DirectoryReading[]): RecoveryPlan {
  const survivors = readings.map(surveyDirectory);
  const clusters = new Set(readings.map(({ identity }) => identity.clusterId ?? identity.formerCluster));
  clusters.delete(null);
  if (clusters.size > 1) {
    throw new TepuiError(
      'FOREIGN_CLUSTER',
      `these directories belong to ${clusters.size} clusters: ${[...clusters].join(', ')}`,
    );
  }
  const best = bestOf(survivors);
  if (best === null) {
    const why = survivors.map(
      ({ reading }) => `${reading.path}: ${reading.problems.join('; ') || 'it is empty'}`,
    );
    throw new TepuiError('DAMAGED', `none of these directories can be recovered from: ${why.join(' | ')}`);
  }
  return { survivors, best, loss: lossOf(best, survivors) };
}

/** A group that can start by itself must not be given a new history: that may lose what it has. */
function checkNeed({ loss }: RecoveryPlan, { skip, force }: RecoverOptions): void {
  if (force || skip.size > 0 || loss.atRisk || loss.known !== null) return;
  const { voters, away, canStart } = loss;
  if (!canStart) return;
  const here = `${voters.length - away.length} of ${voters.length} voters are here and undamaged`;
  throw new TepuiError(
    'RECOVERY_NOT_NEEDED',
    `${here}: start them and they will elect a leader; --force recovers anyway`,
  );
}

/** What any of them applied, and may have answered for, is not left out of what the group goes on with. */
function skipped({ best, survivors }: RecoveryPlan, skip: ReadonlySet<number>): ReadonlySet<number> {
  const { generation } = best.reading.identity;
  const contemporaries = survivors.filter(({ reading }) => reading.identity.generation === generation);
  const committed = Math.max(...contemporaries.map((survivor) => survivor.committed));
  for (const index of skip) {
    if (index > committed && index <= best.last.index) continue;
    const range = `only entries ${committed + 1} to ${best.last.index} can be skipped`;
    throw new TepuiError('INVALID_ARGUMENT', `entry ${index} cannot be skipped: ${range}`);
  }
  return skip;
}

async function checkSilence(
  best: Survivor,
  stateMachine: StateMachine,
  options: RecoverOptions,
): Promise<void> {
  const clusterId = clusterOf(best);
  if (options.force) return;
  const addresses = stateMachine.cluster
    .members()
    .flatMap(({ listeners }) => (listeners.grpc === '' ? [] : [listeners.grpc]));
  const leader = addresses.length === 0 ? null : await options.whoLeads(addresses, clusterId);
  if (leader === null) return;
  const message = `${leader} leads cluster ${clusterId} right now, so it has not lost its quorum; --force recovers anyway`;
  throw new TepuiError('RECOVERY_NOT_NEEDED', message);
}

function clusterOf({ reading }: Survivor): ClusterId {
  const { clusterId } = reading.identity;
  if (clusterId !== null) return clusterId;
  throw new TepuiError('DAMAGED', `${reading.path} belongs to no cluster`);
}

async function goOn(
  { best, survivors, loss }: RecoveryPlan,
  loaded: { readonly stateMachine: StateMachine; readonly index: number; readonly term: number },
  { wallMs, random, skip }: RecoverOptions,
): Promise<Recovered> {
  const { reading } = best;
  const { memberId } = reading.identity;
  const clusterId = clusterOf(best);
  const configuration = reading.log?.configuration ?? reading.state!.meta.configuration;
  const former = [...configuration.voters, ...configuration.outgoing, ...configuration.learners];
  const generations = survivors.map((one) => one.reading.identity.generation);
  const others: StateMachine[] = [];
  // A damaged directory may reach further than the best one.
  for (const other of survivors.filter((one) => one !== best && one.reading.problems.length > 0)) {
    const found = await stateIn(other.reading);
    if (found !== null) others.push(found.stateMachine);
  }
  const isWhole = !loss.atRisk && loss.known === null && skip.size === 0;
  const revocations = revocationsFor(loaded.stateMachine, others, isWhole, wallMs);
  const history = beginHistory(loaded, {
    members: [memberId],
    former: oneEach(former),
    clusterId,
    generation: nextGeneration(Math.max(...generations), wallMs),
    knownRevision: Math.max(...survivors.map((one) => one.reading.state?.meta.revision ?? 0)),
    leaseMs: configuration.leaseMs,
    wallMs,
    commands: revocations.commands,
    writes: [...revocations.writes, ...(isWhole ? [] : [gapWrite(loaded.stateMachine.revision)])],
    random,
  });
  const owner = history.owners[0]!;
  const stamp = freeStamp([reading.path], wallMs);
  const built = await buildDirectory(reading.path, owner, history, stamp, async (put) => {
    for await (const records of reading.records()) await put(records);
  });
  await built.place();
  return {
    clusterId,
    generation: owner.generation,
    node: nodeId(memberId, owner.instance),
    folder: reading.path,
    setAside: path.join(reading.path, `before-${stamp}`),
    index: history.meta.index,
    revision: history.meta.revision,
    learners: history.meta.configuration.learners,
    revocations: revocations.json,
  };
}

/** A member that was about to change its data directory has two node ids. */
function oneEach(nodes: readonly NodeId[]): NodeId[] {
  return [...new Map(nodes.map((node) => [memberOf(node), node])).values()];
}
