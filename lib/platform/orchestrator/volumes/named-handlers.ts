// The API calls that list, place, resize and remove volumes by their names.
import type { Access } from '../../../protocol/auth/index.js';
import { TepuiError, type AgentId } from '../../../base/primitives/index.js';
import { askSilentAgents } from '../../../cluster/master/index.js';
import type { Handlers } from '../../../protocol/net/index.js';
import { mapInSlices } from '../../../base/offload/index.js';
import { currentState } from '../../../consensus/replica/index.js';
import { mostInstances } from '../../../workloads/spec/index.js';
import type { VolumesMethods, api } from '../../../protocol/wire/index.js';
import type { ApplyContext } from '../api/apply.js';
import { deleteWrites, releaseWrites } from '../api/changes.js';
import { commitWrites } from '../api/commit.js';
import { findService } from '../api/rights.js';
import { backupOf } from './backups/subjects.js';
import type { Write } from '../engine/core.js';
import type { World } from '../engine/world.js';
import { ServiceRecords, wantedInstances } from '../services/records.js';
import { askEach, callVolumes, type VolumeParts } from './agent-calls.js';
import { isUnderWay } from './core/move-records.js';
import { nameSome } from './core/users.js';
import { checkNotRestoring } from './move-handlers.js';
import { resizeWrites } from './resize.js';
import { holderNames, sharedVolume, slotOf, volumesOf, volumesUnder } from '../compat/stored-volumes.js';
import { HolderUsers, volumeView } from './view.js';
import { instanceVolumeName, parseVolumeName, type WorkloadVolume } from './volume.js';
import { readCopies } from '../copies/view.js';

/** How long a list waits for agents to measure their volumes. They go on measuring, so a later list has their figures. */
const MEASURE_MS = 3_000;

type NamedMethods = Pick<
  VolumesMethods,
  'listNamedVolumes' | 'placeVolume' | 'resizeVolume' | 'removeVolume'
>;

export function namedHandlers(parts: VolumeParts): Handlers<NamedMethods> {
  const { replica, view } = parts;
  return {
    async listNamedVolumes({ name, measure }, { access }) {
      await currentState(replica);
      const silent = await askSilentAgents(replica);
      const world = view.world();
      const visible = (holder: string): WorkloadVolume[] =>
        volumesUnder(world, holder).filter((one) => seesVolume(access, one));
      const found =
        name === ''
          ? (await mapInSlices(holderNames(world), visible)).flat()
          : findVolumes(world, access, name);
      const users = new HolderUsers(world);
      await mapInSlices(found.length === 0 ? [] : world.owners().sort(), (owner) => users.add(owner));
      const copiesOf = await readCopies(parts, found);
      const volumes = await mapInSlices(found, (one) => ({
        ...volumeView(world, access, one, users.of(one), silent),
        ...backupOf(parts, one),
        ...copiesOf(one),
      }));
      return { volumes: measure ? await withUse(parts, volumes) : volumes };
    },
    placeVolume: async (request, caller) => ({
      index: await commitWrites(parts, caller, (situation) => placeWrites(situation, request.name), {
        dryRun: request.dry_run,
      }),
    }),
    resizeVolume: async ({ name, size_mb: sizeMb }, caller) => ({
      index: await commitWrites(parts, caller, (situation) =>
        resizeWrites(situation, findVolumes(situation.world, situation.access, name), sizeMb),
      ),
    }),
    removeVolume: async (request, caller) => ({
      index: await commitWrites(parts, caller, (situation) => removeWrites(situation, request.name), {
        dryRun: request.dry_run,
      }),
    }),
  };
}

export function seesVolume(access: Access, { role, holder: { name } }: WorkloadVolume): boolean {
  return (
    (['service.read', 'service.write'] as const).some((one) => access.allows(one, { role, name })) ||
    (['role.read', 'volume.export', 'volume.import'] as const).some((one) => access.allows(one, { role }))
  );
}

/**
 * Returns the named volume, or for `SERVICE:ORDINAL` all volumes of that instance. Throws UNKNOWN_VOLUME if there is none that the
 * caller may see.
 */
