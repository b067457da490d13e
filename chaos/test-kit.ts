/** The SDK's test kit, which is imported from `tepui/testing`. */
import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { inspect } from 'node:util';
import { TepuiError } from '../lib/base/primitives/index.js';
import { MESOS_ZK_PATH } from '../lib/programs/dev/plan.js';
import { Cluster } from './cluster/cluster.js';
import { processFamily, signalFamily } from './cluster/process-family.js';
import { processState } from './cluster/process-state.js';
import { DeadConnections } from './faults/dead-connections.js';
import { DropCall } from './faults/drop-call.js';
import { NO_EFFECT, type Fault } from './faults/fault.js';
import { Partition } from './faults/links.js';
import { LoseAgent } from './faults/lose-agent.js';
import { KillFault, PauseFault } from './faults/processes.js';
import { ExpireSessions, IsolateReplicas, PauseReplica } from './faults/replicas.js';

const LIMIT_MS = 30_000;
const DEFAULT_FAULT_MS = 1000;
const MAX_FAULT_MS = 3_600_000;
const OPTIONS: readonly (keyof TestClusterOptions)[] = [
  'masters',
  'agents',
  'replicas',
  'auth',
  'agentTimeoutMs',
];
const ANY_FRAMEWORK = (): boolean => true;
/** A test may connect some frameworks directly on purpose, so no framework is required to use the proxies. */
const NO_FRAMEWORK = (): boolean => false;

/** How long a fault lasts: a number of ms, or until the promise of this function settles. Default: 1,000 ms. */
export type FaultDuration = number | (() => Promise<unknown>);

/** The addresses for one replica of your program. They have the same form as those of `TestCluster`. */
export type TestEndpoints = Pick<TestCluster, 'addresses' | 'http' | 'zookeeper' | 'mesosMaster'>;

/** The settings of the cluster that `TestCluster.start` creates. */
export interface TestClusterOptions {
  /** The number of masters: 1, 3 or 5. Default: 3. */
  readonly masters?: number;
  /** The number of agents, from 0 to 8. Each agent offers 4 CPUs and 4 GiB of memory. Default: 1. */
  readonly agents?: number;
  /** The number of replicas of your program that get their own proxies, from 0 to 5. Default: 1. */
  readonly replicas?: number;
  /** Set to true to make the masters refuse clients that do not send `token`. Default: false. */
  readonly auth?: boolean;
  /** How long an agent may be silent before it is unreachable, from 1,000 to 30,000 ms. Default: 15,000. */
  readonly agentTimeoutMs?: number;
}

/**
 * A cluster of real master and agent processes on free loopback ports, for tests. Create it with `TestCluster.start`,
 * and call `stop` when the tests are done. The processes also exit with the process that started them.
 *
 * Each method that injects a fault also heals it, and resolves when all masters serve again.
 */
export class TestCluster {
  /** The masters' gRPC addresses, as `host:port`. Pass them as `addresses` to `Framework`, `Operator` or `Tree`. */
  readonly addresses: readonly string[];
  /** The addresses of the masters' HTTP listeners, as `host:port`. */
  readonly http: readonly string[];
  /** The connect string for a ZooKeeper client. It lists all masters. */
  readonly zookeeper: string;
  /** The `zk://` URL at which a Mesos framework finds the leader. */
  readonly mesosMaster: string;
  /** The temporary directory that holds each process's log and data. `stop` deletes it. */
  readonly directory: string;
  /** The admin token of a cluster with `auth`. Pass it as `token` to the SDK, as a bearer token over HTTP, or with
   * the scheme `token` to a ZooKeeper client. The cluster does not use TLS. */
  readonly token: string | undefined;
  private readonly cluster: Cluster;

  private constructor(cluster: Cluster) {
    this.cluster = cluster;
    this.addresses = cluster.addresses;
    this.http = cluster.http;
    this.zookeeper = cluster.zookeeper.map(({ address }) => address).join(',');
    this.mesosMaster = `zk://${this.zookeeper}${MESOS_ZK_PATH}`;
    this.directory = cluster.dir;
    this.token = cluster.token;
  }

