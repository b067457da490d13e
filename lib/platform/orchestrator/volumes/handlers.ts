import type { Access, Target } from '../../../protocol/auth/index.js';
import { TepuiError, type AgentId } from '../../../base/primitives/index.js';
import type { Caller, Handlers } from '../../../protocol/net/index.js';
import { mapInSlices } from '../../../base/offload/index.js';
import { namedPrincipal } from '../../../cluster/master/index.js';
import { currentState } from '../../../consensus/replica/index.js';
import { agentName, type StateMachine } from '../../../consensus/state/index.js';
import {
  RELAY_CHUNK_BYTES,
  type Given,
  type VolumesMethods,
  type api,
} from '../../../protocol/wire/index.js';
import { backupOf } from './backups/subjects.js';
import { checkMayReplaceFiles } from '../rights/reach.js';
import { borrowersIn } from './core/users.js';
import { askEach, callVolumes, type VolumeParts } from './agent-calls.js';
import { listImageVolumes } from './image-volumes.js';
import { checkNotCopy, checkMayExport, partsInMoves } from './in-move.js';
import { diskLeftMb } from '../quota/disk-quota.js';
import { checkTrash, trashLimits } from '../quota/trash-quota.js';
import {
  holdersOf,
  importTarget,
  limitMbOf,
  tenantsIn,
  volumeAt,
  volumeTarget,
  volumesOn,
  type KnownVolume,
} from './inventory.js';
import { checkNotMoving, moveHandlers } from './move-handlers.js';
import { namedHandlers } from './named-handlers.js';
import { recordNewFiles } from './new-files.js';
import { listOrphans } from './orphans.js';
import { awaitsImport } from '../compat/stored-volumes.js';
import { trashHandlers } from './trash/handlers.js';
import { failOverVolume } from '../copies/failover.js';
import { readCopies } from '../copies/view.js';
import { exportEntry } from './trash/export.js';

const LONGEST_TRANSFER_ID = 64;

type CopyAction = 'volume.export' | 'volume.import';

export function volumesHandlers(parts: VolumeParts): Handlers<VolumesMethods> {
  const send = async (volume: KnownVolume, request: api.TransferRequest, call: Given<api.VolumeCall>) => {
    // Prefix the transfer's id, so that clients cannot reach the transfers of moves.
    const named = { ...call, volume: volume.name, transfer: `client/${request.transfer}` };
    return (await callVolumes(parts, volume.agent, named)).transfer!;
  };
  const audited =
    (action: CopyAction, verb: api.VolumeCallVerb) =>
    async (request: api.TransferRequest, caller: Caller): Promise<api.TransferReply> => {
      const { access } = caller;
      checkTransfer(request);
      if (request.from_trash === true) return exportEntry(parts, access, verb, request);
      const volume = findVolume(await currentState(parts.replica), access, action, request);
      if (action === 'volume.import') checkMayImport(parts, access, volume);
      else access.check(action, volumeTarget(parts.replica.stateMachine, access, volume));
      if (verb === 'START_IMPORT')
        await checkTrash(parts, trashLimits(parts.replica.stateMachine, access, [volume.role]));
      checkNotCopy(parts.view.world(), volume);
      if (action === 'volume.import') checkNotMoving(parts.view.world(), volume);
      else checkMayExport(parts.view.world(), volume);
      const world = parts.view.world();
      const isShared = borrowersIn(world).some(({ reservation }) => reservation === volume.reservation);
      if (verb === 'START_IMPORT' && (isShared || isAllocated(parts.replica.stateMachine, volume)))
        throw new TepuiError('VOLUME_IN_USE', `a task uses volume ${volume.name.id}`);
      const sizeMb = Math.min(
        limitMbOf(volumeAt(world, tenantsIn(world).get(volume.reservation), volume), volume),
        volume.sizeMb + diskLeftMb(parts.replica.stateMachine, world, volume.role),
      );
      const privileged = verb === 'START_IMPORT' && mayImportPrivileges(access, volume);
      if (verb === 'COMMIT') await recordNewFiles(parts, caller, holdersOf(world, volume));
      const { replace, allow_inconsistent } = request;
      return send(volume, request, { verb, replace, allow_inconsistent, size_mb: sizeMb, privileged });
    };
  const part =
    (verb: api.VolumeCallVerb, ...actions: [CopyAction, ...CopyAction[]]) =>
    async (request: api.TransferRequest, { access }: Caller): Promise<api.TransferReply> => {
      checkTransfer(request);
      if (request.from_trash === true) return exportEntry(parts, access, verb, request);
      const action = actions.find((one) => access.allows(one)) ?? actions[0];
      const volume = findVolume(await currentState(parts.replica), access, action, request);
      const target = volumeTarget(parts.replica.stateMachine, access, volume);
      const isAllowed =
        actions.some((one) => access.allows(one, target)) ||
        (actions.includes('volume.import') && firstImportTarget(parts, access, volume) !== null);
      if (!isAllowed) access.check(action, target);
      const { offset, data, last } = request;
      const privileged = verb === 'WRITE' && mayImportPrivileges(access, volume);
      return send(volume, request, { verb, offset, data, last, privileged });
    };
  return {
    ...namedHandlers(parts),
    listVolumes: (request, { access }) => listVolumes(parts, access, request),
    listImageVolumes: (request, { access }) => listImageVolumes(parts, access, request),
    startExport: audited('volume.export', 'START_EXPORT'),
    readExport: part('READ', 'volume.export'),
    startImport: audited('volume.import', 'START_IMPORT'),
    writeImport: part('WRITE', 'volume.import'),
    commitImport: audited('volume.import', 'COMMIT'),
    closeTransfer: part('CLOSE', 'volume.export', 'volume.import'),
    ...trashHandlers(parts),
    listOrphans: (request, { access }) => listOrphans(parts, access, request),
    ...moveHandlers(parts),
    failOverVolume: (request, caller) => failOverVolume(parts, request, caller),
  };
}

