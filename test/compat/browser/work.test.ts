// Tags: ci
import assert from 'node:assert/strict';
import type { Browser } from 'playwright-core';
import { Operator } from '../../../lib/client/index.js';
import {
  auditService,
  authService,
  catalogService,
  secretsService,
  specsService,
} from '../../../lib/protocol/wire/index.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { TIMEOUT_MS, Tab, launchChromium } from './support/browser.js';
import { apply } from './support/workloads.js';

const MARKUP = '<img src=x onerror=alert(1)>';
const COMMAND = `echo 'out ${MARKUP}'; echo err >&2; TOKEN=a exec sleep 900`;
const WEB = `name: web
command: ${COMMAND}
instances: 2
cpus: 0.1
mem: 64M
ports: [{name: http}]
ready: {command: 'true'}
restart: {delay: 0.1}
`;

describe('daily work in the web UI', () => {
  let cluster: DevCluster;
  let browser: Browser;
  let admin: Operator;
  let tab: Tab;
  let token: string;
  const requested: string[] = [];

  const tokenFor = async (principal: string, policy: string): Promise<string> =>
    (await admin.invoke(authService.methods.createToken, { principal, policies: [policy] })).token;
  const button = (name: string) => tab.main.getByRole('button', { name, exact: true });
  const editor = () => tab.main.getByRole('textbox', { name: 'Spec' });
  const signIn = async (text: string): Promise<void> => {
    await tab.page.getByLabel('Token').fill(text);
    await tab.page.getByRole('button', { name: 'Sign in' }).click();
  };
  const write = async (text: string): Promise<void> => {
    await editor().press('ControlOrMeta+a');
    await tab.page.keyboard.insertText(text);
  };
  const confirm = async (name: string): Promise<void> => {
    const dialog = tab.page.getByRole('dialog');
    await dialog.getByRole('button', { name, exact: true }).click();
    await dialog.waitFor({ state: 'hidden' });
  };
  const scripts = () => requested.flatMap((url) => /\/ui\/([a-z]+)-\w+\.js$/.exec(url)?.[1] ?? []);

  before(async () => {
    [browser, cluster] = await Promise.all([
      launchChromium(),
      DevCluster.start({ secure: true, masters: 1, agents: 1 }),
    ]);
    admin = new Operator({ ...cluster.connection, timeoutMs: TIMEOUT_MS });
    token = await tokenFor('ada', 'admin');
    // The browser does not know the cluster's own CA.
    tab = await Tab.open(browser, `https://${cluster.master('m1').http}`, { ignoreHTTPSErrors: true });
    tab.page.on('request', (request) => requested.push(request.url()));
    await signIn(token);
  });

  afterEach(() => assert.deepEqual(tab.faults, []));

  after(async () => {
    await browser.close();
    admin.close();
    await cluster.stop();
  });

  it('loads the editor when it is needed, which completes keys and words from the schema', async () => {
    await tab.go('services');
    await tab.shows('No services yet');
    assert.deepEqual(scripts(), []);
    const schemas = tab.page.waitForResponse(/GetSchemas/);
    await tab.follow('New service');
    await (await schemas).finished();
    await write('name: a/b\nupdate:\n  strat');
    await tab.page.keyboard.press('Control+Space');
    await tab.page.getByRole('option', { name: 'strategy' }).click();
    await tab.page.keyboard.type('ca');
    await tab.page.getByRole('option', { name: 'canary' }).click();
    await tab.page.keyboard.type(' # a/b');
    assert.equal(await editor().innerText(), 'name: a/b\nupdate:\n  strategy: canary # a/b');
    assert.deepEqual(scripts(), ['editor']);
  });

  it("marks the text's faults and the cluster's refusals at their lines", async () => {
    await write('name: web\ncommand: run\nreplicas: 2\n');
    await tab.shows('Error in line 3: unknown key "replicas": write instances');
    assert.equal(await tab.page.locator('.cm-lintRange-error').innerText(), 'replicas: 2');
    await write('name: web\ncommand: run\n\ndependsOn: [db]\n');
    await button('Review').click();
    await tab.shows(/Error in line 4: .*dependsOn.*db/);
  });

  it('creates a service, links to its ports, and merges the logs of its instances', async () => {
    await write(WEB);
    await button('Review').click();
    await tab.shows('Create the service web.');
    await confirm('Apply');
    await tab.shows('2 ready', 'Complete');
    const { instances } = await admin.services.get('web');
    for (const { ip, ports } of instances) {
      const link = tab.main.getByRole('link', { name: `http ${ports[0]!.port}` });
      assert.equal(await link.getAttribute('href'), `http://${ip}:${ports[0]!.port}/`);
    }
    await tab.main.getByRole('navigation', { name: 'Sections' }).getByRole('link', { name: 'Logs' }).click();
    const short = instances.map(({ id }) => id.slice('web.'.length));
    await tab.shows(...short.flatMap((id) => [`${id} | out ${MARKUP}`, `${id} ! err`]));
  });

  it('hides the values of a spec until they are clicked', async () => {
    await tab.follow('Spec');
    const yaml = tab.main.getByRole('region', { name: 'Spec as YAML' });
    await tab.shows('command: (hidden)');
    assert.doesNotMatch(await yaml.innerHTML(), /echo/);
    await tab.assertAccessible();
    await yaml.getByRole('button').first().click();
    await tab.shows(/command: .*echo/);
    await tab.main.getByText('JSON with defaults').click();
    const json = tab.main.getByRole('region', { name: 'Spec as JSON' });
    assert.doesNotMatch(await json.innerHTML(), /echo/);
    await button('Show values').click();
    await tab.shows(/"command": .*echo/);
    const shown = await json.innerText();
    assert.equal(shown, JSON.stringify(JSON.parse(shown), null, 2));
    await tab.main.getByText('YAML', { exact: true }).click();
  });

  it('shows the spec as short YAML, which applies again unchanged', async () => {
    await tab.follow('Spec');
    await tab.shows('mem: 64');
    assert.doesNotMatch(
      await tab.main.getByRole('region', { name: 'Spec as YAML' }).innerText(),
      /strategy|role/,
    );
    await tab.follow('Edit');
    await button('Review').click();
    await tab.shows('The service web is unchanged.');
    await confirm('Cancel');
  });

  it('does not overwrite what somebody changed since the edit began, or since the review', async () => {
    await write(`${WEB}description: mine\n`);
    await admin.services.scale('web', 1);
    await button('Review').click();
    await tab.shows('web was changed since you began to edit it.', '+ instances: 1');
    await button('Review my text anyway').click();
    await tab.shows('+ description: "mine"', '+ instances: 2');
    await admin.services.scale('web', 3);
    await tab.page.getByRole('dialog').getByRole('button', { name: 'Apply' }).click();
    await tab.shows('Somebody changed the spec after this review.');
    assert.equal((await admin.services.get('web')).desired, 3);
    await confirm('Cancel');
    const mayLeave = `dispatchEvent(new Event('beforeunload', { cancelable: true }))`;
    assert.equal(await tab.page.evaluate(mayLeave), false);
    await admin.services.scale('web', 2);
    await button('Discard').click();
    await editor().getByText('mine').waitFor({ state: 'hidden' });
  });

  it('shows the rollback of an edit that breaks the service, and its reason', async () => {
    await write(WEB.replace(COMMAND, 'exit 7').replace("'true'", "'false'"));
    await button('Review').click();
    await tab.shows(
      'Update the service web to version 2, which replaces its instances.',
      '+ command: (hidden)',
    );
    await tab.page.locator('ins', { hasText: '+ command:' }).getByRole('button').click();
    await tab.shows('+ command: "exit 7"', '- command: (hidden)');
    await confirm('Apply');
    await tab.shows(/Version 2 was rolled back\..*status 7/, '2 ready', 'Complete');
    await tab.follow('Versions');
    await tab.shows('- command: (hidden)');
    await button('Show values').first().click();
    await tab.shows('- command: "exit 7"');
    await tab.page.goBack();
  });

  it('opens a terminal in an instance, which follows the window and says how it ended', async () => {
    await tab.follow('Terminal');
    await button('Open terminal').click();
    await tab.enter(
      `printf '\\033[38;2;201;202;203m%s\\n' "größe $((6 * 7)) ${MARKUP}"; wide=$(stty size); echo "$wide" known`,
    );
    await tab.shows(`größe 42 ${MARKUP}`, /^\d+ \d+ known/);
    const colour = await tab.main.getByText('größe 42').evaluate((span) => getComputedStyle(span).color);
    assert.equal(colour, 'rgb(201, 202, 203)');
    await tab.enter('while [ "$(stty size)" = "$wide" ]; do sleep 0.1; done; exit 5');
    await tab.page.setViewportSize({ width: 1100, height: 700 });
    await tab.shows('The session has ended. The shell exited with status 5.');
    assert.deepEqual(scripts(), ['editor', 'terminal']);
  });

  it('ends a terminal when its service is stopped, and starts the service again', async () => {
    await button('Open terminal').click();
    await tab.enter('echo $((2 * 50))%');
    await tab.shows('100%');
    await tab.act('Stop');
    await tab.shows('The session has ended.', /^Stopped$/);
    await tab.act('Start');
    await tab.follow('Overview');
    await tab.shows('2 ready');
  });

  it('creates, edits and removes a job', async () => {
    await tab.go('jobs');
    await tab.follow('New job');
    await button('Review').click();
    await confirm('Apply');
    await tab.follow('Edit');
    await write('kind: job\nname: nightly\nschedule: 0 4 * * *\ncommand: echo done\n');
    await button('Review').click();
    await confirm('Apply');
    await tab.shows('0 4 * * * (UTC)');
    await tab.act('Remove');
    await tab.shows('No jobs yet');
  });

  it('lists volumes, and the names of secrets', async () => {
    await admin.invoke(secretsService.methods.setSecret, { name: 'db/password', value: Buffer.from('x') });
    await apply(admin, {
      name: 'db',
      command: 'sleep 900',
      cpus: 0.1,
      volumes: [{ path: 'data', size: 16 }],
    });
    await tab.go('secrets');
    await tab.shows('db/password');
    await tab.assertAccessible();
    await tab.go('volumes');
    await tab.shows('db:0/data', '16 MB', 'In use');
    await tab.assertAccessible();
  });

  it("checks a package's settings, and stops its installation at an agent that cannot run it", async () => {
    await tab.go('packages/install/kafka');
    await tab.main.getByLabel(/^brokers/).fill('0');
    await tab.shows('brokers must be at least 1');
    await tab.main.getByLabel(/^brokers/).fill('1');
    await tab.main.getByLabel(/^javaHome/).fill(cluster.dir);
    await tab.shows('tepui install kafka --name kafka --set');
    await tab.main.getByLabel(/^kafka archive/).fill(`${cluster.dir}/kafka.tar#sha256=${'0'.repeat(64)}`);
    await button('Review').click();
    await tab.shows('Apply the service kafka/broker');
    await confirm('Install');
    await tab.shows(/kafka is not complete: the agent a1 on \S+ has no JDK in/);
  });

  it('offers a read-only token none of that, and the masters refuse it', async () => {
    const viewer = await tokenFor('viewer', 'read-only');
    await tab.page.getByRole('button', { name: 'Sign out' }).click();
    await tab.go('services/web/spec');
    await signIn(viewer);
    await tab.shows('mem: 64');
    const tabs = tab.main.getByRole('navigation', { name: 'Sections' }).getByRole('link');
    assert.deepEqual(await tabs.allInnerTexts(), ['Overview', 'History', 'Versions', 'Timeline', 'Spec']);
    for (const [route, text] of [
      ['services/web/terminal', 'Rollout of version'],
      ['services', 'Restarts'],
      ['jobs', 'No jobs yet'],
      ['packages', /No packages yet|Endpoints/],
      ['services/web/edit', 'Your token may not change services.'],
    ] as const) {
      await tab.go(route);
      await tab.shows(text);
      assert.deepEqual(await tab.main.locator('.button, .editor').allInnerTexts(), [], route);
      assert.doesNotMatch(await tab.main.innerText(), /is not complete/, 'the last user left a notice');
    }
    const client = new Operator({ ...cluster.connection, token: viewer });
    try {
      const denied = { code: 'PERMISSION_DENIED' };
      await assert.rejects(client.invoke(specsService.methods.parse, { text: WEB }), denied);
      await assert.rejects(
        client.invoke(catalogService.methods.planInstall, { package_name: 'kafka' }),
        denied,
      );
    } finally {
      client.close();
    }
    await tab.page.getByRole('button', { name: 'Sign out' }).click();
  });

  it('takes a Compose file, refuses its local files, and shows its warnings at their lines', async () => {
    // Without replicas no image is pulled.
    const compose = `name: shop
services:
  api:
    image: registry.invalid/api
    network_mode: host
    scale: 0
    environment:
      VERSION: 3.10
    x-tepui: { stateful: false }
`;
    await tab.go('services');
    await signIn(token);
    await tab.follow('New service');
    await write(`${compose}    env_file: api.env\n`);
    await tab.shows(/Error in line 10: services.api.env_file: names a local file/);
    await write(compose);
    await tab.shows(/Warning in line 8: services.api.environment.VERSION: is read as a number/);
    await button('Review').click();
    await tab.shows('Create the service shop/api.', /Line 8: .*is read as a number/);
    await confirm('Apply');
    assert.equal((await admin.services.get('shop/api')).spec!.env['VERSION'], '3.1');
    await tab.page.getByRole('button', { name: 'Sign out' }).click();
  });

  it('shows the output of a failing check as text, for the service and its task', async () => {
    const ready = { command: `echo "$((6 * 7)) ${MARKUP}"; exit 1` };
    await apply(admin, { name: 'sick', command: 'exec sleep 900', cpus: 0.1, ready });
    await tab.go('services/sick');
    await signIn(token);
    await tab.shows('Output of failing checks', `42 ${MARKUP}`);
    await tab.main.getByRole('link', { name: /^sick\./ }).click();
    await tab.shows('Details', `42 ${MARKUP}`);
    await tab.page.getByRole('button', { name: 'Sign out' }).click();
  });

  it("removes the service; all of it is audited under the user's name, and no URL had the token", async () => {
    await tab.go('services/web');
    await signIn(token);
    await tab.act('Remove');
    await tab.main.getByRole('link', { name: 'db', exact: true }).waitFor();
    await tab.main.getByRole('link', { name: 'web', exact: true }).waitFor({ state: 'hidden' });
    const { entries } = await admin.invoke(auditService.methods.listEntries, { principal: 'ada' });
    const routes = new Set(entries.map(({ route }) => route.split('/').at(-1)));
    for (const route of ['Apply', 'CallAgent', 'StopServices', 'StartServices', 'DeleteService'])
      assert.ok(routes.has(route), `${route} is not among ${[...routes].join()}`);
    assert.ok(!routes.has('Parse'));
    assert.deepEqual(
      requested.filter((url) => url.includes(token)),
      [],
    );
  });
});
