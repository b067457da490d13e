import assert from 'node:assert/strict';
import { TepuiError, type FrameworkId, type SessionId } from '../../../../lib/base/primitives/index.js';
import {
  FULL_ACCESS,
  Permissions,
  schedulerPathOf,
  type Access,
} from '../../../../lib/protocol/auth/index.js';
import type { Caller } from '../../../../lib/protocol/net/index.js';
import {
  schedulerHeadCodec,
  schedulerProgressCodec,
  schedulersService,
  type api,
} from '../../../../lib/protocol/wire/index.js';
import { SchedulerRig } from './rig.js';

const JUNK = Uint8Array.of(0xff, 0xff, 0xff);

function callerOf(name: string, actions: string[], owners: string[]): Caller {
  const permissions = new Permissions([{ actions, owners }], name);
  const access: Access = {
    ...FULL_ACCESS,
    principal: { name, kind: 'token', groups: [] },
    allows: (action, target) => permissions.allows(action, target),
    allowsAll: (action) => permissions.allows(action, {}),
    check(action, target) {
      if (!permissions.allows(action, target))
        throw new TepuiError('PERMISSION_DENIED', `no ${action} for ${JSON.stringify(target)}`);
    },
  };
  return { peer: '', certificate: null, access, metadata: () => null };
}

const BLUE = callerOf('blue', ['framework'], ['blue']);
const GREEN = callerOf('green', ['framework'], ['green']);
const OPERATOR = callerOf('ops', ['framework.read', 'framework.teardown'], []);

function headOf(frameworkId: string, more: Partial<api.SchedulerHead> = {}): Uint8Array {
  return schedulerHeadCodec.encode({
    framework_id: frameworkId,
    finished: false,
    retention_ms: 0,
    removing: false,
    ...more,
  });
}

