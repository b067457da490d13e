import { isIP } from 'node:net';
import { DEFAULT_AGENT_PORT, appendAt, type FrameworkId } from '../../../base/primitives/index.js';
import { ServiceNames, TASK_NAME, frameworkLabels, type DnsEndpoint } from '../../../workloads/dns/index.js';
import { agentAddressOf } from '../../../cluster/master/agents/index.js';
import { httpAddressOf } from '../../../cluster/master/index.js';
import { agentInfoOf } from '../../../cluster/master/mesos/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import type { StateMachine, StateEvent } from '../../../consensus/state/index.js';
import { parseAddress } from '../../../protocol/net/index.js';
import type { ServiceDirectory } from '../directory.js';
import { TaskNames, type NamedTask } from './task-names.js';

/**
 * Matches the names that have no records, but have other names below them. They must not get NXDOMAIN, which resolvers
 * apply to all names below.
 */
const INNER_NAME = /^(?:service|marathon|marathon\.slave|_(?:tcp|udp)(?:\..+)?)$/;
const BUILT_IN = /^(?:_framework\._tcp\.)?(marathon|chronos)$/;

/** Resolves every DNS name of the cluster: those of services, tasks, masters and agents. */
export class ClusterNames {
  private readonly replica: Replica;
  private readonly directory: ServiceDirectory;
  private readonly tasks: TaskNames;
  private spellings: ServiceNames | null = null;
  private frameworks: Map<string, FrameworkId[]> | null = null;
  private agents: DnsEndpoint[] | null = null;
  /** The state machine from which the caches above were read. A snapshot replaces it, and the caches are then cleared. */
  private stateMachine: StateMachine | null = null;

  constructor(replica: Replica, directory: ServiceDirectory) {
    this.replica = replica;
    this.directory = directory;
    this.tasks = new TaskNames(replica);
  }

  /** Starts to follow the state, and returns a function that stops it. */
  start(): () => void {
    const unwatch = this.directory.watch(({ changed, removed }) => {
      if (removed.length > 0) this.spellings = null;
      for (const service of changed) if (this.spellings?.update(service) === false) this.spellings = null;
    });
    const unlisten = this.replica.listen({
      applied: (events) => events.forEach((event) => this.applied(event)),
    });
    return () => {
      unwatch();
      unlisten();
    };
  }

  async lookup(name: string): Promise<readonly DnsEndpoint[] | null> {
    if (this.stateMachine !== this.replica.stateMachine) {
      this.stateMachine = this.replica.stateMachine;
      this.tasks.clear();
      this.frameworks = this.agents = null;
    }
    const [, srv, plain] = /^(?:_([a-z]+)\._(?:tcp|udp)|([a-z]+))$/.exec(name) ?? [];
    const role = srv ?? plain;
    if (role === 'leader' || role === 'master') return this.masters(role === 'leader');
    if (role === 'slave' || role === 'agent') return (this.agents ??= this.listAgents());
    const [, position] = /^master(0|[1-9]\d?)$/.exec(name) ?? [];
    if (position !== undefined) return this.nthMaster(Number(position));
    // `marathon` and `chronos` resolve to the masters, which serve those APIs, unless a framework of that name is
    // registered.
    const [, scheduler] = BUILT_IN.exec(name) ?? [];
    if (scheduler !== undefined && !this.frameworksByName().has(scheduler)) return this.masters(false);
    const isService = /\.(?:service|marathon|marathon\.slave)$/.test(name);
    const services = isService ? await this.services() : null;
    const found = services?.lookup(name) ?? (await this.task(name));
    return found ?? (this.isInner(name) || services?.isMarathonGroup(name) === true ? [] : null);
  }

  private isInner(name: string): boolean {
    const tail = `.${name.replace(/\.slave$/, '')}`;
    return (
      INNER_NAME.test(name) || [...this.frameworksByName().keys()].some((one) => `.${one}`.endsWith(tail))
    );
  }

  private applied(event: StateEvent): void {
    this.tasks.applied(event);
    const { kind } = event;
    if (
      kind === 'agent-registered' ||
      kind === 'agent-unreachable' ||
      kind === 'agent-removed' ||
      kind === 'restored'
    )
      this.agents = null;
    if (
      kind === 'framework-subscribed' ||
      kind === 'framework-updated' ||
      kind === 'framework-completed' ||
      kind === 'restored'
    )
      this.frameworks = null;
  }

  private masters(leaderOnly: boolean): DnsEndpoint[] {
    const { members, leader } = this.replica.status();
    return members.flatMap(({ id, hello, connected }) => {
      if (hello === null || !connected || (leaderOnly && id !== leader)) return [];
      const http = httpAddressOf(hello.listeners);
      if (http !== null) return [parseAddress(http)];
      return hello.listeners.peer === null ? [] : [{ host: parseAddress(hello.listeners.peer).host }];
    });
  }

  private nthMaster(position: number): DnsEndpoint[] | null {
    const master = this.masters(false)[position];
    return master === undefined ? null : [master];
  }

  private listAgents(): DnsEndpoint[] {
    const live = this.replica.stateMachine.agents
      .list()
      .filter(({ status }) => status.kind === 'connected' || status.kind === 'disconnected');
    return live.map((agent) => ({
      host: agentAddressOf(agent),
      port: agentInfoOf(agent)?.port ?? DEFAULT_AGENT_PORT,
    }));
  }

  private async services(): Promise<ServiceNames> {
    await this.directory.refresh();
    return (this.spellings ??= new ServiceNames(this.directory.services.values()));
  }

  private async task(name: string): Promise<DnsEndpoint[] | null> {
    const parts = TASK_NAME.exec(name)?.groups;
    if (parts === undefined) return null;
    const { port = null, srv, protocol = null, plain, framework = '', agent } = parts;
    const label = srv ?? plain ?? '';
    const ids = this.frameworksByName().get(framework) ?? [];
    const tasks = (await Promise.all(ids.map((id) => this.tasks.find(id, label)))).flat();
    if (tasks.length === 0) return null;
    return tasks.flatMap((one) => taskEndpoints(one, agent !== undefined, protocol, port));
  }

  private frameworksByName(): Map<string, FrameworkId[]> {
    if (this.frameworks !== null) return this.frameworks;
    const byName = new Map<string, FrameworkId[]>();
    for (const { name, frameworkId, status } of this.replica.stateMachine.frameworks.list()) {
      const labels = frameworkLabels(name);
      if (status.kind !== 'completed') appendAt(byName, labels, frameworkId);
    }
    return (this.frameworks = byName);
  }
}

/**
 * Returns a task's address, or with a `protocol`, its SRV endpoints. DiscoveryInfo ports are paired with the container's
 * address, and port resources with the agent's. `onAgent` asks for the agent's address and ports only.
 */
function taskEndpoints(
  task: NamedTask,
  onAgent: boolean,
  protocol: string | null,
  portName: string | null,
): DnsEndpoint[] {
  const own =
    !onAgent && task.containerAddress !== null && isIP(task.containerAddress) !== 0
      ? task.containerAddress
      : task.agentAddress;
  if (protocol === null) return [{ host: own }];
  const declared = onAgent ? null : task.discoveryPorts;
  return (declared ?? task.hostPorts)
    .filter((one) => (one.protocol ?? protocol) === protocol && (portName ?? one.name) === one.name)
    .map(({ number }) => ({ host: declared === null ? task.agentAddress : own, port: number }));
}
