import assert from 'node:assert/strict';
import { launchOf } from '../../../../lib/agent/tasks/launch-of.js';
import type { LaunchOrder } from '../../../../lib/agent/common/link.js';
import { taskProcess } from '../../../../lib/agent/tasks/processes/names.js';
import type { ProcessOutcome } from '../../../../lib/agent/tasks/supervisor/port.js';
import { restartWaitMs } from '../../../../lib/agent/tasks/restarts.js';
import { ORCHESTRATOR_ID, type FrameworkId } from '../../../../lib/base/primitives/index.js';
import { emptyLaunch, withTaskLaunch, type RestartPolicy } from '../../../../lib/protocol/wire/index.js';
import { AgentHarness } from '../../../support/agent/agent-harness.js';
import { launch } from '../../../support/agent/launches.js';
import { ADMIN } from '../../../support/agent/work.js';
import { eventually } from '../../../support/eventually.js';
import { thisPlatform } from '../../../../lib/agent/common/platform/index.js';

const LIMIT_MS = 10_000;
const POLICY = { delayMs: 1000, factor: 2, maxDelayMs: 5000, mayFinish: false, stateful: false };

describe('a restart policy', () => {
  it("counts only on the orchestrator's tasks", () => {
    const policyOf = (frameworkId: FrameworkId): unknown =>
      launchOf({
        kind: 'launch',
        frameworkId,
        task: withTaskLaunch(
          { name: 'n', task_id: { value: 't' }, agent_id: { value: 'a' } },
          {
            ...emptyLaunch(),
            restart: { delay_ms: 1000, factor: 2, max_delay_ms: 5000, may_finish: false, stateful: false },
          },
        ),
        revision: 1,
        frameworkUser: '',
        framework: null,
        reportStarting: false,
        volumes: [],
        executorVolumes: [],
        role: '',
        group: '',
        executorRevision: 0,
      }).task.restartPolicy;
    assert.deepEqual([policyOf(ORCHESTRATOR_ID), policyOf('F1' as FrameworkId)], [POLICY, undefined]);
  });

  it('makes up for the first failure at once, and then waits longer each time', () => {
    const waits = [1, 2, 3, 4, 5, 5000].map((failures) => restartWaitMs(POLICY, failures));
    assert.deepEqual(waits, [0, 1000, 2000, 4000, 5000, 5000]);
  });
});

