import { chmodSync, rmSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import {
  Operator,
  type ChangeMembersReply,
  type ChangeMembersRequest,
  type ClusterStatus,
  type ConnectionOptions,
} from '../../lib/client/index.js';
import type { ZooKeeperEndpoint } from '../zookeeper/session.js';
import type { ProxyNetwork } from '../faults/network.js';
import type { ReplicaEndpoints, ReplicaProxies } from '../faults/replica-proxies.js';
import { tokenTap } from './agent-token.js';
import { ClusterConfigs, forOldRelease } from './configs.js';
import { layOut, type ClusterLayout, type ClusterShape } from './layout.js';
import type { PortLease } from './ports.js';
import { SmallDisks } from './small-disks.js';
import { FairClock } from './fair-clock.js';
import { ClusterProcesses } from './processes.js';
import { waitFor } from './wait.js';

const START_LIMIT_MS = 40_000;
const STATUS_MS = 1000;

/**
 * A local cluster whose masters and agents are child processes of the harness. Each link between two masters goes
 * through a proxy, so that faults can break the link.
 */
export class Cluster {
  readonly dir: string;
  readonly masters: readonly string[];
  readonly agents: readonly string[];
  /**
   * The id of an extra master, which runs only while a membership fault has it join. Clients do not get its address.
   */
  readonly spare: string;
  readonly shape: ClusterShape;
  readonly network: ProxyNetwork;
  /**
   * The proxies between clients (agents and frameworks) and the masters. This network has no links unless
   * `ClusterShape.proxiedClients` or `ClusterShape.auth` is set.
   */
  readonly clients: ProxyNetwork;
  /** The names of the replicas of the user's program: r1, r2 and so on. */
  readonly replicas: readonly string[];
  readonly replicaProxies: ReplicaProxies;
  /** The masters' gRPC addresses, in the order of `masters`. */
  readonly addresses: readonly string[];
  /** The masters' ZooKeeper listeners, in the order of `masters`. */
  readonly zookeeper: readonly ZooKeeperEndpoint[];
  /** The addresses of the masters' HTTP listeners, in the order of `masters`. */
  readonly http: readonly string[];
  readonly configs: ClusterConfigs;
  readonly processes: ClusterProcesses;
  /** The clock for timeouts. It does not advance while the harness or one of its child processes waits for a CPU. */
  readonly clock: FairClock = new FairClock(() => [process.pid, ...this.processes.pids().values()]);
  /** The latest leader that `status` has reported. It may have lost its leadership since. */
  lastLeader: string | undefined;
  /** The admin token, if `ClusterShape.auth` is set. */
  readonly token: string | undefined;
  /** A client of all masters, which `stop` closes. */
  readonly operator: Operator;
  private readonly lease: PortLease;
  private readonly disks: SmallDisks | null;
  private interruption: AbortSignal | undefined;

  private constructor(dir: string, shape: ClusterShape, layout: ClusterLayout) {
    const { plan, lease, spare, network, clients, replicas, replicaProxies } = layout;
    this.shape = shape;
    this.clients = clients;
    this.replicas = replicas;
    this.replicaProxies = replicaProxies;
    this.dir = dir;
    this.masters = plan.masters.map(({ id }) => id);
    this.agents = plan.agents.map(({ id }) => id);
    this.spare = spare.id;
    this.disks = shape.smallDisks ? new SmallDisks(plan.masters.map(({ directory }) => directory)) : null;
    this.lease = lease;
    this.network = network;
    this.addresses = plan.masters.map(({ grpc }) => grpc);
    this.zookeeper = plan.masters.map(({ id, zookeeper }) => ({ id, address: zookeeper }));
    this.http = plan.masters.flatMap(({ http }) => http ?? []);
    this.configs = new ClusterConfigs(layout, shape);
    this.processes = new ClusterProcesses(plan, spare);
    this.token = this.configs.token;
    this.operator = new Operator(this.connectionTo(this.addresses));
  }

  static async create(dir: string, shape: ClusterShape): Promise<Cluster> {
    // Agents that run as root can start tasks as other users, who must be able to reach their sandboxes.
    if (process.getuid?.() === 0) chmodSync(dir, 0o711);
    return new Cluster(dir, shape, await layOut(dir, shape));
  }

  /** Starts all processes. Resolves when all masters serve and every agent is registered. */
  async start(): Promise<void> {
    this.disks?.mount();
    this.clock.start();
    await this.network.open();
    const { token, clients } = this;
    if (token !== undefined)
      for (const link of this.agents.flatMap((id) => clients.linksFrom(id)))
        clients.link(link).tapWith(() => tokenTap(token));
    await clients.open();
    await this.replicaProxies.open();
    const { oldRelease } = this.shape;
    this.configs.writeAll(oldRelease === undefined ? undefined : forOldRelease);
    this.processes.startAll(oldRelease === undefined ? {} : { program: oldRelease });
    await this.awaitServing(START_LIMIT_MS);
    await this.waitFor('every agent is registered', START_LIMIT_MS, async () => {
      const { items } = await this.operator.agents();
      return items.length >= this.agents.length ? items : null;
    });
  }

  /** Returns the addresses of the proxies through which a replica of the user's program reaches the masters. */
  endpointsFor(replica: string): ReplicaEndpoints {
    return this.replicaProxies.endpointsFor(replica);
  }

  /** Returns the options with which an SDK client connects to these gRPC addresses. */
  connectionTo(addresses: readonly string[]): ConnectionOptions {
    return { addresses, token: this.token };
  }

  async makeLeader(id: string): Promise<void> {
    await this.awaitServing(START_LIMIT_MS, undefined, [id]);
    await this.waitFor(`${id} leads`, START_LIMIT_MS, async () => {
      await this.operator.transferLeadership(id).catch(() => undefined);
      return (await this.status()).leader === id || null;
    });
  }

  async status(): Promise<ClusterStatus> {
    const status = await this.operator.status(STATUS_MS);
    this.lastLeader = status.leader ?? this.lastLeader;
    return status;
  }

  /** Waits until there is a leader, and resolves with its id. */
  awaitLeader(limitMs: number): Promise<string> {
    return this.waitFor('a master leads', limitMs, async () => (await this.status()).leader);
  }

  /**
   * Waits until there is a leader and each `wanted` master is a healthy voter that leads or follows. It does not wait
   * for agents.
   */
  async awaitServing(
    limitMs: number,
    signal?: AbortSignal,
    wanted: readonly string[] = this.masters,
  ): Promise<void> {
    const look = async (): Promise<string | null> => {
      const { leader, members } = await this.status();
      const able = members.filter(({ role, healthy, voter }) => {
        return healthy && voter && (role === 'leader' || role === 'follower');
      });
      const serving = new Set<string>(able.map(({ id }) => id));
      return leader !== null && wanted.every((id) => serving.has(id)) ? leader : null;
    };
    await this.waitFor(`${wanted.join(', ')} serve`, limitMs, look, signal);
  }

  /** Returns the directory of a master or agent, which holds its data, configuration and log. */
  directory(id: string): string {
    return path.join(this.dir, id);
  }

  /**
   * Waits for `ms`, and then until the master `id` has applied a log entry that it had not applied before this call.
   */
  async awaitProgress(id: string, ms: number): Promise<void> {
    const applied = async (): Promise<number> => {
      const { members } = await this.status();
      return members.find((member) => member.id === id)?.appliedIndex ?? 0;
    };
    const before = await applied();
    await pause(ms);
    await this.waitFor(`${id} applies a new log entry`, START_LIMIT_MS, async () =>
      (await applied()) > before ? true : null,
    );
  }

  /** Returns the ids of the healthy masters that report themselves as voters. */
  async voters(): Promise<string[]> {
    const { members } = await this.status();
    return members.filter(({ voter, healthy }) => voter && healthy).map(({ id }) => id);
  }

  /**
   * Requests a membership change, and retries after any error as an operator would. The request fails while there is no
   * leader or another change is in progress.
   */
  changeMembers(change: ChangeMembersRequest): Promise<ChangeMembersReply> {
    let refusal = '';
    const attempt = async (): Promise<ChangeMembersReply | null> => {
      try {
        return await this.operator.changeMembers(change);
      } catch (error) {
        refusal = String(error);
        return null;
      }
    };
    return this.waitFor(`${change.kind} of a member is done`, START_LIMIT_MS, attempt).catch(
      (error: unknown) => {
        throw new Error(`${String(error)}: ${refusal}`);
      },
    );
  }

  /**
   * Polls until the callback returns a value other than null. The limit is measured on `clock`, so it excludes the time
   * spent waiting for a CPU.
   */
  waitFor<T>(
    what: string,
    limitMs: number,
    look: () => T | null | Promise<T | null>,
    signal?: AbortSignal,
  ): Promise<T> {
    return waitFor(this.clock, what, limitMs, look, signal ?? this.interruption);
  }

  /**
   * Makes `waitFor` reject once `signal` is aborted. An interrupted run discards its cluster, so it need not wait until
   * its faults have healed.
   */
  abortWaitsOn(signal: AbortSignal): void {
    this.interruption = signal;
  }

  async stop(): Promise<void> {
    this.clock.stop();
    this.network.healAll();
    this.clients.healAll();
    this.operator.close();
    await this.processes.stop();
    this.network.close();
    this.clients.close();
    this.replicaProxies.close();
    this.lease.release();
    this.disks?.unmount();
    // A failed run's directory is kept. The masters' reserve files are large, and tell nothing about the failure.
    for (const id of [...this.masters, this.spare])
      rmSync(path.join(this.directory(id), 'reserve'), { force: true });
  }
}
