// Run by `npm test -- root` in a mount namespace of its own, so nobody else sees the agent's small disk.
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { freeAddress } from '../../../chaos/cluster/ports.js';
import { Operator } from '../../../lib/client/index.js';
import type { mesos } from '../../../lib/protocol/wire/index.js';
import { TIMEOUT_MS, findings, found, gone, told } from '../../unit/platform/observe/support.js';
import { eventually } from '../../support/eventually.js';
import { LoopbackCluster } from '../../support/loopback-cluster.js';
import { MesosSubscription } from '../../support/mesos-client.js';
import { tepui, type TepuiProcess } from '../../support/tepui-process.js';

const BOOT_ID = '/proc/sys/kernel/random/boot_id';
const MIB = 2 ** 20;
const START_TIMEOUT_MS = 4000;

describe('an agent that cannot work', function () {
  this.timeout(3 * TIMEOUT_MS);
  const cluster = new LoopbackCluster();
  const disk = path.join(cluster.dir, 'disk');
  const dataDir = path.join(disk, 'a1');
  const filler = path.join(disk, 'filler');
  const offers = new Map<string, mesos.Offer>();
  const updates: mesos.TaskStatus[] = [];
  const files = createServer((request, response) => {
    if (request.url === '/large') return void response.end(Buffer.alloc(20 * MIB));
    const drip = setInterval(() => response.write('.'), 200);
    response.once('close', () => clearInterval(drip));
    setTimeout(() => response.end(), 2 * START_TIMEOUT_MS);
  });
  let [grpc, http] = ['', ''];
  let startMaster: () => TepuiProcess;
  let startAgent: () => TepuiProcess;
  let master: TepuiProcess;
  let agent: TepuiProcess;
  let operator: Operator;
  let framework: MesosSubscription;

  async function subscribe(id?: string): Promise<void> {
    offers.clear();
    const info = {
      user: '',
      name: 'f',
      checkpoint: true,
      failover_timeout: 3600,
      ...(id && { id: { value: id } }),
    };
    const onEvent = (event: mesos.Event, own: MesosSubscription): void => {
      if (event.type === 'OFFERS') for (const one of event.offers.offers!) offers.set(one.id.value, one);
      if (event.type === 'RESCIND') offers.delete(event.rescind.offer_id.value);
      if (event.type !== 'UPDATE') return;
      updates.push(event.update.status);
      void own.acknowledge(event.update.status);
    };
    framework = await eventually(() => MesosSubscription.open({ address: http, info, onEvent }), TIMEOUT_MS);
  }

  /** The task notes each of its starts in a file of its name, outside the agent's disk. */
  async function launch(id: string, command: string, uris: mesos.CommandInfo['uris'] = []): Promise<void> {
    const [first] = await eventually(() => offers.size > 0 && [...offers.values()], TIMEOUT_MS, 'an offer');
    const ids = [...offers.values()].map((offer) => offer.id);
    offers.clear();
    const task = {
      name: id,
      task_id: { value: id },
      agent_id: first!.agent_id,
      resources: Object.entries({ cpus: 0.1, mem: 32 }).map(([name, value]) => ({
        name,
        type: 'SCALAR' as const,
        scalar: { value },
      })),
      command: { value: `echo >> ${cluster.dir}/${id}; ${command}`, uris },
    };
    const operations = [{ type: 'LAUNCH' as const, launch: { task_infos: [task] } }];
    await framework.call({
      type: 'ACCEPT',
      accept: { offer_ids: ids, operations, filters: { refuse_seconds: 0 } },
    });
  }

  /** The launch is on its way when the fault begins, so the masters cannot have held it back. */
  async function launchInto(id: string, fault: () => void): Promise<void> {
    await eventually(() => offers.size > 0, TIMEOUT_MS, 'an offer');
    agent.child.kill('SIGSTOP');
    try {
      // Its record does not fit into what is left of the last page of the agent's log.
      await launch(id, `: ${'x'.repeat(8192)}`);
      await eventually(async () => (await operator.tasks()).items.some((task) => task.id === id), TIMEOUT_MS);
      fault();
    } finally {
      agent.child.kill('SIGCONT');
    }
  }

  const reached = (id: string, state: mesos.TaskState): Promise<mesos.TaskStatus> =>
    eventually(
      () => updates.find((one) => one.task_id.value === id && one.state === state),
      TIMEOUT_MS,
      `${id} in ${state}`,
    );
  const startsOf = (id: string): number =>
    fs.statSync(path.join(cluster.dir, id), { throwIfNoEntry: false })?.size ?? 0;
  const mode = (wanted: string): Promise<boolean> =>
    eventually(async () => (await operator.agents()).items[0]?.mode === wanted, TIMEOUT_MS, wanted);
  const cli = async (...args: string[]): Promise<string> =>
    (await tepui([...args, '--masters', grpc, '--timeout', '60'])).stdout;
  const supervisorPid = (): number =>
    (JSON.parse(fs.readFileSync(path.join(dataDir, 'meta/supervisor.lock'), 'utf8')) as { pid: number }).pid;
  const mount = (...args: string[]): void => void execFileSync('mount', args);

  function fillUp(): void {
    assert.throws(() => fs.appendFileSync(filler, Buffer.alloc(80 * MIB)), /ENOSPC/);
  }

  async function worksAgain(id: string): Promise<void> {
    await mode('active');
    await launch(id, 'true');
    await reached(id, 'TASK_FINISHED');
  }

  /** Leaves a volume with one file in the trash. */
  async function trashVolume(): Promise<void> {
    const command = `echo row > data/table; touch ${cluster.dir}/written; exec sleep 1000`;
    const volumes = [{ path: 'data', size: 1 }];
    await operator.services.apply([{ name: 'db', command, cpus: 0.1, mem: 32, volumes }]);
    await eventually(() => fs.existsSync(path.join(cluster.dir, 'written')), TIMEOUT_MS);
    await cli('services', 'remove', 'db', '--volumes', '--yes');
    await eventually(async () => (await operator.volumeTrash.list()).entries.length === 1, TIMEOUT_MS);
  }

  before(async () => {
    fs.mkdirSync(disk);
    mount('-t', 'tmpfs', '-o', 'size=64m,nr_inodes=1000', 'tmpfs', disk);
    await once(files.listen(0, '127.0.0.1'), 'listening');
    [grpc, http] = [await freeAddress(), await freeAddress()];
    const peer = await freeAddress();
    const listen = { grpc, http, peer, zookeeper: 'off' };
    startMaster = () => cluster.launch('master', { id: 'm1', members: { m1: peer }, listen });
    master = startMaster();
    const settings = { sandboxes: { minAgeMs: 0, minFreePercent: 1 }, startTimeoutMs: START_TIMEOUT_MS };
    startAgent = () => cluster.launch('agent', { id: 'a1', dataDir, masters: [grpc], ...settings });
    agent = startAgent();
    operator = new Operator({ addresses: [grpc], timeoutMs: TIMEOUT_MS });
    await mode('active');
    await trashVolume();
    await subscribe();
  });

  after(async () => {
    framework.close();
    operator.close();
    await agent.end('SIGINT');
    await master.end();
    files.close();
    spawnSync('umount', [BOOT_ID]);
    execFileSync('umount', ['--lazy', disk]);
    await cluster.stop();
  });

  const uri = (name: string): string => `http://127.0.0.1:${(files.address() as AddressInfo).port}/${name}`;

  describe('with a full disk', () => {
    const ending = ['ends-1', 'ends-2', 'ends-3'];

    before(async () => {
      for (const id of ['stays', 'killed']) await launch(id, 'sleep 1000');
      for (const id of ending) await launch(id, `until [ -e ${cluster.dir}/go ]; do sleep 0.2; done; exit 7`);
      for (const id of ['stays', 'killed', ...ending]) await reached(id, 'TASK_RUNNING');
    });

    it('fails a launch that it cannot record', async () => {
      await launchInto('refused', fillUp);
      assert.match(
        (await reached('refused', 'TASK_FAILED')).message!,
        /cannot start tasks: the file system of .* is/,
      );
    });

    it('gets no offers though it is the only agent, and says why in agents, explain and doctor', async () => {
      await mode('unhealthy');
      await eventually(() => offers.size === 0, TIMEOUT_MS);
      assert.match(
        await cli('agents'),
        /Warning: a1: it cannot start tasks, and gets no offers: .* low on space/,
      );
      assert.match(
        await cli('explain', 'a1'),
        /0 outstanding offers: the agent cannot start tasks: .* low on space/,
      );
      assert.equal((await found(operator, 'agent-fault', /a1 cannot start tasks/)).severity, 'critical');
    });

    it('kills tasks, and reports how tasks ended', async () => {
      await framework.call({ type: 'KILL', kill: { task_id: { value: 'killed' } } });
      await reached('killed', 'TASK_KILLED');
      fs.writeFileSync(path.join(cluster.dir, 'go'), '');
      for (const id of ending) assert.match((await reached(id, 'TASK_FAILED')).message!, /status 7/);
    });

    it('stays out under a new leader that has not heard from it', async () => {
      agent.child.kill('SIGSTOP');
      try {
        await master.end('SIGKILL');
        master = startMaster();
        await subscribe(framework.frameworkId);
        assert.equal((await operator.agents()).items[0]!.mode, 'unhealthy');
      } finally {
        agent.child.kill('SIGCONT');
      }
    });

    it('returns by itself, has kept its task, and has started nothing twice', async () => {
      fs.rmSync(filler);
      await worksAgain('after-full');
      await gone(operator, 'agent-fault');
      assert.deepEqual(['refused', 'stays', 'killed', ...ending].map(startsOf), [0, 1, 1, 1, 1, 1]);
      assert.equal(updates.findLast(({ task_id }) => task_id.value === 'stays')!.state, 'TASK_RUNNING');
      await framework.call({ type: 'KILL', kill: { task_id: { value: 'stays' } } });
    });
  });

  it("deletes the fetcher's cache and old sandboxes until it has space again", async () => {
    await launch('large', 'true', [{ value: uri('large'), cache: true, extract: false }]);
    await reached('large', 'TASK_FINISHED');
    const cached = (): number => fs.readdirSync(path.join(dataDir, 'meta/fetcher-cache')).length;
    const sandbox = path.join(dataDir, 'tasks', framework.frameworkId, 'large');
    const leave = (bytes: number): void =>
      fs.appendFileSync(filler, Buffer.alloc(4096 * fs.statfsSync(disk).bavail - bytes));
    assert.equal(cached(), 1);
    leave(2 * MIB);
    await eventually(() => cached() === 0, TIMEOUT_MS);
    await mode('active');
    assert.ok(fs.existsSync(sandbox));
    leave(2 * MIB);
    await eventually(() => !fs.existsSync(sandbox), TIMEOUT_MS);
    fs.rmSync(filler);
    await mode('unhealthy');
    await worksAgain('after-collection');
  });

  it('takes no tasks while it is short of inodes', async () => {
    fs.mkdirSync(filler);
    for (let n = 0; fs.statfsSync(disk).ffree > 0; n++) fs.writeFileSync(path.join(filler, String(n)), '');
    await mode('unhealthy');
    assert.match((await found(operator, 'agent-fault')).evidence[0]!, /low on inodes/);
    fs.rmSync(filler, { recursive: true });
    await worksAgain('after-inodes');
    await told(
      operator,
      { name: 'a1' },
      /agent unhealthy the agent cannot start tasks: [^\n]*inodes.*agent recovered/s,
    );
  });

  it('keeps a volume in the trash through every shortage of space and inodes', async () => {
    const { entries } = await operator.volumeTrash.list();
    assert.deepEqual(
      entries.map(({ name }) => name),
      ['db:0/data'],
    );
    assert.match(await cli('volumes', 'export', entries[0]!.id, '--from-trash'), /table.*row\n/s);
  });

  it('fails a start that its supervisor does not answer, and does not run it later', async () => {
    const pid = supervisorPid();
    process.kill(pid, 'SIGSTOP');
    try {
      await launch('unanswered', 'true');
      assert.match(
        (await reached('unanswered', 'TASK_FAILED')).message!,
        /longer than 4 s \(startTimeoutMs\)/,
      );
    } finally {
      process.kill(pid, 'SIGCONT');
    }
    await worksAgain('after-stop');
    assert.equal(startsOf('unanswered'), 0);
  });

  it('does not count a download that makes progress against the time for a start', async () => {
    await launch('slow', 'true', [{ value: uri('slow') }]);
    await reached('slow', 'TASK_FINISHED');
  });

  it('takes no tasks while its file system is read-only', async () => {
    await launchInto('read-only', () => mount('-o', 'bind,ro', dataDir, dataDir));
    await reached('read-only', 'TASK_FAILED');
    await mode('unhealthy');
    assert.match((await found(operator, 'agent-fault')).evidence[0]!, /is read-only/);
    execFileSync('umount', ['--lazy', dataDir]);
    await worksAgain('after-read-only');
  });

  it('stays registered while its supervisor cannot start, and returns when it can', async () => {
    const output = path.join(dataDir, 'meta/supervisor.out');
    fs.rmSync(output);
    fs.mkdirSync(output);
    process.kill(supervisorPid(), 'SIGKILL');
    await mode('unhealthy');
    assert.match(
      (await found(operator, 'agent-fault')).evidence[0]!,
      /the task supervisor cannot start \(EISDIR/,
    );
    fs.rmdirSync(output);
    await worksAgain('after-supervisor');
  });

  it('is no cause of a crash loop when its host reboots three times', async () => {
    const pidFile = path.join(cluster.dir, 'pid');
    for (let boot = 1; boot <= 3; boot++) {
      updates.length = 0;
      await launch('rebooted', `echo $$ > ${pidFile}; exec sleep 1000`);
      await reached('rebooted', 'TASK_RUNNING');
      const task = await eventually(() => Number(fs.readFileSync(pidFile, 'utf8')), TIMEOUT_MS);
      fs.rmSync(pidFile);
      agent.child.kill('SIGKILL');
      await agent.whenEnded;
      for (const pid of [supervisorPid(), task]) process.kill(pid, 'SIGKILL');
      // In this mount namespace only.
      fs.writeFileSync(path.join(cluster.dir, 'boot-id'), randomUUID());
      if (boot === 1) mount('--bind', path.join(cluster.dir, 'boot-id'), BOOT_ID);
      offers.clear();
      agent = startAgent();
      assert.equal((await reached('rebooted', 'TASK_FAILED')).reason, 'REASON_AGENT_RESTARTED');
    }
    const loops = (await findings(operator)).filter(({ code }) => code === 'crash-loop');
    assert.deepEqual(loops, []);
  });
});
