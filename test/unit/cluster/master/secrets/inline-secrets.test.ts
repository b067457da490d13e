import assert from 'node:assert/strict';
import { taskMessage } from '../../../../../lib/cluster/master/operator/index.js';
import { TASK_STATE, type TaskView } from '../../../../../lib/consensus/state/index.js';
import { mesosCodecs, withHiddenCommandValues, type mesos } from '../../../../../lib/protocol/wire/index.js';

function containerWith(text: string): mesos.ContainerInfo {
  const inline: mesos.Secret = { type: 'VALUE', value: { data: Buffer.from(text) } };
  const stored: mesos.Secret = { type: 'REFERENCE', reference: { name: 'stored' } };
  return {
    type: 'MESOS',
    mesos: { image: { type: 'DOCKER', docker: { name: 'private/app', config: inline } } },
    volumes: [
      { container_path: 'key', mode: 'RO', source: { type: 'SECRET', secret: inline } },
      { container_path: 'stored', mode: 'RO', source: { type: 'SECRET', secret: stored } },
      { container_path: '/data', mode: 'RW', host_path: 'data' },
    ],
  };
}

function encoded(container: mesos.ContainerInfo | undefined): string {
  const executor = { executor_id: { value: 'e' }, ...(container && { container }) };
  return Buffer.from(mesosCodecs.executorInfo.encode(executor)).toString('latin1');
}

describe("a secret that a framework gives by value, as a file or a registry's login,", () => {
  const container = containerWith('hunter2');

  it("is hidden in a task's message", () => {
    const ids = { name: 't', task_id: { value: 't' }, agent_id: { value: 'a' } };
    const spec = mesosCodecs.taskInfo.encode({ ...ids, container });
    const task = { name: 't', taskId: 't', frameworkId: 'f', agentId: 'a', role: '*', executorId: null };
    const view = { ...task, spec, resources: [], state: TASK_STATE.STAGING } as unknown as TaskView;
    assert.equal(encoded(taskMessage(view).container), encoded(containerWith('(hidden)')));
  });

  it("is hidden with an executor's variables", () => {
    for (const command of [{}, { command: { value: 'true' } }]) {
      const shown = withHiddenCommandValues({ executor_id: { value: 'e' }, container, ...command });
      assert.equal(encoded(shown.container), encoded(containerWith('(hidden)')));
    }
  });
});
