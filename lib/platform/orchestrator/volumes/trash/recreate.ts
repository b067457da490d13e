// Creates an empty volume to restore an entry of the trash into, if no volume has taken the entry's place. A service's or shared
// volume comes back as if it had been kept at the removal, so the next apply finds it.
import type { Access } from '../../../../protocol/auth/index.js';
import { TepuiError, type AgentId } from '../../../../base/primitives/index.js';
import { asTepuiError, type Caller } from '../../../../protocol/net/index.js';
import { commit, currentState } from '../../../../consensus/replica/index.js';
import {
  contains,
  createVolumes,
  quantityOf,
  reserve,
  subtract,
  toMesos,
  withTraits,
  type ParsedResource,
} from '../../../../base/resources/index.js';
import { agentName } from '../../../../consensus/state/index.js';
import { SHARED_VOLUME_SUFFIX } from '../../../../protocol/wire/index.js';
import { commitWrites } from '../../api/commit.js';
import type { World } from '../../engine/world.js';
import { agentFacts } from '../../host/facts.js';
import { checkDiskOfReservation } from '../../quota/disk-quota.js';
import { checkMayRestoreOwnFiles } from '../../rights/own-files.js';
import {
  ServiceRecords,
  flatName,
  wantedInstances,
  type ReleaseRecord,
  type Slot,
} from '../../services/records.js';
import type { VolumeParts } from '../agent-calls.js';
import { withReservation } from '../core/reservations.js';
import { releaseWrite, sharedVolume, slotOf, slotWrite } from '../../compat/stored-volumes.js';
import type { TrashedFiles, Home } from './entries.js';

export function checkMayRecreate(world: World, access: Access, entry: TrashedFiles): void {
  const { role, home } = entry;
  access.check('volume.create', { role });
  if (home === undefined) return;
  access.check('service.write', { role, name: home.service });
  checkMayRestoreOwnFiles(world, access, [{ name: home.service, role, savedMs: entry.trashedMs }]);
  const obstacle = findObstacle(world, entry, home);
  if (obstacle !== null)
    throw new TepuiError('INVALID_ARGUMENT', `cannot restore ${entry.name}: ${obstacle}`);
}

function findObstacle(
  world: World,
  entry: TrashedFiles,
  { service, ordinal, path, isShared }: Home,
): string | null {
  const { role } = entry;
  // Refuse if the name may have been cut off: the reservation's label keeps only the end of a very long name.
  if (flatName(`/${service}`) === flatName(service)) return 'apply its spec first';
  const records = new ServiceRecords(world, service);
  const desired = records.desired();
  const spec = desired?.deleted === true ? undefined : desired?.spec;
  const slot = records.slots().find((one) => one.ordinal === ordinal);
  const isOtherKind = (spec ?? slot) !== undefined && (sharedVolume(world, service) !== null) !== isShared;
  if (isOtherKind || [spec ?? [], records.slots()].flat().some((one) => one.role !== role))
    return `the name ${service} now belongs to something else; name another volume of the role ${role} with \`tepui volumes restore --into\``;
  if (slot !== undefined && world.agent(slot.agentId) === null)
    return `the agent of its successor was removed; run \`tepui volumes replace ${isShared ? service : `${service}:${ordinal}`}\` first`;
  if (spec === undefined || slot?.volumes?.includes(path) === true) return null;
  if (!spec.volumes.some((one) => isShared || one.path === path))
    return `${service} no longer has the volume ${path}; add it to the spec, or name another volume with \`tepui volumes restore --into\``;
  return isBeingPlaced(world, entry)
    ? `its successor is not on an agent yet; see \`tepui explain ${service}\`, and try again`
    : null;
}

/** Whether the current spec asks for the entry's shared volume or instance, so that the leader is about to create its volume. */
export function isBeingPlaced(world: World, { home, role }: TrashedFiles): boolean {
  const desired = home && new ServiceRecords(world, home.service).desired();
  if (!desired || desired.deleted === true || desired.spec.role !== role) return false;
  return home.isShared || home.ordinal < Number(wantedInstances(desired));
}

