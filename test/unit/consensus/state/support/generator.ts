import {
  below,
  between,
  chance,
  pick,
  randomHex,
  type AgentId,
  type FrameworkId,
  type MemberId,
  type NodeId,
  type SeededRandom,
  type SessionId,
  type TaskId,
} from '../../../../../lib/base/primitives/index.js';
import { quantityOf } from '../../../../../lib/base/resources/index.js';
import {
  type AgentRegister,
  type AgentView,
  type Command,
  DEFAULT_LIMITS,
  type FrameworkView,
  isTerminal,
  type StateMachine,
  type PlainCommand,
  TASK_SOURCE,
  TASK_STATE,
  type TaskStateCode,
  type TaskView,
} from '../../../../../lib/consensus/state/index.js';
import { makeAmounts, type FirstVersion, bytes, M1, M2, M3, MIB } from './driver.js';
import { newerCommand } from './newer-commands.js';
import { randomCoordinationCommand, transactionOp } from './coordination.js';

const MEMBERS: readonly NodeId[] = [M1, M2, M3];
const ROLES = ['batch', 'service'] as const;
const AHEAD: readonly TaskStateCode[] = [
  TASK_STATE.STARTING,
  TASK_STATE.RUNNING,
  TASK_STATE.RUNNING,
  TASK_STATE.KILLING,
  TASK_STATE.FINISHED,
  TASK_STATE.FAILED,
  TASK_STATE.KILLED,
];

/**
 * Draws random commands: mostly valid for the current state, some invalid, and some repeated. `term` is the term of the
 * entries that they go into.
 */
export class Generator {
  term = 1;
  private readonly random: SeededRandom;
  private readonly stateMachine: StateMachine;
  private counter = 0;
  private readonly sequences: Map<SessionId, number> = new Map();
  private readonly sent: Command[] = [];

  constructor(random: SeededRandom, stateMachine: StateMachine) {
    this.random = random;
    this.stateMachine = stateMachine;
  }

  next(): Command {
    if (this.sent.length > 0 && chance(this.random, 0.06)) return pick(this.random, this.sent);
    const plain = this.maybeWithTransaction(newerCommand(this.random, this.stateMachine, this.plain()));
    const sessions = this.stateMachine.sessions.list();
    if (sessions.length === 0 || plain.kind.startsWith('session') || !chance(this.random, 0.3)) return plain;
    const command = this.inSession(pick(this.random, sessions).session, plain);
    this.sent.push(command);
    if (this.sent.length > 50) this.sent.shift();
    return command;
  }

  private maybeWithTransaction(command: PlainCommand): PlainCommand {
    const { random, stateMachine } = this;
    if (!('frameworkId' in command) || chance(random, 0.85)) return command;
    if ((command.kind === 'accept' || command.kind === 'task-kill') && chance(random, 0.5)) {
      const write = {
        namespace: 'queue',
        key: 't',
        expectedVersion: pick(random, [-1, 0]),
        value: Uint8Array.of(1),
      };
      return { kind: 'with-records', records: { kind: 'records-write', term: 0, writes: [write] }, command };
    }
    const path = this.somePath();
    const fence = chance(random, 0.5) ? { path, token: stateMachine.tree.exists(path)?.czxid ?? 1 } : null;
    const ops = Array.from({ length: below(random, 3) }, () => transactionOp(random, stateMachine, path));
    const transaction = chance(random, 0.7) ? { identities: [], owner: null, ops } : null;
    return { kind: 'with-transaction', fence, transaction, command };
  }

  private inSession(session: SessionId, command: PlainCommand): Command {
    const sequence = (this.sequences.get(session) ?? 0) + between(this.random, 1, 2);
    this.sequences.set(session, sequence);
    const acknowledgedBelow = Math.max(1, sequence - below(this.random, 8));
    const call = { kind: 'in-session', session, sequence, acknowledgedBelow, command } as const;
    if (!('frameworkId' in command) || chance(this.random, 0.7)) return call;
    return { ...call, commandVersion: 2, instance: below(this.random, this.stateMachine.revision + 1) };
  }

