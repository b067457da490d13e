import type { Resources } from '../../base/resources/index.js';
import type { Offer } from '../framework/mesos.js';
import { ordinaryResources } from '../framework/offer-pool.js';
import { agentFacts } from './agent-facts.js';
import { PlacementAmounts } from './amounts.js';
import { PortSet } from './port-set.js';
import type { AgentFacts, AgentLoad, PlacedTask, PlacementRequest } from './types.js';

export interface ResidentTask {
  readonly task: PlacedTask;
  readonly amounts: PlacementAmounts;
}

/** The placer's view of one agent that has made an offer or runs a known task. */
export class PlacementHost {
  readonly agent: AgentFacts;
  readonly index: number;
  readonly used: PlacementAmounts = new PlacementAmounts();
  readonly tasksByGroup: Map<string, number> = new Map();
  /** The host's bins, by role. */
  readonly bins: Map<string, Bin> = new Map();
  /** The tasks that may be preempted, lowest priority first. */
  tenants: ResidentTask[] = [];
  /** Upper bounds of the `cpus` and `mem` that any one preemptible task holds. */
  readonly largest: { cpus: number; mem: number } = { cpus: 0, mem: 0 };
  /** The resources of the tasks that are being killed, which will be free soon. */
  readonly releasing: PlacementAmounts = new PlacementAmounts();
  readonly releasingPorts: Set<number> = new Set();

  constructor(agent: AgentFacts, index: number) {
    this.agent = agent;
    this.index = index;
  }

  count(group: string): void {
    this.tasksByGroup.set(group, (this.tasksByGroup.get(group) ?? 0) + 1);
  }

  addTenant(tenant: ResidentTask): void {
    this.tenants.push(tenant);
    this.largest.cpus = Math.max(this.largest.cpus, tenant.amounts.cpus);
    this.largest.mem = Math.max(this.largest.mem, tenant.amounts.mem);
  }

  release({ task, amounts }: ResidentTask): void {
    this.releasing.add(amounts);
    for (const port of task.ports ?? []) this.releasingPorts.add(port);
  }

  bin(role: string): Bin {
    const bin = this.bins.get(role) ?? new Bin(this);
    this.bins.set(role, bin);
    return bin;
  }
}

/**
 * The resources of one agent that one role can use: normally its offers to that role, which a single ACCEPT can
 * combine. A bin may have no offers.
 */
export class Bin implements AgentLoad {
  readonly host: PlacementHost;
  readonly agent: AgentFacts;
  readonly offers: Offer[] = [];
  /** True if the bin holds the agent's free resources instead of offers. */
  isFilled = false;
  left: PlacementAmounts = new PlacementAmounts();
  ports: PortSet = new PortSet();
  /** The offered persistent volumes by id, each with whether it is shared. */
  readonly volumes: Map<string, boolean> = new Map();
  readonly assigned: { readonly request: PlacementRequest; readonly ports: readonly number[] }[] = [];

  constructor(host: PlacementHost) {
    this.host = host;
    this.agent = host.agent;
  }

  addOffer(offer: Offer): void {
    this.offers.push(offer);
    for (const { name, scalar, ranges } of ordinaryResources(offer)) {
      if (scalar !== undefined) this.left.addScalar(name, scalar.value);
      if (name !== 'ports') continue;
      for (const { begin, end } of ranges?.range ?? [])
        this.left.ports += this.ports.addRange(Number(begin), Number(end));
    }
    for (const { disk, shared } of offer.resources ?? [])
      if (disk?.persistence !== undefined) this.volumes.set(disk.persistence.id, shared !== undefined);
  }

  fill(free: Resources): void {
    this.isFilled = true;
    this.left = new PlacementAmounts();
    this.ports = new PortSet();
    for (const { name, amount } of free) {
      if (amount.type === 'SCALAR') this.left.addScalar(name, amount.milli / 1000);
      else if (amount.type === 'RANGES' && name === 'ports')
        for (const { begin, end } of amount.ranges) this.left.ports += this.ports.addRange(begin, end);
    }
  }

  /** Assigns the request to this bin, and returns one host port for each port that the request asks for. */
  assign(request: PlacementRequest, amounts: PlacementAmounts): readonly number[] {
    this.left.add(amounts, -1);
    for (const id of request.volumes ?? []) if (this.volumes.get(id) === false) this.volumes.delete(id);
    // Seed with the offer's id, so that a request that is placed again gets other ports. An unrelated process may hold
    // the previous ports.
    const seed = `${request.id} ${this.offers.at(-1)?.id.value}`;
    const ports = this.ports.take(request.ports ?? [], seed);
    this.assigned.push({ request, ports });
    return ports;
  }

  free(name: string): number {
    return Math.max(0, this.left.get(name));
  }

  used(name: string): number {
    return this.host.used.get(name);
  }

  tasksOf(group: string): number {
    return this.host.tasksByGroup.get(group) ?? 0;
  }
}

/**
 * Builds the hosts, by agent id, from the offers and the running tasks. An offer's description of its agent takes
 * precedence, because it is newer than the one stored with a task.
 */
export function hostsOf(
  offers: readonly Offer[],
  running: readonly PlacedTask[],
): Map<string, PlacementHost> {
  const hosts = new Map<string, PlacementHost>();
  const hostOf = (id: string, facts: () => AgentFacts): PlacementHost => {
    const host = hosts.get(id) ?? new PlacementHost(facts(), hosts.size);
    hosts.set(id, host);
    return host;
  };
  for (const offer of offers)
    hostOf(offer.agent_id.value, () => agentFacts(offer))
      .bin(offer.allocation_info?.role ?? '*')
      .addOffer(offer);
  addRunning(running, (agent) => hostOf(agent.id, () => agent));
  return hosts;
}

export function addRunning(
  running: readonly PlacedTask[],
  hostOf: (agent: AgentFacts) => PlacementHost,
): void {
  const hosts = new Set<PlacementHost>();
  for (const task of running) {
    const host = hostOf(task.agent);
    hosts.add(host);
    const tenant = { task, amounts: PlacementAmounts.of(task) };
    host.used.add(tenant.amounts);
    host.count(task.group);
    if (task.stopping === true) host.release(tenant);
    else if (task.preemptible !== false) host.addTenant(tenant);
  }
  for (const { tenants } of hosts) tenants.sort((a, b) => (a.task.priority ?? 0) - (b.task.priority ?? 0));
}
