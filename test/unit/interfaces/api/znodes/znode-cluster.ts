import type { ZooKeeperListenerOptions } from '../../../../../lib/cluster/zookeeper/listener.js';
import { TurnBudget, type MemberId } from '../../../../../lib/base/primitives/index.js';
import { CoordinationService, ZnodeServices } from '../../../../../lib/cluster/coordination/index.js';
import { TreeGuard } from '../../../../../lib/cluster/master/access/index.js';
import {
  ACCESS_NAMESPACES,
  authHandlers,
  createMaster,
  encodeReport,
  type Authority,
} from '../../../../../lib/cluster/master/index.js';
import { ZooKeeperGate, ZooKeeperListener } from '../../../../../lib/cluster/zookeeper/index.js';
import { commit } from '../../../../../lib/consensus/replica/index.js';
import {
  COMMAND_LEVEL,
  DEFAULT_LIMITS,
  type PlainCommand,
  type StateMachine,
} from '../../../../../lib/consensus/state/index.js';
import { withAdmission } from '../../../../../lib/interfaces/api/admit.js';
import { coordinationHandlers } from '../../../../../lib/interfaces/api/grpc/coordination.js';
import { serveZnodes } from '../../../../../lib/interfaces/api/grpc/znodes/service.js';
import { serve } from '../../../../../lib/interfaces/api/index.js';
import { newToken, type AuthorizationRule } from '../../../../../lib/protocol/auth/index.js';
import {
  GrpcChannel,
  GrpcServer,
  channelCredentials,
  serverCredentials,
} from '../../../../../lib/protocol/net/index.js';
import {
  CLIENT_MESSAGE_LIMIT_BYTES,
  authService,
  coordinationService,
  type api,
} from '../../../../../lib/protocol/wire/index.js';
import { quiet } from '../../../../support/quiet.js';
import { Group } from '../../../consensus/replica/group.js';
import type { TestProcess } from '../../../consensus/replica/process.js';

export const ELECTION_MS = 500;

/**
 * Masters with real replicas in virtual time, whose services for znodes listen on real gRPC ports. Virtual time runs at
 * most as fast as real time while a test waits for a reply, and `group.pass` skips ahead.
 */
export class ZnodeCluster {
  readonly group: Group;
  private readonly isSecured: boolean;
  private readonly bootstrap = newToken();
  private readonly ports = new Map<MemberId, number>();
  private readonly authorities = new Map<MemberId, Authority>();
  private readonly stops: (() => unknown)[] = [];

  private constructor(group: Group, isSecured: boolean) {
    this.group = group;
    this.isSecured = isSecured;
  }

  /** With `secured`, the masters enforce policies. */
  static async start({ size = 1, secured = false } = {}): Promise<ZnodeCluster> {
    const cluster = new ZnodeCluster(await Group.serving({ size }), secured);
    const { group } = cluster;
    for (const process of group.alive) await cluster.startMaster(process);
    await group.until('all masters know each other', () =>
      group.alive.every(({ member }) => member.allKnow(COMMAND_LEVEL)),
    );
    const clock = setInterval(() => group.time.advance(1), 1);
    cluster.stops.push(() => clearInterval(clock));
    return cluster;
  }

  get leader(): MemberId {
    return this.group.leader!.id;
  }

  /** The leader's state. */
  get state(): StateMachine {
    return this.group.leader!.member.stateMachine;
  }

  /** Connects to a master. In a secured cluster, the default token is an admin's. */
  client(at: MemberId = this.leader, token: string = this.bootstrap.token): GrpcChannel {
    const channel = new GrpcChannel(`127.0.0.1:${this.ports.get(at)}`, {
      credentials: channelCredentials(null, false),
      authorization: this.isSecured ? () => `Bearer ${token}` : undefined,
    });
    this.stops.push(() => channel.close());
    return channel;
  }

  /** Gives the principal these rules in place of its earlier ones, and returns a new token for it. */
  async grant(principal: string, ...rules: AuthorizationRule[]): Promise<{ token: string; id: string }> {
    const admin = this.client();
    await admin.call(authService.methods.putPolicies, {
      policies: [{ name: principal, rules } as unknown as api.AccessPolicy],
    });
    const { token, info } = await admin.call(authService.methods.createToken, {
      principal,
      policies: [principal],
      description: '',
      ttl_ms: 0,
    });
    return { token, id: info!.id };
  }

  /** Commits a command through the leader, and throws if it is refused. */
  async commit(command: PlainCommand): Promise<void> {
    await commit(this.group.leader!.member, command);
  }

  /** Opens the leader's ZooKeeper port, and returns its number. */
  async listenForZooKeeper(more: Partial<ZooKeeperListenerOptions> = {}): Promise<number> {
    const { id, member: replica, disk, clock } = this.group.leader!;
    const authority = this.authorities.get(id)!;
    const tree = new TreeGuard(authority, null);
    const listener = new ZooKeeperListener({
      ports: [{ host: '127.0.0.1', port: 0 }],
      replica,
      node: () => disk.identity.nodeId,
      clock,
      random: this.group.random.split(),
      logger: quiet,
      every: (ms, callback) => {
        const timer = setInterval(callback, ms);
        return () => clearInterval(timer);
      },
      words: [],
      gate: this.isSecured ? new ZooKeeperGate({ authority, tree, clock, foreignCa: false }) : null,
      release: '1.2.3',
      dataDir: '/data',
      dataBytes: () => 0,
      report: (sessions) =>
        replica.reportLiveness(encodeReport({ agents: [], frameworks: [], sessions: [...sessions] })),
      ...more,
    });
    this.stops.push(() => listener.stop());
    return listener.start();
  }

  async stop(): Promise<void> {
    for (const stop of this.stops.splice(0).toReversed()) await stop();
  }

  private async startMaster({ id, member: replica, clock, timers }: TestProcess): Promise<void> {
    const context = { replica, clock, timers, random: this.group.random.split() };
    const auth = { mode: this.isSecured ? 'enforce' : 'off', bootstrapToken: this.bootstrap.digest } as const;
    const master = createMaster({ ...context, logger: quiet, stateLimits: DEFAULT_LIMITS, auth });
    const znodes = new ZnodeServices({
      ...context,
      budget: new TurnBudget(context),
      accessNamespaces: ACCESS_NAMESPACES,
      liveness: master.liveness,
      electionMs: ELECTION_MS,
      report: (sessions) => replica.reportLiveness(encodeReport({ agents: [], frameworks: [], sessions })),
    });
    const guard = new TreeGuard(master.authority, null);
    const coordination = new CoordinationService(replica, context.random);
    const server = new GrpcServer({
      credentials: serverCredentials(null, 'optional'),
      messageLimitBytes: CLIENT_MESSAGE_LIMIT_BYTES,
    });
    for (const served of [
      serve(coordinationService, coordinationHandlers(coordination)),
      serveZnodes(znodes, guard),
      serve(authService, authHandlers(master.authority, replica, clock)),
    ]) {
      const { service, handlers } = withAdmission(served, master.authority);
      server.add(service, handlers);
    }
    this.authorities.set(id, master.authority);
    master.start();
    znodes.start();
    this.ports.set(id, await server.listen('127.0.0.1', 0));
    this.stops.push(
      () => server.stop(0),
      () => master.stop(),
      () => znodes.stop(),
    );
  }
}
