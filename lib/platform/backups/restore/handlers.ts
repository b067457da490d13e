// The calls that begin, cancel and list restores. They only write records, which the orchestrator and the leader then
// act on.
import { randomUUID } from 'node:crypto';
import type { Caller, Handlers } from '../../../protocol/net/index.js';
import { currentState } from '../../../consensus/replica/index.js';
import { required, type RestoresMethods, type api } from '../../../protocol/wire/index.js';
import { commitWrites, type ApplyContext } from '../../orchestrator/api/index.js';
import type { Write } from '../../orchestrator/engine/index.js';
import {
  checkMayReplaceFiles,
  checkMayRestoreOwnFiles,
  volumeExposureWrites,
  type OwnFiles,
} from '../../orchestrator/index.js';
import {
  drillDoubts,
  otherGroupHolders,
  hasReachedSwap,
  isRestore,
  isUnderWay,
  lastMoveOf,
  moveWrite,
  plannedMoves,
  readHistory,
  restoreWrites,
  volumeKey,
  type RestoreUnit,
} from '../../orchestrator/volumes/index.js';
import { selectRecovery } from '../archive/recovery.js';
import type { BackupParts } from '../parts.js';
import { DumpReaders } from './dumps.js';
import { throwInvalidArgument, noBackupError, selectBackups, type BackupSelection } from './named.js';
import { RestorePlanner } from './plan.js';
import { findRestores, listRestores, restoreStatus } from './status.js';

const LONGEST_ID = 64;
const LARGEST_DEMAND = 1e9;

export function restoresHandlers(parts: BackupParts): Handlers<RestoresMethods> {
  const dumps = new DumpReaders(parts);
  const list = async ({ name }: api.BackupsName, { access }: Caller): Promise<api.ListRestoresReply> => {
    await currentState(parts.replica);
    return { restores: listRestores(parts.view.world(), access, name) };
  };
  return {
    restoreBackups: (request, caller) => begin(parts, caller, request),
    recoverBackups: (request, caller) => begin(parts, caller, request, true),
    listRestores: list,
    async cancelRestores(request, caller) {
      await commitWrites(parts, caller, (situation) => cancelWrites(situation, request.name));
      return list(request, caller);
    },
    findDump: (choice, { access }) => dumps.find(access, choice),
    readDump: (request, { access }) => dumps.read(access, request),
  };
}

async function begin(
  parts: BackupParts,
  caller: Caller,
  request: api.RestoreBackupsRequest,
  isRecovery = false,
): Promise<api.RestoreBackupsReply> {
  const id = request.id || randomUUID();
  if (id.length > LONGEST_ID) throwInvalidArgument(`id must have at most ${LONGEST_ID} characters`);
  const choice = required(request.choice, 'choice');
  const { copy_resources: resources } = request;
  const demand = resources && { cpus: resources.cpus, mem: resources.mem_mb };
  if (demand && !Object.values(demand).every((one) => one >= 0 && one <= LARGEST_DEMAND))
    throwInvalidArgument(`the CPUs and the memory of copy_resources must be between 0 and ${LARGEST_DEMAND}`);
  // A point-in-time recovery selects the backups of all times, so that an error can list every span that the archive
  // covers.
  const named = await selectBackups(
    parts,
    caller.access,
    'volume.import',
    isRecovery ? { ...choice, at_ms: Infinity } : choice,
  );
  const selections = isRecovery ? await selectRecovery(parts, named, request) : named;
  let reply: api.RestoreBackupsReply | undefined;
  const writesOf = (situation: ApplyContext): Write[] => {
    const { world, access, nowMs } = situation;
    reply = { restores: listRestores(world, access).filter((one) => one.id === id), warnings: [] };
    if (reply.restores.length > 0) return [];
    const { units, warnings } = plan(parts, situation, request, selections);
    // Keep the restored files' set-uid bits only for a caller who could create such files with a privileged task.
    const privileged = units.every(({ role }) =>
      access.allows('task.launch', { role, user: 'root', privileged: true }),
    );
    const options = { id, nowMs, privileged, retries: false, demand };
    reply = {
      restores: plannedMoves(world, units, options).map((one) => restoreStatus(world, one)),
      warnings,
    };
    const filled = request.new_name
      ? units.flatMap(({ role, holders }) => holders.map(({ holder: { name } }) => ({ name, role })))
      : [];
    return [...restoreWrites(world, units, options), ...volumeExposureWrites(world, access, filled)];
  };
  await commitWrites(parts, caller, writesOf, { dryRun: request.dry_run });
  return reply!;
}

