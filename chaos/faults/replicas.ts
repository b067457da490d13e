import type { ChildProcess } from 'node:child_process';
import type { Cluster } from '../cluster/cluster.js';
import { processFamily } from '../cluster/process-family.js';
import { processState } from '../cluster/process-state.js';
import { CONFIRM_LIMIT_MS, NO_EFFECT, type Fault } from './fault.js';
import { resumeIfHarnessDies } from './processes.js';
import type { Undo } from './proxy.js';
import { ReplicaSessions } from './sessions.js';

/** How long a killed replica's ZooKeeper and znode sessions may take to expire, and then its successor to subscribe. */
const TAKEOVER_LIMIT_MS = 10_000;

/** A process of the user's program. Each method returns the pid that it acted on. */
export interface ReplicaProcess {
  readonly name: string;
  kill(): Promise<number>;
  launch(): number;
  signal(name: NodeJS.Signals): number;
}

/** Returns whether the framework with this id belongs to the user's program. */
export type IsOfProgram = (frameworkId: string) => boolean;

/**
 * Resolves with whether the program has a connected framework. Rejects if it has one that does not use the proxies, since
 * a fault of the proxies would then pass without testing anything.
 */
export async function requireProxiedFramework(cluster: Cluster, isOfProgram: IsOfProgram): Promise<boolean> {
  const what =
    "the program's framework connects through the harness's proxies, without which this fault cannot reach it; " +
    'use only the addresses that the harness gives the program';
  return cluster.waitFor(what, CONFIRM_LIMIT_MS, async () => {
    const { items } = await cluster.operator.frameworks();
    if (!items.some(({ id, state }) => state === 'connected' && isOfProgram(id))) return false;
    return cluster.replicaProxies.connectionCount(cluster.replicas, ['grpc', 'http']) > 0 || null;
  });
}

/**
 * A fault that kills a replica with SIGKILL. Healing starts it again. The fault is over only when a successor can have
 * taken over, because the next fault would otherwise hit a program in which no replica is active.
 */
export class KillReplica implements Fault {
  readonly victims: readonly string[];
  private readonly cluster: Cluster;
  private readonly replica: ReplicaProcess;
  private killed = 0;
  private sessions: ReplicaSessions | null = null;
  private wasSubscribed = false;

  constructor(cluster: Cluster, replica: ReplicaProcess) {
    this.victims = [replica.name];
    this.cluster = cluster;
    this.replica = replica;
  }

  async inject(): Promise<void> {
    this.sessions = new ReplicaSessions(this.cluster, this.victims);
    this.wasSubscribed = this.cluster.replicaProxies.hasSubscription(this.victims);
    this.killed = await this.replica.kill();
  }

  heal(): Promise<string> {
    return Promise.resolve(`pid ${this.killed} became ${this.replica.launch()}`);
  }

  /** Reaching a limit is no failure: a program may resume its old ZooKeeper session, or may have finished its work. */
  async over(): Promise<string> {
    const { cluster } = this;
    const lock = await this.sessions!.awaitExpiry(TAKEOVER_LIMIT_MS).then(
      () => 'the killed process has no session left that can own znodes',
      () => 'a session of the killed process is still open',
    );
    if (!this.wasSubscribed) return lock;
    const isSubscribed = () => cluster.replicaProxies.hasSubscription(cluster.replicas) || null;
    return cluster.waitFor('a replica subscribes', TAKEOVER_LIMIT_MS, isSubscribed).then(
      () => 'the framework has subscribed again',
      () => 'the framework has not subscribed again yet',
    );
  }
}

/** A fault that stops a replica with SIGSTOP. Healing waits until its sessions have expired, and then resumes it. */
export class PauseReplica implements Fault {
  readonly victims: readonly string[];
  private readonly cluster: Cluster;
  private readonly replica: Pick<ReplicaProcess, 'name' | 'signal'>;
  private pid = 0;
  private sessions: ReplicaSessions | null = null;
  private guard: ChildProcess | null = null;

  constructor(cluster: Cluster, replica: Pick<ReplicaProcess, 'name' | 'signal'>) {
    this.victims = [replica.name];
    this.cluster = cluster;
    this.replica = replica;
  }