  /**
   * Starts a cluster, and resolves when it has a leader and every agent is registered. Rejects with INVALID_ARGUMENT if
   * an option is unknown or invalid. If the cluster does not start, the error names the directory with its logs.
   */
  static async start(options: TestClusterOptions = {}): Promise<TestCluster> {
    if (typeof options !== 'object' || options === null)
      throw badArgument('the options', 'an object, such as { masters: 3 }', options);
    for (const key of Object.keys(options)) known('option', key, OPTIONS);
    const { masters = 3, agents = 1, replicas = 1, auth = false, agentTimeoutMs } = options;
    if (![1, 3, 5].includes(masters) || !Number.isInteger(agents) || agents < 0 || agents > 8) {
      const given = `${inspect(masters)} and ${inspect(agents)}`;
      throw new TepuiError(
        'INVALID_ARGUMENT',
        `a test cluster has 1, 3 or 5 masters and 0 to 8 agents, not ${given}`,
      );
    }
    if (typeof auth !== 'boolean') throw badArgument('auth', 'true or false', auth);
    checkRange('replicas', replicas, 0, 5);
    if (agentTimeoutMs !== undefined) checkRange('agentTimeoutMs', agentTimeoutMs, 1000, 30_000);
    const directory = realpathSync(mkdtempSync(path.join(tmpdir(), 'tepui-test-')));
    const cluster = await Cluster.create(directory, {
      masters,
      agents,
      replicas,
      auth,
      agentTimeoutMs,
      smallDisks: false,
    });
    await cluster.start().catch(async (cause: unknown) => {
      await cluster.stop();
      throw new Error(`the test cluster did not start; its logs are in ${directory}`, { cause });
    });
    return new TestCluster(cluster);
  }

  /** Resolves with the id of the leading master, such as `m1`. Waits up to 30 s if there is no leader. */
  leader(): Promise<string> {
    return this.cluster.awaitLeader(LIMIT_MS);
  }

  /**
   * Kills the leader with SIGKILL, waits until another master leads, and restarts the killed master. A single master is
   * restarted at once. Resolves with the killed master's id when all masters serve again.
   */
  async killLeader(): Promise<string> {
    const { cluster } = this;
    const killed = await this.leader();
    const others = cluster.masters.filter((id) => id !== killed);
    await this.run(new KillFault(cluster, [killed]), async () => {
      if (others.length > 0) await cluster.awaitServing(LIMIT_MS, undefined, others);
    });
    return killed;
  }

  /** Stops the leader with SIGSTOP, and then resumes it. Resolves with its id. */
  async pauseLeader(during: FaultDuration = DEFAULT_FAULT_MS): Promise<string> {
    const leader = await this.leader();
    await this.run(new PauseFault(this.cluster, [leader]), during);
    return leader;
  }

  /** Kills a master, such as `m2`, with SIGKILL, and then restarts it. */
  async killMaster(master: string, during: FaultDuration = DEFAULT_FAULT_MS): Promise<void> {
    await this.run(new KillFault(this.cluster, [known('master', master, this.cluster.masters)]), during);
  }

  /** Stops a master, such as `m2`, with SIGSTOP, and then resumes it. */
  async pauseMaster(master: string, during: FaultDuration = DEFAULT_FAULT_MS): Promise<void> {
    await this.run(new PauseFault(this.cluster, [known('master', master, this.cluster.masters)]), during);
  }

  /** Partitions the leader from the other masters, while clients still reach it. Resolves with its id. */
  async isolateLeader(during: FaultDuration = DEFAULT_FAULT_MS): Promise<string> {
    const { cluster } = this;
    if (cluster.masters.length === 1)
      throw new TepuiError(
        'INVALID_ARGUMENT',
        'a single master cannot be isolated; start the cluster with 3 masters',
      );
    const leader = await this.leader();
    const links = [...cluster.network.linksFrom(leader), ...cluster.network.linksTo(leader)];
    await this.run(new Partition(cluster, [leader], links), during);
    return leader;
  }

