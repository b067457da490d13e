// Matches wants with offers, by way of the SDK's placer.
import {
  describeWait,
  place,
  type PlacedTask,
  type PlacementRequest,
  type PlacementRule,
} from '../../client/placement/index.js';
import {
  add,
  contains,
  fromMesos,
  quantityOf,
  reservedRole,
  subtract,
  take,
  type Resource,
  type Resources,
} from '../../resources/index.js';
import type { mesos } from '../../wire/index.js';
import type { Grant, Step, Want } from './core.js';
import type { Hold } from './holds.js';
import { ownerOfKey, type Owner } from './records.js';
import type { AgentFacts, Claim, Mirror, StoredRecord, TaskFacts } from './world.js';

/** The key of the label on each reservation of a stateful instance. No other task may use those resources. */
export const RESERVATION_LABEL = 'tepui.instance';

/** The principal of the framework and of its reservations. Only a caller that may impersonate can act as it. */
export const PRINCIPAL = 'tepui:orchestrator';

/** Keeps one owner's writes well within one command of the record store. */
const GRANTS_PER_ROUND = 250;

export interface Demand {
  readonly owner: Owner;
  readonly step: Step;
  /** Its tasks share no ACCEPT with those of other owners. */
  readonly alone: boolean;
}

/** What one ACCEPT does. */
export interface Match {
  readonly offerIds: readonly string[];
  readonly grants: readonly {
    readonly owner: Owner;
    readonly want: Want;
    readonly grant: Omit<Grant, 'unique' | 'nowMs' | 'renderMs'>;
  }[];
}

export interface Unmet {
  readonly owner: Owner;
  readonly role: string;
  readonly reason: string;
  /** Tasks whose resources would make room. */
  readonly victims: readonly string[];
  /** Where it will fit once the victims, and the tasks that are stopping, have ended. */
  readonly hold: Hold | null;
}

interface Request extends PlacementRequest {
  readonly owner: Owner;
  readonly role: string;
  readonly want: Want;
}

type Running = PlacedTask & { readonly taskIds: readonly string[] };

/**
 * `floors` has the lowest priority that an agent takes. `seed` varies the ports, so that a task that found its port in
 * use gets another the next time.
 */
export function match(
  world: Mirror,
  demands: readonly Demand[],
  offers: readonly mesos.Offer[],
  floors: ReadonlyMap<string, number>,
  seed: number,
): { readonly matches: Match[]; readonly unmet: Unmet[] } {
  const running = runningTasks(world, new Set(demands.flatMap(({ step }) => [...(step.uncounted ?? [])])));
  const matches: Match[] = [];
  const unmet: Unmet[] = [];
  const granted = new Map<Owner, number>();
  const admits = (owner: Owner): boolean =>
    granted.set(owner, (granted.get(owner) ?? 0) + 1).get(owner)! <= GRANTS_PER_ROUND;
  let left = offers.filter(({ agent_id }) => world.agent(agent_id.value) !== null);
  for (const requests of passesOf(demands, seed)) {
    const reserving = requests[0]?.want.reserved !== undefined;
    const { assignments, waiting } = place({
      offers: left.map((offer) => usablePart(offer, reserving)),
      requests,
      running,
      rules: [...(reserving ? [holdsReservation(left)] : []), ...(floors.size > 0 ? [reaches(floors)] : [])],
      preempt: true,
    });
    for (const { agent, offer, offerIds, tasks } of assignments) {
      const facts = { agent: world.agent(agent.id)!, take: taker(fromMesos(offer.resources)) };
      const grants = tasks
        .filter(({ request }) => admits(request.owner))
        .map(({ request: { owner, want, role }, ports }) => ({
          owner,
          want,
          grant: { ...facts, role, ports },
        }));
      matches.push({ offerIds, grants });
    }
    for (const one of waiting) {
      const { request, preemption } = one;
      const { owner, role, priority = 0 } = request;
      const victims = (preemption?.victims ?? []).flatMap((victim) => (victim as Running).taskIds);
      const hold = preemption === undefined ? null : { agentId: preemption.agentId, priority };
      unmet.push({ owner, role, reason: describeWait(one), victims, hold });
    }
    const used = new Set(assignments.flatMap(({ offerIds }) => offerIds));
    left = left.filter(({ id }) => !used.has(id.value));
  }
  return { matches, unmet };
}

