import assert from 'node:assert/strict';
import type { AgentId } from '../../../../lib/base/primitives/index.js';
import { TASK_STATE } from '../../../../lib/consensus/state/index.js';
import { acknowledgementFindings } from '../../../../lib/platform/observe/doctor/acknowledgements.js';
import { HttpScheduler } from '../../cluster/master/http-scheduler.js';
import { World, keepAlive, resources, taskInfo } from '../../cluster/master/world.js';

const A1 = 'a1' as AgentId;

/** A framework whose task t1 has ended two minutes after its launch, while t2 runs on. */
function frameworkWithEndedTask() {
  const world = new World({ members: 3 });
  world.addAgent(A1, resources(4, 4096), 3);
  keepAlive(world, [A1], 3);
  const scheduler = new HttpScheduler(world, 2, { failover_timeout: 3600 });
  scheduler.launch([taskInfo('t1', A1), taskInfo('t2', A1)]);
  world.advance(120_000);
  world.report(scheduler.id, 't1', 1, TASK_STATE.FINISHED);
  const findings = () => acknowledgementFindings(world.stateMachine, world.group.time.wallMs());
  return { world, scheduler, findings };
}

describe("a framework that does not acknowledge a task's end", () => {
  it('is a finding of the doctor from a minute after the end, until it acknowledges', () => {
    const { world, scheduler, findings } = frameworkWithEndedTask();
    assert.deepEqual(findings(), []);
    world.advance(61_000);
    assert.deepEqual(
      findings().map(({ code, subject }) => [code, subject]),
      [['unacknowledged-updates', scheduler.id]],
    );
    assert.match(findings()[0]!.evidence[0]!, /^it has not acknowledged the end of 1 task,/);
    scheduler.acknowledgeLast();
    world.advance(1000);
    assert.deepEqual(findings(), []);
  });

  it('is no finding while it is disconnected', () => {
    const { world, scheduler, findings } = frameworkWithEndedTask();
    scheduler.stream.closed();
    world.advance(61_000);
    assert.deepEqual(findings(), []);
  });
});
