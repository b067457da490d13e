// A service whose instances have an ordinal, and a reservation on one agent that they return to.
import { add, subtract } from '../../../base/resources/index.js';
import type { Want } from '../engine/core.js';
import { resourceTaker } from '../engine/amounts.js';
import { demandOf, networkNeeds, portResources, reachablePeer, type Peer } from '../launch/index.js';
import { portVariable, type ServiceSpec } from '../../../workloads/spec/index.js';
import { isKept, keptSlots, placementRequests } from '../volumes/core/slots.js';
import { whyUnusable } from './absent.js';
import { growVolumes, spaceToGrow } from '../volumes/core/growth.js';
import { instanceFault, instanceMover, reservationWant } from './instance-volumes.js';
import { launchInstance } from './launches.js';
import { awaitsFormerWriters, volumesForLaunch, mayStillWrite } from './shared-volumes.js';
import { stepMoves } from '../volumes/core/moves.js';
import { isActive, type ServiceMember, type Pass } from './pass.js';
import { takesTasks, type EngineAgent } from '../engine/world.js';
import { flatName, isHeld, type Instance, type Slot, type VersionRecord } from './records.js';
import { holdingOf, portsOf, withReservation, unreserve, volumePath } from '../volumes/core/reservations.js';
import type { Rollout } from './rollout.js';
import { updateInOrder, type OrdinalSeat } from './ordered-update.js';
import { awaitsSet, launchEpochs, sharedSlots } from '../volumes/core/copies/members.js';
import { isOnStoppingHost, leaveStoppingHosts } from './host-shutdown.js';

export function stepStateful(rollout: Rollout): void {
  const { pass, count } = rollout;
  const { world, records } = pass;
  const moves = stepMoves(pass, instanceMover(rollout));
  if (moves.switched) return;
  const slots = new Map(keptSlots(pass).map((slot) => [slot.ordinal, slot]));
  const members = new Map<number | undefined, ServiceMember>();
  for (const member of pass.members) {
    const { id, ordinal = -1, reservation } = member.instance;
    pass.uncounted.add(records.keyOf('instance', id));
    members.set(ordinal, member);
    if (slots.get(ordinal)?.reservation === reservation) continue;
    // The ordinal has lost this reservation, as when a user replaces it, so stop the instance. An unreachable instance is declared
    // dead instead, unless it may still write to a shared volume: then it is stopped, and its record stays until it has ended.
    if (member.phase === 'unreachable' && !mayStillWrite(world, member.instance)) pass.forget(member);
    else rollout.stop(member);
  }
  scaleDown(rollout);
  for (const {
    key,
    value: { ordinal },
  } of placementRequests(pass)) {
    if (ordinal < count || slots.has(ordinal)) pass.write({ key, value: null });
    else prepare(rollout, { ordinal, slot: null, member: null });
  }
  const seats = Array.from({ length: count }, (_, ordinal): OrdinalSeat => {
    return { ordinal, slot: slots.get(ordinal) ?? null, member: members.get(ordinal) ?? null };
  });
  for (const seat of seats) noteUsedVolumes(pass, seat);
  const unprepared = seats.filter((seat) => !prepare(rollout, seat));
  if (unprepared.every(({ slot }) => slot === null || !takesTasks(world.agent(slot.agentId))))
    updateInOrder(rollout, seats, unprepared);
  evict(rollout, seats, moves.moving);
  /** With an ordered start, the lowest ordinal that has not started yet. Higher ordinals wait for it. */
  let awaited: number | null = null;
  for (const seat of seats) {
    const { slot, member } = seat;
    const inTurn =
      unprepared.every((one) => one.slot?.target !== undefined && one !== seat) && awaited === null;
    if (
      slot !== null &&
      member === null &&
      !moves.held.has(seat.ordinal) &&
      (slot.target !== undefined || inTurn)
    )
      start(rollout, slot);
    if (rollout.spec.startOrder === 'ordered' && (member === null || !hasStarted(rollout, member)))
      awaited ??= seat.ordinal;
  }
  const next = seats.find(
    ({ ordinal, slot }) => ordinal > (awaited ?? count) && slot !== null && slot.target === undefined,
  );
  if (next !== undefined && seats[awaited!]!.member !== null)
    pass.notes.push(`instance ${next.ordinal} starts when instance ${awaited} is ready`);
}

