import assert from 'node:assert/strict';
import type { Browser, Locator } from 'playwright-core';
import { PHONE, Tab, launchChromium } from '../../compat/browser/support/browser.js';
import { apply } from '../../compat/browser/support/workloads.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { HistoryStores } from './support/stores.js';

/** An agent's first samples reach the store, and become visible there, within this time. */
const SAMPLES_MS = 200_000;
const HOLDS_50_MB = `exec ${process.execPath} -e 'globalThis.held = Buffer.alloc(50 << 20, 1); setInterval(() => {}, 1000)'`;

describe('the charts of history in the web UI', () => {
  let cluster: DevCluster;
  let stores: HistoryStores;
  let browser: Browser;
  let tab: Tab;

  const chart = (title: string): Locator =>
    tab.main
      .locator('.history-chart')
      .filter({ has: tab.page.getByRole('heading', { name: title, exact: true }) });
  const legendHas = (title: string, text: string | RegExp) =>
    chart(title).getByRole('listitem').filter({ hasText: text }).waitFor({ timeout: SAMPLES_MS });

  before(async () => {
    [browser, stores, cluster] = await Promise.all([
      launchChromium(),
      HistoryStores.start(1, ['metrics']),
      DevCluster.start({ masters: 1, agents: 1 }),
    ]);
    await stores.attach(cluster.operator);
    await apply(
      cluster.operator,
      { name: 'shop/cache', command: HOLDS_50_MB, instances: 2, cpus: 0.25, mem: 200 },
      { name: 'shop/idle', command: 'exec sleep 900', cpus: 0.1, mem: 32 },
    );
    tab = await Tab.open(browser, `http://${cluster.master('m1').http}`);
  });

  afterEach(() => assert.deepEqual(tab.faults, []));

  after(async () => {
    await browser.close();
    await Promise.all([cluster.stop(), stores.stop()]);
  });

  it("draws a service's use beside its reservation, as the samples arrive", async () => {
    await tab.go('services/shop%2Fcache/history?range=1h');
    await legendHas('Tasks', /^shop\/cache 2$/);
    await legendHas('CPUs', /^reserved 0\.5$/);
    await legendHas('Peak memory', /^reserved 400 MB$/);
    await legendHas('Peak memory', /^used [12]\d\d(\.\d)? MB$/);
    const boxes = () =>
      chart('Peak memory').evaluate((card) => {
        const boxOf = (selector: string) => {
          const { y, width } = card.querySelector<SVGPathElement>(selector)!.getBBox();
          return { y, width };
        };
        return { used: boxOf('g:not(.guide) path:last-child'), reserved: boxOf('.guide-0 path') };
      });
    await cluster.waitFor('a line of the use below that of the reservation', async () => {
      const { used, reserved } = await boxes();
      return used.width > 0 && used.y > reserved.y;
    });
    // The agent enforces no limits.
    assert.equal(await chart('Peak memory').getByText('limit').count(), 0);
    await chart('Peak memory').locator('.mark.deployment').first().waitFor();
    await tab.assertAccessible();
  });

  it('shows no value in any chart while the pointer is at a time without samples', async () => {
    await chart('Tasks')
      .getByRole('application')
      .hover({ position: { x: 20, y: 20 } });
    await legendHas('Peak memory', /^used –$/);
    await tab.page.mouse.move(0, 0);
    await legendHas('Peak memory', /^reserved 400 MB$/);
  });

  it("adds up a project's services, and draws each for a host, also on a phone", async () => {
    await tab.go('projects/shop/history?range=1h');
    await legendHas('Peak memory', /^reserved 432 MB$/);
    await legendHas('Peak memory by service', 'shop/idle');
    await tab.page.setViewportSize(PHONE);
    await tab.go(`agents/${(await cluster.operator.agents()).items[0]!.id}/history?range=1h`);
    await legendHas('CPUs', /^reserved 0\.6$/);
    await legendHas('Peak memory by service', 'shop/cache');
    await tab.assertAccessible();
  });
});
