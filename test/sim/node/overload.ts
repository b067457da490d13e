// A crowd of agents, with the real agent's session, at masters that are too slow for them.
import { agentMessage, masterMessage, registerMessage } from '../../../lib/agent/control/grpc/messages.js';
import type { MasterConnector } from '../../../lib/agent/common/link.js';
import { AgentSession } from '../../../lib/agent/control/session/session.js';
import { SESSION_TIMING } from '../../../lib/agent/control/session/timing.js';
import type { AgentRegistration } from '../../../lib/agent/common/types.js';
import { SeededRandom, type AgentId } from '../../../lib/base/primitives/index.js';
import type { AgentConnection } from '../../../lib/cluster/master/agents/index.js';
import { REPLICA_LIMITS } from '../../../lib/consensus/replica/index.js';
import { parseResources } from '../../../lib/base/resources/index.js';
import type { WireAgentMessage, WireMasterMessage } from '../../../lib/protocol/wire/index.js';
import { quiet } from '../../support/quiet.js';
import { MS, SECOND, Schedule } from '../schedule.js';
import { check } from '../violation.js';
import { Host, HostClock } from './host.js';
import { Line } from './line.js';
import { Loop } from './loop.js';
import type { SimNode } from './node.js';
import { drawNodeOptions, type NodeOptions } from './options.js';
import { SlowLoop } from './slow-loop.js';
import { NodeTrace } from './trace.js';
import { World } from './world.js';

const AGENTS = 450;
const DYING = 5;
/** What work costs an overloaded master. The agents of one master take the other two longer than an agent's timeout. */
const CONNECTION_MS = 150;
const MESSAGE_MS = 0.2;
const RESOURCES = parseResources('cpus:1;mem:1024');
const POLL_US = 200 * MS;

function optionsOf(random: SeededRandom): NodeOptions {
  const drawn = drawNodeOptions(random);
  return {
    ...drawn,
    members: 3,
    heartbeatTicks: 5,
    limits: REPLICA_LIMITS,
    leaseMs: 0,
    wires: { ...drawn.wires, loss: 0, breaks: 0 },
    disk: { ...drawn.disk, stall: 0 },
    cluster: { ...drawn.cluster, agents: 1, frameworks: 0, tenants: false },
    sessions: { ...drawn.sessions, clients: 0 },
    operator: { ...drawn.operator, changeMs: 0, spares: 0 },
  };
}

/**
 * The rule `overload`: what is alive stays registered, and what is dead is still found. The agents register, then the masters
 * become slow, the leader is killed, and a few agents die with it. Throws a Violation.
 */
export class Overload {
  private readonly schedule: Schedule = new Schedule();
  private readonly random: SeededRandom;
  private readonly world: World;
  private readonly loop: Loop;
  /** The one host of all agents. */
  private readonly hostId: number;
  private readonly host: Host;
  private readonly agents: { readonly session: AgentSession; readonly id: () => AgentId }[] = [];
  private readonly loops: Map<SimNode, SlowLoop> = new Map();

  constructor(seed: number) {
    const { schedule } = this;
    this.random = new SeededRandom(seed);
    const options = optionsOf(this.random.split());
    const world = new World(options, this.random.split(), schedule, new NodeTrace(null));
    this.world = world;
    this.hostId = options.members + options.clients.count;
    const uncaught = (error: unknown): void => world.fail(error);
    const clock = new HostClock(schedule, 1, 0);
    this.host = new Host({
      schedule,
      clock,
      random: this.random.split(),
      loopUs: 0,
      uncaught,
      running: world.running,
    });
    this.loop = new Loop(schedule, {
      begins: () => (world.running.host = null),
      rejected: uncaught,
      broken: () => world.broken,
    });
  }

