import assert from 'node:assert/strict';
import {
  TepuiError,
  type AgentId,
  type SessionId,
  type TaskId,
} from '../../../../../lib/base/primitives/index.js';
import { encodeOperations } from '../../../../../lib/client/tree/operations.js';
import type { TransactionOperation } from '../../../../../lib/client/index.js';
import type { ZnodeCaller } from '../../../../../lib/cluster/coordination/index.js';
import { TASK_STATE } from '../../../../../lib/consensus/state/index.js';
import { znodeCallerOf } from '../../../../../lib/interfaces/api/grpc/znodes/caller.js';
import { FULL_ACCESS } from '../../../../../lib/protocol/auth/index.js';
import {
  znodesService,
  type SchedulerReply,
  type api,
  type mesos,
} from '../../../../../lib/protocol/wire/index.js';
import {
  FakeScheduler,
  World,
  acceptCall,
  acceptedAt,
  keepAlive,
  refusalCode,
  taskInfo,
  type Conditions,
} from '../world.js';

const A1 = 'a1' as AgentId;
const LOCK = '/contender';
const KILL: mesos.Call = { type: 'KILL', kill: { task_id: { value: 't1' } } };
const ANYONE = znodeCallerOf(
  { peer: '127.0.0.1:1', certificate: null, access: FULL_ACCESS, metadata: () => null },
  undefined,
);

function carrying(...operations: TransactionOperation[]): Conditions {
  // The round trip fills in the defaults.
  const { request } = znodesService.methods.transact;
  const bytes = request.encode({ transaction: { operations: encodeOperations(operations) } } as never);
  return { transaction: request.decode(bytes).transaction };
}

const RECORD = carrying({ op: 'create', path: '/record' });

