import { isIP } from 'node:net';
import type { FrameworkId } from '../../base/index.js';
import { agentAddressOf } from '../../master/agents/index.js';
import { httpAddressOf } from '../../master/index.js';
import { agentInfoOf } from '../../master/mesos/index.js';
import type { Replica } from '../../replica/index.js';
import type { Machine, StateEvent } from '../../state/index.js';
import { parseAddress } from '../../net/index.js';
import type { api } from '../../wire/index.js';
import type { ServiceDirectory } from '../directory.js';
import { serviceLabels } from '../../spec/index.js';
import { frameworkLabels, marathonLabel } from './names.js';
import { lookUpService, marathonEndpoints } from './service-names.js';
import { TaskNames, type NamedTask } from './task-names.js';
import type { Endpoint } from './zone.js';

type Service = api.DiscoveredService;

/** Each spelling of the services' names. Where two services share one, the older has it. */
interface Spellings {
  readonly dotted: ReadonlyMap<string, Service>;
  readonly dashed: ReadonlyMap<string, Service>;
}

/** Mesos-DNS's `TASK.FRAMEWORK`, `_TASK._PROTOCOL.FRAMEWORK` and `_PORT._TASK._PROTOCOL.FRAMEWORK`. */
const TASK_NAME =
  /^(?:(?:_(?<port>[^._]+)\.)?_(?<srv>[^._]+)\._(?<protocol>tcp|udp)|(?<plain>[^._]+))\.(?<framework>[^_]+?)(?<agent>\.slave)?$/;
/** Names that have only other names below them. Resolvers take "no such name" for all below too. */
const INNER_NAME = /^(?:service|marathon|marathon\.slave|_(?:tcp|udp)(?:\..+)?)$/;
const AGENT_PORT = 5051;

/** Every name of the cluster: services, tasks, masters and agents. */
export class ClusterNames {
  private readonly replica: Replica;
  private readonly directory: ServiceDirectory;
  private readonly tasks: TaskNames;
  private spellings: Spellings | null = null;
  private frameworks: Map<string, FrameworkId[]> | null = null;
  private agents: Endpoint[] | null = null;
  /** What those were read from. It is replaced at the start, and by a snapshot. */
  private machine: Machine | null = null;

  constructor(replica: Replica, directory: ServiceDirectory) {
    this.replica = replica;
    this.directory = directory;
    this.tasks = new TaskNames(replica);
  }

  /** Follows the state until the result is called. */
  start(): () => void {
    const unwatch = this.directory.watch(() => (this.spellings = null));
    const unlisten = this.replica.listen({
      applied: (events) => events.forEach((event) => this.applied(event)),
    });
    return () => {
      unwatch();
      unlisten();
    };
  }

  async lookup(name: string): Promise<readonly Endpoint[] | null> {
    if (this.machine !== this.replica.machine) {
      this.machine = this.replica.machine;
      this.tasks.clear();
      this.frameworks = this.agents = null;
    }
    const [, srv, plain] = /^(?:_([a-z]+)\._(?:tcp|udp)|([a-z]+))$/.exec(name) ?? [];
    const role = srv ?? plain;
    if (role === 'leader' || role === 'master') return this.masters(role === 'leader');
    if (role === 'slave' || role === 'agent') return (this.agents ??= this.listAgents());
    const found = name.endsWith('.service')
      ? await this.service(name.slice(0, -'.service'.length))
      : await this.task(name);
    return (
      found ??
      (INNER_NAME.test(name) || this.frameworksByName().has(name.replace(/\.slave$/, '')) ? [] : null)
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

  private masters(leaderOnly: boolean): Endpoint[] {
    const { members, leader } = this.replica.status();
    return members.flatMap(({ id, hello, connected }) => {
      if (hello === null || !connected || (leaderOnly && id !== leader)) return [];
      const http = httpAddressOf(hello.doors);
      if (http !== null) return [parseAddress(http)];
      return hello.doors.peer === null ? [] : [{ host: parseAddress(hello.doors.peer).host }];
    });
  }

  private listAgents(): Endpoint[] {
    const live = this.replica.machine.agents
      .list()
      .filter(({ status }) => status.kind === 'connected' || status.kind === 'disconnected');
    return live.map((agent) => ({
      host: agentAddressOf(agent),
      port: agentInfoOf(agent)?.port ?? AGENT_PORT,
    }));
  }

  private async spelled(): Promise<Spellings> {
    await this.directory.refresh();
    if (this.spellings !== null) return this.spellings;
    const newestFirst = [...this.directory.services.values()].sort((a, b) => b.created_ms - a.created_ms);
    const by = (spell: (name: string) => string): Map<string, Service> =>
      new Map(newestFirst.map((one) => [spell(one.name), one]));
    return (this.spellings = { dotted: by(serviceLabels), dashed: by(marathonLabel) });
  }

  private async service(name: string): Promise<Endpoint[] | null> {
    const { dotted } = await this.spelled();
    const found = lookUpService(name, (spelled) => dotted.get(spelled) ?? null);
    return found ?? ([...dotted.keys()].some((one) => one.endsWith(`.${name}`)) ? [] : null);
  }

  private async task(name: string): Promise<Endpoint[] | null> {
    const parts = TASK_NAME.exec(name)?.groups;
    if (parts === undefined) return null;
    const { port = null, srv, protocol = null, plain, framework = '', agent } = parts;
    const label = srv ?? plain ?? '';
    const service = framework === 'marathon' ? (await this.spelled()).dashed.get(label) : undefined;
    if (service !== undefined) return marathonEndpoints(service, protocol, port);
    const ids = this.frameworksByName().get(framework) ?? [];
    const tasks = (await Promise.all(ids.map((id) => this.tasks.find(id, label)))).flat();
    if (tasks.length === 0) return null;
    return tasks.flatMap((one) => taskEndpoints(one, agent !== undefined, protocol, port));
  }

  private frameworksByName(): Map<string, FrameworkId[]> {
    if (this.frameworks !== null) return this.frameworks;
    const byName = new Map<string, FrameworkId[]>();
    for (const { name, frameworkId, status } of this.replica.machine.frameworks.list()) {
      const labels = frameworkLabels(name);
      if (status.kind !== 'completed') byName.set(labels, [...(byName.get(labels) ?? []), frameworkId]);
    }
    return (this.frameworks = byName);
  }
}

/** The container's address goes with the ports of a DiscoveryInfo, and the agent's with the ports of its resources. */
function taskEndpoints(
  task: NamedTask,
  onAgent: boolean,
  protocol: string | null,
  portName: string | null,
): Endpoint[] {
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
