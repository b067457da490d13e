// The API calls that begin, cancel and list moves and adoptions of volumes. The leader carries out what they record.
import { randomUUID } from 'node:crypto';
import type { Access } from '../../../protocol/auth/index.js';
import { TepuiError, type AgentId } from '../../../base/primitives/index.js';
import type { Caller, Handlers } from '../../../protocol/net/index.js';
import { currentState } from '../../../consensus/replica/index.js';
import { agentName } from '../../../consensus/state/index.js';
import type { VolumesMethods, api } from '../../../protocol/wire/index.js';
import type { ApplyContext } from '../api/apply.js';
import { commitWrites } from '../api/commit.js';
import { findService } from '../api/rights.js';
import { plannedMoveWrites } from '../copies/planned-move.js';
import type { World } from '../engine/world.js';
import { checkMayReplaceFiles } from '../rights/reach.js';
import type { ServiceRecords, Slot } from '../services/records.js';
import type { VolumeParts } from './agent-calls.js';
import { copySetOf, type CopySet } from './core/copies/records.js';
import { otherGroupHolders, groupOf } from './core/move-groups.js';
import {
  isConverting,
  isIrreversible,
  isRestore,
  isRestoring,
  isUnderWay,
  type VolumeMove,
  type TransferMove,
} from './core/move-records.js';
import { allServiceRecords, type KnownVolume } from './inventory.js';
import { recordNewFiles } from './new-files.js';
import { findOrphans } from './orphans.js';
import { moveWrite, movesOf, sharedVolume, shownMoves, slotOf } from '../compat/stored-volumes.js';
import { instanceVolumeName } from './volume.js';

const LONGEST_ID = 64;

type MoveMethods = Pick<VolumesMethods, 'moveInstance' | 'adoptVolumes' | 'cancelMove' | 'listMoves'>;

interface Subject {
  readonly records: ServiceRecords;
  readonly slot: Slot;
  /** The subject's name in messages, such as `instance 0` or `the volume data`. */
  readonly title: string;
  /** The name of the subject's volumes on the command line, such as `db:0`. */
  readonly volumeName: string;
  readonly last: VolumeMove | undefined;
}