function noteUsedVolumes(pass: Pass, seat: OrdinalSeat): void {
  const { slot, member } = seat;
  if (slot === null || member?.phase !== 'running' || member.instance.reservation !== slot.reservation)
    return;
  const { volumes = [], used = [] } = slot;
  if (pass.isFull || JSON.stringify(volumes) === JSON.stringify(used)) return;
  seat.slot = { ...slot, used: volumes };
  pass.write({ key: pass.records.keyOf('slot', slot.ordinal), value: seat.slot });
}

/** Whether the instance is ready, so that the next ordinal may start. It must also stay ready if `update.stableFor` is set. */
function hasStarted(rollout: Rollout, member: ServiceMember): boolean {
  return rollout.spec.update.stableFor > 0 ? rollout.isAvailable(member) : member.passing && isActive(member);
}

/** Stops surplus instances one at a time, from the highest ordinal down. */
function scaleDown(rollout: Rollout): void {
  const extra = rollout.pass.members.filter(
    ({ instance, phase }) => (instance.ordinal ?? -1) >= rollout.count && phase !== 'unreachable',
  );
  const [last] = extra.toSorted((a, b) => b.instance.ordinal! - a.instance.ordinal!);
  if (last !== undefined && extra.every(isActive)) rollout.stop(last);
  for (const member of rollout.pass.members)
    if (member.phase === 'unreachable' && (member.instance.ordinal ?? -1) >= rollout.count)
      rollout.stop(member);
}

/** Whether the ordinal's reservation is usable and has all that the current spec needs. It requests what is missing, if it can. */
function prepare({ pass, spec, status }: Rollout, { ordinal, slot }: OrdinalSeat): boolean {
  const fault = instanceFault(pass, spec, slot);
  const want = fault === null ? reservationWant(pass, spec, ordinal, slot) : null;
  if (fault !== null) pass.notes.push(`instance ${ordinal} ${fault}`);
  const reachable = slot === null || takesTasks(pass.world.agent(slot.agentId));
  if (want !== null && !reachable && slot.target === undefined)
    pass.notes.push(awaitedAgent(slot, pass.world.agent(slot.agentId)!));
  if (want !== null && reachable && !isHeld(status.deployment)) pass.wants.push(want);
  return fault === null && want === null;
}

function awaitedAgent({ ordinal, host }: Slot, agent: EngineAgent): string {
  return `instance ${ordinal} waits for its agent on ${host}, ${whyUnusable(agent)}`;
}

/** Stops instances on draining agents, within the disruption budget. They return when their agents do. */
function evict(rollout: Rollout, seats: readonly OrdinalSeat[], moving: ReadonlySet<number>): void {
  const members = seats.flatMap(({ member }) => member ?? []);
  const unmoved = members.filter((one) => !moving.has(one.instance.ordinal!));
  leaveStoppingHosts(rollout, unmoved);
  const available = members.filter((one) => rollout.isAvailable(one)).length;
  const allowance = available - rollout.count + rollout.drainBudget;
  // While the budget is overdrawn, keep an instance that was ready once: it may pass its check again and be needed for a quorum.
  const isNeeded = ({ instance }: ServiceMember): boolean => allowance < 0 && instance.readyMs !== undefined;
  const evicted = unmoved.filter(
    (one) => isActive(one) && rollout.isEvicted(one) && !isOnStoppingHost(rollout.pass.world, one),
  );
  rollout.stopWithin(
    evicted.filter((one) => !isNeeded(one) || (!one.passing && one.instance.streak !== undefined)),
    allowance,
  );
}

function start(rollout: Rollout, slot: Slot): void {
  const { pass, desired, fallback } = rollout;
  const { target = fallback ?? desired } = slot;
  const earlier = target.hash === desired.hash ? null : pass.records.version(target.version);
  // Start the current version instead of an earlier one whose shared volumes a principal with fewer rights may have changed. The
  // ordinal's own volumes need no such check, since no later version has used them.
  const isBarred = earlier !== null && earlier.spec.sharedVolumes.length > 0 && rollout.isExposed(earlier);
  const version = earlier === null || isBarred ? desired : earlier;
  const agent = pass.world.agent(slot.agentId);
  if (agent === null || instanceFault(pass, version.spec, slot) !== null) return;
  if (slot.target === undefined && isHeld(rollout.status.deployment)) return;
  if (rollout.obstacleTo(version) !== null || awaitsFormerWriters(pass, version.spec)) return;
  if (!takesTasks(agent)) {
    pass.notes.push(awaitedAgent(slot, agent));
  } else if (awaitsSet(pass.world, pass.records.name, slot)) {
    pass.notes.push(`instance ${slot.ordinal} waits for its volumes to be prepared for copies`);
  } else {
    const missing = reservationWant(pass, version.spec, slot.ordinal, slot);
    const launch = (more: Partial<Instance>): Want => launchWant(rollout, version, slot, more);
    if (missing === null)
      pass.wants.push(
        ...rollout.pins.admit(version, rollout.retries.wants(version.hash, slot.ordinal, 1, launch)),
      );
    // Request the earlier version's resources only if the current spec lacks none, since an ordinal gets one request in a step.
    else if (reservationWant(pass, desired.spec, slot.ordinal, slot) === null) pass.wants.push(missing);
  }
}