function plan(
  { replica }: BackupParts,
  { world, access }: ApplyContext,
  request: api.RestoreBackupsRequest,
  selections: readonly BackupSelection[],
): { units: RestoreUnit[]; warnings: string[] } {
  const choice = request.choice!;
  const wish = {
    name: choice.name,
    newName: request.new_name || undefined,
    to: request.to_agent_id || undefined,
    allowEmpty: request.allow_empty,
    isEmpty: (role: string, name: string) =>
      readHistory(replica.stateMachine, volumeKey({ role, name }))?.last?.empty === true,
  };
  const planners = selections.map((selection) => new RestorePlanner(world, selection, wish));
  const units = planners.flatMap((planner) => planner.plan());
  if (units.length === 0) throw noBackupError(choice, 'backup of its files');
  const roles = new Map<string, string>();
  for (const { role, holders } of units) {
    if (wish.newName !== undefined) access.check('volume.export', { role });
    for (const { name } of holders.map(({ holder }) => holder)) {
      access.check('service.write', { role, name });
      if ((roles.get(name) ?? role) !== role)
        throwInvalidArgument(
          `the roles ${roles.get(name)} and ${role} both have backups of ${name}; choose one with \`tepui backups restore --role\``,
        );
      roles.set(name, role);
    }
  }
  if (wish.newName === undefined) checkMayRestoreOwnFiles(world, access, units.flatMap(restoredFiles));
  else
    checkMayReplaceFiles(
      world,
      access,
      [...roles].map(([name, role]) => ({ name, role })),
    );
  const doubts = units.flatMap((unit) => drillWarnings(replica, unit));
  return { units, warnings: [...new Set([...planners.flatMap(({ warnings }) => warnings), ...doubts])] };
}

function drillWarnings({ stateMachine }: BackupParts['replica'], { role, holders }: RestoreUnit): string[] {
  return holders
    .flatMap(({ volumes }) => volumes.flatMap(({ backup }) => backup ?? []))
    .filter((one) => (one.replay ? one.replay.isInDoubt : drillDoubts(stateMachine, role)(one)))
    .map(
      ({ id }) =>
        `backup ${id.slice(0, 8)} may be damaged, since a drill of its volume has failed. Try it first with \`tepui backups restore --as\`, or choose an earlier backup (CLI: --at)`,
    );
}

function restoredFiles({ role, holders }: RestoreUnit): OwnFiles[] {
  return holders.flatMap(({ holder: { name }, volumes }) =>
    volumes.flatMap(({ backup }) =>
      [backup?.timeMs, backup?.replay?.untilMs].flatMap((savedMs) =>
        savedMs === undefined ? [] : { name, role, savedMs },
      ),
    ),
  );
}

/**
 * Returns the writes that cancel a restore. One commit cancels it for all volumes that are restored together, so that no
 * volume switches to its restored files afterwards.
 */
function cancelWrites({ world, access }: ApplyContext, name: string): Write[] {
  if (name === '') throwInvalidArgument('name a volume, a service or a group');
  const named = findRestores(world, access, name).filter(({ move }) => move.state !== 'done');
  if (named.length === 0) throwInvalidArgument(`${name} has no restore under way`);
  const writes = new Map<string, Write>();
  for (const first of named) {
    access.check('service.write', { role: first.move.from.role, name: first.holder.name });
    const together = [first.holder, ...otherGroupHolders(first.holder.name, first.move)].flatMap((holder) => {
      const move = lastMoveOf(world, holder);
      return isRestore(move) && move.id === first.move.id ? { holder, move } : [];
    });
    const isSwapping = together.every(({ move }) => hasReachedSwap(move));
    if (isSwapping && together.every(({ move }) => move.restore.failure === undefined))
      throwInvalidArgument(
        'the files are already being swapped, which cannot be cancelled; `tepui volumes restore` brings the old ones back afterwards',
      );
    const abort = isSwapping
      ? 'it was cancelled during the swap, so each volume has all its old or all its restored files'
      : 'it was cancelled';
    for (const { holder, move } of together) {
      const restore = { ...move.restore, cancelled: true } as const;
      const write = moveWrite(holder.name, { ...move, ...(isUnderWay(move) && { abort }), restore });
      writes.set(write.key, write);
    }
  }
  return [...writes.values()];
}