  private plain(): PlainCommand {
    const sweep = this.stateMachine.sweeps[0];
    if (sweep !== undefined && chance(this.random, 0.3)) {
      return { kind: 'sweep', ...sweep, limit: between(this.random, 1, 3), seed: this.uuid() };
    }
    const { alarm } = this.stateMachine;
    // Clear an alarm soon, since it blocks nearly all other commands.
    if (alarm !== null && chance(this.random, 0.5)) return { kind: 'alarm-clear', index: alarm.index + 1 };
    if (chance(this.random, 0.25))
      return randomCoordinationCommand(this.random, this.stateMachine, this.somePath());
    const roll = below(this.random, 14);
    if (roll < 1) return this.cluster();
    if (roll < 2) return this.session();
    if (roll < 5) return this.tree();
    if (roll < 6) return this.agent();
    if (roll < 7) return this.framework();
    if (roll < 9) return this.launch();
    return roll < 13 ? this.task() : this.operation();
  }

  private uuid(): Uint8Array {
    return Uint8Array.from({ length: 16 }, () => below(this.random, 256));
  }

  private fresh(prefix: string): string {
    return `${prefix}${++this.counter}`;
  }

  private data(): Uint8Array {
    return bytes('x'.repeat(below(this.random, chance(this.random, 0.02) ? 40_000 : 200)));
  }

  private cluster(): PlainCommand {
    const { clusterId } = this.stateMachine.cluster;
    if (clusterId === null) return { kind: 'cluster-init', clusterId: 'c1' as never, limits: DEFAULT_LIMITS };
    const node = pick(this.random, MEMBERS);
    if (chance(this.random, 0.2)) return { kind: 'member-forget', node };
    if (chance(this.random, 0.3)) return this.membership(node);
    if (chance(this.random, 0.05)) return { kind: 'revision-raise', by: 2 ** 20 };
    const listeners = { http: this.fresh('host:'), grpc: 'host:2', peer: 'host:3', zookeeper: '' };
    return {
      kind: 'member-info',
      node,
      member: node.slice(0, 2) as never,
      listeners,
      release: '0.1.0',
      commandLevel: 1,
      memoryBudgetBytes: 1024 * MIB,
    };
  }

  private membership(node: NodeId): PlainCommand {
    const hash = pick(this.random, ['a', 'b', 'c', 'not hex']).repeat(64);
    const member = node.slice(0, 2) as MemberId;
    switch (below(this.random, 6)) {
      case 0:
        return { kind: 'join-token-issue', hash, ttlMs: below(this.random, 5000), member: '', replaces: '' };
      case 1:
        return {
          kind: 'join-token-redeem',
          hash,
          node,
          member,
          listeners: { http: '', grpc: this.fresh('host:'), peer: '', zookeeper: '' },
          release: '0.2.0',
          commandLevel: 3,
          memoryBudgetBytes: 1024 * MIB,
        };
      case 2:
        return { kind: 'member-mark', node, held: chance(this.random, 0.5), replaces: '' };
      case 3:
        return { kind: 'member-retire', node: `${member}@00000000000000ff` as NodeId };
      case 4:
        return {
          kind: 'member-retired',
          node: this.formerDirectory(member),
          index: below(this.random, 1000),
        };
      default:
        return {
          kind: 'upkeep-set',
          promoteAfterMs: below(this.random, 100),
          removeDeadAfterMs: 0,
          unstableLosses: below(this.random, 40),
          unstableWindowMs: 1000,
        };
    }
  }

  private formerDirectory(member: MemberId): NodeId {
    return `${member}@${String(below(this.random, 400)).padStart(16, 'f')}` as NodeId;
  }

  private session(): PlainCommand {
    const sessions = this.stateMachine.sessions.list();
    if (sessions.length < 4 || chance(this.random, 0.3)) {
      return { kind: 'session-open', session: randomHex(this.random, 8) as SessionId, timeoutMs: 60_000 };
    }
    const { session, usedRevision } = pick(this.random, sessions);
    if (chance(this.random, 0.5)) return { kind: 'session-close', session };
    return { kind: 'session-expire', session, usedRevision: usedRevision - below(this.random, 2) };
  }

  /** Returns the path of a random znode, by walking down from the root. */
  private somePath(): string {
    let path = '/';
    for (let depth = 0; depth < 5; depth++) {
      const children = this.stateMachine.tree.children(path) ?? [];
      if (children.length === 0 || chance(this.random, 0.25)) return path;
      path = `${path === '/' ? '' : path}/${pick(this.random, children)}`;
    }
    return path;
  }

