// Tags: ci
import assert from 'node:assert/strict';
import type { Browser } from 'playwright-core';
import { createHash } from 'node:crypto';
import {
  authService,
  routesService,
  secretsService,
  volumesService,
} from '../../../lib/protocol/wire/index.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import { TIMEOUT_MS, Tab, launchChromium } from './support/browser.js';
import { apply } from './support/workloads.js';

const MARKUP = '<img src=x onerror=alert(1)>';
const SMALL = { cpus: 0.1, mem: 32, drainDelay: 0, command: 'exec sleep 900' };

describe('projects in the web UI', () => {
  let cluster: DevCluster;
  let browser: Browser;
  let tab: Tab;

  const volume = async (name: string) => (await cluster.operator.namedVolumes.find(name))[0];
  const openAs = async (token: string): Promise<Tab> => {
    const opened = await Tab.open(browser, `https://${cluster.master('m1').http}`, {
      ignoreHTTPSErrors: true,
      hasTouch: true,
      timezoneId: 'Asia/Kolkata',
    });
    await opened.signIn(token);
    return opened;
  };

  before(async () => {
    [browser, cluster] = await Promise.all([
      launchChromium(),
      DevCluster.start({ secure: true, masters: 1, agents: 1 }),
    ]);
    tab = await openAs(cluster.announcement.token!);
  });

  afterEach(() => assert.deepEqual(tab.faults, []));

  after(async () => {
    await browser.close();
    await cluster.stop();
  });

  it('leads with the masters until there are projects, and then with their health and URLs', async () => {
    await tab.shows(/^Term$/);
    const ports = [{ name: 'http', lb: { hosts: ['shop.test'] } }];
    await apply(
      cluster.operator,
      {
        ...SMALL,
        name: 'shop/web',
        role: 'red',
        ports,
        ready: { command: 'true' },
        command: `seq -f 'line %g.' 250; echo '${MARKUP}'; exec sleep 900`,
      },
      {
        ...SMALL,
        name: 'wiki/db',
        role: 'blue',
        volumes: [{ path: 'data', size: 16 }],
        command: 'echo pages | tee data/a; exec sleep 900',
      },
      { kind: 'volume', name: 'shop/uploads', role: 'red', size: 16 },
      {
        kind: 'job',
        name: 'shop/report',
        role: 'red',
        cpus: 0.1,
        mem: 32,
        retries: 0,
        command: 'echo no such table >&2; exit 7',
      },
    );
    const card = (name: string) => tab.main.getByRole('region', { name });
    await card('wiki').getByText('Healthy').waitFor();
    await card('shop').getByText('Job failed').waitFor();
    assert.equal(
      await card('shop').getByRole('link', { name: 'shop.test' }).getAttribute('href'),
      'http://shop.test/',
    );
    assert.equal(await tab.main.getByText(/^Term$/).count(), 0);
    await tab.assertAccessible();
  });

  it("groups services by project, and leads to a project's parts and a service's use", async () => {
    await tab.go('services');
    const cells = tab.main.getByRole('table', { name: 'Services' }).locator('td:first-child a');
    await cells.first().waitFor();
    assert.deepEqual(await cells.allInnerTexts(), ['shop', 'shop/web', 'wiki', 'wiki/db']);
    await tab.follow('shop');
    await tab.shows('http://shop.test', 'shop/report', 'shop/uploads');
    assert.doesNotMatch(await tab.main.innerText(), /wiki/);
    await tab.assertAccessible();
    await tab.follow('shop/web');
    await tab.shows(
      'http://shop.test',
      '0.1 reserved for each instance',
      /[1-9][\d.]* [KM]B of 32 MB reserved/,
    );
  });

  it('switches maintenance on and off', async () => {
    const isOn = async () =>
      (await cluster.operator.invoke(routesService.methods.listRoutes, {})).routes[0]!.maintenance;
    await tab.act('Start maintenance');
    assert.equal(await isOn(), true);
    await tab.act('End maintenance');
    assert.equal(await isOn(), false);
  });

  it('sets a secret byte for byte, and overwrites one only through Replace', async () => {
    const name = 'shop/key';
    const holds = async (value: string) =>
      (
        await cluster.operator.invoke(secretsService.methods.compareSecret, {
          name,
          sha256: createHash('sha256').update(value).digest(),
        })
      ).equal;
    const add = async (value: string): Promise<void> => {
      await tab.button('Add secret').click();
      await tab.main.getByRole('textbox', { name: 'Name' }).fill(name);
      await tab.main.getByRole('textbox', { name: 'Value' }).fill(value);
      await tab.button('Add secret').last().click();
    };
    await tab.go('secrets');
    await add(' größe\n日本\n');
    await tab.button('Replace').waitFor();
    await add('other');
    await tab.shows('The secret shop/key exists');
    await tab.button('Cancel').click();
    assert.ok(await holds(' größe\n日本\n'));
    await tab.button('Replace').click();
    await tab.main.getByRole('textbox', { name: 'Value' }).fill('other');
    await tab.confirm('Replace');
    assert.ok(await holds('other'));
  });

  it('grows a volume, and says why it refuses other sizes', async () => {
    for (const name of ['shop/uploads', 'wiki/db:0/data']) {
      await tab.go('volumes');
      await tab.follow(name);
      await tab.button('Resize').click();
      const size = tab.main.getByLabel('New size');
      for (const [text, error] of [
        ['big', 'Write a size such as'],
        ['8M', 'has 16 MB, and cannot shrink'],
        ['0', 'must be from 1 to'],
      ] as const) {
        await size.fill(text);
        await size.press('Enter');
        await tab.shows(error, 'Nothing was changed.');
      }
      await size.fill('24M');
      await tab.confirm('Resize');
      await tab.shows('24 MB');
      assert.equal((await volume(name)).sizeMb, 24);
    }
    await tab.assertAccessible();
  });

  it('restores files from the trash after it has said what restarts, and purges others', async () => {
    const causes = async () =>
      (await cluster.operator.invoke(volumesService.methods.listTrash, {})).entries.map(({ cause }) => cause);
    const before = (await volume('wiki/db:0/data')).id;
    await cluster.operator.services.replace('wiki/db', '0');
    await eventually(
      async () => {
        const [{ id }, { ready }] = [
          await volume('wiki/db:0/data'),
          await cluster.operator.services.get('wiki/db'),
        ];
        return id !== before && id !== '' && ready === 1;
      },
      TIMEOUT_MS,
      'the new volume is in use',
    );
    await tab.follow('Trash');
    await tab.button('Restore').click();
    await tab.shows('The instances of wiki/db that use the files restart.');
    await tab.confirm('Restore');
    assert.ok((await causes()).includes('restore'));
    await tab.main
      .getByRole('row', { name: /restore,/ })
      .getByRole('button', { name: 'Purge' })
      .click();
    await tab.shows('This cannot be undone.');
    await tab.confirm('Purge');
    assert.ok(!(await causes()).includes('restore'));
  });

  it('leads from an incident to its logs without the history package, and says how to get that', async () => {
    await tab.go('');
    await tab.follow('shop/report had a task that failed');
    await tab.shows('tepui install history', 'exited with status 7', 'no such table');
    assert.match(tab.page.url(), /#\/jobs\/shop%2Freport\/history\?.*from=/);
    await tab.assertAccessible();
  });

  it('pages through lines, and searches them for literal text', async () => {
    const lines = tab.main.getByRole('log').locator('pre');
    await tab.go('services/shop%2Fweb/history');
    await tab.button('Show older lines').click();
    await tab.shows('line 1.');
    assert.equal(await lines.count(), 251);
    await tab.main.getByLabel('Search the logs').fill('alert(1)>');
    await lines.nth(1).waitFor({ state: 'detached' });
    await tab.shows(MARKUP);
    assert.deepEqual([await lines.count(), await tab.page.locator('img').count()], [1, 0]);
  });

  it('selects a span by mouse, touch, keyboard and form, and keeps it in the link', async () => {
    const { mouse } = tab.page;
    const assertHours = async (from: number, to: number): Promise<void> => {
      const query = new URLSearchParams(await tab.page.evaluate(() => location.hash.split('?')[1]));
      const hoursBack = (key: string) =>
        Math.abs(Math.round((Number(query.get('end')) - Number(query.get(key))) / 3_600_000));
      assert.deepEqual([hoursBack('from'), hoursBack('to')], [from, to]);
    };
    await tab.go('projects/shop/history');
    await tab.main.getByRole('heading', { name: 'shop', exact: true }).waitFor();
    const chart = tab.main.getByRole('application');
    await chart.locator('.mark.restart').first().waitFor();
    const box = (await chart.boundingBox())!;
    const at = (share: number) => ({ x: box.x + share * box.width, y: box.y + 40 });
    await mouse.move(at(0.5).x, at(0.5).y);
    await mouse.down();
    await mouse.move(at(0.25).x, at(0.25).y);
    await mouse.up();
    await assertHours(18, 12);
    await tab.shows('No events in this span.', 'No lines in this span.');
    const device = await tab.page.context().newCDPSession(tab.page);
    await device.send('Input.dispatchTouchEvent', { type: 'touchStart', touchPoints: [at(0.5)] });
    await device.send('Input.dispatchTouchEvent', { type: 'touchMove', touchPoints: [at(0.75)] });
    await device.send('Input.dispatchTouchEvent', { type: 'touchEnd', touchPoints: [] });
    await assertHours(12, 6);
    for (const key of ['Escape', 'ArrowLeft', 'Shift+ArrowLeft']) await chart.press(key);
    await tab.page.reload();
    await assertHours(2, 0);
    await tab.shows('exited with status 7', MARKUP);
    await tab.main.getByLabel('From', { exact: true }).fill('2020-01-02T05:30');
    await tab.main.getByLabel('To', { exact: true }).fill('2020-01-02T07:30');
    await tab.button('Show').click();
    await tab.page.waitForURL(new RegExp(`from=${Date.UTC(2020, 0, 2)}`));
  });

  it('shows a second team only its own, with no refused call and no action that it may not take', async () => {
    const { putPolicies, createToken } = authService.methods;
    const rules = [{ actions: ['service.read', 'job.read', 'task.read', 'sandbox.read'], roles: ['blue'] }];
    await cluster.operator.invoke(putPolicies, { policies: [{ name: 'blue', rules }] });
    await tab.page.close();
    tab = await openAs(
      (await cluster.operator.invoke(createToken, { principal: 'blue', policies: ['blue'] })).token,
    );
    tab.page.on('response', (response) => {
      if ([400, 403, 404].includes(response.status()))
        tab.faults.push(`${response.status()} ${response.url()}`);
    });
    for (const [route, ...texts] of [
      ['', '1 of 1 ready', 'No failure is on record.'],
      ['projects/wiki', 'wiki/db:0/data'],
      ['history', 'pages', 'Created'],
      ['services/wiki%2Fdb', /B of 32 MB reserved/],
      ['volumes/wiki%2Fdb%3A0%2Fdata', 'Backups are off.'],
      ['volumes/~trash', 'Files that agents still keep'],
      ['projects/wiki/history', 'pages', 'Created'],
    ] as const) {
      await tab.go(route);
      await tab.shows(...texts);
      assert.doesNotMatch(await tab.main.innerText(), /shop|no such table/);
      assert.equal(await tab.main.getByRole('button', { name: /Resize|Remove|Restore|Purge/ }).count(), 0);
    }
  });
});