/** All persistent volumes that the caller may see. */
export async function visibleVolumes(
  parts: VolumeParts,
  access: Access,
): Promise<readonly api.VolumeStatus[]> {
  return (await listVolumes(parts, access, { agent_id: '', id: '', service: '', inspect: false })).volumes;
}

function checkMayImport(parts: VolumeParts, access: Access, volume: KnownVolume): void {
  const world = parts.view.world();
  const first = firstImportTarget(parts, access, volume);
  if (first === null) access.check('volume.import', importTarget(parts, access, volume));
  else access.check('service.write', first);
  checkMayReplaceFiles(world, access, holdersOf(world, volume));
}

/**
 * Returns the access target for a volume's first import, which needs only `service.write`. Null if the volume awaits no first
 * import, or if the caller lacks that right or has `volume.import` anyway.
 */
function firstImportTarget(parts: VolumeParts, access: Access, volume: KnownVolume): Target | null {
  const world = parts.view.world();
  if (
    access.allows('volume.import', volumeTarget(parts.replica.stateMachine, access, volume)) ||
    !access.allows('service.write')
  )
    return null;
  const name = volumeAt(world, tenantsIn(world).get(volume.reservation), volume)?.holder.name;
  if (name === undefined || !awaitsImport(world, name)) return null;
  const target = { role: volume.role, name };
  return access.allows('service.write', target) ? target : null;
}

/**
 * Whether imported files keep set-id bits and capabilities: only if the caller could make
 * the same files with a privileged root task.
 */
function mayImportPrivileges(access: Access, { role }: KnownVolume): boolean {
  return access.allows('task.launch', { role, user: 'root', privileged: true });
}

function checkTransfer({ transfer, data }: api.TransferRequest): void {
  if (transfer === '' || transfer.length > LONGEST_TRANSFER_ID)
    throw new TepuiError('INVALID_ARGUMENT', `transfer must have 1 to ${LONGEST_TRANSFER_ID} characters`);
  if (data.length > RELAY_CHUNK_BYTES)
    throw new TepuiError('TOO_LARGE', `data has ${data.length} bytes; send at most ${RELAY_CHUNK_BYTES}`);
}

