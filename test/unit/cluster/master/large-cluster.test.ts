// Tags: slow
import assert from 'node:assert/strict';
import type { AgentId, FrameworkId, SessionId, TaskId } from '../../../../lib/base/primitives/index.js';
import { encodeAgents } from '../../../../lib/interfaces/api/grpc/listing.js';
import { operatorHandlers, type OperatorSource } from '../../../../lib/interfaces/api/grpc/operator.js';
import { FULL_ACCESS } from '../../../../lib/protocol/auth/index.js';
import { DeclineFilters } from '../../../../lib/cluster/master/allocator/filters.js';
import { MASTER_LIMITS } from '../../../../lib/cluster/master/index.js';
import { UpdateFeed } from '../../../../lib/cluster/master/scheduler/update-feed.js';
import {
  OPEN_ACL,
  TASK_STATE,
  decodeCommand,
  encodeCommand,
  type Command,
} from '../../../../lib/consensus/state/index.js';
import { NodeTable } from '../../../../lib/consensus/state/tree/nodes.js';
import { EncodedMessage } from '../../../../lib/protocol/net/index.js';
import { operatorService, type mesos } from '../../../../lib/protocol/wire/index.js';
import { Driver, F1, agent, running } from '../../consensus/state/support/driver.js';
import { cpuTimeMs } from '../../../support/cost.js';
import { World, acceptedAt, resources, taskInfo } from './world.js';

function numbered<T extends string>(prefix: string, count: number): T[] {
  return Array.from({ length: count }, (_, i) => `${prefix}${String(i).padStart(6, '0')}` as T);
}

/** By how much a count grows in one turn of the loop at most, while `work` lets time pass. */
function mostInOneTurn(world: World, count: () => number, work: () => void): number {
  const { time } = world.group;
  const after = time.after.bind(time);
  let most = 0;
  time.after = (delayMs, callback) =>
    after(delayMs, () => {
      const before = count();
      callback();
      most = Math.max(most, count() - before);
    });
  work();
  time.after = after;
  return most;
}

