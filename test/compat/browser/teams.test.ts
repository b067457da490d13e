import assert from 'node:assert/strict';
import type { Browser, Request } from 'playwright-core';
import { Tree } from '../../../lib/client/index.js';
import { auditService, authService } from '../../../lib/protocol/wire/index.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { Tab, launchChromium } from './support/browser.js';
import { Launcher, apply } from './support/workloads.js';

const POLICIES = [
  // The policy of the guide "Secure a cluster", with subtrees.
  {
    name: 'team-a',
    team: 'a',
    rules: [
      {
        actions: ['framework', 'task.exec', 'service.*', 'job.*', 'volume.export', 'volume.import'],
        roles: ['a', 'a/*'],
      },
      { actions: ['secret.use', 'secret.list'], secrets: ['a/*'] },
      { actions: ['agent.read', 'doctor.read'] },
      { actions: ['tree.read'], paths: ['/teams/a', '/later', '-/teams/a/private'] },
    ],
  },
  { name: 'services-only', rules: [{ actions: ['service.read'], roles: ['a'] }] },
  { name: 'tasks-only', rules: [{ actions: ['task.read', 'framework.read', 'job.read'], roles: ['a'] }] },
];

describe('the web UI for callers with few rights', () => {
  let cluster: DevCluster;
  let browser: Browser;
  let launcher: Launcher;
  let tab: Tab;
  /** The calls of the tab that the masters have refused. */
  let refused: string[];

  before(async () => {
    browser = await launchChromium();
    cluster = await DevCluster.start({ secure: true, agents: 1 });
    await cluster.operator.invoke(authService.methods.putPolicies, { policies: POLICIES });
    const small = { role: 'a', cpus: 0.1, mem: 32 };
    await apply(
      cluster.operator,
      { ...small, name: 'a/web', command: 'sleep 900' },
      { ...small, name: 'a/report', kind: 'job', command: 'true' },
    );
    launcher = new Launcher(cluster.connection, 'a-framework', 'a');
    launcher.launch('a-task', 'sleep 900');
    await launcher.framework.start();
    const tree = new Tree(cluster.connection);
    for (const path of ['/teams', '/teams/a', '/teams/a/config', '/teams/a/private', '/teams/b'])
      await tree.create(path, Buffer.from(`data of ${path}`));
    await tree.close();
    await cluster.waitFor('the tasks', async () => (await cluster.tasks()).length >= 3);
  });

  afterEach(async () => {
    await tab.page.close();
    assert.deepEqual(tab.faults, []);
  });

  after(async () => {
    await browser.close();
    await launcher.framework.close();
    await cluster.stop();
  });

  const tokenFor = async (principal: string, policy: string): Promise<string> =>
    (await cluster.operator.invoke(authService.methods.createToken, { principal, policies: [policy] })).token;

  async function openAs(token: string, route: string): Promise<void> {
    // The browser does not know the cluster's own CA.
    tab = await Tab.open(browser, `https://${cluster.master('m1').http}`, { ignoreHTTPSErrors: true });
    refused = [];
    tab.page.on('response', (response) => {
      if (response.status() === 403) refused.push(`${response.url()} at ${tab.page.url()}`);
    });
    await tab.go(route);
    await tab.signIn(token);
    await tab.page.getByText('Live from').waitFor();
  }

  it('finds audit entries by any part of a name, an action or a target', async () => {
    for (const [principal, name] of [
      ['bob.zebra', 'striped'],
      ['carol', 'spotted'],
    ] as const) {
      const operator = cluster.connect({ ...cluster.connection, token: await tokenFor(principal, 'admin') });
      await operator.quotas.set(name, { limits: { cpus: 1 } });
    }
    await openAs(cluster.announcement.token!, 'audit');
    const filter = tab.main.getByRole('searchbox');
    for (const words of ['bob.zebra', 'ZEB', 'role.* bob', 'stripe']) {
      await filter.fill('');
      await tab.shows('spotted');
      await filter.fill(words);
      await tab.main.getByText('spotted').first().waitFor({ state: 'hidden' });
      await tab.shows('striped');
      assert.doesNotMatch(await tab.main.innerText(), /carol/);
    }
    await filter.fill('bob carol');
    await tab.shows('Nothing matches');
    const tooLong = { words: 'x'.repeat(501), request: {} };
    await assert.rejects(cluster.operator.invoke(auditService.methods.searchEntries, tooLong), /at most 500/);
  });

  it("shows a team's subtrees under Znodes, and asks for nothing above or beside them", async () => {
    await openAs(await tokenFor('ann', 'team-a'), 'znodes');
    await tab.shows('/teams/a', '/later', 'Not created yet');
    assert.doesNotMatch(await tab.main.innerText(), /private|teams\/b/);
    await tab.assertAccessible();
    await tab.follow('/teams/a');
    await tab.follow('config');
    await tab.shows('data of /teams/a/config');
    await tab.follow('teams');
    await tab.shows('Your subtrees', '/teams/a');
    assert.doesNotMatch(await tab.main.innerText(), /later/);
    for (const route of ['znodes/teams/b', 'znodes/teams/a/private']) {
      await tab.go(route);
      await tab.shows(route.split('/').at(-1)!, 'Your token may read nothing here');
    }
    assert.deepEqual(refused, []);
  });

  it('does not repeat a call that was refused', async () => {
    await openAs(await tokenFor('ann', 'team-a'), 'audit');
    await tab.shows('no policy that allows audit.read');
    // The page asks for the status as often as it would ask for the entries.
    for (let round = 0; round < 3; round++) await tab.page.waitForResponse(/Operator\/Status$/);
    assert.equal(refused.length, 1);
  });

  /** Follows every link that the pages offer, to one page of each kind. Returns the routes. */
  async function visitAll(): Promise<string[]> {
    const open = new Set<Request>();
    tab.page.on('request', (request) => {
      if (!request.url().endsWith('Operator/Events') && request.postData()?.includes('"wait":true') !== true)
        open.add(request);
    });
    tab.page.on('requestfinished', (request) => open.delete(request));
    tab.page.on('requestfailed', (request) => open.delete(request));
    // Preact runs a component's effects, which make the calls, after the next frame.
    const nextFrames = () =>
      tab.page.evaluate(async () => {
        for (let frame = 0; frame < 4; frame++) await new Promise(requestAnimationFrame);
      });
    const routes = new Set(['']);
    for (const route of routes) {
      await tab.go(route);
      await cluster.waitFor(`the page ${route}`, async () => {
        await nextFrames();
        return open.size === 0 && (await tab.main.locator('.loading').count()) === 0;
      });
      const links = await tab.page
        .locator('a[href^="#/"]')
        .evaluateAll((all) => all.map((link) => link.getAttribute('href')!));
      for (const link of links) routes.add(link.slice(2).replace(/\?.*/, ''));
    }
    return [...routes];
  }

  for (const [policy, reached] of [
    ['team-a', 'services/a%2Fweb/logs'],
    ['read-only', 'agents'],
    ['services-only', 'services/a%2Fweb/versions'],
    ['tasks-only', 'jobs/a%2Freport/runs/1'],
  ] as const)
    it(`offers the policy ${policy} no page, tab or link that is refused`, async () => {
      await openAs(await tokenFor('visitor', policy), '');
      const routes = await visitAll();
      assert.deepEqual([...new Set(refused)], []);
      assert.ok(routes.includes(reached), routes.join('\n'));
    }).timeout(200_000);

  it('takes the data and the token away at once when the user signs out while the masters hang', async () => {
    await openAs(cluster.announcement.token!, 'services');
    await tab.shows('a/web');
    const signalAll = (signal: NodeJS.Signals) =>
      cluster.announcement.masters.forEach(({ id }) => cluster.signal(id, signal));
    signalAll('SIGSTOP');
    try {
      await tab.page.waitForRequest(/Operator\/Status$/);
      // The call hangs, and the next frame must not wait for it.
      const left = await tab.page.getByRole('button', { name: 'Sign out' }).evaluate(async (button) => {
        (button as HTMLElement).click();
        await new Promise(requestAnimationFrame);
        return [document.querySelector('h1')!.textContent, sessionStorage.length];
      });
      assert.deepEqual(left, ['Sign in to Tepui', 0]);
    } finally {
      signalAll('SIGCONT');
    }
    await tab.signIn(cluster.announcement.token!);
    await tab.shows('a/web');
  });
});
