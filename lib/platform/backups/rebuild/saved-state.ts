// Turns the saved state of a lost cluster into the state with which its rebuild begins.
import { MAINTENANCE_NAMESPACE } from '../../../cluster/master/maintenance/index.js';
import { memberRecords } from '../../network/index.js';
import { parseAddress } from '../../../protocol/net/index.js';
import { lockOutHosts, type KeySet } from '../../../cluster/pki/index.js';
import type { Command, StateMachine, RecordWrite } from '../../../consensus/state/index.js';
import type { api } from '../../../protocol/wire/index.js';
import {
  CLUSTER_KEY,
  REHEARSAL_KEY,
  SETTINGS_KEY,
  accessWrite,
  backupsWrite,
  readHistory,
  readSettings,
  liveSpec,
  volumeHistories,
  volumeKey,
  type BackupHistory,
} from '../../orchestrator/volumes/index.js';
import { Mirror, type World } from '../../orchestrator/engine/index.js';
import { ChangeFeed, isInUse } from '../../orchestrator/index.js';
import { beginRebuild, type RebuildStart } from './begin.js';
import { specNotes } from './notes.js';
import { changeWrites, readRebuild, type LostVolume } from './records.js';
import { chooseSources, type SavedBackups } from './sources.js';

export interface RebuildOptions
  extends
    Pick<RebuildStart, 'backupMs' | 'registries' | 'masters' | 'nowMs'>,
    Pick<SavedBackups, 'backups' | 'recoveries'> {
  readonly keys: KeySet;
  /** The backup storage's present location and credentials, which may have changed since the backup. */
  readonly access: api.RepositoryAccess;
  readonly takeOver: boolean;
}

export interface RebuildPlan {
  readonly commands: readonly Command[];
  readonly writes: readonly RecordWrite[];
  readonly volumes: readonly LostVolume[];
  /** Messages about what the operator must do by hand. */
  readonly notes: readonly string[];
}

/** Returns the orchestrator's view of a saved state. Like a master's view, it has no agents if there is no service or job. */
export function savedWorld(stateMachine: StateMachine): World {
  const mirror = new Mirror();
  if (isInUse(stateMachine)) mirror.apply(new ChangeFeed(stateMachine).take(stateMachine, Infinity));
  return mirror;
}

/** Returns the roles whose repositories may have backups. */
export function savedRoles(stateMachine: StateMachine, world: World): string[] {
  const specs = world.owners().flatMap((owner) => liveSpec(world, owner) ?? []);
  return [...new Set([...specs, ...volumeHistories(stateMachine)].map(({ role }) => role))];
}

export function planRebuild(stateMachine: StateMachine, world: World, options: RebuildOptions): RebuildPlan {
  const { lost, notes } = chooseSources(world, {
    ...options,
    historyOf: (one) => readHistory(stateMachine, volumeKey(one)),
  });
  const beginning = { ...options, lost, earlier: readRebuild(stateMachine) };
  const volumes = lost.flatMap((one) => one.volumes);
  const masterHosts = stateMachine.cluster
    .members()
    .flatMap(({ listeners }) => (listeners.grpc ? parseAddress(listeners.grpc).host : []));
  return {
    commands: stateMachine.agents
      .list()
      .flatMap(({ agentId, status }) =>
        status.kind === 'removed' ? [] : { kind: 'agent-remove', agentId, cause: 'gone' },
      ),
    writes: [
      ...forgetHosts(stateMachine),
      ...forgetFailures(stateMachine),
      ...backupWrites(stateMachine, options),
      ...changeWrites(stateMachine, beginRebuild(world, beginning)),
    ],
    volumes,
    notes: [...notes, ...specNotes(world, beginning, masterHosts), ...unusedBackupNotes(options, volumes)],
  };
}

/**
 * Returns the writes that lock out the old hosts and delete their records. Maintenance records match by host name and
 * address, which new hosts may reuse.
 */
function forgetHosts(stateMachine: StateMachine): RecordWrite[] {
  const records = [...memberRecords(stateMachine), ...stateMachine.store.list(MAINTENANCE_NAMESPACE)];
  return [
    ...lockOutHosts(stateMachine),
    ...records.map(({ namespace, key, version }) => ({
      namespace,
      key,
      expectedVersion: version,
      value: null,
    })),
  ];
}

/**
 * Returns the writes that clear recorded backup failures. They were the old hosts' failures, and the storage has just
 * answered.
 */
export function forgetFailures(stateMachine: Pick<StateMachine, 'store'>): RecordWrite[] {
  return [CLUSTER_KEY, ...volumeHistories(stateMachine).map(volumeKey)].flatMap((key) => {
    const { failure, archive, ...rest }: Partial<BackupHistory> = readHistory(stateMachine, key) ?? {};
    if ((failure ?? archive?.failure) === undefined) return [];
    return backupsWrite(stateMachine, key, {
      ...rest,
      archive: archive && { ...archive, failure: undefined },
    });
  });
}

function backupWrites(
  stateMachine: StateMachine,
  { keys, access, takeOver, nowMs }: RebuildOptions,
): RecordWrite[] {
  const settings = readSettings(stateMachine);
  return [
    accessWrite(keys, access, nowMs),
    backupsWrite(
      stateMachine,
      SETTINGS_KEY,
      settings ? { ...settings, location: access.storage!.location } : null,
    ),
    backupsWrite(stateMachine, REHEARSAL_KEY, takeOver ? null : { sinceMs: nowMs }),
  ];
}

function unusedBackupNotes({ backups }: RebuildOptions, volumes: readonly LostVolume[]): string[] {
  const unused = new Set([...backups.values()].flat().map(({ name }) => name));
  for (const { name } of volumes) unused.delete(name);
  return [...unused]
    .sort()
    .map(
      (name) =>
        `The volume ${name} has backups, but is not restored: it is newer than the saved state, or was removed. See \`tepui backups restore\`.`,
    );
}