  /** Kills an agent, such as `a1`, with SIGKILL, and then restarts it. Its tasks keep running. */
  async killAgent(agent: string, during: FaultDuration = DEFAULT_FAULT_MS): Promise<void> {
    await this.run(new KillFault(this.cluster, [known('agent', agent, this.cluster.agents)]), during);
  }

  /** Stops an agent with SIGSTOP, and then resumes it. Its tasks keep running. */
  async pauseAgent(agent: string, during: FaultDuration = DEFAULT_FAULT_MS): Promise<void> {
    await this.run(new PauseFault(this.cluster, [known('agent', agent, this.cluster.agents)]), during);
  }

  /**
   * Kills an agent and its tasks for good, waits until the masters report the tasks as unreachable, and starts a new
   * agent of the same name. By default it chooses an agent that runs a task. Resolves with the ids of the lost tasks.
   */
  async loseAgent(agent?: string): Promise<string[]> {
    const { agents } = this.cluster;
    const candidates =
      agent === undefined && agents.length > 0 ? agents : [known('agent', agent ?? 'a1', agents)];
    let lost: string[] = [];
    const fault = await LoseAgent.choose(this.cluster, candidates, ANY_FRAMEWORK, (tasks) => {
      lost = tasks.map(({ task }) => task);
    });
    await this.run(fault, 0);
    return lost;
  }

  /**
   * Returns the addresses for one replica of your program, such as `r1`. They lead through proxies of that replica's
   * own. The methods that take a replica affect only the clients that use these addresses.
   */
  replica(name: string): TestEndpoints {
    const { grpc, http, zookeeper } = this.cluster.endpointsFor(this.knownReplica(name));
    const servers = zookeeper.join(',');
    return { addresses: grpc, http, zookeeper: servers, mesosMaster: `zk://${servers}${MESOS_ZK_PATH}` };
  }

  /** Partitions a replica from the masters. Rejects with INVALID_ARGUMENT if the replica has no connection. */
  async isolateFramework(replica: string, during: FaultDuration = DEFAULT_FAULT_MS): Promise<void> {
    const fault = new IsolateReplicas(this.cluster, [this.knownReplica(replica)], NO_FRAMEWORK);
    await this.run(fault, during);
  }

  /**
   * Stops a replica's process and its descendants with SIGSTOP, and resumes them once the replica's sessions have
   * expired. `child` is that process, as `spawn` returns it.
   */
  async pauseFramework(
    replica: string,
    child: { readonly pid?: number | undefined },
    during: FaultDuration = DEFAULT_FAULT_MS,
  ): Promise<void> {
    const pid = (child as typeof child | undefined)?.pid ?? 0;
    if (
      !Number.isInteger(pid) ||
      pid <= 0 ||
      processState(pid) === 'gone' ||
      processFamily(pid).includes(process.pid)
    )
      throw new TepuiError(
        'INVALID_ARGUMENT',
        'pauseFramework needs a running child process, as `spawn` returns it',
      );
    const signal = (name: NodeJS.Signals): number => {
      signalFamily(pid, name);
      return pid;
    };
    await this.run(new PauseReplica(this.cluster, { name: this.knownReplica(replica), signal }), during);
  }

  /**
   * Expires a replica's sessions. A ZooKeeper or znode session takes its timeout to expire. Rejects with
   * INVALID_ARGUMENT if the replica has used no session.
   */
  async expireSession(replica: string): Promise<void> {
    await this.run(new ExpireSessions(this.cluster, this.knownReplica(replica), NO_FRAMEWORK), 0);
  }

