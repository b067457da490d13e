// Tags: slow
import assert from 'node:assert/strict';
import { authService } from '../../../../lib/protocol/wire/index.js';
import { eventually } from '../../../support/eventually.js';
import { MesosSubscription } from '../../../support/mesos-client.js';
import { TIMEOUT_MS, SecuredCluster } from './support/secured-cluster.js';
import { TASK_USER, TeamFramework } from './support/team.js';

describe('a running cluster without auth', () => {
  let cluster: SecuredCluster;
  let scheduler: TeamFramework;

  before(async () => {
    cluster = await SecuredCluster.create(3);
    await cluster.startMasters({ auth: null });
    await cluster.startAgent();
  });

  after(async () => {
    await scheduler.framework.close();
    await cluster.stop();
  });

  async function roll(mode: string): Promise<void> {
    for (const i of [0, 1, 2]) {
      await cluster.restart(i, { auth: { mode } });
      await scheduler.run(`${mode}-${i}`);
    }
  }

  function overHttp(more: { readonly authorization?: string }): Promise<MesosSubscription> {
    const info = {
      id: { value: 'http' },
      name: 'http',
      user: TASK_USER,
      role: 'web',
      failover_timeout: 3600,
    };
    return MesosSubscription.open({
      address: cluster.http[0]!,
      ca: cluster.ca.cert.toString(),
      info,
      onEvent: () => {},
      ...more,
    });
  }

  it('turns it on one master at a time, through the mode that only logs, and loses no task', async () => {
    const anonymous = cluster.operator(undefined);
    await assert.rejects(cluster.token('early', ['admin']), { code: 'UNSUPPORTED' });
    scheduler = new TeamFramework({ ...cluster.connection(undefined), name: 'web', roles: ['web'] });
    const id = await scheduler.framework.start();
    await scheduler.run('before');
    (await overHttp({})).close();

    await roll('log');
    assert.equal((await anonymous.tasks()).items.length, 4);
    assert.equal((await cluster.request('/tasks', { token: 'wrong' })).status, 200);
    await eventually(
      () => /"action":"task.read","route":"GET \/tasks".*"msg":"would refuse"/.test(cluster.log('m1')),
      TIMEOUT_MS,
    );
    assert.match(
      (await cluster.admin.status(TIMEOUT_MS)).warnings.map(({ text }) => text).join(),
      /would have refused \d+/,
    );
    await assert.rejects(
      anonymous.invoke(authService.methods.createToken, { principal: 'x', policies: ['admin'] }),
      { code: 'UNAUTHENTICATED' },
    );

    const token = await cluster.token('web', ['framework']);
    await scheduler.framework.close();
    scheduler = new TeamFramework({ ...cluster.connection(token), id, name: 'web', roles: ['web'] });
    await scheduler.framework.start();
    (await overHttp({ authorization: `Bearer ${token}` })).close();

    await roll('enforce');
    await assert.rejects(anonymous.tasks(), { code: 'UNAUTHENTICATED' });
    (await overHttp({ authorization: `Bearer ${token}` })).close();
    assert.deepEqual(
      (await cluster.operator(token).tasks()).items.map(({ state }) => state),
      Array(7).fill('TASK_RUNNING'),
    );
  });
});
