import assert from 'node:assert/strict';
import path from 'node:path';
import type { Browser } from 'playwright-core';
import { Tree } from '../../../lib/client/index.js';
import { diagnosticsService } from '../../../lib/protocol/wire/index.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { isAlive } from '../../support/processes.js';
import { Tab, launchChromium } from './support/browser.js';
import { apply } from './support/workloads.js';

describe('the web UI about masters', () => {
  let cluster: DevCluster;
  let browser: Browser;
  let tab: Tab;
  /** The master that serves the page, a follower at first. */
  let home: string;
  let other: string;

  before(async () => {
    browser = await launchChromium();
    cluster = await DevCluster.start({ agents: 1 });
    const { masters, leader } = cluster.announcement;
    [home, other] = masters.map(({ id }) => id).filter((id) => id !== leader) as [string, string];
    await apply(cluster.operator, { name: 'shop/web', command: 'sleep 900' });
    tab = await Tab.open(browser, `http://${cluster.master(home).http}`);
  });

  afterEach(() => assert.deepEqual(tab.faults, []));

  after(async () => {
    await browser.close();
    await cluster.stop();
  });

  const leader = async () => (await cluster.operator.status()).leader;
  const restart = (id: string) =>
    cluster.spawn('master', id, ['--config', path.join(cluster.dataDir(id), 'config.yaml')]);
  /** The events about a master, other than elections, as another master lists them. */
  const eventsOf = async (id: string, asked: string): Promise<string[]> => {
    const operator = cluster.connect({ addresses: [cluster.master(asked).grpc] });
    const { events } = await operator.invoke(diagnosticsService.methods.timeline, {});
    return events.flatMap((one) => (one.id === id && one.event !== 'leader' ? one.event : []));
  };

  it('names the leader on the overview', async () => {
    await tab.shows('shop', `All masters are serving · ${await leader()} leads`, 'No failure is on record.');
  });

  it('says in Events what kind of thing each name is', async () => {
    await tab.go('events');
    await tab.shows('Registered agent a1', 'Created service shop/web', /Leader master m\d/);
  });

  it('finds a project by the name of its service, and a task by its phase', async () => {
    await tab.go('tasks?q=running+web');
    await tab.shows('shop/web');
    await tab.go('projects?q=nothing');
    await tab.shows('Nothing matches');
    await tab.go('projects?q=web');
    await tab.shows('shop');
  });

  it('says that a lock is released, and shows it again when it is taken', async () => {
    const tree = new Tree(cluster.connection);
    const take = async (): Promise<void> => {
      await tree.create('/nightly', Buffer.alloc(0));
      await tree.create('/nightly/holder', Buffer.from('worker-1'));
    };
    try {
      await take();
      await tab.go('znodes/nightly/holder');
      await tab.shows('worker-1');
      await tree.delete('/nightly/holder');
      await tree.delete('/nightly');
      await tab.shows('it has been released');
      assert.doesNotMatch(await tab.main.innerText(), /NO_NODE/);
      await take();
      await tab.shows('worker-1');
    } finally {
      await tree.close();
    }
  });

  it("moves the leadership from a follower's page, to another follower and to that master itself", async () => {
    await tab.go('masters');
    for (const id of [other, home]) {
      const card = tab.main.locator('.tiles .card', { has: tab.page.getByRole('heading', { name: id }) });
      await card.getByRole('button', { name: 'Make leader' }).click();
      await tab.confirm('Make leader');
      await tab.shows(`${id} is the leader.`);
      assert.equal(await leader(), id);
    }
    assert.equal(await tab.masterInUse(), home);
  });

  it('moves the leadership for a command that reaches only a follower, and passes on why it cannot', async () => {
    const transfer = (...to: string[]) =>
      cluster.runCli(['members', 'transfer', ...to, '--json', '--masters', cluster.master(other).grpc]);
    const refused = await transfer('m9');
    assert.match(refused.stdout + refused.stderr, /m9/);
    assert.notEqual(refused.code, 0);
    const moved = await transfer();
    assert.equal(moved.code, 0, moved.stderr);
    assert.notEqual(await leader(), home);
    assert.equal((JSON.parse(moved.stdout) as { leader: string }).leader, await leader());
  });

  it('records a master that is stopped on request, but not as an incident', async () => {
    const pid = cluster.signal(other, 'SIGTERM');
    await tab.go('events');
    await tab.shows(`Stopped master ${other}`);
    await cluster.waitFor('its exit', async () => !isAlive(pid));
    restart(other);
    await tab.shows(`Returned master ${other}`);
    assert.deepEqual(await eventsOf(other, home), ['stopped', 'returned']);
    await tab.go('');
    await tab.shows('All masters are serving', 'No failure is on record.');
  });

  it('has an event and an incident for a killed master, and drops the banner when it is back', async () => {
    cluster.signal(home, 'SIGKILL');
    await tab.go('events');
    const banner = `Master ${home} stopped serving.`;
    await tab.shows(banner, `Unreachable master ${home}`);
    await tab.go('');
    await tab.shows(`Master ${home} became unreachable`, banner);
    await tab.assertAccessible();
    restart(home);
    await tab.main.getByText(banner).waitFor({ state: 'hidden' });
    await tab.shows(`Returned master ${home}`, `Master ${home} became unreachable`);
    // The restarted master learns of its outage from both others, and lists it once.
    await cluster.waitFor('its outage', async () => (await eventsOf(home, home)).includes('unreachable'));
    assert.deepEqual(
      (await eventsOf(home, home)).filter((event) => event !== 'returned'),
      ['unreachable'],
    );
  });
});
