import {
  assert,
  TurnBudget,
  type Logger,
  type MemberId,
  type Random,
} from '../../../lib/base/primitives/index.js';
import { CoordinationService, ZnodeServices } from '../../../lib/cluster/coordination/index.js';
import { AGENT_SERVICE_LIMITS, AgentService } from '../../../lib/cluster/master/agents/index.js';
import {
  ACCESS_NAMESPACES,
  MASTER_LIMITS,
  createMaster,
  encodeReport,
  type Master,
} from '../../../lib/cluster/master/index.js';
import { WATCH_LIMITS } from '../../../lib/cluster/coordination/history/limits.js';
import { znodeCallerOf } from '../../../lib/interfaces/api/index.js';
import { SchedulersService } from '../../../lib/platform/schedulers/index.js';
import { serve } from '../../../lib/interfaces/api/services.js';
import { schedulersService } from '../../../lib/protocol/wire/index.js';
import { DivergenceGuard } from '../../../lib/programs/node/divergence.js';
import { RaftReplica } from '../../../lib/consensus/replica/index.js';
import { DEFAULT_LIMITS, type DigestVerdict } from '../../../lib/consensus/state/index.js';
import { openDataDirectory, type DataDirectory } from '../../../lib/consensus/storage/index.js';
import { TRANSPORT_TIMINGS } from '../../../lib/consensus/transport/index.js';
import type { PeerHello, TransportHandlers } from '../../../lib/consensus/transport/types.js';
import { PeerTransport } from '../../../lib/consensus/transport/peer-transport.js';
import type { PeerWire } from '../../../lib/consensus/transport/wire.js';
import { SessionListenerPort } from './coordination/listener.js';
import type { NodeDisk } from './disk.js';
import type { Host } from './host.js';
import type { NodeOptions } from './options.js';
import { ZnodeListener } from './znodes/listener.js';

/** As in `lib/programs/node/master-process.ts`. */
const NO_SPACE_BYTES = 1;
const SPACE_INTERVAL_MS = 5_000;

/** Looks more often than a real one, so that nodes are collected within a run. */
const COLLECTOR = { intervalMs: 1_500, emptyContainerMs: 1_500, nodesPerRound: 1_000 };

export interface LifeOptions {
  readonly id: MemberId;
  readonly address: string;
  readonly peers: ReadonlyMap<MemberId, string>;
  /** Of a member that did not found the group. */
  readonly token: string | null;
  readonly host: Host;
  readonly disk: NodeDisk;
  readonly wire: PeerWire;
  readonly random: Random;
  readonly logger: Logger;
  readonly options: NodeOptions;
  /** The process ends by itself. */
  readonly fatal: (error: unknown) => void;
  /** A member was made, and has not started. */
  readonly member: (member: RaftReplica, formed: boolean) => void;
  /** Another member said who it is. */
  readonly met: (hello: PeerHello) => void;
  /** And may speak with this one. */
  readonly accepted: (hello: PeerHello) => void;
  /** The stream to a member is over, or none came about. */
  readonly lost: (peer: MemberId) => void;
  /** Its consensus runs, and has not been given anything. */
  readonly running: (member: RaftReplica) => void;
}

/** What a master offers to clients, once it serves. */
export interface NodeServices {
  readonly directory: DataDirectory;
  readonly member: RaftReplica;
  readonly master: Master;
  readonly agents: AgentService;
  readonly coordination: CoordinationService;
  /** Where clients of ZooKeeper's protocol connect, in runs that have some. */
  readonly sessions: SessionListenerPort | null;
  /** Where the SDK connects, in runs that have znode clients or schedulers. */
  readonly znodes: ZnodeListener | null;
}

/**
 * One run of a master: the parts of `lib/programs/node/master-process.ts`, from opening the data directory to its exit.
 */
export class Life {
  readonly host: Host;
  /** Null until the listeners are open. */
  listeners: NodeServices | null = null;
  /** Set as soon as the member exists, before the listeners open. */
  member: RaftReplica | null = null;
  private readonly life: LifeOptions;

  constructor(life: LifeOptions) {
    this.life = life;
    this.host = life.host;
  }

  start(): void {
    this.open().catch((error: unknown) => this.life.fatal(error));
  }

