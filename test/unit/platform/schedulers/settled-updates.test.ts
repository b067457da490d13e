import assert from 'node:assert/strict';
import type { TaskId } from '../../../../lib/base/primitives/index.js';
import { TASK_STATE } from '../../../../lib/consensus/state/index.js';
import { settledUpdates } from '../../../../lib/platform/schedulers/engine/attempts.js';
import {
  A1,
  Driver,
  F1,
  agent,
  framework,
  launch,
  task,
  update,
  uuid,
} from '../../consensus/state/support/driver.js';
import { SAMPLES } from '../../consensus/state/support/samples.js';

const taskId = 't' as TaskId;

describe('the updates of a running attempt that a scheduler acknowledges', () => {
  let driver: Driver;
  const settled = () => settledUpdates(driver.stateMachine, driver.stateMachine.tasks.get(F1, taskId)!);

  beforeEach(() => {
    driver = new Driver();
    driver.done({ ...SAMPLES['member-info'], commandLevel: 8 });
    for (const command of [agent(), framework(), launch([task('t', 1)])]) driver.done(command);
    driver.done(update('t', 1, TASK_STATE.STARTING));
    driver.done(update('t', 2, TASK_STATE.RUNNING));
  });

  it("are all of its agent's", () => {
    assert.deepEqual(
      settled().map(({ sequence }) => sequence),
      [1, 2],
    );
  });

  it('leave the result, if an agent returns with it while the acknowledgements are on their way', () => {
    driver.done({ kind: 'agent-unreachable', agentId: A1, attachment: 1 });
    driver.done({ kind: 'sweep', sweep: 'agent-unreachable', id: A1, limit: 9, seed: uuid(9) });
    const onTheirWay = settled().map((one) => one.uuid.slice());
    driver.done({ ...agent(A1, 2), kind: 'agent-reregister' });
    driver.done(update('t', 3, TASK_STATE.FINISHED, { attachment: 2 }));
    for (const one of onTheirWay)
      driver.done({ kind: 'task-acknowledge', frameworkId: F1, taskId, uuid: one });
    const left = driver.stateMachine.tasks.updates(F1, taskId).map(({ state }) => state);
    assert.deepEqual(left, [TASK_STATE.FINISHED]);
  });
});
