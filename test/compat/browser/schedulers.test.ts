import assert from 'node:assert/strict';
import type { Browser } from 'playwright-core';
import { Scheduler } from '../../../lib/client/index.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { PHONE, Tab, launchChromium } from './support/browser.js';

const MARKUP = '<img src=x onerror=alert(1)>';
const SMALL = { command: 'true', cpus: 0.1, memMb: 32 };

describe('a scheduler in the web UI', () => {
  let cluster: DevCluster;
  let browser: Browser;
  let tab: Tab;
  const started: Promise<Scheduler>[] = [];
  const ending = new AbortController();

  function start(name: string, replicaName: string): Promise<Scheduler> {
    const options = { ...cluster.connection, name, replicaName, onNotice: () => {}, signal: ending.signal };
    started.push(Scheduler.start(options));
    return started.at(-1)!;
  }

  const fact = (name: string, value: string): Promise<void> =>
    tab.main.locator(`dt:text-is("${name}") + dd`).getByText(value, { exact: true }).waitFor();

  before(async () => {
    [browser, cluster] = await Promise.all([launchChromium(), DevCluster.start({ masters: 1, agents: 1 })]);
    tab = await Tab.open(browser, `http://${cluster.master('m1').http}`);
  });

  afterEach(() => assert.deepEqual(tab.faults, []));

  after(async () => {
    ending.abort();
    await Promise.allSettled(started.map(async (one) => (await one).close()));
    await browser?.close();
    await cluster?.stop();
  });

  it("has its replicas, counts and reasons to wait as text on its framework's page", async () => {
    const scheduler = await start('render', `first ${MARKUP}`);
    start('render', `second ${'x'.repeat(200)}`).catch(() => {});
    await scheduler.run({ id: 'good', ...SMALL });
    for (const id of [`huge ${MARKUP}`, 'huge too']) void scheduler.run({ id, ...SMALL, cpus: 64 });
    await tab.go(`frameworks/${scheduler.frameworkId}`);
    await tab.shows(`first ${MARKUP}`, 'second x', `huge ${MARKUP} and 1 similar task: it fits on no agent`);
    await Promise.all([fact('Waiting', '2'), fact('Succeeded', '1'), fact('Failover timeout', 'none')]);
    assert.equal(await tab.main.locator('img').count(), 0);
    await tab.assertAccessible();
    const wide = tab.page.viewportSize()!;
    await tab.page.setViewportSize(PHONE);
    await tab.assertAccessible();
    await tab.page.setViewportSize(wide);
  });

  it('pages and filters its tasks, shows a failure as text, and cancels and forgets after asking', async () => {
    const scheduler = await start('queue', 'only');
    const bad = `bad/${MARKUP}`;
    const command = `echo printed; echo '${MARKUP} broke' >&2; exit 3`;
    await assert.rejects(scheduler.run({ id: bad, ...SMALL, command }));
    const huge = Array.from({ length: 120 }, (_, i) => `huge-${String(i).padStart(3, '0')}`);
    await Promise.all(huge.map((id) => scheduler.submit({ id, ...SMALL, cpus: 64 })));
    await tab.go('schedulers');
    await tab.follow('queue');
    await tab.shows('huge-000', 'Page 1');
    await tab.assertAccessible();
    await tab.button('Next').click();
    await tab.shows('huge-099', 'Page 2');
    await tab.main.getByRole('button', { name: /^Failed/ }).click();
    await tab.main.getByText('huge-099').waitFor({ state: 'detached' });
    await tab.follow(bad);
    await tab.shows('exited with status 3');
    await tab.main
      .getByRole('region', { name: 'End of standard error' })
      .getByText(`${MARKUP} broke`)
      .waitFor();
    assert.equal(await tab.main.locator('img').count(), 0);
    await tab.assertAccessible();
    await tab.follow('Logs');
    await tab.shows(/^printed$/m);
    await tab.act('Forget');
    await tab.shows('No such task');

    await tab.follow('queue');
    await tab.act('Cancel task');
    await assert.rejects(scheduler.result('huge-000'), { code: 'TASK_FAILED' });
    await tab.act('Cancel all');
    await fact('Failed', '120');
    await tab.act('Forget failed');
    await tab.shows('No tasks');
  });

  it('takes a task from a form, shows its value, and says why it refuses another', async () => {
    const scheduler = await start('form', 'only');
    await tab.go('schedulers');
    await tab.follow('form');
    const dialog = tab.page.getByRole('dialog');
    const fill = async (command: string): Promise<void> => {
      await tab.button('Submit').click();
      await dialog.getByLabel('Shell command').fill(command);
      await dialog.getByLabel(/^Id/).fill('sum');
    };
    await fill('n=42\necho "$n" > $TEPUI_RESULT');
    await tab.assertAccessible();
    await tab.confirm('Submit');
    assert.equal((await scheduler.result('sum')).value?.text(), '42\n');
    await fill('true');
    await dialog.getByRole('button', { name: 'Submit' }).click();
    await dialog.getByText('Nothing was changed.').waitFor();
    await dialog.getByRole('button', { name: 'Cancel' }).click();
    await tab.follow('sum');
    await tab.main.getByRole('region', { name: 'Value' }).getByText('42').waitFor();
  });

  it('says that nothing new runs if the id is that of an open or an ended task', async () => {
    const scheduler = await start('twice', 'only');
    await tab.go('schedulers');
    await tab.follow('twice');
    const dialog = tab.page.getByRole('dialog');
    const submit = async (): Promise<void> => {
      await tab.button('Submit').click();
      await dialog.getByLabel('Shell command').fill('sleep 600');
      await dialog.getByLabel(/^Id/).fill('long');
      await dialog.getByRole('button', { name: 'Submit' }).click();
    };
    await submit();
    await tab.page.getByText('The task is submitted. Its id is long.').waitFor();
    await submit();
    await tab.page.getByText('The task long already waits or runs').waitFor();
    await scheduler.cancel('long');
    await scheduler.result('long').catch(() => undefined);
    await submit();
    await dialog.getByText('The task long has already run').waitFor();
    await dialog.getByRole('button', { name: 'Cancel' }).click();
  });

  it('is listed after it has finished, until it is removed', async () => {
    const scheduler = await start('done', 'only');
    await scheduler.run({ id: 'good', ...SMALL });
    await scheduler.finish();
    await tab.go('schedulers');
    const row = tab.main.getByRole('row', { name: /^done finished/i });
    await row.waitFor();
    await tab.assertAccessible();
    await row.getByRole('button', { name: 'Remove' }).click();
    await tab.page.getByRole('dialog').getByText('it runs every task again').waitFor();
    await tab.confirm('Remove');
    await tab.main.getByRole('link', { name: 'done' }).waitFor({ state: 'detached' });
  });
});
