import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import type { Browser } from 'playwright-core';
import { routesService } from '../../../lib/protocol/wire/index.js';
import { PHONE, Tab, launchChromium } from '../../compat/browser/support/browser.js';
import { apply } from '../../compat/browser/support/workloads.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import { HistoryStores } from './support/stores.js';

const NIGHT_MS = 300_000;
const SMALL = { cpus: 0.1, mem: 32, drainDelay: 0, restart: { delay: 0.1 }, update: { watchFor: 0 } };
const WEB = { ...SMALL, name: 'shop/web', command: 'exec sleep 9999', constraints: ['name IS a1'] };

describe('the web UI on the morning after', () => {
  let cluster: DevCluster;
  let stores: HistoryStores;
  let browser: Browser;
  let tab: Tab;

  const until = (condition: () => Promise<boolean>) =>
    eventually(condition, NIGHT_MS, condition.toString(), 1000);
  const service = (name: string) => cluster.operator.services.get(name);
  const allHealthy = () =>
    until(async () =>
      (await Promise.all(['shop/web', 'shop/worker'].map(service))).every(({ state }) => state === 'healthy'),
    );
  const followIncident = async (headline: string): Promise<void> => {
    await tab.go('');
    await tab.follow(headline);
  };
  const logHas = (text: string) => tab.main.getByRole('log').getByText(text).first().waitFor();

  before(async () => {
    [browser, stores, cluster] = await Promise.all([
      launchChromium(),
      HistoryStores.start(),
      DevCluster.start({ masters: 1, agents: 2, secure: true, limits: true }),
    ]);
    await stores.attach(cluster.operator);
    const order = path.join(cluster.dir, 'order');
    const worker = `until rm ${order} 2>/dev/null; do sleep 1; done; echo reading the whole export; head -c 200M /dev/zero | tail`;
    await apply(
      cluster.operator,
      WEB,
      { ...WEB, name: 'shop/worker', command: worker },
      {
        kind: 'job',
        name: 'mail/send',
        cpus: 0.1,
        mem: 32,
        command: 'echo the last words',
        constraints: ['name IS a2'],
      },
    );
    await allHealthy();
    await until(async () => (await stores.logs[0]!.query('"the last words"')).length > 0);
    cluster.signal('a2', 'SIGKILL');
    fs.writeFileSync(order, '');
    await apply(cluster.operator, { ...WEB, command: 'echo DATABASE_URL is not set >&2; exit 1' });
    await until(
      async () => (await service('shop/web')).version === 3 && (await service('shop/worker')).restarts > 0,
    );
    await until(async () =>
      (await cluster.operator.agents()).items.some(({ state }) => state === 'unreachable'),
    );
    await allHealthy();
    tab = await Tab.open(browser, `https://${cluster.master('m1').http}`, { ignoreHTTPSErrors: true });
    await tab.signIn(cluster.announcement.token!);
  });

  afterEach(() => assert.deepEqual(tab.faults, []));

  after(async () => {
    await browser.close();
    await Promise.all([cluster.stop(), stores.stop()]);
  });

  it('lists each incident once', async () => {
    const incidents = tab.main.getByRole('list', { name: 'Incidents' }).getByRole('link');
    await incidents.first().waitFor();
    assert.deepEqual((await incidents.allInnerTexts()).sort(), [
      'Host a2 became unreachable',
      'shop/web was rolled back',
      'shop/worker ran out of memory',
    ]);
  });

  it('leads to the limit and the last line of a task that ran out of memory', async () => {
    await followIncident('shop/worker ran out of memory');
    await logHas('reading the whole export');
    await tab.shows('Memory limit exceeded', 'limit 32 MB');
    await tab.main
      .getByRole('application', { name: 'Peak memory' })
      .locator('.mark.restart')
      .first()
      .waitFor();
    await tab.assertAccessible();
  });

  it('leads to the error of a deployment that was rolled back', async () => {
    await followIncident('shop/web was rolled back');
    await logHas('DATABASE_URL is not set');
    await tab.main.locator('.mark.deployment').first().waitFor();
  });

  it('leads to the last lines of a dead host, also on a phone', async () => {
    await tab.page.setViewportSize(PHONE);
    await tab.page.emulateMedia({ colorScheme: 'dark' });
    await followIncident('Host a2 became unreachable');
    await logHas('the last words');
    await tab.main.locator('.mark.failover').first().waitFor();
    await tab.assertAccessible();
  });

  it('opens a young history at an hour, and marks maintenance but no election on a project', async () => {
    await apply(cluster.operator, {
      ...WEB,
      name: 'shop/site',
      ready: { command: 'true' },
      ports: [{ name: 'http', lb: {} }],
    });
    await cluster.operator.invoke(routesService.methods.setMaintenance, { service: 'shop/site', on: true });
    await tab.go('projects/shop/history');
    await tab.page.waitForURL(/range=1h/);
    await tab.main.locator('.mark.operation').first().waitFor();
    assert.equal(await tab.main.locator('.mark.failover').count(), 0);
  });

  it("merges the earlier lines of a service's streams by time", async () => {
    const command = 'echo step1; sleep 3; echo step2 >&2; sleep 3; echo step3; exec sleep 9999';
    await apply(cluster.operator, { ...WEB, name: 'steps', command });
    await until(async () => (await stores.logs[0]!.query('source:=task step3')).length > 0);
    await tab.go('services/steps/logs');
    await logHas('step2');
    assert.deepEqual((await tab.main.getByRole('log').innerText()).match(/step\d/g), [
      'step1',
      'step2',
      'step3',
    ]);
  });

  it('gives each subject a colour of its own in all charts', async () => {
    await tab.go('history?range=1h');
    await tab.shows('CPUs by host');
    const pairs: string[][] = [];
    for (const item of await tab.main.locator('.history-chart .legend li').all())
      pairs.push([(await item.innerText()).split(' ')[0]!, (await item.getAttribute('class'))!]);
    const subjects = new Set(pairs.map(([name]) => name)).size;
    assert.ok(subjects >= 3);
    assert.equal(new Set(pairs.map(String)).size, subjects);
    assert.equal(new Set(pairs.map(([, colour]) => colour)).size, subjects);
  });

  it('says that the store of metrics is down, and still shows the logs', async () => {
    await stores.metrics[0]!.kill();
    await tab.go('projects/shop/history?range=30d');
    await tab.shows(stores.metrics[0]!.client.host);
    await logHas('DATABASE_URL is not set');
  });

  it('does not call a span empty while no log store answers', async () => {
    for (const store of stores.logs) await store.kill();
    await tab.go('projects/shop/history?range=30d&q=absent');
    await tab.shows('The search is incomplete, so there may be lines in this span.');
  });
});
