// Starts each service and job of a rebuild once its needs are met. Started earlier, it could crash and be rolled back.
import { imageReferenceOf } from '../../../base/primitives/index.js';
import { containersOf, prerequisitesOf, type Spec } from '../../../workloads/spec/index.js';
import { ownerOf, type Owner, type World, type Write } from '../../orchestrator/engine/index.js';
import { JobDraft, dependenciesOf, desiredOf, setPaused } from '../../orchestrator/jobs/index.js';
import { ServiceRecords, isDeploymentOf } from '../../orchestrator/services/index.js';
import { liveSpec } from '../../orchestrator/volumes/index.js';
import { changedMasters, masterAddressWrites } from './addresses.js';
import {
  heldKey,
  isRestorable,
  type RebuildCommit,
  type LostHolder,
  type MasterAddresses,
  type PackagedRegistry,
  type RebuildState,
} from './records.js';
import { fitsNoAgent } from './volumes.js';

export interface RebuildReleaseContext {
  readonly masters: MasterAddresses;
  /** The registries from which agents cannot pull yet. */
  readonly awaitedRegistries: readonly PackagedRegistry[];
  readonly nowMs: number;
}

export function releaseHeldWorkloads(
  state: RebuildState,
  world: World,
  surroundings: RebuildReleaseContext,
): RebuildCommit[] {
  const isWaiting = waitingTest(state, world, surroundings.awaitedRegistries);
  return state.held.flatMap((held): RebuildCommit | [] => {
    const key = heldKey(held.owner);
    const spec = liveSpec(world, held.owner);
    if (spec === null) return { rebuild: [{ key, value: null }] };
    const records = new ServiceRecords(world, spec.name);
    const masters = held.masters && changedMasters(held.masters, surroundings.masters);
    if (masters && records.instances().length === 0)
      return {
        rebuild: [{ key, value: { ...held, masters } }],
        orchestrator: masterAddressWrites(records, held.masters, masters),
      };
    if (state.isRehearsal || state.successors === undefined) return [];
    if (!held.resumes) return { rebuild: [{ key, value: null }] };
    if (isWaiting(spec) || (spec.kind === 'service' && isStopping(records))) return [];
    const { nowMs } = surroundings;
    const writes = spec.kind === 'job' ? resumeJob(world, spec.name, nowMs) : startService(records, nowMs);
    return { rebuild: [{ key, value: null }], orchestrator: writes };
  });
}

/**
 * Returns a test of whether a spec must still wait for volumes, dependencies or a registry. It waits for all volumes of
 * its group, since an application often needs its database without saying so.
 */
function waitingTest(
  { held, lost }: RebuildState,
  world: World,
  registries: readonly PackagedRegistry[],
): (spec: Spec) => boolean {
  const heldOwners = new Set(held.map(({ owner }) => owner));
  const restoring = new Set(
    lost
      .filter((one) => isRestorable(one) && !mayFollowLater(one, world))
      .map(({ holder }) => groupOf(holder.name)),
  );
  return (spec) => {
    const borrowed = spec.kind === 'job' && spec.volumesFrom ? [spec.volumesFrom.service] : [];
    const holders = [spec.name, ...spec.sharedVolumes.map(({ from }) => from), ...borrowed];
    return (
      holders.some((name) => restoring.has(groupOf(name))) ||
      neededBy(spec).some((owner) => heldOwners.has(owner)) ||
      registries.some((registry) => registry.service !== spec.name && pullsFrom(spec, registry))
    );
  };
}

/**
 * Returns whether the service may start before these volumes are restored: they fit on no agent, and another of its
 * instances already has an agent. The same rule applies after the loss of a host.
 */
function mayFollowLater(lost: LostHolder, world: World): boolean {
  return (
    fitsNoAgent(lost, world) &&
    new ServiceRecords(world, lost.holder.name).slots().some(({ agentId }) => world.agent(agentId) !== null)
  );
}

/** Returns a service's group. A name without a slash is a group of its own. */
function groupOf(name: string): string {
  return name.replace(/\/[^/]*$/, '');
}

function neededBy(spec: Spec): Owner[] {
  return spec.kind === 'job'
    ? dependenciesOf(spec)
    : prerequisitesOf(spec).map((name) => ownerOf('service', name));
}

function pullsFrom(spec: Spec, { formerAddresses }: PackagedRegistry): boolean {
  return containersOf(spec).some(({ image = '' }) =>
    formerAddresses.includes(imageReferenceOf(image)?.registry ?? ''),
  );
}

/**
 * Returns whether the orchestrator has yet to finish stopping the service. An earlier start would ignore the order of
 * dependencies.
 */
function isStopping(records: ServiceRecords): boolean {
  const desired = records.desired()!;
  return (
    desired.stopped !== undefined &&
    (!isDeploymentOf(records.status()?.deployment, desired) || records.instances().length > 0)
  );
}

function startService(records: ServiceRecords, nowMs: number): Write[] {
  const { stopped, ...desired } = records.desired()!;
  if (stopped === undefined) return [];
  return [{ key: records.key, value: { ...desired, updatedMs: nowMs, after: neededBy(desired.spec) } }];
}

function resumeJob(world: World, name: string, nowMs: number): Write[] {
  const draft = new JobDraft(world, desiredOf(world, name)!, nowMs);
  setPaused(draft, false);
  return draft.writes();
}
