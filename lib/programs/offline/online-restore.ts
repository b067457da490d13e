import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { TepuiError, randomHex, type Random } from '../../base/primitives/index.js';
import type { ClusterStatus, Operator, RestoreStep } from '../../client/index.js';
import type { StateMachine } from '../../consensus/state/index.js';
import { readArchive } from '../../consensus/storage/archive/index.js';
import type { StorageRecord } from '../../consensus/storage/index.js';
import { amendArchive, type AmendedArchive } from './amended-archive.js';
import { loadArchive, type LoadedArchive } from './load-archive.js';
import { keepsAny, revocationsFor, type RevocationsJson, type UndoneChanges } from './revocations.js';
import { saveSnapshot } from './save.js';

export interface OnlineRestoreOptions extends UndoneChanges {
  readonly operator: Operator;
  readonly file: string;
  /** Also a snapshot of another cluster. */
  readonly force: boolean;
  readonly random: Random;
  readonly wallMs: number;
  /** Everything is verified and nothing was changed; false ends it. */
  readonly confirm: (
    archive: LoadedArchive,
    status: ClusterStatus,
    revocations: RevocationsJson,
  ) => Promise<boolean>;
  /** From here on an interruption has to abandon the restore. */
  readonly staging: (abandon: () => Promise<void>) => void;
  readonly progress?: (records: number, total: number) => void;
}

/** JSON of `snapshot restore --online`; fields may be added. */
export interface OnlineRestoredJson {
  readonly restore: string;
  readonly clusterId: string;
  readonly sha256: string;
  readonly records: number;
  /** Where the revision goes on. */
  readonly revision: number;
  readonly revocations: RevocationsJson;
}

/** Encoded records that one step carries, about. */
const STEP_BYTES = 48 << 10;

/**
 * Takes a running cluster back to a snapshot file: its records are staged through the log beside the state in force, and
 * one more entry exchanges the two on every member. Null when it was not confirmed. Until that entry is proposed nothing
 * changes; OUTCOME_UNKNOWN only when no answer to it came.
 */
export async function restoreOnline(options: OnlineRestoreOptions): Promise<OnlineRestoredJson | null> {
  const { operator, file, force, random, wallMs, confirm, staging } = options;
  const archive = await loadArchive(file);
  const { header, records } = archive.contents;
  const status = await operator.statusOnceLed();
  const clusterId = checkCluster(header.clusterId, status, force);
  const compare = (before: StateMachine, running: StateMachine | null) =>
    revocationsFor(before, running === null ? [] : [running], running !== null, wallMs, options);
  const running = header.clusterId === clusterId ? await runningState(operator) : null;
  const revocations = compare(archive.stateMachine, running);
  if (!(await confirm(archive, status, revocations.json))) return null;
  const amended = await amendArchive(file, archive, revocations, running?.revision ?? 0, random);
  const { facts } = amended;
  const restore = randomHex(random, 16);
  const step = (one: RestoreStep): Promise<{ readonly changed: boolean; readonly index: number }> =>
    operator.restoreStep(restore, one);
  const abandon = async (): Promise<void> => {
    await step({ kind: 'abandon', value: true }).catch(() => undefined);
  };
  staging(abandon);
  let { complete } = revocations.json;
  try {
    await step({ kind: 'begin', snapshot: facts, anyCluster: force });
    await stage(file, amended, step, options.progress);
    while ((await step({ kind: 'settle', value: true })).changed);
    if (running !== null) {
      const latest = compare(running, await runningState(operator)).json;
      complete &&= latest.complete;
      if (keepsAny(latest))
        throw new TepuiError(
          'RESTORE_LOST',
          'a credential was revoked, or a right or a secret was changed, during the restore; nothing was changed, so run it again',
        );
    }
  } catch (error) {
    await abandon();
    throw error;
  }
  const { index: revision } = await step({ kind: 'commit', value: true });
  return {
    restore,
    clusterId,
    sha256: facts.file,
    records,
    revision,
    revocations: { ...revocations.json, complete },
  };
}

/** Null if the cluster gives this caller no snapshot, or has no sound one. A restore must work then too. */
async function runningState(operator: Operator): Promise<StateMachine | null> {
  const dir = await mkdtemp(path.join(tmpdir(), 'tepui-restore-')).catch(() => null);
  if (dir === null) return null;
  try {
    return (await saveSnapshot(operator, path.join(dir, 'running'), 'LINEARIZABLE')).stateMachine;
  } catch (error) {
    if (error instanceof TepuiError) return null;
    throw error;
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}

function checkCluster(clusterId: string, status: ClusterStatus, force: boolean): string {
  if (status.leader === null || status.clusterId === null) {
    const why = status.trouble === '' ? 'no master leads' : status.trouble;
    const remedy = 'without a quorum, restore with --dir instead, or use tepui recover';
    throw new TepuiError(status.members.length === 0 ? 'UNREACHABLE' : 'NO_LEADER', `${why}: ${remedy}`);
  }
  if (clusterId !== status.clusterId && !force) {
    const message = `the snapshot is from cluster ${clusterId}, but this is cluster ${status.clusterId}; --force-cluster restores it anyway`;
    throw new TepuiError('FOREIGN_CLUSTER', message);
  }
  return status.clusterId;
}

/** Sends all records, in pieces of bounded size. The file must still be the one that was verified. */
async function stage(
  file: string,
  { facts, keeps, added }: AmendedArchive,
  step: (one: RestoreStep) => Promise<unknown>,
  progress: OnlineRestoreOptions['progress'],
): Promise<void> {
  let [number, sent] = [0, 0];
  const send = async (records: readonly StorageRecord[]): Promise<void> => {
    for (const piece of pieces(records)) await step({ kind: 'chunk', number: number++, records: piece });
    sent += records.length;
    progress?.(sent, facts.records);
  };
  const { sum } = await readArchive(file, {
    begin: () => undefined,
    records: (records) => send(records.filter(keeps)),
  });
  await send(added);
  if (sum === facts.file) return;
  throw new TepuiError('SNAPSHOT_DAMAGED', `${file} changed while it was read`);
}

function* pieces(records: readonly StorageRecord[]): Generator<StorageRecord[]> {
  let piece: StorageRecord[] = [];
  let bytes = 0;
  for (const record of records) {
    const size = record.key.length + record.value.length;
    if (piece.length > 0 && bytes + size > STEP_BYTES) {
      yield piece;
      [piece, bytes] = [[], 0];
    }
    piece.push(record);
    bytes += size;
  }
  if (piece.length > 0) yield piece;
}