function findVolume(
  stateMachine: StateMachine,
  access: Access,
  action: CopyAction,
  { agent_id: agentId, id, role }: api.TransferRequest,
): KnownVolume {
  const agent = stateMachine.agents.get(agentId as AgentId);
  const found = (agent === null ? [] : volumesOn(agent)).find(
    (one) => one.name.id === id && one.role === role,
  );
  if (found !== undefined) return found;
  // Check access first, so that a caller without rights to the role does not learn which volumes the role has.
  if (!access.allows(action, { id, role })) access.check(action, { id, role });
  const names = [agentId, id, role].map((text) => JSON.stringify(text.slice(0, 255)));
  throw new TepuiError(
    'UNKNOWN_VOLUME',
    `agent ${names[0]} has no volume ${names[1]} of the role ${names[2]}`,
  );
}

function isAllocated(stateMachine: StateMachine, { agent, resource }: KnownVolume): boolean {
  return stateMachine.agents.allocated(agent.agentId).some(({ key }) => key === resource.key);
}

async function listVolumes(
  parts: VolumeParts,
  access: Access,
  request: api.ListVolumesRequest,
): Promise<api.ListVolumesReply> {
  const stateMachine = await currentState(parts.replica);
  const tenants = tenantsIn(parts.view.world());
  const moves = partsInMoves(parts.view.world());
  const shared = new Set<string | undefined>(borrowersIn(parts.view.world()).map((one) => one.reservation));
  const fits = (wanted: string, value: string): boolean => wanted === '' || wanted === value;
  const listed = stateMachine.agents
    .list()
    .filter(({ agentId }) => fits(request.agent_id, agentId))
    .flatMap(volumesOn)
    .flatMap((volume) => {
      const { agent, name, role } = volume;
      const { service = '', slot } = tenants.get(volume.reservation) ?? {};
      if (!fits(request.id, name.id) || !fits(request.service, service)) return [];
      if (!sees(access, volume, service)) return [];
      const named = volumeAt(parts.view.world(), tenants.get(volume.reservation), volume);
      const status: api.VolumeStatus = {
        agent_id: agent.agentId,
        agent_name: agentName(agent),
        id: name.id,
        role,
        size_mb: volume.sizeMb,
        path: volume.path,
        in_use: isAllocated(stateMachine, volume) || shared.has(volume.reservation),
        service,
        ...(slot && { ordinal: slot.ordinal }),
        released: slot === null && !moves.has(volume.reservation),
        move: moves.get(volume.reservation) ?? '',
        empty: false,
        ...(named && { name: named.name }),
      };
      return { volume, status, named };
    });
  const copiesOf = await readCopies(
    parts,
    listed.flatMap(({ named }) => named ?? []),
  );
  const found = await mapInSlices(listed, ({ volume, status, named }) => ({
    volume,
    status: { ...status, ...backupOf(parts, named), ...(named && copiesOf(named)) },
  }));
  const volumes = await askEach(found, async ({ volume, status }) => {
    if (!request.inspect || status.in_use || status.move === 'copy') return status;
    const answer = await callVolumes(parts, volume.agent, { verb: 'INSPECT', volume: volume.name }).catch(
      () => null,
    );
    return { ...status, empty: answer?.empty === true };
  });
  return { volumes };
}

/**
 * Whether the caller may see the volume. That includes anyone who can make the cluster
 * forget it by removing or draining its agent.
 */
function sees(access: Access, volume: KnownVolume, service: string): boolean {
  const { role } = volume;
  const target = { role, owner: namedPrincipal(volume.resource) };
  return (
    access.allows('role.read', { role }) ||
    (['volume.export', 'volume.import', 'volume.delete'] as const).some((one) =>
      access.allows(one, target),
    ) ||
    (['agent.remove', 'agent.drain'] as const).some((one) => access.allows(one)) ||
    (service !== '' &&
      (['service.read', 'service.write'] as const).some((one) => access.allows(one, { role, name: service })))
  );
}