describe('an agent with a task of a service', () => {
  let rig: AgentHarness;
  beforeEach(async () => {
    rig = new AgentHarness();
    await rig.agent.start();
    await eventually(() => rig.agent.status().registered, LIMIT_MS);
  });
  afterEach(() => rig.close());

  async function running(id: string, restart: Partial<RestartPolicy> = {}): Promise<LaunchOrder> {
    const launched = launch(rig.master, id, { restart });
    await eventually(() => rig.master.lastOf(launched.task), LIMIT_MS);
    return launched;
  }

  const startsOf = ({ task }: LaunchOrder): number =>
    rig.supervisor.orders.filter(({ taskId }) => taskId === taskProcess(task).taskId).length;
  const started = (launched: LaunchOrder, count: number): Promise<boolean> =>
    eventually(() => startsOf(launched) === count, LIMIT_MS);
  const crash = (atMs: number): ProcessOutcome => ({
    kind: 'exited',
    exit: { exitCode: 1, atMs },
    killed: false,
  });

  it('lets the task end when its process has used up its restarts', async () => {
    const launched = await running('t', { maxRestarts: 1 });
    rig.supervisor.end(taskProcess(launched.task), crash(Date.now()));
    await started(launched, 2);
    rig.supervisor.end(taskProcess(launched.task), crash(Date.now() + 1));
    await eventually(() => rig.master.hasEnded(launched.task), LIMIT_MS);
    const { state, restarts } = rig.master.lastOf(launched.task)!;
    assert.deepEqual([state, restarts?.count, startsOf(launched)], ['FAILED', 1, 2]);
  });

  it('counts an end once, though the supervisor tells each new connection of it', async () => {
    const launched = await running('t');
    rig.supervisor.end(taskProcess(launched.task), crash(Date.now()));
    rig.supervisor.disconnect();
    rig.supervisor.reconnect();
    await started(launched, 2);
    await eventually(() => rig.master.lastOf(launched.task)?.restarts?.down === false, LIMIT_MS);
    assert.equal(rig.master.lastOf(launched.task)!.restarts!.count, 1);
  });

  it('forgets the failures of a process that ran for a minute', async () => {
    const launched = await running('t', { delayMs: 3_600_000 });
    rig.supervisor.end(taskProcess(launched.task), crash(Date.now()));
    await started(launched, 2);
    rig.supervisor.end(taskProcess(launched.task), crash(Date.now() + 61_000));
    await started(launched, 3);
  });

  it('ends the task after a reboot, and for a limit that a new process would exceed too', async () => {
    const limitation = { reason: 'CONTAINER_LIMITATION_DISK', message: 'full' } as const;
    const outcomes: ProcessOutcome[] = [
      { kind: 'lost', reason: 'rebooted' },
      { kind: 'exited', exit: { signal: 'SIGKILL', atMs: 1 }, killed: true, limitation },
    ];
    for (const [i, outcome] of outcomes.entries()) {
      const launched = await running(`t${i}`);
      rig.supervisor.end(taskProcess(launched.task), outcome);
      await eventually(() => rig.master.hasEnded(launched.task), LIMIT_MS);
      assert.deepEqual([rig.master.lastOf(launched.task)!.state, startsOf(launched)], ['FAILED', 1]);
    }
  });

  it("does not take the exit of a server at its host's shutdown for finished work", async () => {
    const success: ProcessOutcome = {
      kind: 'exited',
      exit: { exitCode: 0, atMs: Date.now() },
      killed: false,
    };
    const states = [];
    for (const bootId of [thisPlatform().bootId, 'next boot']) {
      const { task } = await running(`t${states.length}`, { mayFinish: true });
      await rig.agent.stop('leave-tasks');
      rig.supervisor.end(taskProcess(task), success);
      await rig.restart({ platform: { ...thisPlatform(), bootId } });
      await eventually(() => rig.master.hasEnded(task), LIMIT_MS);
      states.push(rig.master.lastOf(task)!.state);
    }
    assert.deepEqual(states, ['FINISHED', 'FAILED']);
  });

  it("does not take the exit of a scheduler's task before a reboot for a success, since its files may be cut", async () => {
    const exit = { exitCode: 0, atMs: Date.now() };
    const states = [];
    for (const bootId of [thisPlatform().bootId, 'next boot']) {
      const { task } = launch(rig.master, `t${states.length}`, {
        launch: { work: { inputs: {}, outputs: [], team: '' } },
        authorized: { ...ADMIN, scheduled: true },
      });
      await eventually(() => rig.master.statesOf(task).includes('RUNNING'), LIMIT_MS);
      await rig.agent.stop('leave-tasks');
      rig.supervisor.end(taskProcess(task), { kind: 'exited', exit, killed: false });
      await rig.restart({ platform: { ...thisPlatform(), bootId } });
      await eventually(() => rig.master.hasEnded(task), LIMIT_MS);
      states.push(rig.master.lastOf(task)!.state);
    }
    assert.deepEqual(states, ['FINISHED', 'FAILED']);
  });

  it('asks the masters first about a stateful instance that was down for long without an agent', async () => {
    const kept = await running('kept', { stateful: true });
    const replaced = await running('replaced', { stateful: true });
    const stateless = await running('stateless');
    await rig.agent.stop('leave-tasks');
    for (const { task } of [kept, replaced, stateless])
      rig.supervisor.end(taskProcess(task), crash(Date.now() - 61_000));
    rig.master.answer = () => undefined;
    const before = rig.master.connections.length;
    await rig.restart({ timing: { confirmationMs: 0 } });
    await started(stateless, 2);
    assert.deepEqual([startsOf(kept), startsOf(replaced)], [1, 1]);
    await eventually(() => rig.master.connections.length > before, LIMIT_MS);
    rig.master.connection!.deliver(rig.master.registered({ unknownTasks: [replaced.task] }));
    await started(kept, 2);
    await eventually(() => rig.agent.status().tasks === 2, LIMIT_MS);
    assert.equal(startsOf(replaced), 1);
  });
});