/** Draws from `pool`, reserved resources first. */
export function taker(pool: Resources): Grant['take'] {
  let left = pool;
  return (wanted) => {
    const rank = (resource: Resource): number => Number(reservedRole(resource) === null);
    const { taken, missing } = take(
      left.toSorted((a, b) => rank(a) - rank(b)),
      wanted,
    );
    left = subtract(left, taken);
    // The masters then refuse the launch, with the numbers.
    return add(taken, missing);
  };
}

/** Requests that may share an offer. */
function passesOf(demands: readonly Demand[], seed: number): Request[][] {
  const passes = new Map<string, Request[]>();
  for (const { owner, step, alone } of demands) {
    for (const [i, want] of (step.wants ?? []).entries()) {
      const key = `${want.reserved === undefined} ${alone ? owner : ''}`;
      const pass = passes.get(key) ?? [];
      passes.set(key, pass);
      // Wants for particular agents are not cut short: those that cannot be met would block the rest.
      if (i < GRANTS_PER_ROUND || want.request.agentId !== undefined)
        pass.push({ ...want.request, id: `${owner} ${i} ${seed}`, group: owner, owner, want });
    }
  }
  return [...passes.values()];
}

function usablePart(offer: mesos.Offer, reserving: boolean): mesos.Offer {
  const resources = (offer.resources ?? []).filter(({ disk, revocable, reservations = [] }) => {
    if (disk !== undefined || revocable !== undefined) return false;
    if (reserving) return reservations.length === 0;
    return !reservations.some(({ labels }) => labels?.labels?.some(({ key }) => key === RESERVATION_LABEL));
  });
  return { ...offer, resources };
}

function reaches(floors: ReadonlyMap<string, number>): PlacementRule {
  return ({ priority = 0 }, { agent }) =>
    priority < (floors.get(agent.id) ?? priority) ? 'kept for a task with a higher priority' : null;
}

function holdsReservation(offers: readonly mesos.Offer[]): PlacementRule {
  return (request, { agent }) => {
    const { want, role } = request as Request;
    if (want.reserved === undefined || want.reserved.length === 0) return null;
    const offered = offers
      .filter((offer) => offer.agent_id.value === agent.id && offer.allocation_info?.role === role)
      .flatMap(({ resources = [] }) => resources);
    return contains(fromMesos(offered), want.reserved) ? null : 'its reservation is not offered';
  };
}

function runningTasks(world: Mirror, uncounted: ReadonlySet<string>): Running[] {
  const running: Running[] = [];
  const note = ({ key, value }: StoredRecord<Claim>, agentId: string, tasks: readonly TaskFacts[]): void => {
    const agent = world.agent(agentId);
    if (agent === null) return;
    const held = tasks.reduce<Resources>((sum, { resources }) => add(sum, resources), []);
    running.push({
      id: tasks[0]?.id ?? key,
      taskIds: tasks.map(({ id }) => id),
      group: uncounted.has(key) ? `${ownerOfKey(key)} uncounted` : ownerOfKey(key),
      agent: placerFacts(agent),
      ...footprintOf(held),
      priority: value.priority,
      preemptible: value.priority !== undefined && agent.status === 'connected' && agent.mode === 'active',
      stopping: tasks.some(({ killRequested }) => killRequested),
    });
  };
  for (const { id } of world.agents()) {
    for (const record of world.claimsOn(id)) {
      const { taskIds } = record.value;
      const live = (taskIds ?? []).flatMap((one) => world.task(one) ?? []).filter((task) => !task.terminal);
      if (taskIds === undefined || live.length > 0) note(record, id, live);
    }
  }
  for (const task of world.tasks()) {
    const record = task.terminal ? null : world.claimOf(task.id);
    if (record !== null && record.value.agentId === undefined) note(record, task.agentId, [task]);
  }
  return running;
}

export function placerFacts({ id, hostname, attributes, region, zone }: AgentFacts): PlacedTask['agent'] {
  return { id, hostname, attributes, region: region || undefined, zone: zone || undefined };
}

/** Resources as the placer counts them. */
export function footprintOf(resources: Resources): Pick<PlacedTask, 'cpus' | 'memMb' | 'scalars' | 'ports'> {
  const scalars: Record<string, number> = {};
  const ports: number[] = [];
  for (const { name, amount } of resources) {
    if (amount.type === 'SCALAR') scalars[name] = quantityOf(resources, name) / 1000;
    else if (amount.type === 'RANGES' && name === 'ports')
      for (const { begin, end } of amount.ranges)
        for (let port = begin; port <= end; port++) ports.push(port);
  }
  const { cpus = 0, mem: memMb = 0, ...others } = scalars;
  return { cpus, memMb, scalars: others, ports };
}
