import { isDeepStrictEqual } from 'node:util';
import { withReleasedClaims } from '../claims/lifetime.js';
import type { EngineStep } from '../engine/core.js';
import { ownerOf } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { packageMarkWrites } from '../rights/packages.js';
import { mayStillWrite, stopDisplaced } from './shared-volumes.js';
import { placementRequests, releaseUnused } from '../volumes/core/slots.js';
import { volumeOwners } from '../volumes/core/lookup.js';
import { withAutoscaledPlaces } from './absent.js';
import { autoscale } from './autoscale.js';
import { holdKills } from './balancer-wait.js';
import { withFailures } from './blame.js';
import { concernsDependants } from './dependencies.js';
import { advanceDeployment, beginDeployment, withCancellation } from './deployment.js';
import { withFinished } from './finished.js';
import { noteEvictions } from './eviction.js';
import { Inputs } from './inputs.js';
import { returningCount } from './instance-volumes.js';
import { withKeptFiles } from './kept-files.js';
import { stepMoves } from '../volumes/core/moves.js';
import { observeInstances } from './observe.js';
import { stopOtherBuilds } from './other-builds.js';
import { Pass, isActive } from './pass.js';
import { agentsFor, stepPerAgent } from './per-agent.js';
import { withPins } from './pins.js';
import { listeningPorts, noteClosedPorts } from './port-check.js';
import { stepRebalancing } from './rebalance.js';
import { isDeploymentOf, type DesiredService, type ServiceStatusRecord } from './records.js';
import { stepReplicas } from './replicas.js';
import { holdingOf } from '../volumes/core/reservations.js';
import { Retries, retriesAfter, retriesAfterStops } from './retries.js';
import { Rollout } from './rollout.js';
import { checkRoutes } from './route-check.js';
import { describeAwaitedTurn } from './sequence.js';
import { hasLostNetwork } from './shared-network.js';
import { stepSignals } from './signals.js';
import { chooseStandbys } from './standbys.js';
import { stepStateful } from './stateful.js';
import { markSteady } from './trial.js';
import { isLeftBehind } from '../volumes/core/copies/members.js';
import { waitsForUnreachableWriter, stopsBeforeSuccessor } from '../../../workloads/spec/index.js';

const NOTES_KEPT = 20;

/** Runs one step of a service: compares its records with its tasks, and returns what to write, launch and kill. */
export function stepService(name: string, world: World, nowMs: number): EngineStep {
  const pass = new Pass(name, world, nowMs);
  const step = runPass(pass);
  return concernsDependants(pass.records) ? { ...step, alerts: true } : step;
}

function runPass(pass: Pass): EngineStep {
  const { world } = pass;
  const desired = pass.records.desired();
  const failed = observeInstances(pass);
  noteEvictions(pass);
  // Forget a stopped instance that is unreachable; its tasks are killed when the agent returns. Keep the record of a stateful
  // instance, and of one that may still write to a shared volume or a network share.
  for (const member of pass.members) {
    const { killAtMs, ordinal } = member.instance;
    const awaited =
      (ordinal !== undefined && desired?.deleted !== true) ||
      mayStillWrite(world, member.instance) ||
      (member.instance.exclusive !== undefined &&
        desired !== null &&
        waitsForUnreachableWriter(desired.spec));
    pass.watches.push(...volumeOwners(member.instance.shares ?? []));
    const isGivenUp = member.phase === 'unreachable' && killAtMs !== undefined && !awaited;
    if ((isGivenUp || isLeftBehind(world, pass.records.name, member.instance)) && !pass.isFull)
      pass.forget(member);
  }
  const awaited = desired && describeAwaitedTurn(pass, desired);
  if (awaited !== null) {
    setNotes(pass, [awaited]);
    return pass.finish();
  }
  if (desired === null || desired.deleted === true) return remove(pass, desired);

  const { spec } = desired;
  const before = pass.records.status();
  const inputs = new Inputs(pass, desired).follow();
  const retries = new Retries(
    pass,
    [...retriesAfter(pass, spec, failed), ...retriesAfterStops(pass, spec, failed, inputs)],
    before?.deployment.version !== desired.version || inputs.isRepair,
    !isDeploymentOf(before?.deployment, desired),
  );
  const pinned = withPins(
    pass,
    desired,
    before,
    withCancellation(pass, desired, beginDeployment(pass, desired, before)),
  );
  const blamed = withFailures(pass, desired, pinned, failed);
  const begun = withFinished(pass, desired, withKeptFiles(pass, desired, counted(pass, desired, blamed)));
  markSteady(pass, spec, begun, inputs);
  const rollout = new Rollout(pass, desired, begun, retries, inputs);
  for (const member of pass.members) {
    // Restart at once an instance that was never ready and has outdated lookups or secrets. It may be waiting for the new value.
    if (inputs.isStale(member) && !member.passing && member.instance.readyMs === undefined)
      rollout.stop(member);
  }
  stopDisplaced(rollout);
  followNetworks(rollout);
  if (spec.stateful) stepStateful(rollout);
  else if (spec.instances === 'per-agent') stepPerAgent(rollout);
  else stepReplicas(rollout);
  // Step volume moves for a stateless service too, since an earlier namesake may have left volumes that are being restored.
  if (!spec.stateful) stepMoves(pass, null);
  stopOtherBuilds(rollout);
  if (spec.stateful) releaseUnused(pass, rollout.count, returningCount(rollout));
  else releaseUnused(pass, 0);
  const { deliveries, signalled } = stepSignals(rollout);
  const awaitsBalancer = holdKills(pass);
  noteClosedPorts(rollout);
  const routes = checkRoutes(rollout);
  const advanced = withReleasedClaims(pass.records, advanceDeployment(rollout, awaitsBalancer, routes));
  const status = {
    ...advanced,
    listening: listeningPorts(pass, advanced),
    signalled,
    rebalancing: stepRebalancing(rollout),
    standbys: chooseStandbys(pass, desired, begun),
    backoff: retries.finish(desired.hash, rollout.count),
    notes: pass.notes.slice(0, NOTES_KEPT),
  };
  if (JSON.stringify(status) !== JSON.stringify(before))
    pass.write({ key: pass.records.statusKey, value: status });
  const active = pass.members.filter(isActive);
  for (const member of active)
    if (!spec.stateful && member.instance.shares === undefined && member.instance.priority !== spec.priority)
      pass.update(member, { priority: spec.priority });
  return pass.finish({
    ...(stopsBeforeSuccessor(spec) && { readsCapacities: true }),
    deliveries: [...deliveries, ...rollout.pull.deliveries, ...routes.deliveries],
    measures: status.autoscale === null ? [] : active.map(({ instance }) => instance.agentId),
  });
}