/**
 * Creates an empty volume for a trash entry, and its `#slot` record unless the volume is a framework's. The names derive from the
 * entry's id, so a repeated call continues where an interrupted one stopped.
 */
export async function recreate(parts: VolumeParts, caller: Caller, entry: TrashedFiles): Promise<void> {
  const { home, role, agent } = entry;
  const former = entry.resource!;
  if (home === undefined) return createVolume(parts, caller.access, entry, agent.agentId, former);
  const { service, ordinal, path, isShared } = home;
  const slotIn = (world: World): Slot | undefined => slotOf(world, { name: service, ordinal }) ?? undefined;
  const label = `${flatName(service)}-${ordinal}.${entry.id}`;
  const { reservation = label, agentId = agent.agentId } = slotIn(parts.view.world()) ?? {};
  const place: ReleaseRecord = { reservation, role, agentId };
  const disk = former.traits!.disk!;
  const persistence = { ...disk.persistence!, id: `${label}-${isShared ? SHARED_VOLUME_SUFFIX : 0}` };
  const [volume] = withReservation([withTraits(former, { disk: { ...disk, persistence } })], place);
  // Create the volume before its `#slot` record, since the leader deletes a slot that holds nothing. Then write the record even if
  // the client has left.
  await createVolume(parts, caller.access, entry, agentId as AgentId, volume!);
  await commitWrites(
    parts,
    { ...caller, isGone: () => false },
    ({ world }) => {
      const slot = slotIn(world) ?? keptSlot(parts, home, place);
      const isOvertaken =
        slot.reservation !== reservation ||
        (slotIn(world) === undefined && findObstacle(world, entry, home) !== null);
      if (isOvertaken) return [releaseWrite(service, place)];
      const volumes = [...new Set([...(slot.volumes ?? []), path])];
      return [slotWrite(service, { ...slot, volumes })];
    },
    { isDiskReserved: true },
  );
  await currentState(parts.replica);
}

function keptSlot({ replica }: VolumeParts, { ordinal, isShared }: Home, place: ReleaseRecord): Slot {
  const { hostname: host = '', ip = '' } = agentFacts(replica.stateMachine, place.agentId) ?? {};
  // Give a shared volume no size limit until its spec is applied again, since a guessed limit could kill its users.
  return { ...place, ordinal, host, ip, ports: {}, ...(isShared && { shared: {} }) };
}

/** Creates a persistent volume on the agent, and reserves its space unless that is still reserved. */
async function createVolume(
  { replica, view }: VolumeParts,
  access: Access,
  { name, role, home }: TrashedFiles,
  agentId: AgentId,
  volume: ParsedResource,
): Promise<void> {
  const { agents } = replica.stateMachine;
  const agent = agents.get(agentId)!;
  if (contains(agent.resources, [volume])) return;
  const creation = createVolumes(toMesos([volume]));
  const missing = subtract(creation.consumed, subtract(agent.resources, agents.allocated(agentId)));
  if (missing.length > 0) access.check('reservation.create', { role });
  checkDiskOfReservation(replica.stateMachine, view.world(), { consumed: [], converted: missing });
  try {
    const conversions = missing.length > 0 ? [reserve(toMesos(missing)), creation] : [creation];
    await commit(replica, { kind: 'agent-convert', agentId, conversions });
  } catch (error) {
    const { code } = asTepuiError(error);
    if (code !== 'INSUFFICIENT_RESOURCES' && code !== 'INVALID_ARGUMENT') throw error;
    const remedy = home
      ? 'apply its spec first'
      : 'create a volume elsewhere and name it with `tepui volumes restore --into`';
    throw new TepuiError(
      code,
      `agent ${agentName(agent)} lacks the ${quantityOf([volume], 'disk') / 1000} MB of disk for ${name}; free them, or ${remedy}`,
      { cause: error },
    );
  }
  await currentState(replica);
}
