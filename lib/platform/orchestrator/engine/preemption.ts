// Finds out which unplaced requests will fit once tasks have ended: those that are stopping, and victims of a lower priority.
import { appendAt } from '../../../base/primitives/index.js';
import { Placer, describeWait, hostsFromCapacity, type PlacedTask } from '../../../client/placement/index.js';
import {
  add,
  isUnreservedScalar,
  makeResource,
  normalize,
  quantityOf,
  type Resources,
  type RoleAllowance,
} from '../../../base/resources/index.js';
import type { Spec } from '../../../workloads/spec/index.js';
import { footprintOf, scalarsOf } from './amounts.js';
import type { Desired } from './core.js';
import { KEPT, type KeepBarrier } from './gangs/keeps.js';
import { unitKey, victimRank } from './gangs/tenants.js';
import { liveTasks, sourceScope, type PlacementRound, type UnmetWant } from './placement.js';
import { ownerOfKey, type Owner } from './records.js';
import { placerFacts, usableBy } from './capacities.js';
import type { ReservationScope } from './scope.js';
import { takesTasks, type RecordClaim, type Mirror, type StoredRecord, type TaskFacts } from './world.js';

interface Tenant {
  readonly record: StoredRecord<RecordClaim>;
  readonly tasks: readonly TaskFacts[];
  /** The unit that the tasks are killed with. All members of a gang share one object. */
  readonly unit: Unit;
}

/** Tasks that are killed together: a gang, a pod, or a single task. */
interface Unit {
  readonly isGang: boolean;
  readonly taskIds: string[];
  /** The highest priority among the unit's records. */
  priority: number;
  stopping: boolean;
  /** Whether any request that needs these tasks' resources may kill them, even one without `preempt`. */
  readonly givesWay: boolean;
}

/** The priority of a request that may not preempt. It is below that of every spec, so the request kills no ordinary task. */
const NOT_PREEMPTING = -1;
/** The priority of a task with `givesWay`, such as a backup drill. It is the lowest, so any request may preempt the task. */
const GIVING_WAY = -2;

type Victim = PlacedTask & { readonly unit: Unit };

/** Returns the round's unplaced requests, each with the tasks to preempt for it. It may scan every task, so call it rarely. */
export function findVictims(world: Mirror, placement: PlacementRound): UnmetWant[] {
  const preempts = placement.unmet.filter(({ request }) => request.preempt === true);
  const highest = preempts.reduce((most, { request }) => Math.max(most, request.priority ?? 0), -Infinity);
  const tenants = placement.unmet.length === 0 ? [] : tenantsBelow(world, highest);
  if (tenants.length === 0) return placement.unmet;
  // Group the requests that see the same free resources and the same possible victims, so that each group needs one placer.
  const batches = new Map<string, UnmetWant[]>();
  for (const one of placement.unmet) {
    const key = `${one.request.role} ${sourceScope(one.request)} ${isAtLimit(placement, one)}`;
    appendAt(batches, key, one);
  }
  return [...batches.values()].flatMap((batch) => freeCapacityFor(world, placement, tenants, batch));
}

/** Notes who preempts these tasks, so that their jobs can say why they were killed. Tasks that were already stopping are left out. */
export function notePreemption(world: Mirror, owner: Owner, taskIds: readonly string[]): void {
  const spec = world.record<Desired<Spec>>(owner)?.value.spec;
  if (spec?.preempt !== true) return;
  for (const id of taskIds)
    if (world.task(id)?.killRequested === false)
      world.preemptors.set(id, `a ${spec.kind} of priority ${spec.priority}`);
}

