import assert from 'node:assert/strict';
import { TIMEOUT_MS, SecuredCluster } from '../../unit/protocol/auth/support/secured-cluster.js';
import { TASK_USER } from '../../unit/protocol/auth/support/team.js';
import { eventually } from '../../support/eventually.js';
import { buildRelease03 } from './release.js';

const TASK = {
  role: 'a',
  cpus: 0.01,
  mem: 32,
  command: 'exec sleep 600',
  drainDelay: 0,
  update: { stableFor: 0.1 },
};
/** The default has other ports at each start. */
const AGENT = { resources: { cpus: 8, mem: 4096, disk: 4096 } };
const VOLUME = { path: 'data', size: 10, backup: { dump: 'id' } };
const OF_ADMIN = { ...TASK, name: 'of-admin', volumes: [VOLUME] };
const OF_TEAM = { ...OF_ADMIN, name: 'of-team', user: TASK_USER };
const WITH_DEADLINE = { ...OF_TEAM, volumes: [{ ...VOLUME, backup: { dump: 'id', dumpTimeout: 60 } }] };

// Each test goes on with the cluster as the one before it left it.
describe('the specs that release 0.3.0 stored', () => {
  let cluster: SecuredCluster;
  let token: string;
  let stored: Awaited<ReturnType<typeof healthyServices>>;

  function healthyServices(): Promise<{ author: string | undefined; ids: string[] }[]> {
    const read = async ({ name }: { name: string }) => {
      const { state, restrictedAuthor, instances } = await cluster.admin.services.get(name);
      assert.equal(state, 'healthy');
      return { author: restrictedAuthor, ids: instances.map(({ id }) => id) };
    };
    return eventually(() => Promise.all([OF_ADMIN, OF_TEAM].map(read)), TIMEOUT_MS);
  }

  const teamAt = (master: number) => cluster.operator(token, { addresses: [cluster.grpc[master]!] });

  async function upgradeMaster(index: number): Promise<void> {
    cluster.programs.delete(`m${index + 1}`);
    await cluster.restart(index);
  }

  before(async () => {
    cluster = await SecuredCluster.create(3);
    for (const id of ['m1', 'm2', 'm3', 'a1']) cluster.programs.set(id, buildRelease03());
    await cluster.startMasters();
    await cluster.startAgent({}, AGENT);
    await cluster.put({
      name: 'team',
      rules: [{ actions: ['service.*', 'task.launch'], roles: ['a'], users: [TASK_USER] }],
    });
    token = await cluster.token('ann', ['team']);
    await cluster.admin.services.apply([OF_ADMIN]);
    await teamAt(0).services.apply([OF_TEAM]);
    stored = await healthyServices();
    assert.deepEqual(
      stored.map(({ author }) => author),
      [undefined, 'ann'],
    );
  });
  after(() => cluster.stop());

  it('keep their instances and authors among mixed masters, which refuse `dumpTimeout`', async () => {
    await upgradeMaster(0);
    await teamAt(0).services.apply([OF_TEAM]);
    await assert.rejects(teamAt(0).services.apply([WITH_DEADLINE]), /dumpTimeout.*command level 15/);
    assert.equal((await teamAt(2).services.get(OF_TEAM.name)).restrictedAuthor, 'ann');
    assert.deepEqual(await healthyServices(), stored);
  });

  it('keep them through the rest of the upgrade, and when a dump gets a deadline', async () => {
    for (const index of [1, 2]) await upgradeMaster(index);
    cluster.programs.delete('a1');
    // `stop` would also end the task supervisor.
    cluster.signal('a1', 'SIGTERM');
    await cluster.processes.get('a1')!.whenEnded;
    cluster.processes.delete('a1');
    await cluster.startAgent({}, AGENT);
    const team = teamAt(0);
    await eventually(() => team.services.apply([WITH_DEADLINE]), TIMEOUT_MS);
    // Its start shows that the upgraded agent has reported its tasks.
    await cluster.admin.services.apply([{ ...TASK, name: 'later' }]);
    await eventually(async () => (await cluster.admin.services.get('later')).state === 'healthy', TIMEOUT_MS);
    assert.deepEqual(await healthyServices(), stored);
  });

  it('start new instances with the rights that they had', async () => {
    for (const { name } of [OF_ADMIN, OF_TEAM]) await cluster.admin.services.restart(name);
    const areNew = async () => (await healthyServices()).every(({ ids }, i) => ids[0] !== stored[i]!.ids[0]);
    await eventually(areNew, TIMEOUT_MS);
    assert.deepEqual(
      (await healthyServices()).map(({ author }) => author),
      [undefined, 'ann'],
    );
  });
});
