import assert from 'node:assert/strict';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { TepuiError, type TaskId } from '../../../../../lib/base/primitives/index.js';
import {
  DEFAULT_UIDS,
  FULL_ACCESS,
  Permissions,
  type Access,
} from '../../../../../lib/protocol/auth/index.js';
import {
  findAuthorizedLaunch,
  type SchedulerReply,
  type mesos,
} from '../../../../../lib/protocol/wire/index.js';
import { FakeScheduler, World, refusalCode, resources, taskInfo } from '../world.js';

function accessOf(name: string): Access {
  const permissions = new Permissions([{ actions: ['framework'] }], name);
  return {
    ...FULL_ACCESS,
    principal: { name, kind: 'token', groups: [] },
    allows: (action, target) => permissions.allows(action, target),
    allowsAll: (action) => permissions.allows(action, {}),
    uidOwnerIn: (role) => permissions.uidOwnerIn(role),
    check(action, target) {
      if (!permissions.allows(action, target)) throw new TepuiError('PERMISSION_DENIED', action);
    },
  };
}

describe("a framework's launch", () => {
  let world: World;

  function subscribe(access: Access = accessOf('ann')): FakeScheduler {
    world = new World();
    world.addAgent('a1', resources(4, 4096));
    const scheduler = new FakeScheduler(world, 1, undefined, access);
    scheduler.subscribe('f');
    return scheduler;
  }

  /** The first launch of an owner is answered in a later turn, once its uid is committed. */
  async function launch(scheduler: FakeScheduler, task: mesos.TaskInfo): Promise<SchedulerReply> {
    const before = scheduler.replies.length;
    scheduler.accept(scheduler.offers().at(-1)!, [task], 0);
    for (;;) {
      const answer = scheduler.replies
        .slice(before)
        .find(({ kind }) => kind === 'accepted' || kind === 'refused');
      if (answer !== undefined) return answer;
      await nextTurn();
      world.settle();
    }
  }

  it("as nobody records its principal's uid, and as an account of the host is refused", async () => {
    const scheduler = subscribe();
    const asTepui = { ...taskInfo('x', 'a1'), command: { value: 'id', user: 'tepui' } };
    assert.equal(refusalCode(await launch(scheduler, asTepui)), 'PERMISSION_DENIED');
    assert.equal((await launch(scheduler, taskInfo('t', 'a1'))).kind, 'accepted');
    const { uid, uidOwner } = findAuthorizedLaunch(
      world.stateMachine.tasks.get(scheduler.frameworkId, 't' as TaskId)!.spec,
    )!;
    assert.equal(uidOwner, 'principal:ann');
    assert.ok(uid! >= DEFAULT_UIDS.first);
  });

  it("by an admin as nobody gets the admins' uid, unless it joins an executor that runs as the host's nobody", async () => {
    let isEnforced = false;
    const scheduler = subscribe({
      ...FULL_ACCESS,
      uidOwnerIn: () => (isEnforced ? 'principal:a' : undefined),
    });
    const ownerOf = async (id: string, executorId?: string): Promise<string | undefined> => {
      const { command, ...custom } = taskInfo(id, 'a1');
      const executor = { executor_id: { value: executorId ?? '' }, command: command! };
      const task = executorId === undefined ? taskInfo(id, 'a1') : { ...custom, executor };
      assert.equal((await launch(scheduler, task)).kind, 'accepted');
      world.advance(2000);
      return findAuthorizedLaunch(world.stateMachine.tasks.get(scheduler.frameworkId, id as TaskId)!.spec)!
        .uidOwner;
    };
    assert.equal(await ownerOf('first', 'old'), undefined);
    isEnforced = true;
    assert.equal(await ownerOf('joins', 'old'), undefined);
    assert.equal(await ownerOf('plain'), 'cluster:admins');
    assert.equal(await ownerOf('custom', 'new'), 'cluster:admins');
  });
});
