import assert from 'node:assert/strict';
import { once } from 'node:events';
import tls from 'node:tls';
import { selfSignedPeer } from '../../../../lib/cluster/pki/index.js';
import { InstalledPackage } from './packages.js';
import { GangSite } from './site.js';

describe('the package dask', () => {
  const site = GangSite.forSuite();
  const dask = new InstalledPackage(site, 'dask');
  let attempts: number[];

  it('finishes a computation that used both agents', async () => {
    attempts = await site.attemptsToLeave();
    await dask.install();
    await dask.computes(['host1', 'host2']);
  });

  it("gives each worker its task's CPUs and memory", async () => {
    const listed = await site.cli('catalog run dask workers');
    assert.equal(listed.match(/^tls:\S+ +1 +896M +dask_worker\.\w+$/gm)?.length, 3, listed);
  });

  it("listens only on the agent's address, at the ports of its tasks", async () => {
    const { open, given } = await dask.listeners('scheduler');
    assert.deepEqual(open.toSorted(), given.toSorted());
  });

  it('refuses a client without its certificate, and serves no dashboard', async () => {
    const others = [{}, await selfSignedPeer(Date.now())];
    for (const { ip, ports } of [...(await dask.instances('scheduler')), ...(await dask.instances('worker'))])
      for (const { name, port } of ports) {
        if (name === 'ready') {
          for (const page of ['status', 'metrics', 'info/main/logs.html', 'json/identity.json'])
            assert.equal((await fetch(`http://${ip}:${port}/${page}`)).status, 404, page);
          continue;
        }
        // Dask greets a client that it accepts.
        for (const credentials of others) {
          const socket = tls.connect({ host: ip, port, rejectUnauthorized: false, ...credentials });
          const closed = once(socket, 'close').then(() => Promise.reject(new Error('closed')));
          await assert.rejects(Promise.race([once(socket, 'data'), closed]), name);
        }
      }
  });

  it('computes again after its scheduler is killed', async () => {
    await dask.rejoinAfter(async () => site.killTask((await dask.instances('scheduler'))[0]!.id));
    await dask.computes();
  });

  it('computes again after its scheduler has moved to another address', async () => {
    await dask.rejoinAfter(() => site.cli('services restart dask/scheduler'));
    await dask.computes();
  });

  it('has tried to reach no address outside the cluster', async () => {
    assert.deepEqual(await site.attemptsToLeave(), attempts);
  });

  it('leaves no process or secret when it is uninstalled', () => dask.leavesNothing());
});