  private async open(): Promise<void> {
    const { id, host, disk, random, logger, options, fatal } = this.life;
    const directory = await openDataDirectory({
      source: disk.source(host),
      memberId: id,
      random,
      logger,
      onFailure: fatal,
      packBytes: options.packBytes,
      wait: (delayMs) => new Promise((resolve) => host.after(delayMs, resolve)),
    });
    await directory.space.check();
    this.watchSpace(directory);
    const member = this.makeMember(directory);
    this.member = member;
    this.life.member(member, directory.log !== null);
    whenRunning(member, () => this.life.running(member));
    const guard = new DivergenceGuard({
      status: () => member.status(),
      handOver: (done) => member.transferLeadership(null, done),
      discardState: () => directory.discardState(),
      fatal,
      logger,
    });
    const context = { replica: member, clock: host, timers: host, random, logger };
    const master = createMaster({
      ...context,
      stateLimits: DEFAULT_LIMITS,
      limits: {
        ...MASTER_LIMITS,
        checkpointIntervalMs: options.checkpointMs,
        collector: COLLECTOR,
        liveness: {
          ...MASTER_LIMITS.liveness,
          ...(options.schedulers && { agentTimeoutMs: options.schedulers.agentTimeoutMs }),
        },
        scheduler: { ...MASTER_LIMITS.scheduler, reconciliationsPerTurn: 1 },
      },
      verdict: (verdict: DigestVerdict, measured: string | null) => guard.evaluated(verdict, measured),
    });
    const agents = new AgentService(context, AGENT_SERVICE_LIMITS, master.streams, master.liveness);
    const coordination = new CoordinationService(member, random);
    const sessions =
      options.sessions.clients > 0 ? new SessionListenerPort(host, member, directory, random, logger) : null;
    const services = this.makeZnodeServices(member, master);
    await member.start();
    master.start();
    agents.start();
    await sessions?.start();
    services?.start();
    const znodes = services && new ZnodeListener(host, services, coordination);
    if (options.schedulers !== null) {
      const schedulers = new SchedulersService({
        ...context,
        master,
        relay: agents.relay,
        budget: new TurnBudget(context),
        treeCallerOf: (caller) => znodeCallerOf(caller, undefined),
        readFile: () => Promise.reject(new Error('simulated tasks store no files')),
      });
      znodes!.add(serve(schedulersService, schedulers.handlers()));
      schedulers.start();
    }
    this.listeners = { directory, member, master, agents, coordination, sessions, znodes };
  }

  private makeZnodeServices(member: RaftReplica, { liveness }: Master): ZnodeServices | null {
    const { host, random, options } = this.life;
    if (options.znodes === null && options.schedulers === null) return null;
    const { turnMs, watchLimits } = options.znodes ?? { turnMs: 0, watchLimits: WATCH_LIMITS };
    const timers = {
      after: host.after.bind(host),
      soon: (turn: () => void) => void host.after(turnMs, turn),
    };
    return new ZnodeServices({
      replica: member,
      clock: host,
      timers,
      budget: new TurnBudget({ clock: host, timers }),
      random,
      accessNamespaces: ACCESS_NAMESPACES,
      liveness,
      electionMs: options.limits.electionTicks * options.limits.tickMs,
      report: (sessions) => member.reportLiveness(encodeReport({ agents: [], frameworks: [], sessions })),
      watchLimits,
    });
  }

  private observed(handlers: TransportHandlers): TransportHandlers {
    const check = (hello: PeerHello): ReturnType<TransportHandlers['evaluate']> => {
      this.life.met(hello);
      const refusal = handlers.evaluate(hello);
      if (refusal === null) this.life.accepted(hello);
      return refusal;
    };
    const peerDown: TransportHandlers['peerDown'] = (peer, down) => {
      this.life.lost(peer);
      handlers.peerDown(peer, down);
    };
    return { ...handlers, evaluate: check, peerDown };
  }

  private watchSpace(directory: DataDirectory): void {
    this.host.after(SPACE_INTERVAL_MS, () => {
      directory.space.check().then(() => this.watchSpace(directory), this.life.fatal);
    });
  }

  private makeMember(directory: DataDirectory): RaftReplica {
    const { id, address, peers, token, host, wire, random, logger, options, fatal } = this.life;
    assert(!peers.has(id), `${id} is its own peer`);
    return new RaftReplica({
      memberId: id,
      peers,
      invitation: token === null ? null : { token, contacts: [...peers.values()] },
      listeners: { http: null, grpc: null, zk: null, peer: address },
      release: '0.6.0',
      pid: 1,
      memoryBudgetBytes: () => (directory.space.growthRefused ? NO_SPACE_BYTES : 1 << 30),
      disk: directory,
      transport: (handlers) =>
        new PeerTransport({
          wire,
          handlers: this.observed(handlers),
          clock: host,
          timers: host,
          random,
          timings: TRANSPORT_TIMINGS,
        }),
      clock: host,
      timers: host,
      random,
      logger,
      limits: options.limits,
      stateLimits: DEFAULT_LIMITS,
      heartbeatTicks: options.heartbeatTicks,
      fatal,
    });
  }
}

/** Calls back as soon as a member drives consensus: at its start, or when its group is formed. */
function whenRunning(member: RaftReplica, callback: () => void): void {
  const inside = member as unknown as { run(founded: boolean): void };
  const run = inside.run.bind(member);
  inside.run = (founded) => {
    run(founded);
    callback();
  };
}