  private tree(): PlainCommand {
    const path = this.somePath();
    const child = `${path === '/' ? '' : path}/n${below(this.random, 6)}`;
    if (chance(this.random, 0.35)) return { kind: 'tree-create', path: child, data: this.data() };
    const version = this.stateMachine.tree.exists(path)?.version ?? 0;
    const expectedVersion = chance(this.random, 0.5) ? -1 : version + (chance(this.random, 0.2) ? 1 : 0);
    if (chance(this.random, 0.6)) return { kind: 'tree-set', path, data: this.data(), expectedVersion };
    return { kind: 'tree-delete', path, expectedVersion };
  }

  private agentFacts(agentId: AgentId): Omit<FirstVersion<AgentRegister>, 'kind'> {
    const gpus = chance(this.random, 0.3) ? [{ name: 'gpus', milli: 1000 * between(this.random, 1, 4) }] : [];
    return {
      agentId,
      hostname: `${agentId}.example`,
      bootId: this.fresh('boot'),
      resources: makeAmounts(
        between(this.random, 2000, 8000),
        between(this.random, 1, 8) * 1024 * MIB,
        0,
        gpus,
      ),
      attributes: [{ name: 'rack', value: String(below(this.random, 3)) }],
      spec: this.data(),
      connection: { member: pick(this.random, MEMBERS), stream: ++this.counter },
    };
  }

  private agent(): PlainCommand {
    const agents = this.stateMachine.agents.list().filter((one) => one.status.kind !== 'removed');
    if (agents.length < 3 || chance(this.random, 0.1)) {
      return { kind: 'agent-register', ...this.agentFacts(this.fresh('a') as AgentId) };
    }
    const { agentId, attachment, status } = pick(this.random, agents);
    if (chance(this.random, 0.08)) {
      return { kind: 'agent-remove', agentId, cause: chance(this.random, 0.5) ? 'gone' : 'left' };
    }
    if (status.kind !== 'connected' && chance(this.random, 0.7)) {
      if (chance(this.random, 0.2)) return { kind: 'agent-reregister-smaller', ...this.agentFacts(agentId) };
      return { kind: 'agent-reregister', ...this.agentFacts(agentId) };
    }
    const stale = chance(this.random, 0.2) ? 1 : 0;
    if (chance(this.random, 0.5))
      return { kind: 'agent-disconnect', agentId, attachment: attachment - stale };
    return { kind: 'agent-unreachable', agentId, attachment: attachment - stale };
  }

  private framework(): PlainCommand {
    const living = this.living();
    if (living.length < 3 || chance(this.random, 0.1)) return this.subscribe(this.fresh('f') as FrameworkId);
    const { frameworkId, subscription, status } = pick(this.random, living);
    if (chance(this.random, 0.06)) {
      return { kind: 'framework-teardown', frameworkId, cause: 'asked', subscription };
    }
    if (status.kind === 'disconnected') {
      if (chance(this.random, 0.6)) return this.subscribe(frameworkId);
      if (chance(this.random, 0.2)) {
        return { kind: 'framework-teardown', frameworkId, cause: 'failover-timeout', subscription };
      }
      const remainingMs = Math.max(0, status.remainingMs - between(this.random, 0, 5000));
      return { kind: 'framework-failover-remaining', frameworkId, subscription, remainingMs };
    }
    if (chance(this.random, 0.3)) return { kind: 'framework-disconnect', frameworkId, subscription };
    const kind = chance(this.random, 0.5) ? 'framework-suppress' : 'framework-revive';
    return { kind, frameworkId, roles: chance(this.random, 0.5) ? [] : [pick(this.random, ROLES)] };
  }

  private subscribe(frameworkId: FrameworkId): PlainCommand {
    return {
      kind: 'framework-subscribe',
      frameworkId,
      name: 'n',
      user: 'u',
      principal: 'p',
      roles: ROLES,
      suppressed: chance(this.random, 0.2) ? ['batch'] : [],
      failoverTimeoutMs: 60_000,
      capabilities: below(this.random, 32),
      spec: this.data(),
      connection: { member: pick(this.random, MEMBERS), stream: ++this.counter },
    };
  }

