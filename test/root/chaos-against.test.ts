import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { stringify } from 'yaml';
import { shellLine } from '../../lib/base/index.js';
import { processState } from '../../chaos/cluster/process-state.js';
import { processTable } from '../../chaos/faults/task-processes.js';
import type { Report } from '../../chaos/report/report.js';
import { runTool } from '../frameworks/install.js';
import { debianPackages } from '../support/debian-packages.js';
import { TEPUI } from '../support/dev-cluster.js';
import { eventually } from '../support/eventually.js';
import type { Initialized } from '../support/init-cluster.js';
import { tempFolder } from '../support/temp-folder.js';
import { TepuiProcess, type Ending } from '../support/tepui-process.js';

const PATIENCE_MS = 120_000;
const MASTERS = ['m1', 'm2', 'm3'];
const FAULTS = ['kill-leader', 'pause-leader', 'isolate-leader', 'packet-loss'];

const until = (condition: () => boolean | Promise<boolean>) =>
  eventually(condition, PATIENCE_MS, undefined, 200);
const namespace = (host: string) => `tepui-${process.pid}-${host}`;
const ipOf = (master: string) => `10.47.0.${master.slice(1)}`;
const ip = (line: string) => runTool('ip', line.split(' '));

/** The masters' hosts are joined by a bridge in a fourth namespace, in which the harness runs. None has a way out. */
function makeNetwork(): void {
  const lab = namespace('lab');
  ip(`netns add ${lab}`);
  for (const line of [
    'link add br0 type bridge',
    'addr add 10.47.0.254/24 dev br0',
    'link set br0 up',
    'link set lo up',
  ])
    ip(`-n ${lab} ${line}`);
  for (const id of MASTERS) {
    ip(`netns add ${namespace(id)}`);
    ip(`-n ${lab} link add ${id} type veth peer name eth0 netns ${namespace(id)}`);
    ip(`-n ${lab} link set ${id} master br0 up`);
    for (const line of [`addr add ${ipOf(id)}/24 dev eth0`, 'link set eth0 up', 'link set lo up'])
      ip(`-n ${namespace(id)} ${line}`);
  }
}

const pidsOn = (host: string) => (ip(`netns pids ${namespace(host)}`).match(/\d+/g) ?? []).map(Number);
function masterPids(): number[] {
  const ours = MASTERS.flatMap(pidsOn);
  const isMaster = /^(\S*node \S*)?tepui master /;
  return processTable().flatMap(({ pid, command }) =>
    ours.includes(pid) && isMaster.test(command) ? pid : [],
  );
}

const tables = () => MASTERS.map((id) => ip(`netns exec ${namespace(id)} nft list tables`)).join('');

