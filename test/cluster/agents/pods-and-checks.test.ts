// Tags: slow
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { parseResources, toMesos } from '../../../lib/base/resources/index.js';
import type { mesos } from '../../../lib/protocol/wire/index.js';
import { eventually } from '../../support/eventually.js';
import { OperatedCluster, TIMEOUT_MS } from '../../support/operated-cluster.js';

const AGENT = { resources: { cpus: 4, mem: 1024 } };
const OFTEN = { delay_seconds: 0, interval_seconds: 0.1, timeout_seconds: 60 };
const isPlentiful = (one: mesos.Resource): boolean => one.name === 'cpus' && one.scalar!.value > 2;

function resources(text: string): mesos.Resource[] {
  return toMesos(parseResources(text)).map((one) => ({ ...one, allocation_info: { role: 'db' } }));
}

function member(id: string, value: string, size = 'cpus:0.1;mem:32'): Omit<mesos.TaskInfo, 'agent_id'> {
  const source = { type: 'SANDBOX_PATH', sandbox_path: { type: 'PARENT', path: 'common' } } as const;
  return {
    name: id,
    task_id: { value: id },
    resources: resources(size),
    command: { value },
    container: { type: 'MESOS', volumes: [{ container_path: 'shared', mode: 'RW', source }] },
  };
}

describe('pods and checks', function () {
  this.timeout(300_000);
  let cluster: OperatedCluster;

  const flag = (name: string): string => path.join(cluster.dir, name);
  const until = (file: string): string => `until test -e ${file}; do sleep 0.05; done`;
  const heard = (id: string, holds: (status: mesos.TaskStatus) => boolean): Promise<mesos.TaskStatus> =>
    eventually(
      () => cluster.updates.find((one) => one.task_id.value === id && holds(one)),
      TIMEOUT_MS,
      `${id}: ${String(holds)}`,
    );
  const stateOf = async (id: string, state: mesos.TaskState): Promise<void> => {
    const status = await cluster.update(id, state);
    assert.equal(status.state, state, status.message);
  };
  const group = (executorId: string, ...members: Omit<mesos.TaskInfo, 'agent_id'>[]): Promise<void> =>
    cluster.accept(isPlentiful, ({ agent_id }) => ({
      type: 'LAUNCH_GROUP',
      launch_group: {
        executor: {
          type: 'DEFAULT',
          executor_id: { value: executorId },
          resources: resources('cpus:0.1;mem:32'),
        },
        task_group: { tasks: members.map((one) => ({ ...one, agent_id })) },
      },
    }));
  const run = (
    id: string,
    value: string,
    more: Partial<mesos.TaskInfo>,
    state: mesos.TaskState = 'TASK_RUNNING',
  ): Promise<mesos.TaskStatus> =>
    cluster.run(
      id,
      isPlentiful,
      () => ({ resources: resources('cpus:0.1'), command: { value }, ...more }),
      state,
    );

  before(async () => {
    cluster = await OperatedCluster.start();
    await cluster.restartAgent(AGENT);
  });

  after(() => cluster.stop());

  it('runs a pod whose tasks share a volume and fail together, also after a restart of the agent', async () => {
    const reader = `${until('shared/note')}; touch ${flag('read')}; ${until(flag('fail'))}; exit 3`;
    await group(
      'pod',
      member('writer', 'touch shared/note; sleep 600'),
      member('reader', reader),
      member('init', 'true'),
    );
    await stateOf('init', 'TASK_FINISHED');
    await eventually(() => fs.existsSync(flag('read')), TIMEOUT_MS);
    await group('pod', member('other-group', `test -e shared/note && ${until(flag('done'))}`));
    await stateOf('other-group', 'TASK_RUNNING');

    await cluster.restartAgent(AGENT);
    fs.writeFileSync(flag('fail'), '');
    await stateOf('reader', 'TASK_FAILED');
    await stateOf('writer', 'TASK_KILLED');
    assert.equal((await cluster.update('writer', 'TASK_KILLED')).executor_id?.value, 'pod');

    fs.writeFileSync(flag('done'), '');
    await stateOf('other-group', 'TASK_FINISHED');
    const used = async (): Promise<number> =>
      (await cluster.read('GET_AGENTS')).get_agents.agents![0]!.allocated_resources?.length ?? 0;
    await eventually(async () => (await used()) === 0, TIMEOUT_MS, 'the executor gives its resources back');
  });

  it('launches no task of a group that does not fit', async () => {
    await group('large', member('small', 'true'), member('huge', 'true', 'cpus:100'));
    for (const id of ['small', 'huge']) {
      const { state, reason } = await cluster.update(id, 'TASK_ERROR');
      assert.deepEqual([state, reason], ['TASK_ERROR', 'REASON_TASK_GROUP_INVALID']);
    }
  });

  it('kills a task after consecutive failures of its health check, which runs in its sandbox', async () => {
    const command = { value: `test -e ready && test ! -e ${flag('sick')}` };
    await run('patient', 'touch ready; sleep 600', {
      health_check: {
        type: 'COMMAND',
        command,
        ...OFTEN,
        grace_period_seconds: 600,
        consecutive_failures: 2,
      },
    });
    await heard('patient', ({ healthy }) => healthy === true);
    fs.writeFileSync(flag('sick'), '');
    const { state, healthy, message } = await cluster.update('patient', 'TASK_KILLED');
    assert.deepEqual([state, healthy], ['TASK_KILLED', false]);
    assert.match(message ?? '', /health check failed \(2 in a row\): its command exited with status 1/);
  });

  it('reports the results of HTTP and TCP checks', async () => {
    const port = Number(cluster.announcement.masters[0]!.http!.split(':').at(-1));
    const running = await run('checked', 'sleep 600', {
      check: { type: 'HTTP', http: { port, path: '/no-such-page' }, ...OFTEN },
      health_check: { type: 'TCP', tcp: { port }, ...OFTEN },
    });
    assert.deepEqual(running.check_status, { type: 'HTTP', http: {} });
    await heard('checked', (one) => one.healthy === true && one.check_status?.http?.status_code === 404);
  });

  it('refuses a check without a port', async () => {
    const { state, message } = await run(
      'portless',
      'true',
      { health_check: { type: 'HTTP' } },
      'TASK_ERROR',
    );
    assert.deepEqual([state, message], ['TASK_ERROR', 'health_check.http.port must be from 1 to 65535']);
  });
});
