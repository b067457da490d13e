// Tags: ci
import assert from 'node:assert/strict';
import type { Browser } from 'playwright-core';
import { Operator } from '../../../lib/client/index.js';
import { authService, viewsService } from '../../../lib/protocol/wire/index.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { TIMEOUT_MS, Tab, launchChromium } from './support/browser.js';
import { Launcher, apply } from './support/workloads.js';

describe('the web UI of a secure cluster', () => {
  let cluster: DevCluster;
  let browser: Browser;
  let admin: Operator;
  let launchers: Launcher[];
  let tab: Tab;

  before(async () => {
    browser = await launchChromium();
    cluster = await DevCluster.start({ secure: true, agents: 1 });
    admin = new Operator({ ...cluster.connection, timeoutMs: TIMEOUT_MS });
    launchers = ['red', 'blue', 'green'].map((team) => {
      const launcher = new Launcher(cluster.connection, `${team}-framework`, team);
      launcher.launch(`${team}-task`, 'sleep 900');
      return launcher;
    });
    await Promise.all(launchers.map(({ framework }) => framework.start()));
    await apply(admin, { name: 'web', command: 'sleep 900' });
    const rules = [
      { actions: ['task.read', 'framework.read'], roles: ['red', 'blue'] },
      { actions: ['task.kill'], roles: ['red'] },
      { actions: ['agent.read'] },
      { actions: ['tree.read'], paths: ['/red'] },
    ];
    await admin.invoke(authService.methods.putPolicies, { policies: [{ name: 'team-red', rules }] });
    // The browser does not know the cluster's own CA.
    tab = await Tab.open(browser, `https://${cluster.master('m1').http}`, { ignoreHTTPSErrors: true });
  });

  afterEach(() => assert.deepEqual(tab.faults, []));

  after(async () => {
    await browser.close();
    await Promise.all(launchers.map(({ framework }) => framework.close()));
    admin.close();
    await cluster.stop();
  });

  const tokenFor = (principal: string, policy: string) =>
    admin.invoke(authService.methods.createToken, { principal, policies: [policy] });
  const pages = () => tab.page.getByRole('navigation', { name: 'Pages' }).getByRole('link');
  const signIn = async (token: string): Promise<void> => {
    await tab.page.getByLabel('Token').fill(token);
    await tab.page.getByRole('button', { name: 'Sign in' }).click();
  };
  const signOut = () => tab.page.getByRole('button', { name: 'Sign out' }).click();

  it('asks for a token, refuses a wrong one, and then opens the page that was asked for', async () => {
    await tab.go('tasks');
    await signIn('wrong');
    await tab.page
      .getByRole('alert')
      .getByText(/token|credentials/i)
      .waitFor();
    await tab.assertAccessible();
    await signIn(` ${cluster.announcement.token} `);
    await tab.shows('red-task', 'blue-task', 'green-task');
    await tab.go('audit');
    await tab.shows('policy.write', 'admin');
    await tab.assertAccessible();
    await signOut();
  });

  it("shows a team's token only its pages, tasks and buttons", async () => {
    await tab.go('tasks');
    await signIn((await tokenFor('red', 'team-red')).token);
    await tab.shows('red-task', 'blue-task', 'Active 2');
    await pages().first().waitFor();
    assert.deepEqual(
      (await pages().allInnerTexts()).map((text) => text.trim()),
      ['Overview', 'Tasks', 'Schedulers', 'Frameworks', 'Masters', 'Agents', 'Znodes', 'History', 'Events'],
    );
    await tab.follow('red-task');
    await tab.main.getByRole('button', { name: 'Kill' }).waitFor();
    await tab.go('tasks');
    const answered = tab.page.waitForResponse(
      (response) => response.request().postData()?.includes('task.kill') === true,
    );
    await tab.follow('blue-task');
    await answered;
    await tab.shows('blue-framework', /MB of 32 MB requested/);
    assert.equal(await tab.main.getByRole('button', { name: 'Kill' }).count(), 0);
    assert.equal(await tab.main.getByRole('link', { name: 'Logs' }).count(), 0);
    await signOut();
  });

  it("leaves other teams' data out of the Views service", async () => {
    const red = new Operator({ ...cluster.connection, token: (await tokenFor('red', 'team-red')).token });
    const { queryAgents, queryFrameworks, getTask, getTotals, getZnode } = viewsService.methods;
    try {
      const { items: agents } = await red.invoke(queryAgents, { tasks: 10 });
      assert.deepEqual(agents[0]!.tasks.map(({ id }) => id).toSorted(), ['blue-task', 'red-task']);
      const { items: frameworks } = await red.invoke(queryFrameworks, {});
      assert.deepEqual(
        frameworks.map(({ name }) => name),
        ['blue-framework', 'red-framework'],
      );
      assert.deepEqual((await red.invoke(getTotals, {})).history, []);
      const green = (await admin.tasks()).items.find(({ id }) => id === 'green-task')!;
      await assert.rejects(red.invoke(getTask, { framework_id: green.frameworkId, task_id: green.id }), {
        code: 'UNKNOWN_TASK',
      });
      await assert.rejects(red.invoke(getZnode, { path: '/zookeeper' }), { code: 'PERMISSION_DENIED' });
    } finally {
      red.close();
    }
  });

  it('gives a read-only token no buttons, takes it away from a frozen master, and returns to the login when it is revoked', async () => {
    const { token, info } = await tokenFor('viewer', 'read-only');
    await tab.go('services/web');
    await signIn(token);
    await tab.shows('1 ready');
    const home = await tab.masterInUse();
    cluster.signal(home, 'SIGSTOP');
    await tab.shows(`Master ${home} stopped serving.`).finally(() => cluster.signal(home, 'SIGKILL'));
    await apply(admin, { name: 'web', command: 'sleep 900', instances: 2 });
    await tab.shows('2 ready');
    assert.equal(await tab.main.getByRole('button', { name: /Scale|Restart/ }).count(), 0);
    await admin.invoke(authService.methods.revokeToken, { id: info!.id });
    await tab.shows('Sign in to Tepui', /revoked/);
  });
});
