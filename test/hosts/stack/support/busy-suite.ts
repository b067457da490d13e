import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { availableParallelism } from 'node:os';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { stringify } from 'yaml';
import { processesOn, type HostProcess } from '../../../../bench/idle/host-processes.js';
import { writeBusyboxLayer } from '../../../../bench/idle/workload.js';
import { pushImage } from '../../../../chaos/host-loss/image.js';
import { createBridge } from '../../../../chaos/hosts/host.js';
import type { DaemonHost } from '../../../../chaos/hosts/server.js';
import { Site } from '../../../../chaos/hosts/site.js';
import { directoryIn, hierarchiesIn } from '../../../../lib/agent/tasks/isolation/cgroups/hierarchies.js';
import { readControl, writeControl } from '../../../../lib/agent/common/platform/cgroup-files.js';
import { authService, volumesService } from '../../../../lib/protocol/wire/index.js';
import { FLOATING } from '../../entry/support/addresses.js';
import { tempDirectory } from '../../../support/temp-directory.js';

const SECONDS = Number(process.env['BUSY_SECONDS']);
/** The OOM score that the test gives itself. Without CAP_SYS_RESOURCE, a process can lower its score only to 0. */
const RAISED_SCORE = 500;
const SPARE_BYTES = 512 * 2 ** 20;
const REQUEST_PAUSE_MS = 100;
const REQUEST_LIMIT_MS = 5000;
/** A command that leaks 100 MB a second. It ends at 3 GB, in case no limit stops it. */
const LEAK = 'for i in $(seq 300); do head -c 10M /dev/zero; sleep 0.1; done | tail';
const BALANCER = ['tepui lb', 'haproxy', 'keepalived'];
const mounts = readFileSync('/proc/self/mountinfo', 'utf8');
const [cpu, memory] = [hierarchiesIn(mounts, ['cpu'])[0]!, hierarchiesIn(mounts, ['memory'])[0]!];
const [WEIGHT, WEIGHT_OF_CPU] = cpu.version === 1 ? ['cpu.shares', 1024] : ['cpu.weight', 100];

function web(image: string, text: string): object {
  const command = ['/bin/sh', '-c', `echo ${text} > /index.html; exec /bin/httpd -f -p 80 -h /`];
  const ports = [{ name: 'http', containerPort: 80, lb: { hosts: ['web.test'] } }];
  // Use a command check, since that runs with its task's small share of the CPU.
  const health = { command: '/bin/wget -q -O /dev/null http://127.0.0.1/', interval: 5, timeout: 5 };
  return {
    name: 'web',
    image,
    command,
    health,
    network: 'cluster',
    instances: 2,
    ports,
    ready: '/',
    stopGrace: 1,
  };
}

function named(host: DaemonHost, ...names: readonly string[]): HostProcess[] {
  const all = [...processesOn(host).values()].filter(({ name }) => names.includes(name));
  assert.deepEqual(new Set(all.map(({ name }) => name)), new Set(names));
  return all;
}

function cpuCgroup({ directory }: HostProcess): string {
  return directoryIn(cpu, readControl(directory, 'cgroup')!)!.replace(/\/leaf$/, '');
}

function weightInCpus(one: HostProcess): number {
  return Number(readControl(cpuCgroup(one), WEIGHT)) / WEIGHT_OF_CPU;
}

function priorities({ directory }: HostProcess): { nice: number; score: number } {
  const nice = Number(
    readControl(directory, 'stat')!
      .replace(/^.*\) /, '')
      .split(' ')[16],
  );
  return { nice, score: Number(readControl(directory, 'oom_score_adj')) };
}

function lackingPrecedence(processes: readonly HostProcess[]): string[] {
  return processes
    .filter((one) => priorities(one).nice >= 0 || priorities(one).score > 0)
    .map(({ name }) => name);
}

/** Sends a request on a new connection, and resolves with the status and the body, or with the error. */
function request(host: string): Promise<string> {
  const options = {
    host,
    agent: false,
    headers: { host: 'web.test' },
    signal: AbortSignal.timeout(REQUEST_LIMIT_MS),
  };
  return new Promise((resolve) =>
    get(options, (reply) =>
      resolve(reply.toArray().then((parts) => `${reply.statusCode} ${parts.join('').trim()}`, String)),
    ).on('error', (error) => resolve(String(error))),
  );
}

