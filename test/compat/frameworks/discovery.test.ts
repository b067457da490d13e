import assert from 'node:assert/strict';
import {
  chmodSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { Agent } from 'node:http';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { freePort, freeAddress } from '../../../chaos/cluster/ports.js';
import { Haproxy } from '../../../lib/platform/discovery/balancer/haproxy.js';
import type { api } from '../../../lib/protocol/wire/index.js';
import { ServiceClient } from '../../unit/platform/orchestrator/support/service-client.js';
import { debianPackages } from '../../support/debian-packages.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import { httpGet } from '../../support/http-get.js';
import { Program } from '../../support/program.js';
import { tepui, TepuiProcess } from '../../support/tepui-process.js';
import { runTool } from './install.js';

const TIMEOUT_MS = 120_000;
const INSTANCES = 10;
const MINIMUM = 8;

/** Notes its start, takes a moment over each request, and drops everything at SIGTERM. */
const SERVER = `const { env } = process;
require('fs').appendFileSync(env.STARTS, env.TEPUI_TASK_ID + '\\n');
require('http').createServer((_, response) => setTimeout(() => response.end(env.BODY), 20)).listen(env.PORT, '127.0.0.1');`;

describe('discovery on a real cluster', () => {
  let cluster: DevCluster;
  let client: ServiceClient;
  let starts: string;
  const children: Program[] = [];

  const web = (body: string) => ({
    name: 'shop/web',
    instances: INSTANCES,
    command: [process.execPath, '-e', SERVER],
    env: { BODY: body, STARTS: starts },
    labels: { 'team.name': 'shop' },
    ports: [{ name: 'http', lb: { hosts: ['shop.test'] } }],
    health: { path: '/', interval: 1, timeout: 30 },
    update: { minHealthy: MINIMUM / INSTANCES },
    drainDelay: 3,
  });

  before(async () => {
    debianPackages('haproxy', 'bind9-dnsutils', 'prometheus');
    cluster = await DevCluster.start({ agents: 2, respawn: true });
    client = new ServiceClient(cluster.grpcAddresses);
    starts = path.join(cluster.dir, 'starts');
    await client.apply(web('one'));
    await client.healthy('shop/web');
  });

  after(async () => {
    for (const child of children) await child.kill();
    client.operator.close();
    await cluster.stop();
  });

  function dig(name: string, type: string, ...flags: string[]): string[] {
    const [host, port] = cluster.master('m2').dns!.split(':');
    const output = runTool('dig', [`@${host}`, '-p', port!, '+short', '+time=20', ...flags, name, type]);
    return output.split('\n').filter(Boolean).sort();
  }

  async function catalogue(query = ''): Promise<{ index: number; services: api.DiscoveredService[] }> {
    const response = await fetch(`http://${cluster.master('m3').http}/discovery/services${query}`);
    return (await response.json()) as { index: number; services: api.DiscoveredService[] };
  }

  it('answers dig with the SRV and A records of a service, over UDP and TCP', async () => {
    const { instances } = await client.healthy('shop/web');
    const expected = instances.map(({ ports }) => `1 1 ${ports[0]!.port} 127-0-0-1.addr.tepui.`).sort();
    await eventually(() => dig('web.shop.service.tepui', 'SRV').length === INSTANCES, TIMEOUT_MS);
    assert.deepEqual(dig('web.shop.service.tepui', 'SRV'), expected);
    assert.deepEqual(dig('_web-shop._tcp.marathon.tepui', 'SRV', '+tcp'), expected);
    assert.deepEqual(dig('web.shop.service.consul', 'A'), ['127.0.0.1']);
  });

  it("answers with Mesos-DNS's names of masters, agents and another framework's tasks", async () => {
    assert.deepEqual(dig('leader.mesos', 'A'), ['127.0.0.1']);
    assert.equal(dig('_master._tcp.mesos', 'SRV').length, 3);
    assert.equal(dig('_slave._tcp.mesos', 'SRV').length, 2);
    const run = new TepuiProcess([
      'run',
      '--masters',
      cluster.grpcAddresses.join(),
      '--name',
      'my_db',
      '--ports',
      '1',
      '--',
      'sleep',
      '600',
    ]);
    try {
      const task = await eventually(
        async () => (await client.operator.tasks()).items.find((one) => one.name.startsWith('my_db')),
        TIMEOUT_MS,
      );
      const { name } = (await client.operator.frameworks()).items.find(({ id }) => id === task.frameworkId)!;
      const spelled = `_${task.name.replaceAll(/[._]/g, '-')}._tcp.${name.replaceAll('_', '-').replaceAll(' ', '')}.mesos`;
      assert.match(
        await eventually(() => dig(spelled, 'SRV')[0], TIMEOUT_MS, spelled),
        /^1 1 \d+ 127-0-0-1\.addr\.mesos\.$/,
      );
      await client.operator.killTask(task.frameworkId, task.id);
      await eventually(() => dig(spelled, 'SRV').length === 0, TIMEOUT_MS);
    } finally {
      await run.end('SIGINT');
    }
  });

  it('holds a blocking query until its service changes', async () => {
    const { index } = await catalogue();
    const blocked = catalogue(`/late?index=${index}&wait=600`);
    await client.apply({ name: 'late', instances: 0, command: 'true' });
    const answer = await blocked;
    assert.deepEqual([answer.index > index, answer.services.map(({ name }) => name)], [true, ['late']]);
    assert.equal((await catalogue(`/late?index=${answer.index + 1000}&wait=0`)).services.length, 1);
  });

  it('gives Prometheus its targets through http_sd', async () => {
    const address = await freeAddress();
    const url = `http://${cluster.master('m1').http}/discovery/prometheus?service=shop/web`;
    const file = path.join(cluster.dir, 'prometheus.yml');
    writeFileSync(
      file,
      JSON.stringify({ scrape_configs: [{ job_name: 'all', http_sd_configs: [{ url }] }] }),
    );
    const flags = [
      `--config.file=${file}`,
      `--web.listen-address=${address}`,
      `--storage.tsdb.path=${cluster.dir}/tsdb`,
    ];
    const prometheus = new Program('prometheus', flags);
    children.push(prometheus);
    const [target] = await eventually(async () => {
      const { data } = JSON.parse(await httpGet(`http://${address}/api/v1/targets`)) as {
        data: { activeTargets: { discoveredLabels: Record<string, string> }[] };
      };
      return data.activeTargets.length === INSTANCES && data.activeTargets;
    }, TIMEOUT_MS);
    const { service, __meta_tepui_label_team_name: team } = target!.discoveredLabels;
    assert.deepEqual([service, team], ['shop/web', 'shop']);
    await prometheus.end();
  });

  it('rolls ten instances behind HAProxy through two leader kills, with no failed request and never too few', async () => {
    const listen = await freeAddress();
    const lb = new TepuiProcess([
      'lb',
      '--masters',
      cluster.grpcAddresses.join(),
      '--listen',
      listen,
      '--state-file',
      path.join(cluster.dir, 'rolling-routes'),
      '--json',
    ]);
    const agent = new Agent({ keepAlive: true });
    const get = (keepAlive: boolean) =>
      httpGet(`http://${listen}/`, { headers: { host: 'shop.test' }, agent: keepAlive && agent });
    const answers = new Map<string, number>();
    const load = { on: true };
    const loadOn = async (keepAlive: boolean): Promise<void> => {
      while (load.on) {
        const answer = await get(keepAlive).catch(String);
        answers.set(answer, (answers.get(answer) ?? 0) + 1);
      }
    };
    try {
      await eventually(async () => (await get(false)) === 'one', TIMEOUT_MS);
      const loading = Promise.all([true, true, false, false].map(loadOn));
      await client.apply(web('two'));
      for (const updated of [1, 5]) {
        const status = await client.until('shop/web', (one) => one.version === 2 && one.updated >= updated);
        assert.notEqual(status.state, 'healthy', 'the rollout is still under way');
        cluster.signal((await client.operator.statusOnceLed()).leader!, 'SIGKILL');
        await eventually(
          async () =>
            (await client.operator.status()).members.every(
              ({ role }) => role === 'leader' || role === 'follower',
            ),
          TIMEOUT_MS,
        );
      }
      await client.until(
        'shop/web',
        (one) => one.state === 'healthy' && one.instances.length === INSTANCES && one.updated === INSTANCES,
      );
      load.on = false;
      await loading;
    } finally {
      load.on = false;
      agent.destroy();
      await lb.end('SIGINT');
    }
    assert.deepEqual([...answers.keys()].sort(), ['one', 'two']);
    const plans = lb.stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as { backends: { servers: string[] }[] });
    const fewest = Math.min(...plans.map(({ backends }) => backends[0]!.servers.length));
    assert.ok(fewest >= MINIMUM, `only ${fewest} instances had traffic`);
    const started = readFileSync(starts, 'utf8').trim().split('\n');
    assert.deepEqual([started.length, new Set(started).size], [2 * INSTANCES, 2 * INSTANCES]);
  });

  it('takes over the HAProxy of a killed load balancer with no failed request, and no other HAProxy', async () => {
    const port = await freePort(11);
    const options = { env: { TMPDIR: mkdtempSync(path.join(tmpdir(), 'lb-')) } };
    chmodSync(options.env.TMPDIR, 0o755);
    const extra = path.join(cluster.dir, 'extra.cfg');
    const plain = ['lb', '--masters', cluster.grpcAddresses.join(), '--listen', `127.0.0.1:${port}`];
    const args = [...plain, '--include', extra];
    const get = (at: number, host = 'own.test') => httpGet(`http://127.0.0.1:${at}/`, { headers: { host } });
    const serves = (at: number, body: string) => eventually(async () => (await get(at)) === body, TIMEOUT_MS);
    const apply = (name: string, lb: object) =>
      client.apply({
        ...web(name),
        name,
        instances: 1,
        env: { BODY: name, STARTS: '/dev/null' },
        ports: [{ name: 'http', lb }],
      });
    writeFileSync(extra, '# Nothing yet.\n');
    await apply('own', { port: port + 10 });
    const first = new TepuiProcess(args, options);
    let second: TepuiProcess | undefined;
    const answers = new Set<string>();
    const load = { on: true };
    const loadOn = async (at: number, host: string): Promise<void> => {
      while (load.on) answers.add((await get(at, host).catch(String)).replace(/^(one|two)$/, 'shop'));
    };
    try {
      await serves(port + 10, 'own');
      const loading = Promise.all([loadOn(port, 'shop.test'), loadOn(port + 10, 'own.test')]);
      assert.match(
        (await tepui(args, options)).stderr,
        new RegExp(`another .tepui lb. \\(pid ${first.pid}\\)`),
      );
      await first.end('SIGKILL');
      assert.match((await tepui(plain, options)).stderr, /same --haproxy and --include .* `kill -USR1 \d+`/);
      writeFileSync(extra, 'nonsense\n');
      assert.match((await tepui(args, options)).stderr, /HAProxy refuses the configuration/);
      writeFileSync(extra, '# Nothing again.\n');
      second = new TepuiProcess(args, options);
      await eventually(() => second!.stdout.includes('HAProxy listens'), TIMEOUT_MS);
      await apply('added', { hosts: ['own.test'] });
      await serves(port, 'added');
      load.on = false;
      await loading;
      assert.deepEqual([...answers].sort(), ['own', 'shop']);
      assert.equal((await second.end('SIGINT')).code, 0);
      await assert.rejects(get(port), { code: 'ECONNREFUSED' });
      assert.deepEqual(
        readdirSync(options.env.TMPDIR).filter((name) => name.startsWith('tepui-lb-')),
        [],
      );
    } finally {
      load.on = false;
      await Promise.all([first.end('SIGINT'), second?.end('SIGINT')]);
      for (const name of readdirSync(options.env.TMPDIR)) {
        const directory = path.join(options.env.TMPDIR, name);
        const left = new Haproxy({ program: '', directory, includes: [], onOutput: () => {} });
        const master = await left.findMaster().catch(() => null);
        if (master !== null) left.adopt(master, '');
        await left.stop(0);
      }
      rmSync(options.env.TMPDIR, { recursive: true });
    }
  });

  it('starts the load balancer from its last routes while no master answers, and follows the masters again', async () => {
    const listen = await freeAddress();
    const args = ['lb', '--masters', cluster.grpcAddresses.join(), '--listen', listen];
    const start = () => new TepuiProcess(args, { env: { XDG_STATE_HOME: cluster.dir } });
    const get = () => httpGet(`http://${listen}/`, { headers: { host: 'shop.test' } });
    const answers = (expected: RegExp) => eventually(async () => expected.test(await get()), TIMEOUT_MS);
    const signalMasters = (signal: NodeJS.Signals) =>
      ['m1', 'm2', 'm3'].forEach((id) => cluster.signal(id, signal));
    let lb = start();
    try {
      await eventually(() => existsSync(path.join(cluster.dir, 'tepui', 'lb')), TIMEOUT_MS);
      await answers(/^(one|two)$/);
      await lb.end('SIGINT');
      signalMasters('SIGSTOP');
      lb = start();
      await answers(/^(one|two)$/);
      assert.match(lb.stderr, /starting with the last routes/);
      signalMasters('SIGCONT');
      await client.operator.statusOnceLed();
      await client.apply({ ...web('two'), instances: 0 });
      await eventually(() => lb.stdout.includes('shop_web:http: 0 ready'), TIMEOUT_MS);
    } finally {
      signalMasters('SIGCONT');
      await lb.end('SIGINT');
    }
  });
});