export function moveHandlers(parts: VolumeParts): Handlers<MoveMethods> {
  const change = async (
    caller: Caller,
    request: api.MoveInstanceRequest,
    next: (subject: Subject, situation: ApplyContext) => VolumeMove,
  ): Promise<api.MoveStatus> => {
    let status: api.MoveStatus | undefined;
    await commitWrites(parts, caller, (situation) => {
      const subject = findSubject(situation.world, situation.access, request);
      const { records, last } = subject;
      const move = last?.id === request.id ? last : next(subject, situation);
      status = moveStatus(situation.world, records.name, move);
      if (move === last) return [];
      const set =
        move.id === last?.id || move.kind === 'adoption'
          ? null
          : setToMove(situation.world, records.name, move);
      if (set !== null)
        return plannedMoveWrites(situation, set, { id: move.id, to: move.to, nowMs: situation.nowMs });
      const isNewGroup = move.group !== undefined && move.id !== last?.id;
      const fellows = isNewGroup ? otherGroupHolders(records.name, move) : [];
      return [
        moveWrite(records.name, move),
        ...fellows.map((holder) => {
          const fellow = findSubject(situation.world, situation.access, { ...request, ...holder });
          const { id, to, group, groupInstances } = move;
          const begun = begin(fellow, situation, { ...request, id });
          return moveWrite(fellow.records.name, { ...begun, to, group, groupInstances });
        }),
      ];
    });
    return status!;
  };
  return {
    moveInstance: (request, caller) =>
      change(caller, request, (subject, situation) => {
        const to = request.to_agent_id || undefined;
        // Return a move that is already under way, so that `agents drain --move-volumes` can be repeated.
        if (subject.last !== undefined && isUnderWay(subject.last) && to === undefined) return subject.last;
        checkAgents(parts, subject, to);
        return {
          ...begin(subject, situation, request),
          to,
          ...groupOf(situation.world, subject.records.name, subject.slot),
        };
      }),

    async adoptVolumes(request, caller) {
      const { access } = caller;
      await currentState(parts.replica);
      const { records, slot, last } = findAdopter(parts.view.world(), access, request);
      if (last?.id === request.id) return moveStatus(parts.view.world(), records.name, last);
      const present = parts.view.world().agent(slot.agentId);
      if (present !== null && present.status !== 'connected')
        invalid(
          `instance ${slot.ordinal} still has its volumes on agent ${slot.agentId}, which is not connected; if that id will not return, run \`tepui agents remove ${slot.agentId}\` first`,
        );
      const { areOwn, ...found } = await findOrphans(parts, access, { records, slot }, request.to_agent_id);
      if (present !== null && !request.replace)
        throw new TepuiError(
          'VOLUME_IN_USE',
          `instance ${slot.ordinal} has other volumes on ${slot.host}; set \`replace\` to lose them`,
        );
      const holders = areOwn ? [] : [{ name: records.name, role: slot.role }];
      checkMayReplaceFiles(parts.view.world(), access, holders);
      await recordNewFiles(parts, caller, holders);
      return change(caller, request, (subject, situation) => {
        if (subject.slot.reservation !== slot.reservation) invalid('the instance was replaced meanwhile');
        checkMayReplaceFiles(situation.world, access, holders);
        return { ...begin(subject, situation, request), ...found, kind: 'adoption' };
      });
    },

    cancelMove: (request, caller) =>
      change(caller, { ...request, id: '' }, ({ volumeName, last }) => {
        if (last === undefined || last.state === 'done') invalid(`${volumeName} has no move under way`);
        if (last.kind === 'switch' && last.state === 'copied')
          invalid(`${volumeName} has switched to its copy already`);
        if (isIrreversible(last))
          invalid('the agent is already giving the volumes back, which cannot be cancelled');
        return isUnderWay(last) && last.abort === undefined ? { ...last, abort: 'it was cancelled' } : last;
      }),

    async listMoves({ name }, { access }) {
      await currentState(parts.replica);
      const world = parts.view.world();
      const all =
        name === '' ? allServiceRecords(world) : [findService(world, access, 'service.read', name).records];
      const moves = all.flatMap((records) =>
        shownMoves(world, records)
          .filter((move) => !isRestore(move))
          .filter(({ from }) => access.allows('service.read', { role: from.role, name: records.name }))
          .map((move) => moveStatus(world, records.name, move)),
      );
      return { moves };
    },
  };
}

/** Throws VOLUME_IN_USE for the source or target of a move, since an import into either would be lost. */
export function checkNotMoving(world: World, { name, reservation }: KnownVolume): void {
  if (reservation === undefined) return;
  const moves = allServiceRecords(world).flatMap((records) => movesOf(world, records).filter(isUnderWay));
  const move = moves.find(({ from, target }) =>
    [from.reservation, target?.reservation].includes(reservation),
  );
  if (move !== undefined)
    throw new TepuiError(
      'VOLUME_IN_USE',
      `volume ${name.id} is being ${isRestore(move) ? 'restored' : 'moved'}`,
    );
}

/** Returns the copy set of the moved volumes, or null if they have none. Throws if the volumes of the group are in different sets. */
function setToMove(world: World, name: string, move: VolumeMove): CopySet | null {
  const sets = [{ name, ordinal: move.ordinal }, ...otherGroupHolders(name, move)].map((holder) =>
    copySetOf(world, slotOf(world, holder)),
  );
  if (new Set(sets).size > 1)
    throw new TepuiError(
      'VOLUME_IN_USE',
      `the volumes that are mounted with ${name} do not have the same copies yet; see \`tepui volumes\``,
    );
  return sets[0]!;
}

function invalid(message: string): never {
  throw new TepuiError('INVALID_ARGUMENT', message);
}