  run(): Promise<void> {
    return this.loop.own(async () => {
      const { world, agents } = this;
      for (const node of world.nodes) world.start(node);
      await this.demand('a leader', () => world.leader() !== null);
      for (let i = 0; i < AGENTS; i++) this.addAgent(i);
      await this.demand('registered crowd', () => agents.every(({ session }) => session.isRegistered));
      for (const node of world.nodes) this.loops.set(node, new SlowLoop(node.life!.host, this.schedule));
      world.crash(world.leader()!, 'kill');
      const dead = agents.splice(0, DYING);
      for (const { session } of dead) session.stop();
      await this.loop.runUntil(this.schedule.now + SECOND);
      const isBack = (): boolean => agents.every(({ session }) => session.isRegistered);
      await this.demand('return of the living', isBack);
      await this.demand('loss of the dead', () => dead.every(({ id }) => this.isUnreachable(id())));
    });
  }

  private isUnreachable(id: AgentId): boolean {
    return this.world.oracle.stateMachine.agents.get(id)?.status.kind === 'unreachable';
  }

  private async demand(what: string, holds: () => boolean): Promise<void> {
    const deadline = this.schedule.now + 300 * SECOND;
    while (!holds()) {
      check(this.schedule.now < deadline, 'overload', () => `no ${what}: ${this.world.picture()}`);
      await this.loop.runUntil(this.schedule.now + POLL_US);
      const lost = this.loops.size > 0 ? this.agents.filter(({ id }) => this.isUnreachable(id())).length : 0;
      check(lost === 0, 'overload', () => `${lost} living agents were declared unreachable`);
    }
  }

  private addAgent(index: number): void {
    let registration: AgentRegistration = {
      agentId: null,
      clusterId: null,
      description: { hostname: `host-${index}`, resources: RESOURCES, attributes: [] },
      bootId: 'boot',
      incarnation: (index + 1).toString(16).padStart(16, '0'),
      knownRevision: 0,
      tasks: [],
      executors: [],
    };
    const never = (why: unknown): void =>
      this.world.fail(new Error(`an agent was told ${JSON.stringify(why)}`));
    const session = new AgentSession({
      connector: this.connector(),
      addresses: this.world.nodes.map((_, i) => String(i)),
      registration: () => registration,
      timing: SESSION_TIMING,
      clock: this.host,
      timers: this.host,
      random: this.random.split(),
      logger: quiet,
      events: {
        onRegistered: ({ agentId, clusterId }) => (registration = { ...registration, agentId, clusterId }),
        onDisconnected: () => {},
        onOrder: never,
        onRemoved: never,
        onForeign: never,
      },
    });
    session.start();
    this.agents.push({ session, id: () => registration.agentId! });
  }

  private connector(): MasterConnector {
    const connect: MasterConnector['connect'] = (address, registration, events) => {
      const node = this.world.nodes[Number(address)]!;
      const listener = {
        message: (message: WireMasterMessage) => events.onMessage(masterMessage(message)),
        closed: (why: string) => events.onClosed(why),
      };
      const line = new Line<WireAgentMessage, WireMasterMessage>(
        this.hostId,
        node,
        this.world.wires,
        this.schedule,
        listener,
        (listeners, sink) => {
          let far: AgentConnection | null = null;
          const early: (() => void)[] = [];
          const slow = this.loops.get(node);
          const accept = (): void => {
            far = listeners.agents.connect({
              write: (message) => sink.send(message),
              queued: 0,
              refuse: (code) => sink.end(code),
            });
            for (const effect of early) effect();
          };
          const read = (effect: () => void): void => (far === null ? void early.push(effect) : effect());
          if (slow === undefined) accept();
          else slow.queueConnection(accept, CONNECTION_MS);
          const message = (one: WireAgentMessage): void => {
            slow?.work(MESSAGE_MS);
            read(() => far!.message(one));
          };
          return { message, closed: () => read(() => far!.closed()) };
        },
      );
      line.send(registerMessage(registration));
      return {
        send: (message) => line.send(agentMessage(message)),
        callFiles: () => Promise.reject(new Error('simulated tasks have no files')),
        close: () => line.close(),
      };
    };
    return { connect, close: () => {} };
  }
}
