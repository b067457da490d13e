// Volumes as clients see them: their state and their users.
import type { Access } from '../../../protocol/auth/index.js';
import { index } from '../../../base/primitives/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { RecordClaim, World } from '../engine/world.js';
import { splitOwner, type Owner } from '../engine/records.js';
import { agentName } from '../services/problems.js';
import type { Instance } from '../services/records.js';
import { waitingOf } from '../services/view.js';
import { isConverting, isRestoring, isUnderWay } from './core/move-records.js';
import { liveSpec } from './core/users.js';
import { slotOf, awaitsImport, declarationOf, volumeOwner } from '../compat/stored-volumes.js';
import { instanceVolumeName, type HolderRef, type WorkloadVolume } from './volume.js';
import { awaitsSet } from './core/copies/members.js';

interface User extends api.VolumeUser {
  readonly role: string;
}

/** Indexes the services and jobs that use each shared volume or stateful instance's volumes, reading every spec only once. */
export class HolderUsers {
  private readonly world: World;
  private readonly byHolder: Map<string, Set<User>> = new Map();
  /** The reservations of the stateful instances that have tasks. */
  private readonly occupied: Set<string | undefined> = new Set();

  constructor(world: World) {
    this.world = world;
  }

  add(owner: Owner): void {
    const { kind, name } = splitOwner(owner);
    const spec = liveSpec(this.world, owner);
    const lender = spec?.kind === 'job' ? spec.volumesFrom : undefined;
    const running = this.world
      .parts<RecordClaim & Pick<Instance, 'shares' | 'reservation'>>(
        owner,
        kind === 'job' ? 'task/' : 'instance/',
      )
      .flatMap(({ value }) => (value.taskIds?.length ? value : []));
    for (const { reservation } of running) this.occupied.add(reservation);
    if (spec === null) return;
    const note = (holder: HolderRef, readOnly: boolean, count: number): void =>
      index(this.byHolder, instanceVolumeName(holder), {
        kind,
        name,
        role: spec.role,
        read_only: readOnly,
        running: count,
      });
    for (const { from, readOnly } of spec.sharedVolumes) {
      const count = running.filter(({ shares = [] }) => shares.some((one) => one.from === from)).length;
      note({ name: from, ordinal: 0 }, readOnly, count);
    }
    if (lender !== undefined)
      note({ name: lender.service, ordinal: lender.ordinal ?? 0 }, true, running.length);
  }

  of({ holder, role, isShared, isDeclared, place }: WorkloadVolume): User[] {
    const others = [...(this.byHolder.get(instanceVolumeName(holder)) ?? [])].filter(
      (one) => one.role === role,
    );
    if (isShared || !isDeclared) return others;
    const running = Number(place !== null && this.occupied.has(place.reservation));
    return [{ kind: 'service', name: holder.name, role, read_only: false, running }, ...others];
  }
}

/** Returns a volume as the API shows it. `silent` has the agents that count as connected, but that the leader does not hear. */
export function volumeView(
  world: World,
  access: Access,
  volume: WorkloadVolume,
  users: readonly User[],
  silent: ReadonlySet<string>,
): api.NamedVolume {
  const { name, role, holder, place } = volume;
  const state = stateOf(world, volume, users, silent);
  const mayWait = volume.isShared || !['in-use', 'idle', 'kept'].includes(state);
  const isReadable = volume.isDeclared && access.allows('service.read', { role, name: holder.name });
  return {
    name,
    role,
    state,
    shared: volume.isShared,
    declared: volume.isDeclared,
    size_mb: volume.sizeMb,
    unlimited: volume.limitMb === undefined,
    agent_id: place?.agentId ?? '',
    agent_name: place === null ? '' : agentName(world, place.agentId),
    id: place?.id ?? '',
    holder: holder.name,
    ordinal: holder.ordinal,
    was_used: volume.wasUsed,
    awaits_import: awaitsImport(world, holder.name),
    import_digest: declarationOf(world, holder.name)?.importDigest ?? '',
    users: users
      .filter((one) =>
        access.allows(one.kind === 'job' ? 'job.read' : 'service.read', { role, name: one.name }),
      )
      .map((one) => ({ kind: one.kind, name: one.name, read_only: one.read_only, running: one.running })),
    waiting:
      mayWait && isReadable ? waitingOf(world, volumeOwner(holder.name)).map(({ reason }) => reason) : [],
  };
}

function stateOf(
  world: World,
  volume: WorkloadVolume,
  users: readonly User[],
  silent: ReadonlySet<string>,
): string {
  const { place, lastMove, holder } = volume;
  if (place === null) return 'unplaced';
  if (isRestoring(lastMove)) return 'restoring';
  if (isConverting(lastMove)) return 'converting';
  if (isUnderWay(lastMove)) return 'moving';
  if (place.id === null) return 'lost';
  if (world.agent(place.agentId)?.status !== 'connected' || silent.has(place.agentId)) return 'unreachable';
  const slot = slotOf(world, holder);
  if (slot !== null && awaitsSet(world, holder.name, slot) && !awaitsImport(world, holder.name))
    return 'converting';
  if (users.some(({ running }) => running > 0)) return 'in-use';
  return volume.isDeclared ? 'idle' : 'kept';
}
