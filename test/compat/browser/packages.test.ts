import assert from 'node:assert/strict';
import type { Browser } from 'playwright-core';
import { tepui } from '../../support/tepui-process.js';
import { PackageCluster, SOFTWARE_DIR } from '../catalog/cluster.js';
import { Tab, launchChromium } from './support/browser.js';

describe('installing a package in the web UI', () => {
  let cluster: PackageCluster;
  let browser: Browser;
  let tab: Tab;
  let archive: string;

  const field = (name: string) => tab.main.getByLabel(new RegExp(`^${name}`));
  const install = async (): Promise<void> => {
    await tab.button('Review').click();
    await tab.confirm('Install');
  };
  const failure = async (text: string): Promise<string> => {
    const notice = tab.main.getByRole('status').filter({ hasText: text });
    return (await notice.innerText()).replaceAll(/\s+/g, ' ');
  };

  before(async () => {
    const { stdout, stderr } = await tepui(['catalog', 'fetch', 'kafka', '--software-dir', SOFTWARE_DIR]);
    archive = /\/\S+#sha256=\w+/.exec(stdout)?.[0] ?? assert.fail(stdout + stderr);
    [browser, cluster] = await Promise.all([
      launchChromium(),
      PackageCluster.start({ masters: 1, agents: 1 }),
    ]);
    tab = await Tab.open(browser, `http://${cluster.master('m1').http}`);
    await tab.go('packages');
    await tab.follow('Install a package');
    await tab.follow('kafka');
    await field('brokers').fill('1');
  });

  afterEach(() => assert.deepEqual(tab.faults, []));

  after(async () => {
    await browser?.close();
    await cluster?.stop();
  });

  it('names the field to change, and no flag, when an agent lacks something', async () => {
    await field('javaHome').fill('/nowhere');
    await field('kafka archive').fill(archive.replace(SOFTWARE_DIR, '/nowhere'));
    await install();
    assert.match(await failure('has no JDK'), /or set javaHome to its directory\. Fix the cause/);
    await field('javaHome').fill('');
    await install();
    assert.match(
      await failure('cannot read'),
      /Put the archive where the task's user can read it on that agent, or/,
    );
  });

  it('installs Kafka with a generated password, and the CLI can use it', async () => {
    await field('kafka archive').fill(archive);
    await install();
    await tab.page.getByText('kafka is installed.').waitFor();
    await tab.shows('kafka 1.', 'kafka/broker', 'Healthy');
    await tab.assertAccessible();
    const { items } = await cluster.operator.services.list();
    assert.deepEqual(
      items.map(({ name }) => name),
      ['kafka/broker'],
    );
    assert.match(await cluster.password('kafka'), /^[0-9a-f]{64}$/);
    assert.match(
      await cluster.run('kafka', 'topics', '--create', '--topic', 'orders'),
      /Created topic orders/,
    );
  });
});
