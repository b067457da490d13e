import assert from 'node:assert/strict';
import type { SpawnOrder } from '../../../lib/agent/tasks/supervisor/port.js';
import type { LaunchOrder } from '../../../lib/agent/common/link.js';
import type { AgentOptions } from '../../../lib/agent/options.js';
import { thisPlatform } from '../../../lib/agent/common/platform/index.js';
import { executorProcess } from '../../../lib/agent/tasks/processes/names.js';
import { taskKey } from '../../../lib/agent/common/types.js';
import { SYSTEM } from '../../../lib/client/internal/index.js';
import type { mesos } from '../../../lib/protocol/wire/index.js';
import { eventually } from '../eventually.js';
import { VirtualTime } from '../virtual-time.js';
import { AgentHarness } from './agent-harness.js';
import { ExecutorClient, statusOf } from './executor-client.js';
import { launch, statesOf, type LaunchOptions } from './launches.js';

export const LIMIT_MS = 10_000;
/** Timers of at least this length, such as those of executors, fire only when the test advances `time`. */
const LONG_MS = 2000;

/** An executor that has subscribed and has its first task. */
export interface Started {
  readonly first: LaunchOrder;
  readonly order: SpawnOrder;
  readonly client: ExecutorClient;
}

/** An agent with an HTTP listener, whose executors are played by the test. */
export class ExecutorHarness extends AgentHarness {
  readonly time: VirtualTime = new VirtualTime();

  /** Starts or restarts the agent, and waits until it is registered. */
  async up(changes: Partial<AgentOptions> = {}): Promise<void> {
    await this.restart({
      http: { listen: '127.0.0.1:0' },
      release: '9.9.9',
      // The pids of the in-memory supervisor are made up.
      platform: { ...thisPlatform(), ownerOfOtherEnd: () => undefined },
      timers: {
        ...SYSTEM.timers,
        after: (ms, callback) => (ms >= LONG_MS ? this.time : SYSTEM.timers).after(ms, callback),
      },
      ...changes,
    });
    await this.registered();
  }

  async registered(): Promise<void> {
    await eventually(() => this.agent.status().registered, LIMIT_MS);
  }

  /** Launches a task on a new run of an executor. */
  launch(
    taskId: string,
    executor: Partial<mesos.ExecutorInfo> = {},
    options: LaunchOptions = {},
  ): LaunchOrder {
    const info = { executor_id: { value: 'e' }, command: { value: './executor' }, ...executor };
    return launch(this.master, taskId, { ...options, task: { executor: info, ...options.task } });
  }

  /** Launches another task on the executor process that `first` started. */
  launchBeside(first: LaunchOrder, taskId: string): LaunchOrder {
    const { executorId, revision } = first.executor!;
    return this.launch(taskId, { executor_id: { value: executorId } }, { executorRevision: revision });
  }

  orderOf({ executor }: LaunchOrder): Promise<SpawnOrder> {
    const key = taskKey(executorProcess(executor!));
    return eventually(() => this.supervisor.orders.find((order) => taskKey(order) === key), LIMIT_MS);
  }

  async subscribed(first: LaunchOrder = this.launch('t')): Promise<Started> {
    const order = await this.orderOf(first);
    const client = new ExecutorClient(order.env);
    await client.subscribe();
    await client.event('LAUNCH');
    return { first, order, client };
  }

  async running(first?: LaunchOrder): Promise<Started> {
    const started = await this.subscribed(first);
    await started.client.update(statusOf(started.first.task.taskId, 'TASK_RUNNING'));
    await this.states(started.first, ['RUNNING']);
    return started;
  }

  async states(order: LaunchOrder, expected: readonly string[]): Promise<void> {
    await eventually(() => statesOf(this.master, order).length >= expected.length, LIMIT_MS);
    assert.deepEqual(statesOf(this.master, order), expected);
  }

  /** Resolves once the agent has acted on everything that the masters sent before. */
  async settled(): Promise<void> {
    const marker = launch(this.master, `marker ${this.master.revision}`, {
      task: { container: { type: 'MESOS', hostname: 'unsupported' } },
    });
    await this.states(marker, ['ERROR']);
  }
}