describe("the fence and the transaction of a scheduler's call", () => {
  let world: World;
  let fence: api.Fence;

  beforeEach(() => {
    world = new World({ members: 3 });
    world.addAgent(A1);
    keepAlive(world, [A1]);
    const { revision } = world.commit({ kind: 'tree-create', path: LOCK, data: new Uint8Array(0) });
    fence = { contender: LOCK, token: revision, release_on_disconnect: true };
  });

  const exists = (path: string): boolean => world.stateMachine.tree.exists(path) !== null;
  const taskOf = ({ frameworkId }: FakeScheduler) =>
    world.stateMachine.tasks.get(frameworkId, 't1' as TaskId);
  const depose = () => world.commit({ kind: 'tree-delete', path: LOCK, expectedVersion: -1 });

  function subscribe(caller: ZnodeCaller = ANYONE): FakeScheduler {
    const scheduler = new FakeScheduler(world, 2, caller);
    scheduler.subscribe('f', { fence });
    world.advance(1_000);
    return scheduler;
  }

  function launch(scheduler: FakeScheduler, conditions: Conditions = {}): SchedulerReply | null {
    return scheduler.ask(acceptCall([scheduler.offers().at(-1)!], [taskInfo('t1', A1)], 0), conditions);
  }

  it('are refused on Connect, and change nothing', () => {
    const fenced = world.subscribe('f', { fence });
    assert.equal(refusalCode(fenced.answer(1)), 'INVALID_ARGUMENT');
    assert.deepEqual(world.stateMachine.frameworks.list(), []);
    const plain = world.subscribe('f');
    world.advance(1_000);
    assert.equal(refusalCode(launch(plain, RECORD)), 'INVALID_ARGUMENT');
    assert.deepEqual([taskOf(plain), exists('/record')], [null, false]);
  });

  it('may put a znode, but not delete a subtree', () => {
    const scheduler = subscribe();
    const carryingOne = (operation: api.Operation): Conditions => ({
      transaction: { operations: [operation], znode_session: '' },
    });
    assert.equal(
      refusalCode(launch(scheduler, carryingOne({ path: LOCK, delete_all: {} }))),
      'INVALID_ARGUMENT',
    );
    acceptedAt(launch(scheduler, carryingOne({ path: '/a/b', put: { data: new Uint8Array(1) } })));
    assert(exists('/a/b'));
  });

  it('are refused on Call', () => {
    const scheduler = subscribe();
    acceptedAt(launch(scheduler));
    const call = { ...KILL, framework_id: { value: scheduler.frameworkId } };
    const codes: string[] = [];
    for (const conditions of [{ fence }, RECORD]) {
      const request = { session: scheduler.session as SessionId, sequence: 9, acknowledgedBelow: 0, call };
      world
        .master(2)
        .scheduler.call({ ...request, ...conditions }, (reply) => codes.push(refusalCode(reply)));
      world.settle();
    }
    assert.deepEqual(codes, ['INVALID_ARGUMENT', 'INVALID_ARGUMENT']);
    assert.deepEqual([taskOf(scheduler)!.kill, exists('/record')], [null, false]);
  });

  it('are refused on the calls that do not take them', () => {
    const scheduler = subscribe();
    const [offer] = scheduler.offers();
    const offerIds = { offer_ids: [offer!.id] };
    for (const [call, conditions] of [
      [KILL, { fence }],
      [{ type: 'SUPPRESS' }, RECORD],
      [{ type: 'DECLINE', decline: offerIds }, RECORD],
      [{ type: 'ACCEPT', accept: offerIds }, RECORD],
    ] as const)
      assert.equal(refusalCode(scheduler.ask(call, conditions)), 'INVALID_ARGUMENT', call.type);
    assert.equal(exists('/record'), false);
    acceptedAt(launch(scheduler, RECORD));
  });

  it('launch nothing if an operation is refused, name that operation, and use up the offer', () => {
    const scheduler = subscribe();
    const call = acceptCall(scheduler.offers(), [taskInfo('t1', A1)], 0);
    const reply = scheduler.ask(
      call,
      carrying({ op: 'create', path: '/record' }, { op: 'delete', path: '/no' }),
    );
    assert.equal(refusalCode(reply), 'NO_NODE');
    assert.equal(reply?.kind === 'refused' && reply.failedOperation, 1);
    assert.equal(refusalCode(scheduler.ask(call, RECORD)), 'INVALID_OFFER');
    assert.deepEqual([taskOf(scheduler), exists('/record')], [null, false]);
    world.advance(6_000);
    const index = acceptedAt(launch(scheduler, RECORD));
    assert.equal(taskOf(scheduler)!.launchedRevision, index);
    assert.equal(world.stateMachine.tree.exists('/record')!.czxid, index);
  });

  it('refuse the KILL of a task that has ended, which a KILL without a transaction accepts', () => {
    const scheduler = subscribe();
    acceptedAt(launch(scheduler));
    world.report(scheduler.frameworkId, 't1', 1, TASK_STATE.FINISHED);
    assert.equal(refusalCode(scheduler.ask(KILL, RECORD)), 'TASK_ENDED');
    assert.equal(exists('/record'), false);
    acceptedAt(scheduler.ask(KILL));
  });

  it('refuse the calls of a deposed scheduler, also those that are not logged', () => {
    const scheduler = subscribe();
    const [offer] = scheduler.offers();
    depose();
    assert.equal(refusalCode(scheduler.decline(offer!)), 'LOCK_LOST');
    assert.equal(refusalCode(launch(scheduler, RECORD)), 'LOCK_LOST');
    for (const call of [{ type: 'SUPPRESS' }, { type: 'TEARDOWN' }] as const)
      assert.equal(refusalCode(scheduler.ask(call)), 'LOCK_LOST');
    assert.equal(refusalCode(subscribe().answer(1)), 'LOCK_LOST');
    assert.deepEqual([taskOf(scheduler), exists('/record')], [null, false]);
  });

  it("need the caller's rights in the tree", () => {
    const reader: ZnodeCaller = {
      ...ANYONE,
      refusal: (action) =>
        action === 'tree.read' ? null : new TepuiError('PERMISSION_DENIED', 'it only reads'),
    };
    assert.equal(refusalCode(subscribe(reader).answer(1)), 'PERMISSION_DENIED');
    fence = { ...fence, release_on_disconnect: false };
    assert.equal(refusalCode(launch(subscribe(reader), RECORD)), 'PERMISSION_DENIED');
  });

  describe('after the scheduler has disconnected', () => {
    function remainsAfterDisconnect(meanwhile: (scheduler: FakeScheduler) => void = () => {}): boolean {
      const scheduler = subscribe();
      scheduler.disconnect();
      world.advance(100);
      meanwhile(scheduler);
      world.advance(400);
      return exists(LOCK);
    }

    it('its contender is deleted', () => {
      assert.equal(remainsAfterDisconnect(), false);
    });

    it('its contender stays if it subscribes again at once, at another master', () => {
      const resubscribe = ({ frameworkId: id }: FakeScheduler): void =>
        new FakeScheduler(world, 3, ANYONE).subscribe('f', { id, fence });
      assert.equal(remainsAfterDisconnect(resubscribe), true);
    });

    it('its contender stays unless it has asked for the release', () => {
      fence = { ...fence, release_on_disconnect: false };
      assert.equal(remainsAfterDisconnect(), true);
    });

    it('a newer znode at the path of its contender stays', () => {
      const replace = (): void => {
        depose();
        world.commit({ kind: 'tree-create', path: LOCK, data: new Uint8Array(0) });
      };
      assert.equal(remainsAfterDisconnect(replace), true);
    });
  });
});