export function findVolumes(
  world: World,
  access: Access,
  text: string,
): [WorkloadVolume, ...WorkloadVolume[]] {
  const { name, ordinal, path } = parseVolumeName(text);
  const all =
    ordinal === undefined ? [sharedVolume(world, name) ?? []].flat() : volumesOf(world, { name, ordinal });
  const [first, ...rest] = all.filter((one) => (path ?? one.path) === one.path && seesVolume(access, one));
  if (first !== undefined) return [first, ...rest];
  const similar = [...volumesOf(world, { name, ordinal: ordinal ?? 0 }), ...volumesUnder(world, name)]
    .filter((one) => seesVolume(access, one))
    .map((one) => one.name);
  const hint = similar.length === 0 ? '' : `; ${name} has ${nameSome(similar)}`;
  throw new TepuiError('UNKNOWN_VOLUME', `there is no volume ${JSON.stringify(text.slice(0, 200))}${hint}`);
}

export function placeWrites({ world, access }: ApplyContext, name: string): Write[] {
  const [{ holder, place, isShared }] = findVolumes(world, access, name);
  if (place !== null || isShared) return [];
  const { records, desired } = findService(world, access, 'service.write', holder.name);
  const most = mostInstances(desired.spec);
  if (holder.ordinal >= most)
    throw new TepuiError(
      'INVALID_ARGUMENT',
      `volume ${name}: the ordinals of a service are 0 to ${most - 1}`,
    );
  return [{ key: records.keyOf('place', holder.ordinal), value: { ordinal: holder.ordinal } }];
}

export function removeWrites(situation: ApplyContext, name: string): Write[] {
  const { world, access } = situation;
  const named = findVolumes(world, access, name);
  const [{ holder, role, place, isShared, lastMove }] = named;
  access.check('service.write', { role, name: holder.name });
  const inUse = (why: string): TepuiError => new TepuiError('VOLUME_IN_USE', `the volume ${name} ${why}`);
  checkNotRestoring(name, lastMove);
  if (isUnderWay(lastMove))
    throw inUse(`is being moved; wait for that, or run \`tepui volumes move ${name} --cancel\``);
  if (isShared) return deleteWrites(situation, { name: holder.name, delete_volumes: true });
  const records = new ServiceRecords(world, holder.name);
  const request = world.record(records.keyOf('place', holder.ordinal));
  if (place === null && request !== null) return [{ key: request.key, value: null }];
  if (place === null) throw new TepuiError('UNKNOWN_VOLUME', `the volume ${name} has not been created`);
  const all = instanceVolumeName(holder);
  if (named.length < volumesOf(world, holder).length)
    throw new TepuiError(
      'INVALID_ARGUMENT',
      `the instance needs its volumes together, so remove ${all} as a whole. If its spec no longer has this path, run \`tepui volumes remove ${place.agentId} ${place.id}\``,
    );
  const desired = records.desired();
  const isStateful =
    desired !== null && desired.deleted !== true && desired.spec.stateful && desired.spec.role === role;
  const wanted = isStateful ? Number(wantedInstances(desired)) : 0;
  const count = wanted === 0 ? 0 : (records.status()?.autoscale?.count ?? wanted);
  if (
    holder.ordinal < count ||
    records.instances().some(({ reservation }) => reservation === place.reservation)
  )
    throw inUse(
      `belongs to instance ${holder.ordinal} of ${holder.name}; stop or scale down the service first, or start the instance on an empty volume with \`tepui volumes replace ${all}\``,
    );
  // Rewrite the unchanged main record, so that this commit conflicts with a concurrent start or scale-up of the service.
  const guard = desired === null ? [] : [{ key: records.key, value: desired }];
  return [...guard, ...releaseWrites(records, slotOf(world, holder)!)];
}

async function withUse(parts: VolumeParts, volumes: readonly api.NamedVolume[]): Promise<api.NamedVolume[]> {
  const measured = new Map<api.NamedVolume, api.NamedVolume>();
  let isLate = false;
  const asking = askEach(volumes, async (one) => {
    const agent = parts.replica.stateMachine.agents.get(one.agent_id as AgentId);
    const volume = agent?.volumes.find(({ id, role }) => id === one.id && role === one.role);
    if (isLate || !agent || !volume || one.state === 'unreachable') return;
    const answer = await callVolumes(parts, agent, { verb: 'MEASURE', volume }).catch(() => null);
    if (answer?.used_mb !== undefined) measured.set(one, { ...one, used_mb: answer.used_mb });
  });
  await new Promise<void>((resolve) => {
    const timer = parts.timers.after(MEASURE_MS, resolve);
    void asking.then(() => resolve(timer.cancel()));
  });
  isLate = true;
  return volumes.map((one) => measured.get(one) ?? one);
}
