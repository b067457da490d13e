import assert from 'node:assert/strict';
import fs from 'node:fs';
import { SecuredCluster } from '../../unit/protocol/auth/support/secured-cluster.js';
import { buildRelease03 } from './release.js';

const RESOURCES = { cpus: 8, mem: 4096, disk: 4096 };

describe('the shutdown of an upgraded host beside masters of release 0.3.0', () => {
  let cluster: SecuredCluster;
  let events: string;

  const untilHealthy = () =>
    cluster.waitFor(
      'db runs',
      async () =>
        fs.readFileSync(events, 'utf8').endsWith('started\n') &&
        (await cluster.admin.services.get('db')).state === 'healthy',
    );

  before(async () => {
    cluster = await SecuredCluster.create(3);
    events = cluster.write('events', '');
    fs.chmodSync(events, 0o666);
    for (const id of ['m2', 'm3', 'a1']) cluster.programs.set(id, buildRelease03());
    await cluster.startMasters();
    await cluster.startAgent({}, { resources: RESOURCES });
    const command = `trap 'sleep 1; echo saved >> ${events}; exit' TERM; echo started >> ${events}; sleep 600 & wait`;
    await cluster.admin.services.apply([
      { name: 'db', command, volumes: [{ path: 'data', size: 10 }], update: { stableFor: 0.1 } },
    ]);
    await untilHealthy();
    cluster.programs.delete('a1');
  });

  after(() => cluster.stop());

  for (const [title, index] of [
    ['an old', 1],
    ['an upgraded', 0],
  ] as const)
    it(`lets the tasks save and start again, with the agent at ${title} master`, async () => {
      const config = { resources: RESOURCES, masters: [cluster.grpc[index]] };
      const logged = cluster.log('a1').length;
      await cluster.startAgent({}, config);
      await cluster.waitFor('a1 registers', async () => cluster.log('a1').includes('"registered', logged));
      for (const id of ['m1', 'a1']) cluster.signal(id, 'SIGUSR2');
      assert.equal(await cluster.processes.get('a1')!.exited, 0);
      assert.match(fs.readFileSync(events, 'utf8'), /started\nsaved\n$/);
      assert.doesNotMatch(cluster.log('a1'), /could not reach the masters|have not left the host/);
      await cluster.end('m1');
      assert.equal(await cluster.processes.get('m1')!.exited, 0);
      await cluster.restart(0);
      await cluster.startAgent({}, config);
      await untilHealthy();
    });
});