function peerOf({ world, records }: Pass, spec: ServiceSpec, slot: Slot): Peer {
  return {
    ordinal: slot.ordinal,
    name: `${records.name.split('/').at(-1)}-${slot.ordinal}`,
    host: slot.host,
    ip: slot.ip,
    ports: portsOf(spec, slot, holdingOf(world, slot)),
  };
}

/** Returns the ordinals that have been placed, with the addresses at which an instance on `agent` reaches them. */
export function peersOf({ pass, count }: Rollout, spec: ServiceSpec, agent: EngineAgent): Peer[] {
  return pass.records
    .slots()
    .filter((slot) => slot.ordinal < count && isKept(pass, slot))
    .map((slot) => peerOf(pass, spec, slot))
    .map((peer) => reachablePeer(spec, agent, peer));
}

function launchWant(rollout: Rollout, version: VersionRecord, slot: Slot, more: Partial<Instance>): Want {
  const { pass, desired } = rollout;
  const { world, records } = pass;
  const { spec } = version;
  const { ordinal, reservation } = slot;
  const holding = holdingOf(world, slot);
  const located = volumesForLaunch(rollout, spec);
  return {
    request: {
      role: slot.role,
      agentId: slot.agentId,
      priority: spec.priority,
      cpus: 0,
      memMb: 0,
      ...networkNeeds(spec),
    },
    reserved: holding.all,
    grant(grant) {
      const self = peerOf(pass, spec, slot);
      const peers = peersOf(rollout, spec, grant.agent);
      const grown = growVolumes(spec, holding.volumes, slot.role);
      const plain = subtract(holding.plain, spaceToGrow(spec, holding.volumes));
      const volumes = grown.volumes.filter((one) =>
        spec.volumes.some(({ path }) => path === volumePath(one)),
      );
      const needed = add(demandOf(spec), portResources([...new Set(Object.values(self.ports))]));
      const id = `${flatName(records.name)}-${ordinal}.${grant.unique}`;
      const used = [...(slot.used ?? []), ...(located?.used ?? [])];
      const env = peerVariables(spec, self, peers);
      const copySets = launchEpochs(world, [slot, ...sharedSlots(world, spec.sharedVolumes)]);
      const identity = { id, self, peers, volumes, copySets, shared: located?.shared, used, env };
      const own = { ...grant, take: resourceTaker(withReservation(plain, slot)) };
      const { writes, operations } = launchInstance(rollout, version, own, identity, {
        ordinal,
        reservation,
        agentProtocol: grant.agent.protocol ?? 0,
        ...(located && { shares: located.shares }),
        ...more,
      });
      // Release spare resources only for the current version. While an old version runs, they may be what the current one needs.
      const spare = version === desired ? unreserve(subtract(plain, needed), slot) : [];
      const started: Slot = {
        ...slot,
        target: { version: version.version, hash: version.hash },
        volumes: volumes.map((one) => volumePath(one)!),
        shared: undefined,
      };
      return {
        writes: [...writes, { key: records.keyOf('slot', ordinal), value: started }],
        operations: [...grown.operations, ...spare, ...operations],
      };
    },
  };
}

function peerVariables(spec: ServiceSpec, self: Peer, peers: readonly Peer[]): Record<string, string> {
  const lists = spec.ports.map(({ name }) => [
    `TEPUI_PEERS_${portVariable(name).slice('PORT_'.length)}`,
    peers
      .flatMap(({ host, ports }) => (Object.hasOwn(ports, name) ? `${host}:${ports[name]}` : []))
      .join(','),
  ]);
  return {
    TEPUI_ORDINAL: String(self.ordinal),
    TEPUI_INSTANCE_NAME: self.name,
    TEPUI_PEERS: peers.map(({ host }) => host).join(','),
    ...Object.fromEntries(lists),
  };
}