describe('tepui chaos run --against, on three network namespaces with TLS and tokens', function () {
  this.timeout(5 * PATIENCE_MS);
  let folder: ReturnType<typeof tempFolder>;
  const started: TepuiProcess[] = [];
  const file = (...names: string[]) => path.join(folder.path, ...names);
  const undoScripts = () => readdirSync(file('tmp')).filter((name) => name.startsWith('tepui-chaos-undo'));

  function start(host: string, ...args: string[]): TepuiProcess {
    const env = { HOME: file(), XDG_CONFIG_HOME: file('config'), TMPDIR: file('tmp'), TEPUI_TIMEOUT: '30' };
    started.push(
      new TepuiProcess(args, {
        env,
        cwd: file(),
        before: `exec setsid ip netns exec ${namespace(host)} "$@"`,
      }),
    );
    return started.at(-1)!;
  }

  async function json<T>(host: string, ...args: string[]): Promise<T> {
    const { code, stdout, stderr } = await start(host, ...args, '--json').whenEnded;
    assert.equal(code, 0, stdout + stderr);
    return JSON.parse(stdout) as T;
  }

  function ask<T>(command: string): Promise<T> {
    const masters = MASTERS.map((id) => `${ipOf(id)}:5060`).join(',');
    return json('lab', command, '--masters', masters, '--ca', 'ca.pem', '--token', '@token');
  }

  async function awaitHealthy(): Promise<void> {
    type Status = { members: { healthy: boolean; voter: boolean }[] };
    const healthy = async () =>
      (await ask<Status>('status')).members.filter((one) => one.healthy && one.voter);
    await until(async () => (await healthy()).length === 3);
  }

  /** Writes a scenario and an inventory, and returns the arguments that run them. */
  function run(faults: readonly string[], workloads = ['registers'], change: object = {}): string[] {
    const hosts = MASTERS.map((id) => ({
      master: id,
      address: `${ipOf(id)}:5060`,
      reach: `ip netns exec ${namespace(id)}`,
      start: shellLine([process.execPath, TEPUI, 'master', '--config', file(id, 'master.yaml')]),
      faults: FAULTS,
      ...(id === 'm3' ? change : {}),
    }));
    writeFileSync(file('inventory.yaml'), stringify({ ca: 'ca.pem', tokenFile: 'token', hosts }));
    writeFileSync(file('scenario.yaml'), stringify({ seconds: 28, faultSeconds: 4, workloads, faults }));
    return ['chaos', 'run', 'scenario.yaml', '--against', 'inventory.yaml', '--seed', '1'];
  }

  before(async () => {
    debianPackages('iproute2', 'nftables');
    folder = tempFolder();
    mkdirSync(file('tmp'));
    makeNetwork();
    const place = (id: string) => ['--id', id, '--dir', file(id), '--no-start'];
    const { ca, token, join } = await json<Initialized>(
      'm1',
      'init',
      ...place('m1'),
      '--advertise',
      ipOf('m1'),
    );
    writeFileSync(file('ca.pem'), readFileSync(ca));
    writeFileSync(file('token'), token);
    const first = ['--masters', `${ipOf('m1')}:5060`, '--timeout', '90s'];
    for (const id of MASTERS) {
      const flags = [...first, ...place(id), '--token', join.master.token, '--advertise', ipOf(id)];
      if (id !== 'm1') await json(id, 'join', 'master', ...flags);
      start(id, 'master', '--config', file(id, 'master.yaml'));
    }
    const agent = ['--token', join.agent.token, '--resources', 'cpus:4;mem:4096', '--hostname', ipOf('m1')];
    await json('m1', 'join', 'agent', ...first, ...place('a1'), ...agent);
    start('m1', 'agent', '--config', file('a1', 'agent.yaml'));
    await awaitHealthy();
  });

  after(async () => {
    await Promise.all(started.map((one) => one.end('SIGKILL')));
    for (const host of [...MASTERS, 'lab']) {
      // Masters that the harness restarted are no children of this process.
      runTool('sh', ['-c', 'kill -s KILL "$@" 2>/dev/null; true', 'sh', ...pidsOn(host).map(String)]);
      ip(`netns delete ${namespace(host)}`);
    }
    folder.remove();
  });

  it('refuses a host that cannot be reached, and shows the plan without running it unasked', async () => {
    const refusal = async (args: string[]): Promise<Ending['stderr']> => {
      const { code, stderr } = await start('lab', ...args).whenEnded;
      assert.equal(code, 2, stderr);
      return stderr;
    };
    const reach = `ip netns exec ${namespace('gone')}`;
    assert.match(await refusal([...run(FAULTS, undefined, { reach }), '--yes']), /-gone` for m3 failed/);
    assert.match(await refusal(run(['pause-leader'])), /1\. pause-leader for [^]*nothing was done/);
    assert.deepEqual(readdirSync(file('tmp')), []);
  });

  it('confirms each kind of fault, passes, and leaves nothing behind', async () => {
    const report = await json<Report>('lab', ...run(FAULTS, ['registers', 'tasks']), '--yes');
    assert.equal(report.verdict, 'passed');
    const confirmed = report.faults.filter((fault) => fault.confirmed !== null).map(({ kind }) => kind);
    assert.deepEqual(new Set(confirmed), new Set(FAULTS));
    assert.deepEqual([tables(), undoScripts()], ['', []]);
    await awaitHealthy();
    assert.doesNotMatch(JSON.stringify(await ask('frameworks')), /"connected"/);
  });

  it('undoes the fault in force when it is interrupted', async () => {
    const harness = start('lab', ...run(['isolate-leader']), '--yes');
    await until(() => harness.hasEnded || tables() !== '');
    await harness.end('SIGINT');
    assert.match(harness.stderr, /every fault is undone, and all masters serve/);
    assert.deepEqual([tables(), undoScripts()], ['', []]);
  });

  const signs = {
    'kill-leader': () => masterPids().length < MASTERS.length,
    'isolate-leader': () => tables() !== '',
    'pause-leader': () => masterPids().some((pid) => processState(pid) === 'stopped'),
  };
  for (const [kind, isInForce] of Object.entries(signs)) {
    it(`lets ${kind} expire after kill -9 of the harness`, async () => {
      const harness = start('lab', ...run([kind]), '--yes');
      await until(() => harness.hasEnded || isInForce());
      await harness.end('SIGKILL');
      assert.equal(harness.child.signalCode, 'SIGKILL', harness.stderr);
      assert.ok(isInForce(), 'the harness had undone the fault before it was killed');
      await until(() => undoScripts().length === 0);
      await awaitHealthy();
      assert.equal(isInForce(), false);
    });
  }
});
