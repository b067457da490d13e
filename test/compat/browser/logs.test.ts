import assert from 'node:assert/strict';
import { appendFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { Browser } from 'playwright-core';
import { Scheduler } from '../../../lib/client/index.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { PHONE, Tab, launchChromium } from './support/browser.js';
import { Launcher, apply } from './support/workloads.js';

const SMALL = { cpus: 0.1, mem: 32 };

describe('finding the cause of a failure in the web UI', () => {
  let cluster: DevCluster;
  let browser: Browser;
  let tab: Tab;

  const log = () => tab.main.getByRole('log');
  const logHas = (text: string | RegExp) => log().getByText(text).first().waitFor();
  const logLines = async () =>
    (await log().locator('pre').allTextContents()).join('').split('\n').slice(0, -1);
  const serviceIs = (name: string, state: string) =>
    cluster.waitFor(state, async () => (await cluster.operator.services.get(name)).state === state);

  before(async () => {
    [browser, cluster] = await Promise.all([launchChromium(), DevCluster.start({ masters: 1, agents: 1 })]);
    tab = await Tab.open(browser, `http://${cluster.master('m1').http}`);
  });

  afterEach(() => assert.deepEqual(tab.faults, []));

  after(async () => {
    await browser?.close();
    await cluster?.stop();
  });

  it('shows the last attempt of a service that keeps crashing, and links to the service from the doctor', async () => {
    const count = path.join(cluster.dir, 'attempts');
    const command = `echo >> ${count}; echo "attempt $(wc -l < ${count})"; echo no database >&2; exit 3`;
    // The third failure is followed by ten minutes without an instance.
    const restart = { delay: 0.1, factor: 78, maxDelay: 600 };
    await apply(cluster.operator, { ...SMALL, name: 'shop/crash', command, restart });
    await cluster.waitFor('a long delay', async () => {
      const { restarts, instances } = await cluster.operator.services.get('shop/crash');
      return restarts >= 3 && instances.length === 0;
    });
    await tab.go('services/shop%2Fcrash/logs');
    await tab.shows('| attempt 3', '! no database', 'No instance is running.');
    await tab.assertAccessible();
    await tab.go('services/shop%2Fcrash');
    await tab.follow('Show its output');
    await tab.shows('attempt 3', 'no database', 'The task has ended.');
    await tab.go('');
    await tab.main
      .locator('.findings')
      .getByRole('link', { name: /shop\/crash/ })
      .first()
      .click();
    await tab.page.waitForURL(/#\/services\/shop%2Fcrash$/);
  });

  it('shows the last output of a stopped service', async () => {
    await apply(cluster.operator, { ...SMALL, name: 'calm', command: 'printf "at work"; exec sleep 900' });
    await serviceIs('calm', 'healthy');
    await cluster.runCli(['services', 'stop', 'calm']);
    await cluster.waitFor(
      'no instance',
      async () => (await cluster.operator.services.get('calm')).instances.length === 0,
    );
    await tab.go('services/calm/logs');
    await tab.shows('| at work', 'No instance is running.');
  });

  it('leads from a failed job to both of its streams, also on a phone', async () => {
    const command = 'echo exporting; echo disk full >&2; exit 1';
    await apply(cluster.operator, { ...SMALL, kind: 'job', name: 'export', command, retries: 0 });
    const wide = tab.page.viewportSize()!;
    await tab.page.setViewportSize(PHONE);
    for (const route of ['jobs/export', 'jobs/export/runs/1']) {
      await tab.go(route);
      await tab.main.getByRole('row', { name: /Failed/ }).waitFor();
      await tab.assertAccessible();
      await tab.follow('Logs');
      await tab.shows('The task has ended.');
      assert.deepEqual((await logLines()).sort(), ['disk full', 'exporting']);
    }
    await tab.button('stderr').click();
    await logHas(/^disk full\n$/);
    await tab.page.setViewportSize(wide);
  });

  it('says that a log leaves lines out, and loads them for the filter', async () => {
    const lines = [
      'the zebra comes first',
      ...Array.from({ length: 2999 }, (_, i) => `line ${i} ${'.'.repeat(60)}`),
    ];
    const file = path.join(cluster.dir, 'long');
    writeFileSync(file, `${lines.join('\n')}\n`);
    await apply(cluster.operator, { ...SMALL, name: 'long', command: `cat ${file}; exec sleep 900` });
    await serviceIs('long', 'healthy');
    await tab.go('services/long/logs');
    await logHas('line 2998');
    const { id } = (await cluster.operator.services.get('long')).instances[0]!;
    for (const route of [`tasks/tepui-orchestrator/${id}/logs`, 'services/long/logs']) {
      await tab.go(route);
      await tab.shows('Earlier lines are left out. The log and its filter cover 1,000 lines.');
      await tab.main.getByLabel('Filter lines').fill('zebra');
      await logHas('None of the loaded lines matches.');
      await tab.assertAccessible();
      await tab.button('Load earlier lines').click();
      await logHas('the zebra comes first');
      assert.equal(await tab.main.getByText('Earlier lines are left out').count(), 0);
      await tab.main.getByLabel('Filter lines').fill('');
      await logHas('line 2998');
      assert.deepEqual(
        (await logLines()).map((line) => line.replace(/^\S+ \| /, '')),
        lines,
      );
    }
  });

  it('shows a log of exactly the loaded length as whole, and a progress bar as one line', async () => {
    const file = path.join(cluster.dir, 'progress');
    writeFileSync(file, `${'line\n'.repeat(999)}10%`);
    await apply(cluster.operator, { ...SMALL, name: 'bar', command: `exec tail -n +1 -f ${file}` });
    await serviceIs('bar', 'healthy');
    await tab.go('services/bar/logs');
    await logHas('10%');
    appendFileSync(file, '\r20%');
    await logHas('20%');
    appendFileSync(file, '\rdone\n');
    await logHas('done');
    assert.equal((await logLines()).length, 1000);
    assert.equal(await tab.main.getByText('Earlier lines are left out').count(), 0);
  });

  it('names the scheduler whose tasks failed once each, and links to those tasks', async () => {
    const scheduler = await Scheduler.start({ ...cluster.connection, name: 'render', onNotice: () => {} });
    const ids = Array.from({ length: 7 }, (_, i) => `frame-${i}`);
    const run = (id: string, command: string) => scheduler.run({ id, command, cpus: 0.1, memMb: 32 });
    try {
      await Promise.all([run('good', 'true'), ...ids.map((id) => assert.rejects(run(id, 'exit 1')))]);
    } finally {
      await scheduler.close();
    }
    await tab.go('');
    await tab.follow('Scheduler render had 7 task failures');
    await tab.shows(...ids);
    assert.deepEqual(await tab.main.getByRole('table').locator('.named a').allInnerTexts(), ids);
  });

  it('names a framework whose different tasks failed, and links to those tasks', async () => {
    const launcher = new Launcher(cluster.connection, 'crawler', 'crawl');
    for (const id of ['page-a', 'page-b']) launcher.launch(id, 'exit 1');
    await launcher.framework.start();
    try {
      await tab.go('');
      await tab.follow('Framework crawler had 2 task failures');
      await tab.shows('page-a', 'page-b');
    } finally {
      await launcher.framework.close();
    }
  });
});