  async inject(): Promise<void> {
    const { cluster, replica } = this;
    // Send the signal at each poll, because a program that has finished its work exits and is started again.
    await cluster.waitFor(`${replica.name} is stopped`, CONFIRM_LIMIT_MS, () => {
      this.pid = replica.signal('SIGSTOP');
      return processState(this.pid) === 'stopped' || null;
    });
    this.guard = resumeIfHarnessDies([...processFamily(this.pid), -this.pid]);
    this.sessions = new ReplicaSessions(cluster, this.victims);
  }

  async heal(): Promise<string> {
    const { pid, sessions } = this;
    try {
      await sessions?.awaitExpiry();
      await sessions?.endGrpc();
      if (processState(pid) !== 'stopped') throw new Error(`pid ${pid} did not stay stopped`);
    } finally {
      this.replica.signal('SIGCONT');
      this.guard?.kill('SIGKILL');
    }
    const expired = sessions?.describe() ?? null;
    return `pid ${pid} was stopped${expired === null ? '' : `, and ${expired} expired`}`;
  }
}

/** After a fault has reset a replica's connections, the proxies see its session again only at the next keep-alive. */
const SESSION_USE_MS = 4_000;

/**
 * A fault that expires a replica's sessions while its process runs. The connections that renew them are partitioned until
 * the masters have expired them, so a client gets the same warning as in production.
 */
export class ExpireSessions implements Fault {
  readonly victims: readonly string[];
  private readonly cluster: Cluster;
  private readonly isOfProgram: IsOfProgram;
  private undo: readonly Undo[] = [];
  private expired: string | null = null;

  constructor(cluster: Cluster, replica: string, isOfProgram: IsOfProgram) {
    this.victims = [replica];
    this.cluster = cluster;
    this.isOfProgram = isOfProgram;
  }

  async inject(): Promise<void> {
    const { cluster, victims } = this;
    await requireProxiedFramework(cluster, this.isOfProgram);
    const usesSession = (): string | null => new ReplicaSessions(cluster, victims).describe();
    // The limit is no error, because a program need not use a session.
    await cluster.waitFor('a session is used', SESSION_USE_MS, usesSession).catch(() => undefined);
    const sessions = new ReplicaSessions(cluster, victims);
    this.undo = cluster.replicaProxies.of(victims, sessions.renewingProtocols).map((proxy) => proxy.sever());
    await sessions.endGrpc();
    await sessions.awaitExpiry();
    this.expired = sessions.describe();
  }

  heal(): Promise<string> {
    for (const undo of this.undo) undo();
    const { expired, victims } = this;
    return Promise.resolve(
      expired === null ? `${NO_EFFECT}: ${victims[0]} used no session` : `${expired} expired`,
    );
  }
}

/** A fault that partitions replicas from the masters. `others` partitions the harness's own frameworks at the same time. */
export class IsolateReplicas implements Fault {
  readonly victims: readonly string[];
  private readonly cluster: Cluster;
  private readonly replicas: readonly string[];
  private readonly isOfProgram: IsOfProgram;
  private readonly others: Fault | null;
  private undo: readonly Undo[] = [];
  private connections = 0;

  constructor(
    cluster: Cluster,
    replicas: readonly string[],
    isOfProgram: IsOfProgram,
    others: Fault | null = null,
  ) {
    this.victims = [...(others?.victims ?? []), ...replicas];
    this.cluster = cluster;
    this.replicas = replicas;
    this.isOfProgram = isOfProgram;
    this.others = others;
  }

  async inject(): Promise<void> {
    const { replicaProxies } = this.cluster;
    await requireProxiedFramework(this.cluster, this.isOfProgram);
    this.connections = replicaProxies.connectionCount(this.replicas);
    this.undo = replicaProxies.of(this.replicas).map((proxy) => proxy.sever());
    await this.others?.inject();
  }

  async heal(): Promise<string> {
    // An idle program sends no bytes, so the evidence is that it had connections or tried to open one.
    const connections = Math.max(
      this.connections,
      this.cluster.replicaProxies.connectionCount(this.replicas),
    );
    for (const undo of this.undo) undo();
    const own = `${connections} connections of the program were blocked`;
    if (this.others !== null) return `${await this.others.heal()}; ${own}`;
    return connections > 0 ? own : `${NO_EFFECT}: the program had no connection`;
  }
}
