import assert from 'node:assert/strict';
import { utf8Decode, type MemberId, type SessionId } from '../../../../../lib/base/primitives/index.js';
import { MASTER_LIMITS } from '../../../../../lib/cluster/master/index.js';
import { SYSTEM, decodeCommand } from '../../../../../lib/consensus/state/index.js';
import { M1 } from '../../../consensus/state/support/driver.js';
import { World } from '../world.js';

const { lookMs, retryMs } = MASTER_LIMITS.serverList;

function begin(): World {
  const world = new World({ members: 3 });
  world.group.zk = '127.0.0.1:2181';
  // Members look at themselves once a second.
  world.advance(1_000 + 2 * lookMs);
  return world;
}

function config(world: World): string[] {
  const node = world.stateMachine.tree.get(SYSTEM.config);
  return node === null ? [] : utf8Decode(node.data).split('\n');
}

function writes(world: World): number {
  const all = world.group.members.flatMap(({ proposed }) => proposed);
  return all.filter((command) => decodeCommand(command).kind === 'coordination-members').length;
}

function configure(world: World, voters: string[], learners: string[], changing: boolean = false): void {
  world.group.configured = { voters: voters as MemberId[], learners: learners as MemberId[], changing };
  world.advance(2 * lookMs);
}

describe('the list of servers for clients of ZooKeeper', () => {
  it('names every member with its addresses and its role, and the zxid of its change in hexadecimal', () => {
    const world = begin();
    const { mzxid } = world.stateMachine.tree.exists(SYSTEM.config)!;
    assert.deepEqual(config(world), [
      'server.1=127.0.0.1:5070:0:participant;127.0.0.1:2181',
      'server.2=127.0.0.1:5070:0:participant;127.0.0.1:2181',
      'server.3=127.0.0.1:5070:0:participant;127.0.0.1:2181',
      `version=${mzxid.toString(16)}`,
    ]);
  });

  it('has no client addresses if the leader is told to leave them out', () => {
    const serverList = { ...MASTER_LIMITS.serverList, clientAddresses: false };
    const world = new World({ limits: { serverList } });
    world.group.zk = '127.0.0.1:2181';
    world.advance(1_000 + 2 * lookMs);
    assert.equal(config(world)[0], 'server.1=127.0.0.1:5070:0:participant');
  });

  it('lists the plain port of a master that has several, as ZooKeeper does', () => {
    for (const [zk, plain, listed] of [
      ['h:2181', 'h:2182', 'h:2182'],
      ['h:2181', '', 'h:2181'],
      [null, '', 'h:2281'],
    ] as const) {
      const world = new World({ zookeeperPorts: { plain, tls: 'h:2281' } });
      world.group.zk = zk;
      world.advance(1_000 + 2 * lookMs);
      assert.equal(config(world)[0], `server.1=127.0.0.1:5070:0:participant;${listed}`);
    }
  });

  it('has the Stat that ZooKeeper gives it: version -1, and a zxid of the last change', () => {
    const { mzxid: _, mtimeMs, dataLength, ...rest } = begin().stateMachine.tree.exists(SYSTEM.config)!;
    assert.ok(mtimeMs > 0 && dataLength > 0);
    const fixed = { czxid: 0, pzxid: 0, ctimeMs: 0, version: -1, cversion: 0, aversion: -1 };
    assert.deepEqual(rest, { ...fixed, ephemeralOwner: null, numChildren: 0 });
  });

  it('follows the members: a learner is an observer, and who left is gone', () => {
    const world = begin();
    configure(world, ['m1', 'm2'], ['m3']);
    assert.match(config(world)[2]!, /^server\.3=.*:observer;/);
    configure(world, ['m1', 'm2'], []);
    assert.equal(config(world).length, 3);
    assert.equal(writes(world), 3);
  });

  it('does not wait for a learner that never told where it is, as those of the group before a restore', () => {
    const world = begin();
    configure(world, ['m1'], ['m2', 'm7']);
    assert.deepEqual(config(world).slice(0, -1), [
      'server.1=127.0.0.1:5070:0:participant;127.0.0.1:2181',
      'server.2=127.0.0.1:5070:0:observer;127.0.0.1:2181',
    ]);
  });

  it('waits for the end of a change', () => {
    const world = begin();
    const before = config(world);
    configure(world, ['m1', 'm2'], ['m3'], true);
    assert.deepEqual(config(world), before);
  });

  it('is written once, and again by the next leader only if it is not true any more', () => {
    const world = begin();
    assert.equal(writes(world), 1);
    world.group.lose();
    world.group.elect(2);
    world.advance(4 * lookMs);
    assert.equal(writes(world), 1);
  });

  it('is written again when somebody who may write the node left there what is no text', () => {
    const world = begin();
    const before = config(world).slice(0, 3);
    const session = '0000000000000001' as SessionId;
    const password = new Uint8Array(16);
    const identities = [{ scheme: 'super', id: '' }];
    world.commit({ kind: 'coordination-open', session, password, timeoutMs: 10_000, identities, member: M1 });
    const op = { op: 'set', path: SYSTEM.config, data: Uint8Array.of(0xff), version: -1 } as const;
    world.commit({ kind: 'coordination-write', session, attachment: 1, ops: [op], multi: false });
    world.advance(2 * lookMs);
    assert.deepEqual(config(world).slice(0, 3), before);
  });

  it('ignores a former leader’s outdated update: of two updates based on the same mzxid, the first one counts', () => {
    const world = begin();
    const { mzxid } = world.stateMachine.tree.exists(SYSTEM.config)!;
    configure(world, ['m1', 'm2'], []);
    const before = config(world);
    world.commit({ kind: 'coordination-members', servers: 'server.9=x:1:1:participant', mzxid });
    assert.deepEqual(config(world), before);
  });

  it('is not tried again at once when it came to nothing', () => {
    const world = begin();
    world.group.holding = true;
    configure(world, ['m1', 'm2'], []);
    world.group.giveUp();
    world.advance(4 * lookMs);
    assert.equal(writes(world), 2);
    world.advance(retryMs);
    assert.equal(writes(world), 3);
  });

  it('is not written while no member has a ZooKeeper listener', () => {
    const world = new World({ members: 3 });
    world.advance(5_000);
    assert.equal(writes(world), 0);
    assert.equal(world.stateMachine.tree.exists(SYSTEM.root), null);
  });

  it('is a change of the node like another: who watches it hears of it', () => {
    const world = begin();
    const heard: string[] = [];
    world.group.member(1).listen({
      applied: (events) => {
        for (const event of events)
          if (event.kind === 'tree-changed') heard.push(`${event.change} ${event.path}`);
      },
    });
    configure(world, ['m1', 'm2'], []);
    assert.deepEqual(heard, ['set /zookeeper/config']);
  });
});
