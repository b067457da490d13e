import assert from 'node:assert/strict';
import fc from 'fast-check';
import { DemandSum } from '../../../../../lib/agent/common/demand-sum.js';
import { runKey, type RunRef, type TaskToRun } from '../../../../../lib/agent/common/types.js';
import { applyChange, emptyModel, type AgentModel } from '../../../../../lib/agent/tasks/checkpoint/model.js';
import { demandOfTask } from '../../../../../lib/agent/tasks/checkpoint/run-tasks.js';
import { mesosCodecs, type mesos } from '../../../../../lib/protocol/wire/index.js';
import { shellTask } from '../../../../support/agent/master-double.js';

const RUNS = [1, 2].map((revision) => ({ frameworkId: 'F1', executorId: 'e', revision }) as RunRef);

const cpus = (value: number, more = {}): mesos.Resource => ({
  name: 'cpus',
  type: 'SCALAR',
  scalar: { value },
  ...more,
});

function taskOf(id: number): TaskToRun {
  const limits = [{}, { cpus: { value: 2.5 } }, { cpus: { value: Infinity } }][id % 3]!;
  const resources = [cpus(0.001 * (id + 1), id % 4 === 0 ? { revocable: {} } : {})];
  const info = { name: 't', task_id: { value: `t${id}` }, agent_id: { value: 'A1' }, resources, limits };
  const taskInfo = mesosCodecs.taskInfo.encode(info).toString('base64');
  return { ...shellTask(`t${id}`, 'true'), executor: { run: RUNS[id % 2]!, taskInfo } };
}

function change(model: AgentModel, kind: number, task: TaskToRun): void {
  const record = [...model.tasks.values()].find((one) => one.task.taskId === task.taskId);
  if (kind < 2) return applyChange(model, { op: 'launch', task, revision: 1 });
  if (kind === 2) return applyChange(model, { op: 'removed', ref: task });
  if (record === undefined || record.terminal) return;
  if (kind === 3) return applyChange(model, { op: 'task', record: structuredClone(record) });
  const { frameworkId, taskId } = task;
  const status = { state: kind === 4 ? 'RUNNING' : 'FINISHED', source: 'EXECUTOR', message: '' } as const;
  const update = { frameworkId, taskId, sequence: record.lastSequence + 1, uuid: '00', timestampMs: 1 };
  applyChange(model, { op: 'update', update: { ...update, ...status } });
}

const answers = (sum: DemandSum) => [
  sum.request('cpus'),
  sum.limit('cpus'),
  sum.hasLimit('cpus'),
  sum.isRevocable('cpus'),
];

describe("the sum of an executor's resources", () => {
  it('counts in thousandths, and lets a limit replace a request', () => {
    const sum = DemandSum.of([
      { resources: [cpus(0.1)] },
      { resources: [cpus(0.2)], limits: { cpus: { value: 1 } } },
    ]);
    assert.deepEqual(answers(sum), [0.3, 1.1, true, false]);
  });

  it('equals a new sum over its live tasks after any launches, ends and removals', () => {
    fc.assert(
      fc.property(fc.array(fc.tuple(fc.nat(5), fc.nat(11)), { maxLength: 80 }), (picks) => {
        const model = emptyModel();
        for (const [kind, id] of picks) {
          change(model, kind, taskOf(id));
          for (const run of RUNS) {
            const live = [...model.tasks.values()].filter(
              ({ task, terminal }) => !terminal && runKey(task.executor!.run) === runKey(run),
            );
            const kept = model.runTasks.of(run);
            assert.deepEqual(kept.live, new Set(live));
            assert.deepEqual(
              answers(kept.demand),
              answers(DemandSum.of(live.map(({ task }) => demandOfTask(task)))),
            );
          }
        }
      }),
    );
  });
});