describe('a scheduler that is kept in znodes', () => {
  let rig: SchedulerRig;

  beforeEach(() => {
    rig = new SchedulerRig();
  });

  const open = (caller: Caller, name = 's') =>
    rig.awaited(rig.handlers.openScheduler({ name, czxid: 0 }, caller)) as Promise<api.OpenSchedulerReply>;
  const list = (caller: Caller, request: Partial<api.ListSchedulersRequest> = {}) =>
    rig.awaited(
      rig.handlers.listSchedulers({ name: '', framework_id: '', ...request }, caller),
    ) as Promise<api.ListSchedulersReply>;
  const remove = (caller: Caller, request: Partial<api.RemoveSchedulerRequest> = {}) =>
    rig.awaited(rig.handlers.removeScheduler({ name: 's', czxid: 0, ...request }, caller));
  const listed = async (...given: Parameters<typeof list>) =>
    (await list(...given)).items.map(({ principal, name }) => `${principal}/${name}`);
  const statusOf = (id: string) => rig.stateMachine.frameworks.get(id as FrameworkId)?.status.kind;

  /** Opens a scheduler, and subscribes its framework as its principal. */
  async function subscribed(caller: Caller): Promise<{ id: string; path: string }> {
    const { head, path } = await open(caller);
    const id = { value: head!.framework_id };
    const { principal } = caller.access;
    const stream = rig
      .master(1)
      .scheduler.connect({ send: () => true, end: () => {} }, { ...FULL_ACCESS, principal });
    const info = { id, name: 's', user: 'nobody', principal: principal.name, failover_timeout: 3600 };
    const call = { type: 'SUBSCRIBE', framework_id: id, subscribe: { framework_info: info } } as const;
    stream.request({ session: rig.openSession(), sequence: 1, acknowledgedBelow: 0, call });
    rig.settle();
    assert.equal(statusOf(id.value), 'connected');
    return { id: id.value, path };
  }

  it("keeps its framework's id for a program that opens it again, and has a znode for the program's data", async () => {
    const [first, second] = [await open(BLUE), await open(BLUE)];
    assert.deepEqual(second, first);
    assert.deepEqual(rig.stateMachine.tree.children(first.path), ['data']);
  });

  it('is listed with the counts that release 0.5.0 stored, and removed when its retention ends', async () => {
    const path = schedulerPathOf('blue', 's');
    rig.put(path, headOf('f', { finished: true, retention_ms: 30_000 }));
    rig.put(`${path}/status`, schedulerProgressCodec.encode({ succeeded: 7 } as api.SchedulerProgress));
    await rig.pass(29_000);
    const [{ state, progress }] = (await list(BLUE)).items as [api.SchedulerSummary];
    assert.deepEqual([state, progress!.succeeded], ['finished', 7]);
    await rig.pass(2_000);
    assert.ok(!rig.has(path));
  });

  it("lists a principal's schedulers only to it, and to whoever may read every framework", async () => {
    const { id } = await subscribed(BLUE);
    await open(GREEN);
    assert.deepEqual(await listed(BLUE, { framework_id: id }), ['blue/s']);
    assert.deepEqual(await listed(GREEN), ['green/s']);
    assert.deepEqual(await listed(GREEN, { name: 's' }), ['green/s']);
    assert.deepEqual(await listed(GREEN, { framework_id: id }), []);
    assert.deepEqual(await listed(OPERATOR), ['blue/s', 'green/s']);
  });

  it("removes another principal's scheduler only for a caller who may tear its framework down", async () => {
    const blue = await subscribed(BLUE);
    const { path: idle } = await open(BLUE, 'idle');
    await assert.rejects(remove(GREEN), { code: 'UNKNOWN_SCHEDULER' });
    for (const name of ['s', 'idle', 'none'])
      await assert.rejects(remove(GREEN, { name, principal: 'blue' }), {
        code: 'UNKNOWN_SCHEDULER',
        message: `no scheduler ${name} was started by blue`,
      });
    await rig.pass(1_000);
    assert.deepEqual([rig.has(blue.path), rig.has(idle), statusOf(blue.id)], [true, true, 'connected']);
    for (const name of ['s', 'idle']) await remove(OPERATOR, { name, principal: 'blue' });
    await rig.pass(1_000);
    assert.deepEqual([rig.has(blue.path), rig.has(idle), statusOf(blue.id)], [false, false, 'completed']);
  });

  it("never shows or tears down another principal's framework that a head names", async () => {
    const { id } = await subscribed(BLUE);
    const path = schedulerPathOf('green', 's');
    rig.put(path, headOf(id));
    assert.equal((await list(GREEN)).items[0]!.framework_id, '');
    await remove(GREEN);
    rig.put(schedulerPathOf('green', 'expired'), headOf(id, { finished: true, retention_ms: 1 }));
    await rig.pass(1_000);
    assert.deepEqual([await listed(OPERATOR), statusOf(id)], [['blue/s'], 'connected']);
  });

  it('takes a head with junk for no scheduler, and leaves it alone', async () => {
    const path = schedulerPathOf('blue', 's');
    for (const junk of [JUNK, headOf('', { finished: true }), new Uint8Array(100_000).fill(0x10)]) {
      rig.put(path, junk);
      await assert.rejects(open(BLUE), { code: 'NODE_EXISTS' });
      await assert.rejects(remove(BLUE), { code: 'UNKNOWN_SCHEDULER' });
      await rig.pass(100);
      assert.deepEqual([await listed(BLUE), rig.has(path)], [[], true]);
    }
  });

  it('lists and removes a scheduler with junk below its head', async () => {
    const { path } = await open(BLUE);
    for (const child of ['status', 'lock/x/y', 'tasks/0/x', `data${'/x'.repeat(30)}`])
      rig.put(`${path}/${child}`, JUNK);
    for (let i = 0; i < 600; i++) rig.put(`${path}/more/${i}`, JUNK);
    const [{ progress, replicas }] = (await list(BLUE)).items as [api.SchedulerSummary];
    assert.deepEqual([progress!.running, replicas], [0, []]);
    await remove(BLUE);
    await rig.pass(1_000);
    assert.ok(!rig.has(path));
  });

  it('lists no more than a reply can hold, whatever a principal writes into its znodes', async () => {
    for (let i = 0; i < 300; i++) {
      const path = schedulerPathOf('blue', `s${i}`);
      const waits = [{ id: 't', tasks: 1, reason: 'x'.repeat(16_000) }];
      rig.put(path, headOf('f'));
      rig.put(
        `${path}/status`,
        schedulerProgressCodec.encode({
          waiting: 1,
          running: 0,
          succeeded: 0,
          failed: 0,
          uncommitted: 0,
          expired: 0,
          waits,
        }),
      );
    }
    const reply = await list(OPERATOR);
    assert.ok(schedulersService.methods.listSchedulers.response.encode(reply).length < 4 << 20);
    assert.ok(reply.truncated && reply.items.length > 100);
  });

  it('does not let a standby replica remove its scheduler', async () => {
    const { path } = await open(BLUE);
    const owner = { session: '00000000000000a1' as SessionId, password: new Uint8Array(16) };
    const { node: member } = rig.group.member(1);
    rig.commit({ kind: 'coordination-open', ...owner, timeoutMs: 60_000, identities: [], member });
    const contend = { op: 'contend', path: `${path}/lock/_c_1-lock-`, data: JUNK, fromDepth: 1 } as const;
    const identities = [{ scheme: 'sasl', id: 'blue' }];
    const result = rig.commit({ kind: 'tree-transaction', identities, owner, ops: [contend, contend] });
    assert.ok(result.ok && result.value.kind === 'transaction');
    const [active, standby] = result.value.writes.map((write) => ({
      fence: { contender: write.path!, token: write.stat.czxid, release_on_disconnect: false },
    }));
    await assert.rejects(remove(BLUE, standby), { code: 'FENCED' });
    await remove(BLUE, active);
  });
});
