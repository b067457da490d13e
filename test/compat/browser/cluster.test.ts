import assert from 'node:assert/strict';
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { Browser } from 'playwright-core';
import { Framework, Operator, Tree } from '../../../lib/client/index.js';
import { SYSTEM } from '../../../lib/client/internal/index.js';
import { OPEN_ACL, ZooKeeper, socketWires } from '../../../lib/client/zookeeper/index.js';
import { writePackage } from '../../unit/platform/packages/support.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { tepui } from '../../support/tepui-process.js';
import { TIMEOUT_MS, PHONE, Tab, launchChromium } from './support/browser.js';
import { Launcher, apply } from './support/workloads.js';

const MARKUP = '<img src=x onerror=alert(1)>';
const WEB = {
  name: 'shop/web',
  command: 'sleep 900',
  instances: 2,
  cpus: 0.2,
  mem: 64,
  labels: { note: MARKUP },
};
/** Names as Curator and kazoo choose them, and values. */
const CONTENDERS = [
  ['nightly/_c_f3b1c1de-6f5e-4b0a-9a57-0d3c2a1b9e77-lock-', MARKUP],
  ['nightly/914e5a831836450cb1a56c741e990fd8__lock__', 'worker-2'],
  ['nightly/_c_03b1c1de-6f5e-4b0a-9a57-0d3c2a1b9e77-lock-', '\0\0\0'],
  ['schema/514e5a831836450cb1a56c741e990fd8__rlock__', ''],
  ['schema/614e5a831836450cb1a56c741e990fd8__rlock__', ''],
] as const;
const PACKAGE = `
parameters: {note: {description: A note, pattern: .*}}
services: [{name: broker, command: 'true', instances: 0}]
jobs: [{name: compact, command: 'true', manual: true}]
`;