function freeCapacityFor(
  world: Mirror,
  placement: PlacementRound,
  all: readonly Tenant[],
  batch: UnmetWant[],
): UnmetWant[] {
  const { role } = batch[0]!.request;
  const source = sourceScope(batch[0]!.request);
  const allowances = placement.turns.allowances(role);
  // If the role is at its quota limit, consider only its own tasks, since it gains nothing from the end of another role's.
  const tenants = isAtLimit(placement, batch[0]!) ? all.filter(({ tasks }) => tasks[0]!.role === role) : all;
  let barrier: KeepBarrier | null = null;
  const newPlacer = (): Placer => {
    const victims = tenants.map((tenant) => asVictim(world, tenant, source));
    const stocks = placement.poolsOf(victims.map(({ agent }) => agent.id)).map((pool) => ({
      agent: pool.agent,
      used: pool.used,
      isUniform: true,
      free: () => within(allowances, pool.free(source)),
    }));
    const running = [...placement.counted, ...victims];
    return new Placer(hostsFromCapacity(stocks, running), {
      running,
      rules: [placement.rule, (_, { agent }) => (barrier?.covers(agent.id) ? KEPT : null)],
      preempt: true,
    });
  };
  let placer = newPlacer();
  return batch.map((unmet): UnmetWant => {
    const { request } = unmet;
    barrier = placement.barrierFor(request);
    if (barrier?.barsQuota(role, allowances)) return unmet;
    const { preempt = false, priority = 0 } = request;
    // Give a request without `preempt` a priority so low that it only awaits stopping tasks and kills those with `givesWay`.
    const choice = placer.place({
      ...request,
      spares: victimGroup(request.owner),
      preempt: true,
      priority: preempt ? priority : NOT_PREEMPTING,
    });
    if (choice.bin !== undefined || choice.preemption === undefined) return unmet;
    const { agentId, victims: chosen } = choice.preemption;
    const units = [...new Set(chosen.map((victim) => (victim as Victim).unit))];
    if (units.some(({ isGang }) => isGang)) {
      // Killing a gang frees its other members' agents too, so rebuild the placer. That loses earlier choices until the next review.
      for (const unit of units) unit.stopping = true;
      placer = newPlacer();
    }
    return {
      request,
      reason: describeWait(choice),
      victims: units.flatMap(({ taskIds }) => taskIds),
      hold: preempt ? { agentId, priority } : null,
      willFit: true,
    };
  });
}

/** Returns the tasks that are stopping, give way, or are below `priority`. They are sorted, so every leader breaks ties alike. */
function tenantsBelow(world: Mirror, priority: number): Tenant[] {
  const tenants = new Map<string, Tenant>();
  const units = new Map<string, Unit>();
  for (const { id, terminal, killRequested } of priority === -Infinity
    ? world.leavingTasks()
    : world.tasks()) {
    if (terminal) continue;
    const record = world.claimOf(id);
    if (record === null || tenants.has(record.key)) continue;
    const givesWay = record.value.givesWay === true;
    if (!killRequested && !givesWay && priority === -Infinity) continue;
    const tasks = liveTasks(world, record.value);
    const key = unitKey(record);
    const unit = units.get(key) ?? {
      isGang: key !== record.key,
      taskIds: [],
      priority: 0,
      stopping: false,
      givesWay,
    };
    units.set(key, unit);
    for (const task of tasks) unit.taskIds.push(task.id);
    unit.priority = Math.max(unit.priority, record.value.priority ?? Infinity);
    unit.stopping ||= tasks.some((task) => task.killRequested);
    tenants.set(record.key, { record, tasks, unit });
  }
  return [...tenants.values()]
    .filter(
      ({ tasks, unit }) =>
        (unit.stopping || unit.givesWay || unit.priority < priority) &&
        takesTasks(world.agent(tasks[0]!.agentId)),
    )
    .sort((a, b) => (a.record.key < b.record.key ? -1 : 1));
}

function asVictim(world: Mirror, { record, tasks, unit }: Tenant, scope: ReservationScope): Victim {
  const held = tasks.reduce<Resources>((sum, { resources }) => add(sum, resources), []);
  return {
    id: tasks[0]!.id,
    unit,
    group: victimGroup(ownerOfKey(record.key)),
    agent: placerFacts(world.agent(tasks[0]!.agentId)!),
    ...footprintOf(usableBy(scope, held)),
    priority: unit.givesWay ? GIVING_WAY : victimRank(unit.priority, unit.isGang ? unit.taskIds.length : 1),
    stopping: unit.stopping,
  };
}

/** Returns the placer's group for a service's or job's possible victims. Its usual group would count these tasks twice. */
function victimGroup(owner: Owner): string {
  return `${owner} victim`;
}

function isAtLimit({ turns }: PlacementRound, { request }: UnmetWant): boolean {
  const allowances = turns.allowances(request.role);
  const wanted = scalarsOf(request);
  return wanted.some(({ name }) => quantityOf(wanted, name) > (allowances.get(name)?.byLimits ?? Infinity));
}

function within(allowances: ReadonlyMap<string, RoleAllowance>, free: Resources): Resources {
  return normalize(
    free.map((resource) => {
      const { name } = resource;
      const most = isUnreservedScalar(resource) ? (allowances.get(name)?.most ?? Infinity) : Infinity;
      return most < quantityOf([resource], name)
        ? makeResource(name, { type: 'SCALAR', milli: most })
        : resource;
    }),
  );
}
