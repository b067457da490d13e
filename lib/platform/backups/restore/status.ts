// Describes restores for clients and `tepui doctor`.
import type { Access } from '../../../protocol/auth/index.js';
import type { StoredBackup } from '../../../workloads/restic/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { World } from '../../orchestrator/engine/index.js';
import { agentName, waitingOf } from '../../orchestrator/services/index.js';
import {
  allServiceRecords,
  instanceVolumeName,
  isRestore,
  shownMoves,
  liveSpec,
  volumeOwner,
  type HolderRef,
  type RestoreMove,
} from '../../orchestrator/volumes/index.js';
import { coversVolume, nameMatcher, plainName } from '../names.js';
import { seesVolume } from './named.js';

const STATES: Partial<Record<RestoreMove['state'], string>> = {
  staging: 'downloading',
  copying: 'switching',
  copied: 'switching',
};

export interface HeldRestore {
  readonly holder: HolderRef;
  readonly move: RestoreMove;
}

/** Returns the last restore of each instance or shared volume that the name refers to. An empty name matches all. */
export function findRestores(world: World, access: Access, name = ''): HeldRestore[] {
  const matches = nameMatcher(world, name);
  const isMeant = (own: string): boolean =>
    name === '' || matches(own) || (own.includes(':') && coversVolume(own, plainName(name)));
  return allServiceRecords(world)
    .flatMap((records) =>
      shownMoves(world, records)
        .filter(isRestore)
        .map((move) => ({ holder: { name: records.name, ordinal: move.ordinal }, move })),
    )
    .filter(
      (one) =>
        isMeant(nameOf(one)) && seesVolume(access, { role: one.move.from.role, name: one.holder.name }),
    );
}

export function listRestores(world: World, access: Access, name = ''): api.RestoreStatus[] {
  return findRestores(world, access, name).map((one) => restoreStatus(world, one));
}

export function restoreStatus(world: World, held: HeldRestore): api.RestoreStatus {
  const { id, state, message, from, to, restore, copiedBytes = 0, startedMs } = held.move;
  const owner = volumeOwner(held.holder.name);
  const unmet = state === 'placing' ? waitingOf(world, owner).find((one) => one.since_ms > 0) : undefined;
  const [replay] = restore.sources.flatMap(({ backup }) => backup.replay ?? []);
  return {
    name: nameOf(held),
    role: from.role,
    id,
    state: state === 'failed' && restore.cancelled ? 'cancelled' : (STATES[state] ?? state),
    message: restore.failure ?? (message || (unmet?.reason ?? '')),
    backups: restore.sources.map(({ backup }) => backupView(backup, from.role)),
    agent_name: to === undefined ? '' : agentName(world, to),
    replaces_on:
      world.agent(from.agentId) === null || restore.keepsOld === true ? '' : agentName(world, from.agentId),
    done_bytes: copiedBytes,
    total_bytes: restore.totalBytes ?? 0,
    started_ms: startedMs,
    declared: liveSpec(world, owner) !== null,
    retrying: restore.failure !== undefined,
    ...(replay && { recovers_to_ms: replay.untilMs }),
    ...(!replay && restore.sources.some(({ backup }) => backup.position) && { skips_archive: true }),
    ...(restore.isLate && { late: true }),
  };
}

export function backupView({ id, name, timeMs, kind }: StoredBackup, role: string): api.Backup {
  return { id, name, role, time_ms: timeMs, kind };
}

function nameOf({ holder, move }: HeldRestore): string {
  return move.restore.isShared ? holder.name : instanceVolumeName(holder);
}
