import assert from 'node:assert/strict';
import { CONTAINERS, processesOn } from '../../../../bench/idle/host-processes.js';
import { IdleTepui } from '../../../../bench/idle/tepui.js';
import { createBridge } from '../../../../chaos/hosts/host.js';
import { Site, TEPUI } from '../../../../chaos/hosts/site.js';
import { tempDirectory } from '../../../support/temp-directory.js';

const OLD_VERSION = process.env['OLD_VERSION']!;
const COUNT = 4;

describe(`a cluster of ${OLD_VERSION} with checked containers, load balancers, a copy and backups`, () => {
  const directory = tempDirectory();
  const site = new Site(directory.path, new AbortController().signal, {
    program: process.env['OLD_PROGRAM']!,
  });
  const cluster = new IdleTepui('Tepui', site);
  const untilHealthy = (count: number) =>
    site.until(
      `${count} containers are healthy`,
      async () => (await cluster.healthyContainers()).length === count,
    );
  const inStore = (line: string) => site.tepui('exec', 'shop/store', '--', '/bin/sh', '-c', line);

  /** Returns the pids of a program on each host, without the children that a server has forked for a request. */
  const pidsOf = (wanted: string): number[][] =>
    site.hosts.map((host) => {
      const all = processesOn(host);
      return [...all.values()]
        .filter(({ name, parent }) => name === wanted && all.get(parent)?.name !== wanted)
        .map(({ pid }) => pid);
    });

  async function assertServed(): Promise<void> {
    for (const host of site.hosts)
      assert.equal(await host.sh(`curl -fsS http://${host.address}:8080/`), 'ok');
  }

  before(async () => {
    createBridge();
    await cluster.start(COUNT);
    await inStore('echo kept > /data/row');
  });

  after(async () => {
    await cluster.stop();
    directory.remove();
  });

  it('restarts no task while one process after the other is upgraded', async () => {
    const running = () => [CONTAINERS, 'tepui lb', 'supervisor'].map(pidsOf);
    const [before, tasks] = [running(), await cluster.healthyContainers()];
    assert.equal(before.flat(2).length, COUNT + 2 * site.hosts.length);
    site.program = TEPUI;
    for (const role of ['master', 'agent'] as const) {
      for (const host of site.hosts) {
        await host.stop(role, 'SIGTERM');
        site.startDaemon(host, role);
        await site.untilAllHostsServe();
        await assertServed();
      }
    }
    for (const { taskIds } of await site.instances('shop/web1')) {
      const enter = () => site.tepui('exec', taskIds[0]!, '--', '/bin/sh', '-c', 'echo in');
      await site.until('the agent answers', async () => (await enter().catch(String)) === 'in\n');
    }
    await untilHealthy(COUNT);
    assert.deepEqual([running(), await cluster.healthyContainers()], [before, tasks]);
  });

  it(`goes on checking a container that ${OLD_VERSION} started, and restarts it after a crash`, async () => {
    // Wait for the end of `watchFor`, during which three crashes would fail the version.
    await site.until(
      'the version has run well',
      async () => (await site.operator.services.versions('shop/web1'))[0]!.verdict === 'good',
    );
    await inStore('/bin/busybox rm /index.html');
    await untilHealthy(COUNT - 1);
    for (const [i, pids] of pidsOf(CONTAINERS).entries())
      for (const pid of pids) await site.hosts[i]!.sh(`kill -KILL ${pid}`);
    await site.until('each container has restarted in place', async () => {
      const healthy = await cluster.healthyContainers();
      return healthy.filter((one) => one.endsWith(' 1 restarts')).length === COUNT;
    });
    assert.equal(await inStore('/bin/busybox cat /data/row'), 'kept\n');
  });

  it(`deploys under the supervisors and load balancers of ${OLD_VERSION}, and then upgrades the load balancers`, async () => {
    await site.tepui('services', 'scale', 'shop/web1', String(COUNT));
    await untilHealthy(COUNT + 1);
    await site.tepui('upgrade', 'lb');
    await assertServed();
  });
});