function findSubject(world: World, access: Access, { name, ordinal }: api.MoveInstanceRequest): Subject {
  const { records, desired } = findService(world, access, 'service.write', name);
  const [shared] = desired.spec.sharedVolumes;
  if (shared !== undefined && !desired.spec.stateful)
    invalid(`service ${records.name} runs where its volumes are; run \`tepui volumes move ${shared.from}\``);
  if (!desired.spec.stateful)
    invalid(
      `service ${records.name} is not stateful; \`tepui services kill\` starts an instance anew on any agent`,
    );
  const slot = records.slots().find((one) => one.ordinal === ordinal);
  if (slot === undefined)
    throw new TepuiError('UNKNOWN_VOLUME', `service ${records.name} has no instance ${ordinal} on any agent`);
  // Check the volumes' role too, since they may be those of an earlier service of this name.
  if (slot.role !== desired.spec.role) access.check('service.write', { role: slot.role, name: records.name });
  const volume = sharedVolume(world, records.name);
  const title = volume === null ? `instance ${ordinal}` : `the volume ${volume.name}`;
  const volumeName = volume?.name ?? instanceVolumeName({ name: records.name, ordinal });
  const last = movesOf(world, records).find((one) => one.ordinal === ordinal);
  checkNotRestoring(volumeName, last);
  if (isConverting(last))
    throw new TepuiError('VOLUME_IN_USE', `${volumeName} is getting or losing its copies; wait for that`);
  return { records, slot, title, volumeName, last };
}

export function checkNotRestoring(volumeName: string, lastMove: VolumeMove | undefined): void {
  if (isRestoring(lastMove))
    throw new TepuiError(
      'VOLUME_IN_USE',
      `${volumeName} is being restored; wait for that, or run \`tepui backups restore ${volumeName} --cancel\``,
    );
}

function findAdopter(world: World, access: Access, request: api.MoveInstanceRequest): Subject {
  try {
    return findSubject(world, access, request);
  } catch (error) {
    if (!(error instanceof TepuiError) || !['UNKNOWN_SERVICE', 'UNKNOWN_VOLUME'].includes(error.code))
      throw error;
    throw new TepuiError(
      error.code,
      `${error.message}; apply it first with \`instances\` above ${request.ordinal}, and adopt once that instance has started`,
    );
  }
}

function checkAgents(
  { replica }: VolumeParts,
  { slot, title, volumeName }: Subject,
  to: string | undefined,
): void {
  const [source, target] = [slot.agentId, to].map((id) => {
    const agent = id === undefined ? null : replica.stateMachine.agents.get(id as AgentId);
    return agent?.status.kind === 'removed' ? null : agent;
  });
  if (!source)
    invalid(
      `the agent of ${title} was removed; if it has returned, run \`tepui volumes adopt ${volumeName}\``,
    );
  if (to !== undefined && !target)
    throw new TepuiError('UNKNOWN_AGENT', `no agent has the id ${JSON.stringify(to.slice(0, 200))}`);
  if (target === source) invalid(`${title} is on agent ${agentName(source)} already`);
  if (target && target.mode.kind !== 'active') invalid(`agent ${agentName(target)} is ${target.mode.kind}`);
  if (source.status.kind !== 'connected')
    throw new TepuiError(
      'AGENT_UNREACHABLE',
      `agent ${agentName(source)} is not connected to a master; if its host is lost, use \`tepui volumes failover\` for a copy, or else \`tepui backups restore\``,
    );
  for (const agent of target ? [source, target] : [source]) {
    if (agent.status.kind !== 'connected')
      throw new TepuiError('AGENT_UNREACHABLE', `agent ${agentName(agent)} is not connected to a master`);
  }
}

function begin(
  { slot, last, title }: Subject,
  { nowMs }: ApplyContext,
  { id }: api.MoveInstanceRequest,
): TransferMove {
  const { ordinal, reservation, role, agentId } = slot;
  if (id.length > LONGEST_ID) invalid(`id must have at most ${LONGEST_ID} characters`);
  if (last !== undefined && isUnderWay(last))
    invalid(`${title} is being moved already; wait for that, or stop it with --cancel`);
  const from = { reservation, role, agentId };
  const common = { id: id || randomUUID(), ordinal, message: '', startedMs: nowMs, from };
  return { kind: 'transfer', state: 'placing', ...common };
}

export function moveStatus(world: World, name: string, move: VolumeMove): api.MoveStatus {
  const { ordinal, id, state, message, from, to = '', startedMs } = move;
  return {
    name,
    ordinal,
    id,
    state,
    message,
    from_agent_id: from.agentId,
    to_agent_id: to,
    copied_bytes: 'set' in move ? 0 : (move.copiedBytes ?? 0),
    started_ms: startedMs,
    adoption: move.kind === 'adoption',
    ...(move.kind === 'switch' && { switch_kind: move.cause }),
    ...(sharedVolume(world, name) && { volume: name }),
  };
}