  private living(): FrameworkView[] {
    return this.stateMachine.frameworks
      .list()
      .filter(({ status }) => status.kind === 'connected' || status.kind === 'disconnected');
  }

  private launch(): PlainCommand {
    const agents = this.stateMachine.agents.list().filter(({ status }) => status.kind === 'connected');
    const frameworks = this.living();
    if (agents.length === 0) return this.agent();
    if (frameworks.length === 0) return this.framework();
    const agent = pick(this.random, agents);
    const { frameworkId } = pick(this.random, frameworks);
    const held = this.stateMachine.agents.allocatedAmounts(agent.agentId).cpuMilli;
    const free = Math.max(0, quantityOf(agent.resources, 'cpus') - held);
    const count = between(this.random, 1, 3);
    const tasks = Array.from({ length: count }, () => ({
      taskId: (chance(this.random, 0.03) ? `t${this.counter}` : this.fresh('t')) as TaskId,
      name: 'task',
      resources: makeAmounts(
        chance(this.random, 0.15) ? free : Math.max(1, Math.floor(free / (count * 3))),
        MIB,
        0,
      ),
      spec: this.data(),
      killGraceMs: 3000,
    }));
    const term = chance(this.random, 0.05) ? this.term - 1 : this.term;
    const { agentId } = agent;
    return { kind: 'task-launch', frameworkId, agentId, role: pick(this.random, ROLES), term, tasks };
  }

  private someTask(): { readonly task: TaskView; readonly agent: AgentView | null } | null {
    const frameworks = this.stateMachine.frameworks.list();
    if (frameworks.length === 0) return null;
    const tasks = this.stateMachine.tasks.ofFramework(pick(this.random, frameworks).frameworkId);
    if (tasks.length === 0) return null;
    const task = pick(this.random, tasks);
    return { task, agent: this.stateMachine.agents.get(task.agentId) };
  }

  private task(): PlainCommand {
    const some = this.someTask();
    if (some === null) return this.launch();
    const { task, agent } = some;
    const { frameworkId, taskId, agentId } = task;
    const head = this.stateMachine.tasks.updates(frameworkId, taskId)[0];
    if (head !== undefined && chance(this.random, 0.6)) {
      const uuid = chance(this.random, 0.1) ? this.uuid() : head.uuid;
      return { kind: 'task-acknowledge', frameworkId, taskId, uuid };
    }
    const facts = { frameworkId, taskId, uuid: this.uuid(), reason: -1, message: 'm', status: this.data() };
    if (chance(this.random, 0.05)) return { kind: 'task-master-update', ...facts, state: TASK_STATE.LOST };
    if (isTerminal(task.state) || agent?.status.kind !== 'connected') return this.launch();
    if (chance(this.random, 0.15)) return { kind: 'task-kill', frameworkId, taskId, graceMs: -1 };
    const state = pick(this.random, AHEAD);
    const exit =
      state === TASK_STATE.FAILED ? { signal: 9 } : state === TASK_STATE.FINISHED ? { code: 0 } : null;
    const sequence = task.sequence + (chance(this.random, 0.1) ? below(this.random, 3) : 1);
    const { attachment } = agent;
    const told = { source: TASK_SOURCE.AGENT, exit, timeMs: 5 } as const;
    return { kind: 'task-update', ...facts, state, agentId, attachment, sequence, ...told };
  }

  private operation(): PlainCommand {
    const checkpoint = this.stateMachine.checkpoints.list().at(-1);
    if (checkpoint === undefined || chance(this.random, 0.4)) return { kind: 'checkpoint' };
    if (chance(this.random, 0.2)) {
      return {
        kind: 'role-weight',
        role: pick(this.random, ROLES),
        weightMilli: 500 * between(this.random, 1, 4),
      };
    }
    if (chance(this.random, 0.15)) {
      const digests = MEMBERS.map((one) => ({ node: one, digest: randomHex(this.random, 8) }));
      return { kind: 'alarm-raise', index: checkpoint.index, digests };
    }
    const node = pick(this.random, MEMBERS);
    return { kind: 'checkpoint-digest', node, index: checkpoint.index, digest: randomHex(this.random, 8) };
  }
}
