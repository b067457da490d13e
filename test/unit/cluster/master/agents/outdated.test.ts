import assert from 'node:assert/strict';
import { AGENT_SERVICE_LIMITS } from '../../../../../lib/cluster/master/agents/index.js';
import { agentFault } from '../../../../../lib/cluster/master/health/index.js';
import { TASK_STATE } from '../../../../../lib/consensus/state/index.js';
import { hostReport, type RegisterAgent } from '../../../../../lib/protocol/wire/index.js';
import { AgentWorld, report } from './agent-world.js';

const OLD = { protocol: 5, release: '0.5.0' };
const REASON = /release 0\.5\.0.*upgrade it to 0\.6\.0 first/;

describe('an agent that is older than the previous release', () => {
  it('is refused with the release to go through, and gets no id', () => {
    const world = new AgentWorld();
    const { refusal, messages } = world.join(OLD);
    assert.deepEqual([refusal?.code, messages, world.stateMachine.agents.size], ['UNSUPPORTED', [], 0]);
    assert.match(refusal!.message, REASON);
  });

  it('is logged once, and has to wait for each further refusal', () => {
    const world = new AgentWorld();
    world.join(OLD);
    const again = world.join(OLD);
    world.advance(29_000);
    // It leaves a master that is silent for 3 s, or for 12 s after a heartbeat.
    assert.deepEqual([again.code, again.of('heartbeat').length >= 7], ['open', true]);
    world.advance(3_000);
    assert.match(again.refusal!.message, REASON);
    assert.equal(world.agentWarnings.length, 1);
  });

  it('is refused at once each time if it cannot be asked to wait', () => {
    const world = new AgentWorld();
    const first = { protocol: 0, release: '' };
    world.join(first);
    assert.match(world.join(first).refusal!.message, /release 0\.1\.0/);
  });

  it('is shown with the reason, gets no offers, and keeps its tasks until it is upgraded', () => {
    const world = new AgentWorld();
    // The state still has this connection, as after a restart of its master.
    const before = world.join();
    const agentId = before.id;
    const { frameworkId } = world.launch(agentId, 't');
    before.update(frameworkId, 't', 1, TASK_STATE.RUNNING);
    world.settle();
    const same: Partial<RegisterAgent> = { agentId, tasks: [report(frameworkId, 't', 1)] };
    let old = world.join({ ...same, ...OLD });
    for (let ms = 0; ms < 6 * AGENT_SERVICE_LIMITS.agentTimeoutMs; ms += 1000) {
      if (old.code !== 'open') old = world.join({ ...same, ...OLD });
      world.advance(1000);
    }
    assert.deepEqual(
      [world.status(agentId), world.task(frameworkId, 't').state],
      ['disconnected', TASK_STATE.RUNNING],
    );
    assert.match(agentFault(world.stateMachine, agentId)!.message, REASON);

    old.close();
    const upgraded = world.join(same);
    const healthy = hostReport.encode(hostReport.decode(new Uint8Array()));
    upgraded.send({ kind: 'heartbeat', sentAtMs: 0, report: healthy });
    world.settle();
    assert.deepEqual(
      [upgraded.of('registered')[0]!.unknownTasks, agentFault(world.stateMachine, agentId)],
      [[], null],
    );
  });
});
