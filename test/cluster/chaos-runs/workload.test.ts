// Tags: slow
import assert from 'node:assert/strict';
import { chmodSync, readdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { shellLine } from '../../../lib/base/primitives/index.js';
import type { ChaosReport } from '../../../chaos/report/report.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TepuiProcess, type Ending } from '../../support/tepui-process.js';

const EXAMPLE = fileURLToPath(new URL('../../../examples/frameworks/framework.js', import.meta.url));
const SDK = new URL('../../../lib/client/index.js', import.meta.url).href;

/** A program that only coordinates. It writes until the faults are over, or with `stall` only once. */
const WRITER = `
import { existsSync, writeFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { Tree } from '${SDK}';
const { TEPUI_MASTERS, TEPUI_CHAOS_DIR, TEPUI_CHAOS_REPLICA, TEPUI_CHAOS_STOP } = process.env;
const tree = new Tree({ addresses: TEPUI_MASTERS.split(',') });
do {
  await tree.create('/' + crypto.randomUUID());
  await setTimeout(process.argv[2] === 'stall' ? 600_000 : 200);
} while (!existsSync(TEPUI_CHAOS_STOP));
await setTimeout(1000);
writeFileSync(TEPUI_CHAOS_DIR + '/done-' + TEPUI_CHAOS_REPLICA, '');
await tree.close();
`;

/** A framework that launches one task in all, and then only renews a lease. It forgets its id when it is killed. */
const FORGETFUL = `
import { existsSync, writeFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { Framework, Tree, taskInfo } from '${SDK}';
const addresses = process.env.TEPUI_MASTERS.split(',');
const launched = process.env.TEPUI_CHAOS_DIR + '/launched';
const offers = async ([offer]) => {
  if (existsSync(launched)) return;
  writeFileSync(launched, '');
  await framework.accept([offer.id.value], [taskInfo(offer, { id: 't1', command: 'sleep 600', cpus: 0.1, memMb: 32 })]);
};
const handlers = { offers, update() {} };
const framework = new Framework({ addresses, name: 'forgetful', failoverTimeoutMs: 600_000, handlers });
await framework.start();
const tree = new Tree({ addresses });
await tree.create('/lease').catch(() => {});
for (;; await setTimeout(200)) await tree.set('/lease', Buffer.from('mine'));
`;

/** The second replica owns the leader's znode, and the first one keeps writing. */
const STANDBY_WRITER = `
import { setTimeout } from 'node:timers/promises';
import { Tree } from '${SDK}';
const tree = new Tree({ addresses: process.env.TEPUI_MASTERS.split(','), sessionTimeoutMs: 2000 });
if (process.env.TEPUI_CHAOS_REPLICA === '2') await tree.create('/leader', Buffer.of(), { ephemeral: true }).catch(() => {});
else for (;; await setTimeout(100)) await tree.create('/' + crypto.randomUUID());
await setTimeout(600_000);
`;

/** A framework that starts on a follower, and launches short tasks. With `stall`, a reconnection ends that until its next start. */
const RECONNECTING = `
import { existsSync } from 'node:fs';
import { Framework, Operator, taskInfo } from '${SDK}';
const all = process.env.TEPUI_MASTERS.split(',');
const operator = new Operator({ addresses: all });
const next = Number((await operator.status()).leader.slice(1));
operator.close();
const addresses = [...all.slice(next), ...all.slice(0, next)];
let subscriptions = 0;
const offers = async ([offer]) => {
  const isStalled = subscriptions > 1 && process.argv[2] === 'stall';
  const task = taskInfo(offer, { id: crypto.randomUUID(), command: 'true', cpus: 0.1, memMb: 32 });
  const isLast = existsSync(process.env.TEPUI_CHAOS_STOP);
  await framework.accept([offer.id.value], isStalled ? [] : [task], { refuse_seconds: 0.5 }).catch(() => {});
  if (isLast && !isStalled) process.exit(0);
};
const handlers = { subscribed: () => void subscriptions++, offers, update() {} };
const framework = new Framework({ addresses, name: 'again', id: 'again', failoverTimeoutMs: 600_000, handlers });
await framework.start();
`;

/** Its task runs as `nobody`, if the test runs as root. */
const UNPRIVILEGED = `
import { Scheduler, connectionFromEnv } from '${SDK}';
const scheduler = await Scheduler.start({ ...connectionFromEnv(), name: 'guest', user: 'nobody' });
const command = 'touch "$MESOS_SANDBOX/own" && touch "$DIR/shared"';
await scheduler.run({ id: 'touch', command, env: { DIR: process.env.TEPUI_CHAOS_DIR }, cpus: 0.1, memMb: 32 });
await scheduler.finish();
`;

describe('tepui chaos run --workload', function () {
  this.timeout(300_000);
  let directory: ReturnType<typeof tempDirectory>;
  beforeEach(() => (directory = tempDirectory()));
  afterEach(() => directory.remove());

  function run(
    command: string,
    keys = 'seconds: 8\nworkloads: [tasks]\nfaults: [kill-leader, kill-framework]\n',
    ...flags: string[]
  ): Promise<Ending> {
    const scenario = path.join(directory.path, 'scenario.yaml');
    writeFileSync(scenario, `agents: 1\n${keys}`);
    const seed = flags.includes('--events') ? [] : ['--seed', '1'];
    const args = ['chaos', 'run', scenario, ...seed, '--workload', command, '--json', ...flags];
    return new TepuiProcess(args, { env: { TMPDIR: directory.path } }).whenEnded;
  }

  it("passes the manual's example framework through a failover and its own death", async () => {
    const { code, stdout, stderr } = await run(shellLine([process.execPath, EXAMPLE]));
    assert.equal(code, 0, stdout + stderr);
    const { faults } = JSON.parse(stdout) as ChaosReport;
    assert.deepEqual(faults.map(({ kind }) => kind).sort(), ['kill-framework', 'kill-leader']);
  });

  it('lets a task of another user reach its sandbox and the shared directory', async () => {
    const file = path.join(directory.path, 'guest.mjs');
    writeFileSync(file, UNPRIVILEGED);
    chmodSync(directory.path, 0o755);
    const { code, stdout, stderr } = await run(
      shellLine([process.execPath, file]),
      'seconds: 1\nworkloads: [framework]\nfaults: [kill-leader]\n',
      '--check',
      'ls "$TEPUI_CHAOS_DIR/shared"',
    );
    assert.equal(code, 0, stdout + stderr);
  });

  function runWriter(mode: string, keys: string, ...flags: string[]): Promise<Ending> {
    const file = path.join(directory.path, 'writer.mjs');
    writeFileSync(file, WRITER);
    return run(
      shellLine([process.execPath, file, mode]),
      `seconds: 1\nfaults: [kill-leader]\n${keys}`,
      ...flags,
    );
  }

  it('checks a program that only coordinates once all its replicas have finished', async () => {
    const check = 'cd "$TEPUI_CHAOS_DIR" && ls done-1 done-2';
    const flags = ['--replicas', '2', '--check', check, '--expect-progress'];
    const { code, stdout, stderr } = await runWriter('work', 'workloads: [framework]\n', ...flags);
    assert.equal(code, 0, stdout + stderr);
    assert.deepEqual((JSON.parse(stdout) as ChaosReport).notShown, []);
  });

  it("fails a stalled program although the harness's clients write, and ends a check that hangs", async () => {
    const keys = 'workloads: [registers]\nexpectProgress: true\nsettleSeconds: 2\ncheckSeconds: 1\n';
    const { code, stdout, stderr } = await runWriter('stall', `${keys}check: echo looking; sleep 600\n`);
    assert.equal(code, 1, stderr);
    const [stall, check] = (JSON.parse(stdout) as ChaosReport).violations;
    assert.match(stall!, /^the program made no progress/);
    assert.match(check!, /^the check did not end within 1 s.*\nlooking$/);
  });

  function runModule(source: string, keys: string, ...flags: string[]): Promise<Ending> {
    const file = path.join(directory.path, 'program.mjs');
    writeFileSync(file, source);
    const scenario = `seconds: 1\nsettleSeconds: 3\nworkloads: [framework]\n${keys}`;
    return run(shellLine([process.execPath, file]), scenario, ...flags);
  }

  it('fails a framework that only renews a lease and has orphaned its task, and keeps no reserve files', async () => {
    const { code, stdout, stderr } = await runModule(
      FORGETFUL,
      'faults: [kill-framework]\n',
      '--expect-progress',
    );
    assert.equal(code, 1, stderr);
    const { violations } = JSON.parse(stdout) as ChaosReport;
    assert.match(
      violations.join('\n'),
      /^the program made no progress.*\n.*new id.* orphaned \(1, such as t1\)/,
    );
    const files = readdirSync(directory.path, { recursive: true, encoding: 'utf8' }).map((one) =>
      path.basename(one),
    );
    assert.deepEqual([files.includes('history.jsonl'), files.includes('reserve')], [true, false]);
  });

  async function runReconnecting(mode: 'work' | 'stall', faults: string): Promise<ChaosReport> {
    const file = (name: string): string => path.join(directory.path, name);
    writeFileSync(file('program.mjs'), RECONNECTING);
    writeFileSync(file('events.yaml'), `faults: [${faults}]`);
    const { stdout, stderr } = await run(
      shellLine([process.execPath, file('program.mjs'), mode]),
      `settleSeconds: ${mode === 'stall' ? 4 : 30}\nworkloads: [framework]\nfaults: [kill-all]\n`,
      '--expect-progress',
      '--events',
      file('events.yaml'),
    );
    assert.notEqual(stdout, '', stderr);
    return JSON.parse(stdout) as ChaosReport;
  }

  it('fails a framework that stalls after a reconnection, although it began on a follower', async () => {
    const { violations } = await runReconnecting('stall', '{ fault: kill-leader }');
    assert.match(violations.join(), /^the program made no progress/);
  });

  it('fails a framework that has stalled before a fault that would restart it', async () => {
    const { violations, faults } = await runReconnecting(
      'stall',
      '{ fault: kill-all }, { fault: kill-framework }',
    );
    assert.match(violations.join(), /^the program made no progress.*last fault \(kill-all\)/);
    assert.equal(faults.length, 1);
  });

  it('passes a framework that goes on, and counts a reconnection for each fault of its master', async () => {
    const faults = '{ fault: kill-one }, { fault: kill-framework }, { fault: kill-leader }';
    const { verdict, violations, failures, program } = await runReconnecting('work', faults);
    assert.deepEqual([verdict, ...violations, ...failures], ['passed']);
    assert.ok(program!.reconnections >= 2, `${program!.reconnections} reconnections`);
  });

  it('hits the replica that owns the ephemeral znode, and not the standby that wrote last', async () => {
    const { stdout, stderr } = await runModule(
      STANDBY_WRITER,
      'faults: [expire-session]\n',
      '--replicas',
      '2',
    );
    const [fault] = (JSON.parse(stdout) as ChaosReport).faults;
    assert.deepEqual(fault!.victims, ['r2'], stderr);
    assert.match(fault!.confirmed!, /1 znode session/);
  });

  it('reports a command that fails at its start, with its last output', async () => {
    const { code, stdout, stderr } = await run('echo no licence >&2; exit 3');
    assert.equal(code, 1, stderr);
    const { verdict, violations } = JSON.parse(stdout) as ChaosReport;
    assert.equal(verdict, 'violated');
    assert.deepEqual(violations, ['the program exited with 3. Its last output:\nno licence']);
  });
});