  /**
   * Calls `act`, lets the replica's next launch or write commit, and drops its reply, so that the client reports an
   * unknown outcome. Settles as `act` does. Rejects with INVALID_ARGUMENT if no such request comes within a few seconds.
   */
  dropReply<T>(replica: string, request: 'launch' | 'write', act: () => Promise<T>): Promise<T> {
    return this.dropCall('reply', replica, request, act);
  }

  /** Like `dropReply`, but drops the request before it reaches a master, so that it never commits. */
  dropRequest<T>(replica: string, request: 'launch' | 'write', act: () => Promise<T>): Promise<T> {
    return this.dropCall('request', replica, request, act);
  }

  /**
   * Leaves a replica's connections open, but lets nothing pass on them ever again. New connections work. Rejects with
   * INVALID_ARGUMENT if the replica has no connection.
   */
  async silenceConnections(replica: string): Promise<void> {
    await this.run(new DeadConnections(this.cluster, this.knownReplica(replica), NO_FRAMEWORK), 0);
  }

  /** Stops all tasks, agents and masters, and deletes `directory`. */
  async stop(): Promise<void> {
    await this.cluster.stop();
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 5 });
  }

  private async dropCall<T>(
    part: 'request' | 'reply',
    replica: string,
    request: 'launch' | 'write',
    act: () => Promise<T>,
  ): Promise<T> {
    const fault = new DropCall(part, this.cluster, [this.knownReplica(replica)], ANY_FRAMEWORK);
    known('request', request, ['launch', 'write']);
    if (typeof act !== 'function') throw badArgument('act', 'a function that sends the request', act);
    let outcome: Promise<T> | undefined;
    const ready = (): void => {
      outcome = Promise.resolve().then(act);
      // The caller gets the rejection after the heal. Until then it must not count as unhandled.
      outcome.catch(() => undefined);
    };
    await this.run(
      { inject: () => fault.dropAt(request, ready), heal: () => fault.heal() },
      DEFAULT_FAULT_MS,
    );
    return outcome!;
  }

  private knownReplica(name: string): string {
    return known('replica', name, this.cluster.replicas);
  }

  /** Injects and heals a fault, and resolves when all masters serve again. It heals the fault even if `during` fails. */
  private async run(fault: Pick<Fault, 'inject' | 'heal'>, during: FaultDuration): Promise<void> {
    if (
      typeof during !== 'function' &&
      !(typeof during === 'number' && during >= 0 && during <= MAX_FAULT_MS)
    )
      throw badArgument('during', `a number of ms from 0 to ${MAX_FAULT_MS}, or an async function`, during);
    try {
      await fault.inject();
      await (typeof during === 'number' ? pause(during) : during());
    } catch (error) {
      await fault.heal().catch(() => undefined);
      throw error;
    }
    const evidence = await fault.heal();
    if (evidence.startsWith(NO_EFFECT)) {
      const remedy = 'connect the client to the addresses that `replica` returns';
      throw new TepuiError('INVALID_ARGUMENT', `the fault had ${evidence}; ${remedy}`);
    }
    await this.cluster.awaitServing(LIMIT_MS);
  }
}

function known(noun: string, name: string, names: readonly string[]): string {
  if (names.includes(name)) return name;
  const choice =
    names.length === 0 ? 'the cluster was started without any' : `use one of ${names.join(', ')}`;
  throw new TepuiError(
    'INVALID_ARGUMENT',
    `there is no ${noun} ${typeof name === 'string' ? JSON.stringify(name) : inspect(name, { depth: 0 })}; ${choice}`,
  );
}

function checkRange(option: string, value: number, min: number, max: number): void {
  if (!Number.isInteger(value) || value < min || value > max)
    throw badArgument(option, `a whole number from ${min} to ${max}`, value);
}

function badArgument(name: string, expected: string, value: unknown): TepuiError {
  return new TepuiError(
    'INVALID_ARGUMENT',
    `${name} must be ${expected}, not ${inspect(value, { depth: 0 })}`,
  );
}