describe('the web UI of a dev cluster', () => {
  let cluster: DevCluster;
  let browser: Browser;
  let operator: Operator;
  let launcher: Launcher;
  let contenders: ZooKeeper;
  let tab: Tab;
  /** The task `talker` copies this file to its stdout. */
  let spoken: string;
  /** The master that the page uses. */
  let home: string;

  before(async () => {
    browser = await launchChromium();
    cluster = await DevCluster.start({ agents: 2 });
    const connection = { addresses: cluster.grpcAddresses };
    operator = new Operator({ ...connection, timeoutMs: TIMEOUT_MS });
    const install = [
      'install',
      writePackage(cluster.dir, PACKAGE),
      '--name',
      'queue',
      '--set',
      `note=${MARKUP}`,
    ];
    const installed = await tepui(install, { env: cluster.env });
    assert.equal(installed.code, 0, installed.stderr);
    spoken = path.join(cluster.dir, 'spoken');
    writeFileSync(spoken, `first line\n\u001B[31m${MARKUP}\u001B[0m\n`);
    launcher = new Launcher(connection, 'analytics', 'data/batch');
    await launcher.framework.start();
    launcher.launch(
      'talker',
      `mkdir out; echo 'größe;1' > out/report.csv; TOKEN=a exec tail -n +1 -f '${spoken}'`,
    );
    launcher.launch('broken', 'echo out of luck >&2; exit 3');
    await operator.quotas.set('data', { limits: { cpus: 3 } });
    const job = { kind: 'job', command: 'echo done', cpus: 0.1, mem: 32 };
    await apply(
      operator,
      WEB,
      { ...job, name: 'extract', manual: true },
      { ...job, name: 'report', parents: ['extract'] },
    );
    const tree = new Tree(connection);
    await tree.create('/app', Buffer.from(MARKUP));
    await tree.create('/app/50% #1?', Buffer.from([0, 1, 254]));
    for (const lock of ['/locks', '/locks/nightly', '/locks/schema'])
      await tree.create(lock, Buffer.alloc(0));
    await tree.close();
    contenders = new ZooKeeper(
      {
        servers: cluster.zooKeeper.split(','),
        sessionTimeoutMs: 40_000,
        timeoutMs: TIMEOUT_MS,
        credentials: [],
      },
      { connect: socketWires(null), world: SYSTEM },
    );
    const kind = { kind: 'ephemeral', sequential: true } as const;
    for (const [name, value] of CONTENDERS)
      await contenders.create({ path: `/locks/${name}`, data: Buffer.from(value), acl: OPEN_ACL, kind });
    home = cluster.announcement.leader;
    // People type this name, although masters know each other as 127.0.0.1.
    tab = await Tab.open(browser, `http://${cluster.master(home).http!.replace('127.0.0.1', 'localhost')}`);
  });

  afterEach(() => assert.deepEqual([tab.faults, tab.loads], [[], 1]));

  after(async () => {
    await browser.close();
    await launcher.framework.close();
    await contenders.close();
    operator.close();
    await cluster.stop();
  });

  const open = async (route: string, ...links: (string | RegExp)[]): Promise<void> => {
    await tab.go(route);
    for (const link of links) await tab.follow(link);
  };

  it('starts a job, and shows the run of its child', async () => {
    await open('jobs', /^extract$/);
    await tab.act('Run now');
    await open('jobs/report', 'Run 1', 'Logs');
    await tab.shows('done');
  });

  /** The route, the links to follow, and what the page then shows. */
  const PAGES: readonly [string, (string | RegExp)[], ...(string | RegExp)[]][] = [
    [
      '',
      [],
      'All masters are serving',
      '2 of 2 ready',
      /of 8 · \d+%/,
      '2 ready',
      'Command exited with status 3',
    ],
    ['projects', [], 'shop', 'queue', 'Not in a project'],
    ['', ['queue'], 'queue/broker', 'queue/compact'],
    ['volumes', ['Trash'], 'The trash is empty'],
    ['services', [], 'shop/web', 'Healthy'],
    ['services', ['shop/web'], 'Rollout of version 1', '2 ready'],
    ['services/shop%2Fweb/versions', [], 'Version 1', 'Applied'],
    ['services/shop%2Fweb/spec', [], 'note: (hidden)'],
    ['services/shop%2Fweb/edit', [], 'instances', 'Review'],
    ['jobs', [], 'Dependencies', 'after extract', 'Succeeded'],
    ['jobs/report', [], 'Run 1', 'Succeeded'],
    ['jobs/report/runs/1', [], '1 of 1'],
    ['packages', [], 'demo 1.0', 'note=(hidden)', 'queue/broker', 'queue/compact'],
    ['packages', ['Install a package', 'kafka'], 'The number of brokers.', 'kafka archive'],
    ['tasks', [], 'talker', 'shop/web'],
    ['tasks', ['talker'], /[\d.]+ [KM]B of 32 MB requested/, '(hidden)', /^Running$/, 'Timeline'],
    ['tasks?show=failed', ['broken', 'Show its output'], 'out of luck', 'The task has ended.'],
    ['tasks', ['talker', 'Files', 'out', 'report.csv'], 'größe;1'],
    ['frameworks', [], 'analytics', 'orchestrator'],
    ['frameworks', ['analytics'], 'data/batch', 'talker'],
    ['frameworks', ['analytics', 'Offers'], /offers? outstanding/],
    ['masters', [], 'Follower', 'Applied index', '0 entries'],
    ['agents', [], 'a1', 'a2', 'shop/web', 'analytics'],
    ['agents?view=list', ['a1'], 'cpus:4', 'name:a1'],
    ['roles', [], 'data/batch', /%$/],
    ['roles/data', [], '0.1 of 3', 'talker'],
    ['znodes', ['app'], MARKUP, 'world:anyone:cdrwa'],
    ['znodes/app', ['50% #1?'], '00 01 fe'],
    ['znodes/locks', [], 'Locked by', MARKUP, '2 waiting', '2 holders'],
    ['znodes/locks', ['nightly'], /^Holding$/, MARKUP, 'worker-2', '3 B of binary data', /^0x[0-9a-f]{16}$/],
    ['doctor', [], /finds nothing wrong|Warning|Critical/],
    ['doctor', ['What-if'], 'If a1 were lost', 'If m3 were lost', /Framework .* would lose/],
    ['agents', ['a2', 'What-if'], 'If a2 were lost'],
    ['events', [], 'Leader', 'broken'],
    ['audit', [], 'No entries'],
  ];

  for (const [route, links, ...texts] of PAGES) {
    it(`shows real data at /${[route, ...links].join(' > ')}, accessibly: light on a desktop, and dark on a phone`, async () => {
      await open(route, ...links);
      await tab.shows(...texts);
      await tab.assertAccessible();
      const desktop = tab.page.viewportSize()!;
      await tab.page.emulateMedia({ colorScheme: 'dark' });
      await tab.page.setViewportSize(PHONE);
      try {
        await tab.page.waitForFunction(() => document.documentElement.style.colorScheme === 'dark');
        await tab.assertAccessible();
      } finally {
        await tab.page.emulateMedia({ colorScheme: 'light' });
        await tab.page.setViewportSize(desktop);
      }
    });
  }

  for (const [route, links, value] of [
    ['services/shop%2Fweb/spec', [], MARKUP],
    ['packages', [], `note=${MARKUP}`],
    ['tasks', ['talker'], 'exec tail'],
  ] as const)
    it(`shows a hidden value at /${route} as text once it is clicked`, async () => {
      await open('masters');
      await tab.shows('Applied index');
      await open(route, ...links);
      await tab.shows('(hidden)');
      assert.equal(await tab.main.getByText(value).count(), 0);
      const hidden = tab.main.getByRole('button', { name: '(hidden)' });
      for (const button of (await hidden.all()).reverse()) await button.click();
      await tab.shows(value);
    });

  it('lists the offers that a framework holds', async () => {
    const hoarder = new Framework({
      addresses: cluster.grpcAddresses,
      name: 'hoarder',
      handlers: { offers: () => {} },
    });
    await hoarder.start();
    await open('frameworks?show=offers');
    await tab.main
      .getByRole('row', { name: /hoarder.* a[12] / })
      .first()
      .waitFor();
    await open('frameworks', 'hoarder');
    await tab.act('Tear down');
    await tab.shows('Completed');
    await hoarder.close();
  });

  it('shows a new task without a reload, and its name as text', async () => {
    await open('tasks');
    await tab.shows('talker');
    launcher.launch('odd', 'sleep 900', MARKUP);
    await tab.follow(MARKUP);
    assert.equal(await tab.page.getByRole('heading', { level: 1, name: MARKUP }).innerText(), MARKUP);
    assert.equal(await tab.page.locator('img').count(), 0);
  });

  it('finds a task by keyboard, and kills it only after a confirmation', async () => {
    const { keyboard } = tab.page;
    await open('roles');
    await keyboard.press('/');
    await tab.page.getByRole('combobox').waitFor();
    await keyboard.type('onerror');
    await tab.page.getByRole('option', { name: MARKUP }).waitFor();
    await tab.assertAccessible();
    await keyboard.press('Enter');
    await tab.main.getByRole('button', { name: 'Kill' }).press('Enter');
    await tab.shows('It gets SIGTERM');
    await tab.assertAccessible();
    await keyboard.press('Escape');
    assert.equal((await operator.tasks()).items.find(({ id }) => id === 'odd')?.state, 'TASK_RUNNING');
    await tab.act('Kill');
    await tab.shows(/^Killed$/);
  });

  it('follows a log, and shows its lines as text without terminal escapes', async () => {
    await open('tasks', 'talker', 'Logs');
    await tab.shows('first line');
    assert.equal(await tab.page.getByRole('log').textContent(), `first line\n${MARKUP}\n`);
    appendFileSync(spoken, Array.from({ length: 300 }, (_, i) => `line ${i}\n`).join(''));
    await tab.shows('line 299');
    const below = await tab.page
      .getByRole('log')
      .evaluate((log) => log.scrollHeight - log.scrollTop - log.clientHeight);
    assert.ok(below < 2, `${below} pixels are below the view`);
  });

  it('downloads a file of a sandbox', async () => {
    await open('tasks', 'talker', 'Files', 'out', 'report.csv');
    const download = tab.page.waitForEvent('download');
    await tab.main.getByRole('button', { name: /Download/ }).click();
    assert.equal(readFileSync(await (await download).path(), 'utf8'), 'größe;1\n');
  });

  it('scales, restarts and rolls back a service', async () => {
    await open('services', 'shop/web');
    await tab.act('Scale', 1);
    await tab.shows('1 ready');
    await tab.act('Restart');
    await tab.shows('Rollout of version 2', 'Complete');
    await apply(operator, { ...WEB, instances: 1, cpus: 0.3 });
    await tab.shows('Rollout of version 3', 'Complete');
    await tab.act('Roll back');
    await tab.follow('Versions');
    await tab.shows('Version 4', '- cpus: 0.3', '+ cpus: 0.2');
  });

  it('shows a crash loop with its restarts and its last failure', async () => {
    const restart = { delay: 0.1, factor: 100, maxDelay: 600 };
    await apply(operator, { name: 'loop', command: 'exit 3', cpus: 0.1, mem: 32, restart });
    await open('services', 'loop');
    await tab.shows(
      /1 instance has failed \d times in a row: Command exited with status 3/,
      'Show its output',
    );
    await operator.services.remove('loop');
  });

  it('drains an agent, and reactivates it', async () => {
    const talker = (await operator.tasks()).items.find(({ id }) => id === 'talker')!;
    const other = (await operator.agents()).items.find(({ id }) => id !== talker.agentId)!;
    await open('agents', other.name);
    await tab.act('Drain', 0);
    await tab.shows(/^Drained$/);
    await tab.act('Reactivate');
    await tab.shows(/^Ready$/);
  });

  it("lets other masters' pages call its API, and no other page", async () => {
    const [own, other] = cluster.announcement.masters;
    const allowed = async (origin: string): Promise<string | null> => {
      const { headers } = await fetch(`http://${own!.http}/api/tepui/v1/Operator/Status`, {
        method: 'OPTIONS',
        headers: { origin },
      });
      return headers.get('access-control-allow-origin');
    };
    assert.equal(await allowed(`http://${other!.http}`), `http://${other!.http}`);
    assert.equal(await allowed('http://127.0.0.1:1'), null);
  });

  it('says that its master was killed, and carries on at another with the log, a terminal, new tasks and actions', async () => {
    await open('tasks', 'talker', 'Logs');
    await tab.shows('line 299');
    home = await tab.masterInUse();
    const shell = await Tab.open(browser, new URL(tab.page.url()).origin);
    await shell.go('services/shop%2Fweb/terminal');
    // What a master answers if the agent's own master dies during a call, which the kill below brings about only at times.
    const lost = { error: { code: 'DEADLINE', message: 'the agent did not reply', outcome_unknown: true } };
    await shell.page.route('**/CallAgent', (route) => route.fulfill({ status: 504, json: lost }), {
      times: 1,
    });
    await shell.main.getByRole('button', { name: 'Open terminal' }).click();
    await shell.enter('kept=$((6 * 7)); echo "before $kept"');
    await shell.shows('before 42');
    cluster.signal(home, 'SIGKILL');
    await shell.enter('echo "after $kept"');
    await shell.shows('after 42');
    await shell.follow('Edit');
    await shell.shows('This part did not load', 'Open it on another master');
    await shell.page.close();
    await tab.shows(`Master ${home} stopped serving.`);
    appendFileSync(spoken, 'after the failover\n');
    await tab.shows('after the failover');
    assert.equal(
      await tab.page.getByRole('log').textContent(),
      readFileSync(spoken, 'utf8').replace(/^.*31m.*$/m, MARKUP),
    );
    await open('tasks');
    launcher.launch('later', 'sleep 900');
    await tab.follow('later');
    await tab.act('Kill');
    await tab.shows(/^Killed$/);
    await open('');
    await tab.shows('Serving, with 1 master down', '0 of 3');
    await tab.assertAccessible();
    await open('doctor');
    await tab.shows(/Warning|Critical/, 'tepui ');
    await tab.assertAccessible();
  });

  it('keeps showing the last state without a quorum, and then without any master', async () => {
    const [second, third] = cluster.announcement.masters.filter(({ id }) => id !== home);
    await open('');
    cluster.signal(second!.id, 'SIGKILL');
    await tab.shows('The quorum is lost', 'The cluster is not serving.');
    await open('tasks');
    await tab.shows('talker');
    cluster.signal(third!.id, 'SIGKILL');
    await tab.shows('No master answers.', 'talker');
    await tab.assertAccessible();
  });
});
