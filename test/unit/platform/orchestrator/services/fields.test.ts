import assert from 'node:assert/strict';
import {
  ServiceRecords,
  type ServiceStatusRecord,
} from '../../../../../lib/platform/orchestrator/services/records.js';
import { refusalsOf } from '../../../../../lib/platform/orchestrator/services/view.js';
import type { ServiceInput } from '../../../../../lib/workloads/spec/index.js';
import { ModelCluster } from '../support/model-cluster.js';

const name = 'web';

function applied(more: Partial<ServiceInput>): ModelCluster {
  const cluster = new ModelCluster(1, 1);
  cluster.apply({ name, command: 'serve', ports: ['http'], health: '/', ...more });
  return cluster;
}

function changeStatus(cluster: ModelCluster, change: (status: ServiceStatusRecord) => object): void {
  const records = new ServiceRecords(cluster.truth, name);
  cluster.call(() => [{ key: records.statusKey, value: change(records.status()!) }]);
}

describe("a deployment's deadline", () => {
  const COUNTS = '0 of 1 instances are ready';
  for (const [title, changes, isRenewed] of [
    ['goes on whatever its message says', { message: '' }, false],
    [
      'goes on from a record of 5dbb4db2 that waited for instances',
      { awaitsInstances: undefined, message: COUNTS },
      false,
    ],
    [
      'starts anew from a record of 5dbb4db2 that waited for none',
      { awaitsInstances: undefined, message: '' },
      true,
    ],
  ] as const)
    it(title, async () => {
      const cluster = applied({ env: { FAULT: 'sick' }, update: { deadline: 100 } });
      await cluster.run(60_000);
      changeStatus(cluster, (status) => ({ ...status, deployment: { ...status.deployment, ...changes } }));
      await cluster.run(60_000);
      assert.equal(cluster.service(name).deployment?.state, isRenewed ? 'running' : 'failed');
    });
});

describe("the exit status of a service's last failure", () => {
  const message = 'Command exited with status 7';

  async function failed(facts: Parameters<ModelCluster['update']>[1]): Promise<ModelCluster> {
    const cluster = applied({});
    await cluster.healthy(name);
    cluster.update(cluster.live()[0]!, facts);
    await cluster.until(() => cluster.service(name).last_failure !== undefined);
    return cluster;
  }

  const ended = { state: 'TASK_FAILED', terminal: true, message, exit: { code: 3 } } as const;
  for (const [title, facts, expected] of [
    ['is that of its task', { ...ended, reason: 'REASON_COMMAND_EXECUTOR_FAILED' }, 3],
    ['is that of a restart in place', { restarts: { count: 1, down: true, message, exitStatus: 0 } }, 0],
    [
      'is absent after a kill at a limit',
      { ...ended, reason: 'REASON_CONTAINER_LIMITATION_DISK' },
      undefined,
    ],
  ] as const)
    it(title, async () => {
      assert.equal((await failed(facts)).service(name).last_failure!.exit_status, expected);
    });

  it('is read from the message in a record of 5dbb4db2', async () => {
    const cluster = await failed(ended);
    changeStatus(cluster, (status) => ({
      ...status,
      lastFailure: { ...status.lastFailure, exitStatus: undefined },
    }));
    assert.equal(cluster.service(name).last_failure!.exit_status, 7);
  });
});

describe("an agent's refusal", () => {
  async function kinds(cluster: ModelCluster): Promise<string[][]> {
    const refusals = () => refusalsOf(cluster.truth, `service/${name}`).refusals;
    await cluster.until(() => refusals().length > 0);
    return refusals().map(({ kind, resource }) => [kind, resource]);
  }

  for (const [more, kind, resource] of [
    [{ instances: 2, mem: 5000 }, 'resource', 'mem'],
    [{ ports: [{ name: 'http', hostPort: 80 }] }, 'resource', 'ports'],
    [{ constraints: ['rack IS moon'] }, 'constraint', ''],
    [{ instances: 2, constraints: ['hostname UNIQUE'] }, 'constraint', ''],
  ] as [Partial<ServiceInput>, string, string][])
    it(`of ${JSON.stringify(more)} has the kind ${kind}`, async () => {
      assert.deepEqual(await kinds(applied(more)), [[kind, resource]]);
    });

  it('is not taken for one of quota because its fault has that word', async () => {
    const cluster = applied({});
    cluster.changeAgent('a0', { fault: 'disk quota exceeded' });
    assert.deepEqual(await kinds(cluster), [['closed', '']]);
  });
});

describe('a retry that a leader of 5dbb4db2 has left behind', () => {
  it('does not make a service whose instances are all ready look like a crash loop', async () => {
    const cluster = applied({});
    await cluster.healthy(name);
    const records = new ServiceRecords(cluster.truth, name);
    const { hash } = records.desired()!;
    const value = { id: 'web.1', hash, place: null, streak: 5, lastUpMs: 0, sinceMs: 0, delayMs: 0 };
    cluster.call(() => [{ key: records.keyOf('retry', value.id), value }]);
    assert.equal(cluster.service(name).state, 'healthy');
  });
});