describe('In a large and old cluster', () => {
  it('a framework that subscribes has its own filters taken away, whatever hundreds of others declined', () => {
    const filters = new DeclineFilters(50);
    const frameworks = numbered<FrameworkId>('F', 200);
    for (const agentId of numbered<AgentId>('a', 1_000)) {
      for (const id of frameworks) filters.refuse(id, '*', agentId, resources(1, 1024), 3_600_000);
    }
    const ofRole = cpuTimeMs(() => frameworks.slice(10, 20).forEach((id) => filters.revived(id, ['*'])));
    // Garbage may be collected in one of them.
    const ofAll = Math.min(
      ...[0, 30, 40].map((first) =>
        cpuTimeMs(() => frameworks.slice(first, first + 10).forEach((id) => filters.revived(id, null))),
      ),
    );
    assert.ok(ofAll < 5 * ofRole + 50, `${ofAll} ms, and ${ofRole} ms for a role by name`);
    assert.equal(filters.refused(frameworks[0]!, '*', 'a000007' as AgentId, resources(1, 1)), false);
    assert.equal(filters.refused(frameworks[20]!, '*', 'a000007' as AgentId, resources(1, 1)), true);
  });

  it('each of very many reconciled states, or updates, costs no more than one of few', () => {
    const driver = running();
    const ids = numbered<TaskId>('t', 200_000);
    // As many tasks on either side, and as much memory: caches and the collector make no difference between them.
    const told = (streams: number): number => {
      const feeds = Array.from({ length: streams }, () => new UpdateFeed(() => driver.stateMachine, F1));
      for (const [i, id] of ids.entries()) {
        feeds[i % streams]!.changed(id);
        feeds[i % streams]!.reconcile([{ taskId: id, agentId: null }], false);
      }
      let count = 0;
      const ms = cpuTimeMs(() => {
        for (const feed of feeds) while (feed.nextUpdate() ?? feed.nextReconciled()) count++;
      });
      assert.equal(count, ids.length);
      return ms;
    };
    const [few, many] = [told(200), told(1)];
    assert.ok(many < 8 * few, `${many} ms on one stream, ${few} ms for as many on 200`);
  });

  it('a framework that revives offers does not cause the filters of the others to be checked again for every agent', () => {
    const world = new World();
    const schedulers = numbered('F', 20).map((name) => world.subscribe(name));
    for (const id of numbered('a', 20)) world.addAgent(id);
    // Whoever declines leaves an agent to the next one, until nobody wants it.
    const declined = new Set<mesos.Offer>();
    for (let before = -1; before < declined.size;) {
      before = declined.size;
      for (const scheduler of schedulers) {
        for (const offer of scheduler.offers().filter((one) => !declined.has(one))) {
          declined.add(offer);
          acceptedAt(scheduler.decline(offer, 3600));
        }
      }
    }
    assert.equal(declined.size, 400);
    const refused = Object.getOwnPropertyDescriptor(DeclineFilters.prototype, 'refused')!;
    let looks = 0;
    const counted = function (this: DeclineFilters, ...asked: unknown[]): unknown {
      looks++;
      return Reflect.apply(refused.value as () => unknown, this, asked);
    };
    Object.defineProperty(DeclineFilters.prototype, 'refused', { ...refused, value: counted });
    try {
      const before = schedulers[7]!.offers().length;
      acceptedAt(schedulers[7]!.ask({ type: 'REVIVE', revive: {} }));
      assert.equal(schedulers[7]!.offers().length - before, 20);
    } finally {
      Object.defineProperty(DeclineFilters.prototype, 'refused', refused);
    }
    assert.ok(looks <= 20, `${looks} looks at what was declined`);
  });

  it('a removal costs no more when as many removed agents are remembered as may be', () => {
    const ids = numbered<AgentId>('a', 3_000);
    const remove = (id: AgentId): Command => ({ kind: 'agent-remove', agentId: id, cause: 'left' });
    const removals = (removedAgents: number): number => {
      const driver = new Driver({ removedAgents });
      driver.run(...ids.map((id) => agent(id)));
      driver.run(...ids.slice(0, 1_500).map(remove));
      const took = cpuTimeMs(() => void driver.run(...ids.slice(1_500, 1_600).map(remove)));
      assert.equal(driver.stateMachine.agents.size, 3_000 - Math.max(0, 1_600 - removedAgents));
      return took;
    };
    const remembered = removals(10_000);
    // Garbage may be collected in one of them.
    const forgotten = Math.min(removals(1_500), removals(1_500), removals(1_500));
    assert.ok(forgotten < 5 * remembered + 50, `${forgotten} ms, and ${remembered} ms before`);
  });

  it('a framework that subscribes or reconciles does not have all read that is known of its tasks', () => {
    const world = new World();
    const agentId = world.addAgent('a1');
    const first = world.subscribe('F');
    acceptedAt(first.accept(first.offers()[0]!, [taskInfo('t1', agentId), taskInfo('t2', agentId)]));
    world.run(first.frameworkId, 't1');
    world.stateMachine.tasks.ofFramework = () => assert.fail('everything was read');
    const second = world.subscribe('F', { id: first.frameworkId });
    assert.deepEqual(
      second.updates().map(({ task_id, state }) => [task_id.value, state]),
      [['t1', 'TASK_RUNNING']],
    );
    acceptedAt(second.ask({ type: 'RECONCILE', reconcile: {} }));
    assert.deepEqual(
      second.updates().map(({ task_id, agent_id }) => [task_id.value, agent_id?.value]),
      [
        ['t1', 'a1'],
        ['t1', 'a1'],
        ['t2', 'a1'],
      ],
    );
  });

  it('the sweeps of agents that are lost together do not look at each other', () => {
    const world = new World();
    const scheduler = world.subscribe('F');
    const agents = numbered<AgentId>('a', 50);
    for (const id of agents) world.addAgent(id);
    for (const offer of scheduler.offers()) {
      acceptedAt(scheduler.accept(offer, [taskInfo(`t-${offer.agent_id.value}`, offer.agent_id.value)]));
    }
    const { stateMachine } = world;
    const sweeps = Object.getOwnPropertyDescriptor(Object.getPrototypeOf(stateMachine), 'sweeps')!;
    let looks = 0;
    Object.defineProperty(stateMachine, 'sweeps', {
      get: () => {
        looks++;
        return sweeps.get!.call(stateMachine) as unknown;
      },
    });
    for (const agentId of agents) {
      const command = encodeCommand({ kind: 'agent-unreachable', agentId, attachment: 1 });
      world.group.member(1).propose(command, () => {});
    }
    world.settle();
    const states = stateMachine.tasks.ofFramework(scheduler.frameworkId).map(({ state }) => state);
    assert.deepEqual(states, Array(50).fill(TASK_STATE.UNREACHABLE));
    assert.ok(looks <= 1, `${looks} looks at all sweeps`);
    assert.equal(stateMachine.sweeps.length, 0);
  });

  it('tasks of agents that are lost together are swept in batches, because an entry is applied in one turn', () => {
    const world = new World();
    const scheduler = world.subscribe('F');
    const agents = numbered<AgentId>('a', 30);
    for (const id of agents) world.addAgent(id, resources(100, 200_000));
    for (const offer of scheduler.offers()) {
      const { value } = offer.agent_id;
      const tasks = Array.from({ length: 100 }, (_, i) => taskInfo(`${value}-${i}`, value));
      acceptedAt(scheduler.accept(offer, tasks));
    }
    const member = world.group.member(1);
    const propose = member.propose.bind(member);
    let underWay = 0;
    let most = 0;
    member.propose = (command, done) => {
      if (decodeCommand(command).kind !== 'sweep') return propose(command, done);
      most = Math.max(most, ++underWay);
      propose(command, (outcome) => {
        underWay--;
        done(outcome);
      });
    };
    for (const agentId of agents) {
      member.propose(encodeCommand({ kind: 'agent-unreachable', agentId, attachment: 1 }), () => {});
    }
    world.settle();
    const states = world.stateMachine.tasks.ofFramework(scheduler.frameworkId).map(({ state }) => state);
    assert.deepEqual(states, Array(3_000).fill(TASK_STATE.UNREACHABLE));
    assert.ok(most <= 10, `slices of 100 tasks each that were under way: ${most}`);
  });

  it('nodes that end by themselves are looked through some at a time, however many are not over yet', () => {
    const world = new World();
    const session = '0000000000000001' as SessionId;
    const arrival = { password: new Uint8Array(16), timeoutMs: 3_600_000, identities: [] };
    world.commit({ kind: 'coordination-open', session, ...arrival, member: world.group.member(1).node });
    const attributes = { data: null, acl: OPEN_ACL, mode: 'ttl', ttlMs: 600_000 } as const;
    for (let from = 0; from < 20_000; from += 1_000) {
      const paths = numbered('/n', from + 1_000).slice(from);
      const ops = paths.map((path) => ({ op: 'create', path, ...attributes }) as const);
      world.commit({ kind: 'coordination-write', session, attachment: 1, multi: true, ops });
    }
    const last = { op: 'create', path: '/over', ...attributes, ttlMs: 1 } as const;
    world.commit({ kind: 'coordination-write', session, attachment: 1, multi: false, ops: [last] });
    const children = Object.getOwnPropertyDescriptor(NodeTable.prototype, 'children')!;
    let looks = 0;
    const counted = function (this: NodeTable, row: number): number {
      looks++;
      return (children.value as (row: number) => number).call(this, row);
    };
    Object.defineProperty(NodeTable.prototype, 'children', { ...children, value: counted });
    try {
      const { intervalMs } = MASTER_LIMITS.collector;
      const most = mostInOneTurn(
        world,
        () => looks,
        () => world.advance(2 * intervalMs),
      );
      assert.ok(looks > 20_000 && most < 10_000, `${most} nodes were looked at in one turn`);
    } finally {
      Object.defineProperty(NodeTable.prototype, 'children', children);
    }
    assert.equal(world.stateMachine.tree.exists('/over'), null);
    assert.notEqual(world.stateMachine.tree.exists('/n019999'), null);
  });

  it('sessions whose time is over together end some at a time: all their nodes go with them', () => {
    const world = new World();
    const sessions = Array.from({ length: 450 }, (_, i) => String(i + 1).padStart(16, '0') as SessionId);
    const arrival = { password: new Uint8Array(16), timeoutMs: 4_000, identities: [] };
    for (const session of sessions) {
      world.commit({ kind: 'coordination-open', session, ...arrival, member: world.group.member(1).node });
    }
    const member = world.group.member(1);
    const before = member.proposed.length;
    const most = mostInOneTurn(
      world,
      () => member.proposed.length,
      () => world.advance(5_000),
    );
    const kinds = member.proposed.slice(before).map((command) => decodeCommand(command).kind);
    assert.equal(kinds.filter((kind) => kind === 'coordination-expire').length, 450);
    assert.equal(world.stateMachine.coordination.size, 0);
    assert.ok(most <= 210, `${most} were proposed in one turn`);
  });

  for (const [sessions, nodes, most] of [
    [12, 1_000, 5_000],
    [3, 6_000, 6_000],
  ] as const) {
    it(`of ${sessions} sessions with ${nodes} nodes each that are over together, ${most} nodes go at a time, however slow commits are`, () => {
      const world = new World();
      const arrival = { password: new Uint8Array(16), timeoutMs: 4_000, identities: [] };
      const attributes = { data: null, acl: OPEN_ACL, mode: 'ephemeral', ttlMs: 0 } as const;
      for (const session of numbered<SessionId>('1000000000', sessions)) {
        world.commit({ kind: 'coordination-open', session, ...arrival, member: world.group.member(1).node });
        const ops = numbered(`/${session}-`, nodes).map(
          (path) => ({ op: 'create', path, ...attributes }) as const,
        );
        world.commit({ kind: 'coordination-write', session, attachment: 1, multi: true, ops });
      }
      const member = world.group.member(1);
      const before = member.proposed.length;
      world.group.holding = true;
      world.advance(4_400);
      const kinds = member.proposed.slice(before).map((command) => decodeCommand(command).kind);
      assert.equal(nodes * kinds.filter((kind) => kind === 'coordination-expire').length, most);
      world.group.release();
      world.advance(500);
      assert.equal(world.stateMachine.coordination.ephemeralCount, 0);
    });
  }

  it('lists of agents and frameworks are made in slices, and others have their turn in between', async () => {
    const world = new World();
    for (const id of numbered('a', 250)) world.addAgent(id);
    for (const name of numbered('F', 250)) world.subscribe(name, { suppressed: ['*'] });
    const listener = { replica: world.group.member(1) } as unknown as OperatorSource;
    const { listAgents, listFrameworks } = operatorHandlers(listener);
    const { methods } = operatorService;
    for (const [list, method] of [
      [listAgents, methods.listAgents],
      [listFrameworks, methods.listFrameworks],
    ] as const) {
      let turns = 0;
      const reply = list({ consistency: 'LOCAL' }, { access: FULL_ACCESS } as never);
      setImmediate(() => void turns++);
      const encoded = await reply;
      assert.equal(turns, 1, 'all of it was made in one turn');
      assert.ok(encoded instanceof EncodedMessage);
      const { items } = method.response.decode(Buffer.concat(encoded.parts));
      assert.equal(items.length, 250);
    }
  });

  it('lists that many ask for at once add a slice to a turn of the loop, not one each', async () => {
    const world = new World();
    for (const id of numbered('a', 450)) world.addAgent(id);
    const member = world.group.member(1);
    const { stateMachine } = member;
    let looks = 0;
    let most = 0;
    const look = (): typeof stateMachine => {
      if (looks++ === 0) setImmediate(() => (looks = 0));
      most = Math.max(most, looks);
      return stateMachine;
    };
    const replica = Object.create(member, { stateMachine: { get: look } }) as typeof member;
    const one = encodeAgents(replica);
    const ofOneSlice = most;
    const others = Array.from({ length: 19 }, () => encodeAgents(replica));
    // The first slice of each is made at once.
    most = 0;
    looks = 0;
    await Promise.all([one, ...others]);
    assert.ok(most <= 2 * ofOneSlice, `${most} looks at agents in one turn, ${ofOneSlice} for a slice`);
  });
});
