// Tags: slow
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import type { Operator } from '../../../lib/client/index.js';
import { InitCluster } from '../../support/init-cluster.js';
import type { Role } from '../../support/loopback-cluster.js';
import { tepui, type Ending } from '../../support/tepui-process.js';

/** Hosts m1 to m3 have a master. Agent a2 shares the directory of m2, and a4 has a host of its own. */
class Hosts extends InitCluster {
  override flagsOf(role: Role, id: string): Promise<string[]> {
    return super.flagsOf(role, id, hostOf(id));
  }

  override configOf(role: Role, id: string): string {
    return super.configOf(role, hostOf(id));
  }
}

const hostOf = (id: string): string => (id === 'a2' ? 'm2' : id);
const roleOf = (id: string): Role => (id.startsWith('m') ? 'master' : 'agent');
const IDS = ['m1', 'm2', 'm3', 'a2', 'a4'];

describe('`tepui upgrade-host` and `tepui leave`', function () {
  this.timeout(300_000);
  let cluster: Hosts;
  let operator: Operator;
  const at = (...parts: string[]): string => path.join(cluster.dir, ...parts);
  /** What the cluster looked like whenever a host began to restart. */
  const restarts: { host: string; leader: string | null; serving: number; others: number }[] = [];
  let restarting = 0;

  /** The processes are children of this test, so the command of --run asks it to restart them. */
  const supervisor = createServer(
    (request, response) => void restart(request.url!.slice(1)).then(() => response.end()),
  );

  async function restart(host: string): Promise<void> {
    const others = restarting++;
    const { leader, members } = await operator.status(30_000);
    restarts.push({
      host,
      leader,
      others,
      serving: members.filter(({ role }) => role !== 'unreachable').length,
    });
    for (const id of IDS.filter((one) => hostOf(one) === host)) {
      // `cluster.stop` would also close the lifeline, which ends the tasks.
      const running = cluster.processes.get(id)!;
      if (!running.hasEnded) cluster.signal(id, 'SIGTERM');
      await running.whenEnded;
      cluster.start(roleOf(id), id);
    }
    restarting--;
  }

  /** Without a saved context. */
  const on = (host: string, ...args: string[]): Promise<Ending> =>
    tepui([...args, '--dir', at(host)], { env: { HOME: at(host), XDG_CONFIG_HOME: at(host) } });
  const admin = (): string[] => ['--token', cluster.initialized.token];

  function upgrade(host: string, ...more: string[]): Promise<Ending> {
    const url = `http://127.0.0.1:${(supervisor.address() as AddressInfo).port}/${host}`;
    return on(host, 'upgrade-host', '--run', `'${process.execPath}' -e 'fetch("${url}")'`, ...more);
  }

  function assertEnding({ code, stdout, stderr }: Ending, exitCode: number, pattern: RegExp): void {
    assert.match(stdout + stderr, pattern);
    assert.equal(code, exitCode, stderr);
  }

  async function join(id: string, ...more: string[]): Promise<void> {
    await cluster.join(roleOf(id), id, ...more);
    cluster.start(roleOf(id), id);
    if (roleOf(id) === 'agent') await cluster.agentState(id, 'registered');
  }

  const agents = async (): Promise<string[]> =>
    (await operator.agents()).items.map(({ name, mode }) => `${name} ${mode}`).sort();
  const startsFile = (host: string): string | undefined =>
    readdirSync(at(host, 'agent/volumes'), { recursive: true, encoding: 'utf8' }).find((name) =>
      name.endsWith('/starts'),
    );
  const starts = (host: string): string => readFileSync(at(host, 'agent/volumes', startsFile(host)!), 'utf8');

  before(async () => {
    cluster = new Hosts();
    await once(supervisor.listen(0, '127.0.0.1'), 'listening');
    await cluster.init();
    cluster.start('master', 'm1');
    await Promise.all([
      join('m2'),
      join('m3', '--advertise', 'localhost', '--listen', '127.0.0.1'),
      join('a2'),
    ]);
    await cluster.voters(3);
    const { token, ca } = cluster.initialized;
    const addresses = ['m1', 'm2', 'm3'].map((id) => cluster.address(id));
    operator = cluster.connect({
      addresses,
      token,
      tls: { ca: readFileSync(ca, 'utf8') },
      timeoutMs: 30_000,
    });
    const spec = {
      name: 'db',
      command: 'echo start >> data/starts; exec sleep 9999',
      volumes: [{ path: 'data', size: '10M' }],
    };
    writeFileSync(at('db.json'), JSON.stringify(spec));
    assertEnding(await cluster.cli('apply', '-f', 'db.json'), 0, /db/);
  });
  after(async () => {
    supervisor.close();
    await cluster.stop();
  });

  it('refuses bad input before it takes its turn', async () => {
    assertEnding(await on('m2', 'upgrade-host', 'tepui.tgz'), 2, /not a \.deb or \.rpm file/);
    assertEnding(await on('m2', 'upgrade-host', 'missing.deb'), 2, /cannot be read as a package/);
    assertEnding(await on('m2', 'upgrade-host'), 2, /no unit of the package runs/);
    assertEnding(await on('nowhere', 'leave'), 2, /has no master\.yaml or agent\.yaml/);
  });

  it('refuses to leave with a volume that no other agent can take, and changes nothing', async () => {
    assertEnding(await on('m2', 'leave'), 1, /would lose these volumes[^]*data of db 0[^]*--abandon-volumes/);
    assert.deepEqual(await agents(), ['a2 active']);
  });

  it('needs a token on a host without a master, and that of an admin to leave', async () => {
    await join('a4');
    assertEnding(await upgrade('a4'), 3, /This host needs --token/);
    const { token } = await cluster.json<{ token: string }>(
      'tokens',
      'create',
      'ops',
      '--policy',
      'operator',
    );
    assertEnding(await on('a4', 'leave', '--token', token), 3, /PERMISSION_DENIED/);
    assert.deepEqual(await agents(), ['a2 active', 'a4 active']);
    assertEnding(await upgrade('a4', '--token', token), 0, /serves again/);
  });

  it('restarts one host at a time, never the leader and no task, when all hosts begin at once', async () => {
    restarts.length = 0;
    const endings = await Promise.all([
      upgrade('m1'),
      upgrade('m2'),
      upgrade('m3'),
      upgrade('a4', ...admin()),
    ]);
    for (const ending of endings) assertEnding(ending, 0, /All masters run that release/);
    assert.deepEqual(restarts.map(({ host }) => host).sort(), ['a4', 'm1', 'm2', 'm3']);
    for (const { host, leader, serving, others } of restarts) {
      assert.notEqual(leader, host);
      assert.deepEqual({ serving, others }, { serving: 3, others: 0 });
    }
    assert.equal(starts('m2'), 'start\n');
  });

  it('stops at a host that does not come back, and goes on once that host is repaired', async () => {
    assertEnding(await on('m1', 'upgrade-host', '--run', 'false'), 1, /Nothing was restarted/);
    const breaking = ['--run', `kill ${cluster.processes.get('m3')!.pid}`, '--wait', '10s'];
    assertEnding(await on('m3', 'upgrade-host', ...breaking), 1, /master m3 must restart/);
    assertEnding(await upgrade('m1', '--wait', '1s'), 1, /master:m3 is upgrading/);
    assertEnding(
      await upgrade('m1', '--wait', '1s', '--take-over-from', 'master:m3'),
      1,
      /m3 does not answer/,
    );
    assertEnding(await upgrade('m3', '--masters', cluster.address('m1')), 0, /serves again/);
  });

  it('takes over from a host whose command did not finish', async () => {
    assertEnding(await on('m3', 'upgrade-host', '--run', 'true', '--wait', '5s'), 1, /must restart/);
    assertEnding(await upgrade('a4', ...admin(), '--take-over-from', 'master:m3'), 0, /serves again/);
  });

  it('gives up the move of a volume that fits nowhere else, and keeps the host in service', async () => {
    const spec = {
      name: 'pinned',
      command: 'touch data/x; exec sleep 9999',
      constraints: ['name LIKE a4'],
      volumes: [{ path: 'data', size: '10M' }],
    };
    writeFileSync(at('pinned.json'), JSON.stringify(spec));
    assertEnding(await cluster.cli('apply', '-f', 'pinned.json'), 0, /pinned/);
    assertEnding(
      await on('a4', 'leave', ...admin(), '--wait', '10s'),
      1,
      /would lose these volumes[^]*of pinned 0/,
    );
    assert.deepEqual(await agents(), ['a2 active', 'a4 active']);
    assertEnding(await cluster.cli('services', 'remove', 'pinned', '--volumes'), 0, /pinned/);
  });

  it("takes the leader's host out with its volume moved, its keys deleted and its data kept", async () => {
    await operator.transferLeadership('m2');
    assertEnding(
      await on('m2', 'leave'),
      0,
      /no longer runs master m2 and agent a2[^]*stops if m1 or m3 fails/,
    );
    assert.deepEqual(await agents(), ['a4 active']);
    assert.deepEqual((await operator.changeMembers({ kind: 'show', value: true })).voters, ['m1', 'm3']);
    await cluster.waitFor('db runs on a4', () => Promise.resolve(starts('a4') === 'start\nstart\n'));
    for (const role of ['master', 'agent']) assert.deepEqual(readdirSync(at('m2', `${role}-keys`)), []);
    assert.ok(
      readdirSync(at('m2/master')).some((name) => existsSync(at('m2/master', name, 'identity.json'))),
    );
    assertEnding(await on('m2', 'leave'), 0, /has already left/);
  });

  it('abandons a volume on request, and deletes its files only on a further request', async () => {
    assertEnding(
      await on('a4', 'leave', ...admin(), '--abandon-volumes', '--deadline', '1s'),
      0,
      /data stays/,
    );
    assert.equal(starts('a4'), 'start\nstart\n');
    assertEnding(await on('a4', 'leave', '--delete-data'), 0, /data is deleted/);
    assert.deepEqual(readdirSync(at('a4/agent')), []);
  });

  it('lets a host that has left join again under its names', async () => {
    for (const id of ['m2', 'a2']) await join(id);
    await cluster.voters(3);
    assert.deepEqual(await agents(), ['a2 active']);
  });

  it('keeps a removed agent out across a restart, until it joins with a token', async () => {
    await join('a4');
    const staysOut = () =>
      cluster.waitFor('a4 stays out', () =>
        Promise.resolve(cluster.processes.get('a4')!.stderr.includes('stays out')),
      );
    assertEnding(await cluster.cli('agents', 'drain', 'a4', '--mark-gone'), 0, /removed/);
    await staysOut();
    await restart('a4');
    await staysOut();
    assert.deepEqual(await agents(), ['a2 active']);
    await cluster.end('a4');
    await join('a4');
    await cluster.agentState('a4', 'registered');
  });

  it("names a dead master's advertised name in the command for its successor", async () => {
    await cluster.end('m3');
    assertEnding(await cluster.cli('members', 'replace', 'm3'), 0, /--id m3 --advertise localhost\n/);
    cluster.start('master', 'm3');
    await cluster.voters(3);
  });

  it('lets two masters leave at once, and the last one only by force', async () => {
    for (const ending of await Promise.all([on('m2', 'leave'), on('m3', 'leave')]))
      assertEnding(ending, 0, /no longer runs/);
    assertEnding(await on('m1', 'leave'), 1, /m1 is the last voting master/);
    assertEnding(await on('m1', 'leave', '--force'), 0, /no longer runs master m1/);
    assert.deepEqual((await operator.status()).members, []);
  });
});
