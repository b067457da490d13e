import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { stringify } from 'yaml';
import {
  Framework,
  Operator,
  hasEnded,
  taskInfo,
  type Offer,
  type TaskInfo,
  type TaskStatus,
} from '../../../../lib/client/index.js';
import { secretsService, type api } from '../../../../lib/protocol/wire/index.js';
import { ServiceClient } from '../../../unit/platform/orchestrator/support/service-client.js';
import { eventually } from '../../../support/eventually.js';
import { filesContaining } from '../../../support/file-search.js';
import { LoneMaster } from '../../../support/lone-master.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { TepuiProcess } from '../../../support/tepui-process.js';
import { NO_TRACES, traces } from './box.js';
import { ACCOUNT, REGISTRY, Registry } from './registry.js';

const WAIT_MS = 90_000;
const PORT = 31_000;

async function page(address: string): Promise<string> {
  const response = await fetch(`http://${address}/`, { signal: AbortSignal.timeout(10_000) });
  return response.text();
}

describe('a cluster with an image in a local registry', () => {
  const scratch = tempDirectory();
  const registry = new Registry(path.join(scratch.path, 'registry'));
  const config = path.join(scratch.path, 'a1.yaml');
  let master: LoneMaster;
  let agent: TepuiProcess;
  let web: string;

  async function tepui(
    command: string,
    ...args: string[]
  ): Promise<{ code: number | null; stdout: string; stderr: string }> {
    const process = new TepuiProcess([command, '--masters', master.address, ...args]);
    const { code } = await process.whenEnded;
    return { code, stdout: process.stdout, stderr: process.stderr };
  }

  before(async () => {
    await registry.start();
    web = registry.push(
      'web',
      ...['httpd', '-f', '-p', '80', '-h', '/www'].map((word) => `--config.cmd=${word}`),
    );
    master = await LoneMaster.in(scratch.path);
    await master.start();
    const containers = { registries: [{ host: REGISTRY, insecure: true, ...ACCOUNT }] };
    const dataDir = path.join(scratch.path, 'a1');
    fs.writeFileSync(
      config,
      stringify({ id: 'a1', dataDir, masters: [master.address], isolation: { enforce: true }, containers }),
    );
    agent = new TepuiProcess(['agent', '--config', config]);
  });

  after(async () => {
    agent.child.kill('SIGKILL');
    await master.end();
    registry.stop();
    scratch.remove();
  });

  it('runs a command in the image with tepui run', async () => {
    const { code, stdout, stderr } = await tepui(
      'run',
      '--name',
      'once',
      '--image',
      web,
      '--',
      'cat',
      '/www/index.html',
    );
    assert.equal(code, 0, stdout + stderr);
    assert.match(stdout, /^hello$/m);
  });

  it("starts a command of the image in an uploaded directory, which belongs to the container's user", async () => {
    const directory = path.join(scratch.path, 'code');
    fs.mkdirSync(directory);
    fs.writeFileSync(path.join(directory, 'go'), '#!/bin/sh\necho "$PWD" >made && cat made', { mode: 0o755 });
    const image = registry.push('unprivileged', '--config.user=1234:1234', '--config.workingdir=/www');
    // The second directory is too large for the replicated state, and goes to the store of files.
    for (const bytes of [1, 33 * 2 ** 20]) {
      fs.writeFileSync(path.join(directory, 'data'), randomBytes(bytes));
      const { code, stdout, stderr } = await tepui(
        'run',
        '--image',
        image,
        '--upload',
        directory,
        '--',
        './go',
      );
      assert.equal(code, 0, stdout + stderr);
      assert.match(stdout, /^\/mnt\/mesos\/sandbox\/upload$/m);
    }
  });

  it('runs a service in the image, with a mapped port, a check, a rendered file and a volume', async () => {
    const client = new ServiceClient([master.address]);
    await client.apply({
      name: 'site',
      image: web,
      cpus: 0.5,
      command: 'cp $MESOS_SANDBOX/page /site/index.html && exec httpd -f -p 80 -h /site',
      files: [{ path: 'page', content: 'instance {{ ordinal }}' }],
      volumes: [{ path: 'data', size: 1 }],
      mounts: ['data:/site'],
      ports: [{ name: 'http', containerPort: 80 }],
      health: '/',
      stopGrace: 0,
    });
    const [instance] = (await client.healthy('site')).instances;
    assert.equal(await page(instance!.address), 'instance 0');
    assert.equal(await page(`127.0.0.1:${instance!.ports[0]!.port}`), 'instance 0');
    await client.remove('site');
    client.operator.close();
  });

  it('rewrites a mounted file and a secret of a container that runs, and signals it', async () => {
    const client = new ServiceClient([master.address]);
    const setKey = (value: string) =>
      client.operator.invoke(secretsService.methods.setSecret, { name: 'reload', value: Buffer.from(value) });
    await setKey('one');
    await client.apply({
      name: 'reload',
      image: web,
      cpus: 0.5,
      command: `show() { cat /etc/peers /run/key > /www/index.html; }; trap show HUP; show; httpd -p 80 -h /www; while :; do sleep 0.1; done`,
      lookups: { own: { service: 'reload', optional: true } },
      files: [{ path: 'peers', content: '{{ lookups.own.endpoints | size }} ' }],
      mounts: ['peers:/etc/peers:ro'],
      secretFiles: { '/run/key': 'reload' },
      onChange: { lookups: 'signal', secrets: 'signal', delay: 0.1 },
      ports: [{ name: 'http', containerPort: 80 }],
      ready: '/',
      stopGrace: 0,
    });
    const [instance] = (await client.healthy('reload')).instances;
    await eventually(async () => (await page(instance!.address)) === '1 one', WAIT_MS);
    await setKey('two');
    await eventually(async () => (await page(instance!.address)) === '1 two', WAIT_MS);
    assert.equal((await client.healthy('reload')).restarts, 0);
    await client.remove('reload');
    client.operator.close();
  });

  it("starts a container, its checks and exec in its working directory, and follows no link to the host's", async () => {
    const client = new ServiceClient([master.address]);
    const common = { image: web, cpus: 0.4, stopGrace: 0 };
    const outside = path.join(scratch.path, 'outside');
    fs.mkdirSync(outside);
    await client.apply({
      ...common,
      name: 'placed',
      workingDir: '/www',
      command: 'test -f index.html && exec sleep 600',
      ready: { command: ['test', '-f', 'index.html'], interval: 0.5 },
      sidecars: [{ ...common, name: 'side', workingDir: '/new/dir', command: 'exec sleep 600' }],
    });
    const [main, side] = (await client.healthy('placed')).instances[0]!.task_ids;
    assert.equal((await tepui('exec', main!, '--', 'pwd')).stdout, '/www\n');
    const left = await tepui(
      'exec',
      main!,
      '--',
      'sh',
      '-c',
      'sleep 600 & setsid sleep 600 & echo x; exit 3',
    );
    assert.deepEqual([left.code, left.stdout], [3, 'x\n']);
    // A shell may lose a SIGINT that arrives just before its `exec`, so the program that waits also prints.
    const line = 'trap : INT; echo go > /go; tail -f /go; exit 4';
    const interrupted = new TepuiProcess([
      'exec',
      '--masters',
      master.address,
      main!,
      '--',
      'sh',
      '-c',
      line,
    ]);
    await eventually(() => interrupted.stdout === 'go\n', WAIT_MS);
    assert.equal((await interrupted.end('SIGINT')).code, 4);
    const swap = `pwd && cd / && mv new old && ln -s ${outside} new`;
    assert.equal((await tepui('exec', side!, '--', 'sh', '-c', swap)).stdout, '/new/dir\n');
    assert.notEqual((await tepui('exec', side!, '--', 'pwd')).code, 0);
    assert.deepEqual(fs.readdirSync(outside), []);
    await client.remove('placed');
    client.operator.close();
  });

  it('keeps a version on its build when the tag moves, and takes the new build at a restart', async () => {
    const client = new ServiceClient([master.address]);
    const image = registry.push('moving', '--config.env=BUILD=1');
    const builds = async (version: number, count: number): Promise<string> => {
      const isDone = (one: api.ServiceStatus): boolean =>
        one.state === 'healthy' && one.version === version && one.ready === count;
      const { instances } = await client.until('pinned', isDone);
      const pages = instances.map(({ ports }) =>
        eventually(() => page(`127.0.0.1:${ports[0]!.port}`), WAIT_MS),
      );
      return (await Promise.all(pages)).join('');
    };
    await client.apply({
      name: 'pinned',
      image,
      pull: 'always',
      instances: 2,
      command: 'printf $BUILD > /www/index.html; exec httpd -f -p $PORT -h /www',
      ports: ['http'],
      ready: { type: 'tcp', interval: 0.2 },
      stopGrace: 0,
    });
    assert.equal(await builds(1, 2), '11');
    // Both instances share one lookup of the tag. Apply makes another for the image's VOLUMEs, if an agent is ready by then.
    const lookups = registry.requests('moving', '1');
    assert.ok(lookups <= 2, `${lookups} lookups`);
    registry.push('moving', '--config.env=BUILD=2');
    await client.call('scaleService', { name: 'pinned', instances: 3 });
    assert.equal(await builds(1, 3), '111');
    assert.equal(registry.requests('moving', '1'), lookups);
    assert.match((await tepui('services', 'show', 'pinned')).stdout, /moving:1@sha256:[0-9a-f]{64}/);
    await client.call('scaleService', { name: 'pinned', instances: 1 });
    await client.call('restartService', { name: 'pinned' });
    assert.equal(await builds(2, 1), '2');
    await client.call('undoService', { name: 'pinned', version: 1 });
    assert.equal(await builds(3, 1), '1');
    await client.remove('pinned');
    client.operator.close();
  });

  it("gives each container of a pod its own options of docker run, and fills the pod's volumes unless it says nocopy", async () => {
    const client = new ServiceClient([master.address]);
    const common = { image: web, command: 'exec sleep 600', stopGrace: 0 };
    await client.apply({
      ...common,
      name: 'options',
      network: 'bridge',
      init: true,
      hostname: 'main-1',
      shmSize: 16,
      ulimits: { nofile: { soft: 100, hard: 200 }, core: 0 },
      sysctls: { 'net.core.somaxconn': '777' },
      volumes: ['full', 'bare'].map((one) => ({ path: one, size: 1 })),
      mounts: ['full:/www', 'bare:/srv/seed:nocopy'],
      sidecars: [
        {
          ...common,
          name: 'side',
          readOnlyRoot: true,
          tmpfs: ['/tmp'],
          extraHosts: ['up=host-gateway'],
          mounts: ['full:/shared'],
        },
      ],
      update: { stableFor: 0.1 },
    });
    const [main, side] = (await client.healthy('options')).instances[0]!.task_ids;
    const inside = async (task: string, script: string): Promise<string> =>
      (await tepui('exec', task, '--', 'sh', '-c', `echo $(${script})`)).stdout;
    assert.equal(
      await inside(
        main!,
        "hostname; awk '/open files/ {print $4, $5}' /proc/1/limits; df -k /dev/shm | awk 'NR > 1 {print $2}'; ls /srv/seed",
      ),
      'main-1 100 200 16384\n',
    );
    assert.equal(
      await inside(
        side!,
        'touch /a || touch /tmp/a; ls /tmp; cat /shared/* /proc/sys/net/core/somaxconn; tail -1 /etc/hosts',
      ),
      'a hello 777 172.27.64.1 up\n',
    );
    await client.remove('options');
    client.operator.close();
  });

  it("gives a pod's containers shared volumes with or without an image, fills them, and lets none write to a read-only one", async () => {
    const client = new ServiceClient([master.address]);
    const volumes = ['pages', 'spool', 'rules'];
    const common = { command: 'exec sleep 600', stopGrace: 0, cpus: 0.1 };
    const refusals = (...files: string[]): string => `touch ${files.join(' ')} 2>&1 | grep -c Read-only`;
    const read = 'cat pages/index.html spool/f rules/f';
    // Without an image, `exec` does not get the task's mounts.
    const command = `until [ -s rules/f ]; do sleep 0.1; done; echo mail > spool/f
      (${read}; ${refusals('rules/x', 'again/x')}) > seen; touch finished; exec sleep 600`;
    fs.chmodSync(scratch.path, 0o755);
    for (const name of volumes)
      await client.apply({ name, shared: true, volumes: [{ path: 'data', size: 1 }] });
    await client.apply({
      ...common,
      name: 'sharing',
      image: web,
      sharedVolumes: volumes.map((from) => ({ from, path: from, readOnly: from === 'rules' })),
      mounts: ['pages:/www', 'rules/:/rules'],
      sidecars: [
        { ...common, name: 'image', image: web },
        { ...common, name: 'plain', command, user: 'nobody', mounts: ['rules:again'] },
      ],
      update: { stableFor: 0.1 },
    });
    const [main, image, plain] = (await client.healthy('sharing')).instances[0]!.task_ids;
    const inside = async (task: string, script: string): Promise<string> =>
      (await tepui('exec', task, '--', 'sh', '-c', `cd $MESOS_SANDBOX; echo $(${script})`)).stdout;
    await client.operator.services.apply([
      {
        kind: 'job',
        name: 'author',
        cpus: 0.1,
        command: 'umask 022; echo rule > rules/f',
        sharedVolumes: [{ from: 'rules', path: 'rules' }],
      },
    ]);
    assert.equal((await client.operator.jobs.wait('author', 0)).state, 'succeeded');
    await eventually(async () => (await inside(plain!, 'ls')).includes('finished'), WAIT_MS);
    assert.equal(await inside(plain!, 'cat seen'), 'hello mail rule 2\n');
    assert.equal(
      await inside(main!, `${read} /rules/f; ${refusals('rules/x', '/rules/x')}`),
      'hello mail rule rule 2\n',
    );
    assert.equal(
      await inside(image!, `${read}; ${refusals('rules/x')}; stat -c %u spool rules`),
      'hello mail rule 1 65534 0\n',
    );
    await client.remove('sharing');
    client.operator.close();
  });

  it('pulls with a stored config.json, and gives a container its secrets without writing them to disk', async () => {
    const value = randomBytes(16).toString('hex');
    const auth = Buffer.from(`${ACCOUNT.username}:${ACCOUNT.password}`).toString('base64');
    const operator = new Operator({ addresses: [master.address], timeoutMs: WAIT_MS });
    for (const [name, text] of Object.entries({
      db: value,
      pull: JSON.stringify({ auths: { [REGISTRY]: { auth } } }),
      wrong: '{"auths": {"localhost": 1',
    }))
      await operator.invoke(secretsService.methods.setSecret, { name, value: Buffer.from(text) });
    operator.close();
    const offers: Offer[] = [];
    const updates: TaskStatus[] = [];
    const handlers = {
      offers: (more: readonly Offer[]) => void offers.push(...more),
      update: (status: TaskStatus) => void updates.push(status),
    };
    const framework = new Framework({ addresses: [master.address], name: 'secrets', handlers });
    await framework.start();
    const offer = await eventually(() => offers[0], WAIT_MS, 'an offer');
    const secret = (name: string) => ({ type: 'REFERENCE', reference: { name } }) as const;
    const volumes = ['/run/secrets/db', 'conf/db'].map(
      (container_path) =>
        ({ container_path, mode: 'RO', source: { type: 'SECRET', secret: secret('db') } }) as const,
    );
    const tasks = ['pull', 'wrong'].map((id): TaskInfo => {
      const image = { type: 'DOCKER', docker: { name: web, config: secret(id) } } as const;
      const task = taskInfo(offer, { id, command: 'sleep 600', secrets: { DB: 'db' }, cpus: 0.5, memMb: 64 });
      return { ...task, container: { type: 'MESOS', mesos: { image }, volumes } };
    });
    await framework.accept([offer.id.value], tasks);
    const update = (id: string) =>
      eventually(() => updates.find(({ task_id }) => task_id.value === id), WAIT_MS, id);
    assert.match(
      (await update('wrong')).message!,
      /the secret of docker.config must be a Docker config.json/,
    );
    assert.equal((await update('pull')).state, 'TASK_RUNNING', (await update('pull')).message);
    const show = "tr '\\0' '\\n' < /proc/1/environ | grep ^DB=; echo $DB; cat /run/secrets/db conf/db";
    const { stdout, stderr } = await tepui('exec', 'pull', '--', 'sh', '-c', show);
    assert.equal(stdout, `DB=${value}\n${value}\n${value}${value}`, stderr);
    assert.deepEqual(filesContaining(scratch.path, value), []);
    await framework.teardown();
    await eventually(() => fs.readdirSync(path.join(scratch.path, 'a1/meta/secrets')).length === 0, WAIT_MS);
  });

  it('serves HTTP on a mapped port, passes its health check, runs through kill -9 of the agent, and leaves nothing behind when killed', async () => {
    const offers: Offer[] = [];
    const updates: TaskStatus[] = [];
    const handlers = {
      offers: (more: readonly Offer[]) => void offers.push(...more),
      update: (status: TaskStatus) => void updates.push(status),
    };
    const framework = new Framework({ addresses: [master.address], name: 'web', handlers });
    await framework.start();
    await eventually(() => offers.length > 0, WAIT_MS, 'an offer');
    const task: TaskInfo = taskInfo(offers[0]!, {
      id: 'web',
      image: web,
      cpus: 1,
      memMb: 64,
      ports: [PORT],
      containerPorts: [80],
    });
    const health_check = {
      type: 'HTTP',
      http: { port: 80 },
      delay_seconds: 0,
      interval_seconds: 0.2,
      grace_period_seconds: 600,
    } as const;
    await framework.accept([offers[0]!.id.value], [{ ...task, health_check }]);
    await eventually(
      () => updates.some(({ state }) => state === 'TASK_RUNNING' || hasEnded(state)),
      WAIT_MS,
      'the task runs',
    );
    const { state, message, container_status: status } = updates.at(-1)!;
    assert.equal(state, 'TASK_RUNNING', message);
    await eventually(
      async () => (await page(`127.0.0.1:${PORT}`)) === 'hello\n',
      WAIT_MS,
      'the mapped port answers',
    );
    assert.equal(await page(status!.network_infos![0]!.ip_addresses![0]!.ip_address!), 'hello\n');
    await eventually(
      () => updates.some(({ healthy }) => healthy === true),
      WAIT_MS,
      'the health check passes',
    );
    const running = traces();
    assert.deepEqual(
      Object.keys(running).filter((kind) => running[kind]!.length === 0),
      [],
    );

    agent.child.kill('SIGKILL');
    await agent.whenEnded;
    assert.equal(await page(`127.0.0.1:${PORT}`), 'hello\n');
    agent = new TepuiProcess(['agent', '--config', config]);
    await eventually(
      async () => (await tepui('exec', 'web', '--', 'true')).code === 0,
      WAIT_MS,
      'the agent is back',
    );

    const inside = await tepui(
      'exec',
      'web',
      '--',
      'sh',
      '-c',
      'cat /www/index.html; echo $MESOS_SANDBOX; grep Seccomp: /proc/self/status; exit 7',
    );
    assert.deepEqual(inside, { code: 7, stdout: 'hello\n/mnt/mesos/sandbox\nSeccomp:\t2\n', stderr: '' });
    // `cat` exits at the end of the input. runc doubles the carriage returns of what is printed before it has set up the terminal.
    const inTerminal = await tepui('exec', '--tty', 'web', '--', 'sh', '-c', 'tty; cat');
    assert.match(inTerminal.stdout, /^\/dev\/pts\/0\r\r?\n$/);
    const forward = new TepuiProcess(['port-forward', '--masters', master.address, 'web', ':80']);
    const local = await eventually(
      () => /^Forwarding (\S+)/.exec(forward.stdout)?.[1],
      WAIT_MS,
      'it listens',
    );
    assert.equal(await page(local), 'hello\n');
    await forward.end('SIGINT');
    const abandoned = new TepuiProcess([
      'exec',
      '--masters',
      master.address,
      'web',
      '--',
      'sh',
      '-c',
      'trap "" TERM HUP; echo up; exec sleep 600',
    ]);
    await eventually(() => abandoned.stdout === 'up\n', WAIT_MS, 'the command runs');
    abandoned.child.kill('SIGKILL');
    await eventually(
      () => traces()['processes']!.length === running['processes']!.length,
      WAIT_MS,
      'it is killed',
    );

    await framework.kill('web');
    await eventually(() => hasEnded(updates.at(-1)!.state), WAIT_MS, 'the task ends');
    assert.equal(updates.at(-1)!.state, 'TASK_KILLED');
    assert.deepEqual(traces(), NO_TRACES);
    assert.deepEqual(fs.readdirSync(path.join(scratch.path, 'a1/meta/containers')), []);
    await framework.teardown();
  });
});