function followNetworks(rollout: Rollout): void {
  const { pass } = rollout;
  for (const member of pass.members) {
    const { networkOf } = member.instance;
    if (networkOf === undefined) continue;
    pass.watches.push(ownerOf('service', networkOf.service));
    if (hasLostNetwork(pass.world, networkOf)) rollout.stop(member);
  }
}

function setNotes(pass: Pass, notes: readonly string[]): void {
  const status = pass.records.status();
  if (status !== null && !isDeepStrictEqual(status.notes, notes))
    pass.write({ key: pass.records.statusKey, value: { ...status, notes } });
}

function counted(pass: Pass, desired: DesiredService, status: ServiceStatusRecord): ServiceStatusRecord {
  const { spec, stopped } = desired;
  // Keep autoscaling's last number, from which it resumes when the service is started.
  if (stopped !== undefined)
    return { ...status, autoscale: status.autoscale && { ...status.autoscale, low: null }, count: 0 };
  const scaling = autoscale(pass, desired, status);
  const deployment = withAutoscaledPlaces(status, scaling);
  const count =
    spec.instances === 'per-agent' ? agentsFor(pass.world, spec, pass.members).length : spec.instances;
  return { ...status, deployment, autoscale: scaling, count: scaling?.count ?? count };
}

/** Removes a service: stops its instances, releases their reservations, and then deletes its records, except for kept volumes. */
function remove(pass: Pass, desired: DesiredService | null): EngineStep {
  const { records } = pass;
  setNotes(pass, []);
  for (const member of pass.members) pass.stop(member, desired?.spec.drainDelay ?? 0);
  if (stepMoves(pass, null).moving.size > 0) return pass.finish();
  releaseUnused(pass, 0);
  for (const { key } of placementRequests(pass)) pass.write({ key, value: null });
  const retries = records.retries();
  for (const { id } of retries)
    if (!pass.isFull) pass.write({ key: records.keyOf('retry', id), value: null });
  if (desired !== null && pass.members.length + pass.wants.length + retries.length === 0) {
    const keys = [
      records.key,
      records.statusKey,
      ...(records.inputs() === null ? [] : [records.inputsKey]),
      ...records.versions().map(({ version }) => records.keyOf('version', version)),
    ];
    // Clear the version (`target`) in each kept slot, since the next service of this name numbers its own versions.
    const slots = records
      .slots()
      .filter((slot) => slot.target !== undefined && holdingOf(pass.world, slot).all.length > 0);
    pass.write(
      ...keys.map((key) => ({ key, value: null })),
      ...packageMarkWrites(pass.world, records),
      ...slots.map((slot) => ({
        key: records.keyOf('slot', slot.ordinal),
        value: { ...slot, target: undefined },
      })),
    );
  }
  return pass.finish();
}