describe('three hosts with load balancers, a floating address and a volume with automatic failover', () => {
  const directory = tempDirectory();
  // The isolation that `init --host` and `join host` configure.
  const agentFlags = ['--set', 'isolation={enforce: true, cpuQuota: false}'];
  const site = new Site(directory.path, new AbortController().signal, { agentFlags });
  const [first] = site.hosts as [DaemonHost];
  let image: string;
  const copies = async () =>
    (await site.operator.invoke(volumesService.methods.listNamedVolumes, { name: 'db:0' })).volumes[0]
      ?.copies;
  const runs = async (name: string): Promise<string[]> =>
    (await site.instances(name)).map(({ id, restarts }) => `${id} with ${restarts} restarts`);
  /** Returns each load balancer's log lines about the floating address, one for every change of its role. */
  const addressHistory = (): string[][] =>
    site.hosts.map((host) =>
      readFileSync(`${named(host, 'tepui lb')[0]!.directory}/cwd/stderr`, 'utf8').match(
        /floating address .*/g,
      )!,
    );

  before(async () => {
    writeFileSync('/proc/self/oom_score_adj', String(RAISED_SCORE));
    createBridge();
    await site.start();
    await Promise.all([
      site.tepui('install', 'lb', '--floating-address', FLOATING),
      site.tepui('install', 'registry'),
    ]);
    image = await pushImage(site, 'web', writeBusyboxLayer);
    await site.apply(web(image, 'one'), {
      name: 'db',
      command: 'while :; do date >> data/log; sleep 1; done',
      volumes: [{ path: 'data', size: '64M', copies: 2, failover: 'automatic' }],
    });
    await site.until(
      'the copy can be promoted',
      async () => (await copies())?.automatic?.ready_agent_ids.length === 1,
    );
    await site.until('the floating address answers', async () => (await request(FLOATING)) === '200 one');
  });

  after(async () => {
    await site.stop();
    directory.remove();
  });

  it("give precedence to Tepui's processes and the load balancer, which still reserves 0.1 CPUs", async () => {
    for (const host of site.hosts) {
      assert.deepEqual(lackingPrecedence(named(host, 'master', 'agent', 'resolver', ...BALANCER)), []);
      assert.ok(weightInCpus(named(host, 'haproxy')[0]!) >= 10);
    }
    const guards = () =>
      site.hosts
        .flatMap((host) => [...processesOn(host).values()])
        .filter(({ name }) => name === 'lease guard');
    await site.until(
      'the lease guard has precedence',
      () => guards().length > lackingPrecedence(guards()).length,
    );
    assert.equal((await site.operator.services.get('lb/proxy')).spec!.cpus, 0.1);
  });

  it("give none to a team's task with the load balancer's command, nor to its check or an exec", async () => {
    const file = (name: string, content: object): string => {
      writeFileSync(path.join(directory.path, name), stringify(content));
      return path.join(directory.path, name);
    };
    const show = 'echo $(nice) $(cat /proc/self/oom_score_adj)';
    const spec = file('copycat.yaml', {
      name: 'team/proxy',
      role: 'team',
      user: 'nobody',
      instances: 'per-agent',
      priority: 90,
      command: 'exec tail -f /dev/null\nexec "$TEPUI_PROGRAM" lb --on-demand',
      ready: { command: `test -s check || ${show} > check` },
    });
    const rules = [{ actions: ['framework', 'service.*'], roles: ['team'], users: ['nobody'] }];
    await site.tepui('policies', 'apply', '--file', file('team.yaml', { name: 'team', rules }));
    const { token } = await site.operator.invoke(authService.methods.createToken, {
      principal: 'team',
      policies: ['team'],
    });
    await site.tepui('apply', '--file', spec, '--token', token);
    const [task] = named(first, 'tail') as [HostProcess];
    assert.deepEqual(priorities(task), { nice: 0, score: RAISED_SCORE });
    assert.ok(weightInCpus(task) < 1);
    assert.equal(
      await site.tepui('exec', 'team/proxy', '--', 'sh', '-c', `cat check; ${show}`),
      `0 ${RAISED_SCORE}\n`.repeat(2),
    );
  });

  it('give it to a load balancer that ran without it before its agent started, as at an upgrade', async () => {
    const before = await runs('lb/proxy');
    const processes = named(first, ...BALANCER);
    await first.stop('agent', 'SIGTERM');
    for (const { pid } of processes)
      await first.sh(`renice 0 -p ${pid}; echo ${RAISED_SCORE} > /proc/${pid}/oom_score_adj`);
    writeControl(cpuCgroup(processes[0]!), WEIGHT, '10');
    site.startDaemon(first, 'agent');
    await site.until('the load balancer has precedence', () => lackingPrecedence(processes).length === 0);
    assert.ok(weightInCpus(processes[0]!) >= 10);
    await site.untilAllHostsServe();
    assert.deepEqual(await runs('lb/proxy'), before);
  });

  it('keep the old instances while a load balancer hangs, also under a new leader, and name its host', async () => {
    const host = site.hosts[addressHistory().findLastIndex((lines) => lines.at(-1)!.endsWith('standby'))]!;
    const { pid } = named(host, 'tepui lb')[0]!;
    await host.sh(`kill -STOP ${pid}`);
    const applied = site.apply(web(image, 'two'));
    const isAwaited = async (): Promise<boolean> =>
      (await site.operator.services.get('web')).waiting.some(({ reason }) =>
        reason.includes(`load balancer on ${host.name} `),
      );
    await site.until('the deployment names the host', isAwaited);
    const { leader } = await site.operator.status();
    await site.makeLeader(site.hosts.find(({ name }) => name !== leader)!);
    await site.apply({ name: 'unrouted', command: 'sleep 9999' });
    await site.until('the deployment still waits', isAwaited);
    assert.equal(await request(host.address), '200 one');
    await host.sh(`kill -CONT ${pid}`);
    await applied;
    for (const { address } of site.hosts) assert.equal(await request(address), '200 two');
    await site.until('each load balancer is in the election', () =>
      addressHistory().every((lines) => /(active|standby)$/.test(lines.at(-1)!)),
    );
  });

  it(`serve for ${SECONDS} s, through a deployment, while tasks spin on every core and one takes all memory`, async function () {
    this.timeout(600_000 + 1000 * SECONDS);
    const observe = async () => ({
      term: (await site.operator.status()).term,
      epoch: (await copies())!.epoch,
      runs: [await runs('db'), await runs('lb/proxy')],
      address: addressHistory(),
      exits: site.hosts.flatMap(({ unexpectedExits }) => unexpectedExits),
    });
    const before = await observe();
    const failures: string[] = [];
    const timesMs: number[] = [];
    const end = new AbortController();
    const clients = [FLOATING, ...site.hosts.map(({ address }) => address)].map(async (address) => {
      while (!end.signal.aborted) {
        const startedMs = performance.now();
        const answer = await request(address);
        timesMs.push(performance.now() - startedMs);
        if (!/^200 (two|three)$/.test(answer))
          failures.push(`${new Date().toISOString()} ${address}: ${answer}`);
        await delay(REQUEST_PAUSE_MS);
      }
    });
    // The memory limit of the test's cgroup stands for the hosts' memory, so the OOM killer chooses among all their
    // processes.
    const [used, limit] =
      memory.version === 1
        ? ['memory.usage_in_bytes', 'memory.limit_in_bytes']
        : ['memory.current', 'memory.max'];
    writeControl(
      memory.mountPoint,
      limit,
      String(Number(readControl(memory.mountPoint, used)) + SPARE_BYTES),
    );
    const cores = availableParallelism();
    const spin = `for i in $(seq ${4 * cores}); do while :; do :; done & done; wait`;
    await site.apply({ name: 'spin', instances: 'per-agent', cpus: cores * 0.4, command: spin });
    const leak = { name: 'leak', command: LEAK, cpus: 0.4, limits: { mem: 4096 }, restart: { maxDelay: 2 } };
    await site.operator.services.apply([leak]);
    const isLeakKilled = async (): Promise<boolean> =>
      /memory/i.test((await site.operator.services.get('leak')).lastFailure?.message ?? '');
    await Promise.all([
      delay(1000 * SECONDS),
      site.apply(web(image, 'three')),
      site.until('the kernel has killed the leak', isLeakKilled, 300_000),
    ]).finally(() => end.abort());
    await Promise.all(clients);
    timesMs.sort((a, b) => a - b);
    const [median, slowest] = [timesMs[timesMs.length >> 1]!, timesMs.at(-1)!].map(Math.round);
    const { restarts } = await site.operator.services.get('leak');
    console.log(
      `      ${timesMs.length} requests: median ${median} ms, slowest ${slowest} ms; the leak was killed ${restarts} times`,
    );
    assert.deepEqual(failures, []);
    assert.deepEqual(await observe(), before);
    assert.equal((await site.operator.services.get('spin')).ready, site.hosts.length);
  });
});
