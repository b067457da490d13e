// Run by ../root-in-images.test.ts.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import dgram from 'node:dgram';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import fs from 'node:fs';
import http from 'node:http';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import packets from 'dns-packet';
import { stringify } from 'yaml';
import { Scheduler, offeredPorts, taskInfos } from '../../../../lib/client/index.js';
import { packEntries } from '../../../../lib/workloads/spec/archive/index.js';
import { SecuredCluster } from '../../../unit/protocol/auth/support/secured-cluster.js';
import { TeamFramework } from '../../../unit/protocol/auth/support/team.js';
import { until } from '../../../support/network-site.js';
import { ACCOUNT, REGISTRY, Registry } from './registry.js';
import { buildSetIdProbe } from './set-id-probe.js';

const POLICY = `name: team
rules:
  - actions: [service.*, job.*, task.*, framework]
    roles: [team, $default]
    users: ['-*']
    rootInImages: true
  - actions: [agent.read]
`;

const project = (image: string): string => `
name: shop
x-tepui: { role: team, update: { stableFor: 0.2 }, drainDelay: 0 }
services:
  web:
    image: ${image}
    command: sh -c "echo $$(id -u) $$(cat /greeting) > /data/index.html; chown -R web /data; exec httpd -f -u web -p 80 -h /data"
    volumes: ['data:/data', './greeting:/greeting:ro']
    ports: ['8080:80']
    healthcheck: { test: 'test -e /www/index.html', interval: 1s }
    stop_grace_period: 0s
  reader:
    image: ${image}
    command: sleep 1000
    user: app
    group_add: [77]
    volumes: ['data:/data:ro']
    stop_grace_period: 0s
volumes: { data: {} }
`;

/** The box has its own loopback, so this port is free. */
const MASTERS_DNS = '127.0.0.1:5053';

const NOT_COVERED = /`rootInImages` covers only containers with an image/;

describe('a team with rootInImages on a secure cluster', () => {
  let cluster: SecuredCluster;
  let registry: Registry;
  let image: string;
  let team: string;
  let admin: string;
  let rootsFile: string;

  async function succeed(token: string, ...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await cluster.cli(token, ...args);
    assert.equal(code, 0, stdout + stderr);
    return stdout.trim();
  }

  async function refusal(token: string, ...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await cluster.cli(token, ...args);
    assert.notEqual(code, 0, stdout + stderr);
    return stdout + stderr;
  }

  function applying(spec: object): string[] {
    const all = { name: 'one', role: 'team', image, command: 'sleep 1000', cpus: 0.1, mem: 64, ...spec };
    return ['apply', '--detach', '-f', cluster.write('spec.yaml', stringify(all))];
  }

  function taskOf(name: string, state = 'TASK_RUNNING') {
    return until(`${name} is ${state}`, async () => {
      const { items } = await cluster.admin.tasks({ completed: true });
      return items.find((one) => one.name === name && one.state === state);
    });
  }

  async function inside(name: string, script: string): Promise<string> {
    return succeed(team, 'exec', (await taskOf(name)).id, '--', 'sh', '-c', `(${script}) 2>&1; true`);
  }

  before(async () => {
    cluster = await SecuredCluster.create(1);
    admin = cluster.bootstrap.token;
    rootsFile = cluster.write('of-root', 'only for root');
    fs.chmodSync(rootsFile, 0o600);
    registry = new Registry(path.join(cluster.dir, 'registry'));
    await registry.start();
    image = registry.push('plain');
    await cluster.startMasters({
      listen: {
        grpc: cluster.grpc[0],
        http: cluster.http[0],
        peer: cluster.peers[0],
        zookeeper: 'off',
        dns: MASTERS_DNS,
      },
      network: { range: '10.208.0.0/16', virtualRange: '10.209.0.0/16' },
    });
    // The agent allows these, so only the policy can refuse them.
    const allowed = { allowPrivileged: true, hostPaths: [cluster.dir] };
    const registries = [{ host: REGISTRY, insecure: true, ...ACCOUNT }];
    await cluster.startAgent({}, { containers: { registries, ...allowed } });
    await succeed(admin, 'policies', 'apply', '-f', cluster.write('policy.yaml', POLICY));
    team = await cluster.token('ann', ['team']);
    cluster.write('greeting', 'hello');
  });

  after(async () => {
    registry.stop();
    await cluster.stop();
  });

  it('has the right in `policies show`', async () => {
    assert.match(await succeed(admin, 'policies', 'show', 'team'), /rootInImages: true/);
  });

  it('is told of the right while it lacks it', async () => {
    const operator = await cluster.token('olga', ['operator']);
    assert.match(await refusal(operator, ...applying({})), /`rootInImages: true` allows any user/);
  });

  it('runs a Compose project with a volume and a published port', async () => {
    await succeed(admin, 'install', 'lb');
    await succeed(team, 'apply', '-f', cluster.write('compose.yaml', project(image)));
    const page = await until('the port answers', async () => (await fetch('http://127.0.0.1:8080')).text());
    assert.equal(page, '0 hello\n');
    assert.equal(await inside('shop/reader', 'id -G; cat /data/index.html'), '2345 77 3456\n0 hello');
  });

  it("cannot read a file of root's from its container, or through a link", async () => {
    assert.match(await inside('shop/web', `cat ${rootsFile}`), /No such file/);
    assert.equal(await inside('shop/web', `cd $MESOS_SANDBOX; ln -s ${rootsFile} link; echo own > own`), '');
    const files = cluster.operator(team).taskFiles('tepui-orchestrator', (await taskOf('shop/web')).id);
    assert.equal(Buffer.from((await files.read('own')).data).toString(), 'own\n');
    await assert.rejects(files.read('link'), { code: 'NO_FILE' });
  });

  it('has a loopback of its own in a service, a run and a scheduler, and still reaches its host', async () => {
    const hostNetwork = fs.readlinkSync('/proc/self/ns/net');
    const serve = 'httpd -p 127.0.0.1:7001 -h /www; exec httpd -f -p $PORT0 -h /www';
    await succeed(team, ...applying({ name: 'private', command: serve, ports: ['http'], health: '/' }));
    const { ports } = await until('the service is ready', async () =>
      (await cluster.admin.services.get('private')).instances.find(({ healthy }) => healthy === true),
    );
    assert.equal((await fetch(`http://127.0.0.1:${ports[0]!.port}`)).status, 200);
    assert.match(
      await inside('private', 'wget -q -O /dev/null http://127.0.0.1:7001 && echo served'),
      /served/,
    );
    await assert.rejects(fetch('http://127.0.0.1:7001'));

    const server = http.createServer((_, response) => response.end('outside')).listen(0);
    await once(server, 'listening');
    const { port } = server.address() as { port: number };
    const script = `readlink /proc/self/ns/net; wget -q -O - http://$(ip route | awk '/^default/ { print $3 }'):${port}`;
    const ofRun = await succeed(team, 'run', '--role', 'team', '--image', image, '--', 'sh', '-c', script);
    const options = { ...cluster.connection(team), name: 'queue', roles: ['team'], onNotice: () => {} };
    const scheduler = await Scheduler.start(options);
    const { value } = await scheduler.run({
      image,
      command: `(${script}) > $TEPUI_RESULT`,
      cpus: 0.1,
      memMb: 64,
    });
    await scheduler.close();
    server.close();
    for (const output of [ofRun, value!.text()]) {
      assert.match(output, /^net:\[\d+\]\noutside$/m);
      assert.ok(!output.includes(hostNetwork), output);
    }
  });

  it('reaches other containers on the bridge only at the ports that they publish on the host', async () => {
    const command = 'httpd -p 7000 -h /www; exec httpd -f -p $PORT0 -h /www';
    const spec = { command, stopGrace: 0, network: 'bridge', ports: ['http'], health: '/' };
    const authors = { caller: team, neighbour: await cluster.token('bob', ['team']), trusted: admin };
    for (const [name, author] of Object.entries(authors))
      await succeed(author, ...applying({ ...spec, name }));
    const endpointOf = async (name: string) => {
      const { ports } = await until(`${name} is ready`, async () =>
        (await cluster.admin.services.get(name)).instances.find(({ healthy }) => healthy === true),
      );
      const address = await succeed(admin, 'exec', name, '--', 'hostname', '-i');
      return { direct: `${address}:7000`, published: `172.27.64.1:${ports[0]!.port}` };
    };
    const get = (endpoint: string): string => `wget -q -O - http://${endpoint}`;
    const own = await endpointOf('caller');
    for (const { direct, published } of [await endpointOf('neighbour'), await endpointOf('trusted')])
      assert.match(
        await inside('caller', `${get(direct)}; ${get(published)}`),
        /^.*No route to host\nhello$/,
      );
    assert.equal(await inside('caller', `${get(own.direct)}; ${get(own.published)}`), 'hello\nhello');
    assert.equal(await succeed(admin, 'exec', 'trusted', '--', 'sh', '-c', get(own.direct)), 'hello');
    assert.equal(await inside('caller', 'ip -6 address show dev eth0'), '');
    await succeed(admin, 'services', 'remove', ...Object.keys(authors), '--yes');
  });

  it('hears no broadcast on the bridge', async () => {
    await succeed(team, ...applying({ name: 'deaf', stopGrace: 0 }));
    const address = await inside('deaf', 'hostname -i');
    const socket = dgram.createSocket('udp4');
    await once(socket.bind(), 'listening');
    socket.setBroadcast(true);
    for (const target of ['172.27.79.255', address]) socket.send('hello', 7000, target);
    const counters = await until('the direct datagram has arrived', async () => {
      const [names, values] = (await inside('deaf', 'grep ^Udp: /proc/net/snmp'))
        .split('\n')
        .map((line) => line.split(' '));
      const all = new Map(names!.map((name, i) => [name, values![i]]));
      return all.get('NoPorts') === '1' && all;
    });
    socket.close();
    assert.equal(counters.get('IgnoredMulti'), '0');
    await succeed(team, 'services', 'remove', 'deaf', '--yes');
  });

  it("asks the host's own resolver from the bridge, also under systemd-resolved", async () => {
    const stub = dgram.createSocket('udp4', (query, { port, address }) => {
      const { id, questions = [] } = packets.decode(query);
      const answers = questions.map(({ name }) => ({ type: 'A' as const, name, data: '192.0.2.7' }));
      stub.send(packets.encode({ type: 'response', id, questions, answers }), port, address);
    });
    await once(stub.bind(53, '127.0.0.53'), 'listening');
    fs.mkdirSync('/run/systemd/resolve', { recursive: true });
    fs.writeFileSync('/run/systemd/resolve/resolv.conf', 'nameserver 172.27.64.1\n');
    execFileSync('mount', [
      '--bind',
      cluster.write('resolv.conf', 'nameserver 127.0.0.53\n'),
      '/etc/resolv.conf',
    ]);
    try {
      const lookup = ['nslookup', '-type=a', 'web.service.tepui'];
      assert.match(
        await succeed(team, 'run', '--role', 'team', '--image', image, '--', ...lookup),
        /192\.0\.2\.7/,
      );
    } finally {
      execFileSync('umount', ['/etc/resolv.conf']);
      stub.close();
    }
  });

  it("is found at its agent's address under Mesos-DNS's name for a framework's task on the bridge", async () => {
    const own = new TeamFramework({ ...cluster.connection(team), name: 'named', roles: ['team'] });
    await own.framework.start();
    const offer = await own.offer();
    const ports = offeredPorts(offer, 1);
    const tasks = taskInfos(offer, [
      { id: 'web', image, command: 'sleep 1000', cpus: 0.1, memMb: 64, ports },
    ]);
    await own.framework.accept([offer.id.value], tasks);
    await taskOf('web');
    const resolver = new Resolver();
    resolver.setServers([MASTERS_DNS]);
    assert.deepEqual(await resolver.resolve4('web.named.tepui'), ['127.0.0.1']);
    await own.framework.close();
  });

  it('lets CI run a migration with `run --like`, but not enter the service itself', async () => {
    const ci = await cluster.token('ci', ['tepui:deploy']);
    for (const [name, author] of Object.entries({ 'of-ci': ci, 'of-admin': admin })) {
      await succeed(author, ...applying({ name }));
      assert.equal(await succeed(ci, 'run', '--like', name, '--', 'echo', 'migrated'), 'migrated');
      assert.match(await refusal(ci, 'exec', (await taskOf(name)).id, '--', 'id'), /task\.exec/);
    }
  });

  it('is refused every spec that would act on the host', async () => {
    const specs = [
      { uris: [{ uri: rootsFile }] },
      { kind: 'job', uris: [{ uri: `file://${rootsFile}` }] },
      { mounts: [{ source: rootsFile, path: '/file' }] },
      { privileged: true },
      { capAdd: ['MKNOD'] },
      { image: undefined },
      { image: undefined, user: 'daemon' },
      { sidecars: [{ name: 'side', command: 'id' }] },
    ];
    for (const spec of specs) assert.match(await refusal(team, ...applying(spec)), NOT_COVERED);
    assert.match(await refusal(team, 'run', '--role', 'team', '--user', 'root', '--', 'id'), NOT_COVERED);
  });

  it("has the same limits through Marathon's and Chronos's APIs", async () => {
    const bodies = {
      '/v2/apps': { id: '/app', cmd: 'id', instances: 0, container: { type: 'DOCKER', docker: { image } } },
      '/v1/scheduler/iso8601': {
        name: 'cron',
        command: 'id',
        schedule: 'R1//P1D',
        container: { type: 'DOCKER', image },
      },
    };
    for (const [route, body] of Object.entries(bodies)) {
      const post = (more: object) => cluster.request(route, { token: team, body: { ...body, ...more } });
      assert.match((await post({ fetch: [{ uri: `file://${rootsFile}` }] })).text, NOT_COVERED);
      assert.ok((await post({})).status < 300, route);
    }
    await taskOf('cron', 'TASK_FINISHED');
  });

  it('leaves no set-id file, file capability or device on the host, as an admin can', async () => {
    const upload = path.join(cluster.dir, 'probe');
    fs.mkdirSync(upload);
    buildSetIdProbe(path.join(upload, 'probe'));
    const run = ['run', '--role', 'team', '--image', image, '--upload', upload, '--', './probe'];
    assert.match(await succeed(admin, ...run), /4755: fchmod .*\n2755: fchmod .*\ncapabilities: fsetxattr/);
    assert.match(
      await succeed(team, ...run),
      /^755: fchmod fchmodat mknodat openat.*\n4755:\n2755:\ncapabilities:$/m,
    );
    for (const script of ['touch /data/f; chmod u+s /data/f', 'mknod /data/null c 1 3'])
      assert.match(await inside('shop/web', script), /Operation not permitted/);
  });

  it("runs a pod as any users, which get none of the host's low ports", async () => {
    // The later tests stay in the host's network too, where executors reach the agent's loopback.
    await cluster.put({ name: 'on-host', principals: ['ann'], rules: [{ actions: ['network.host'] }] });
    const sidecars = [{ name: 'side', image, user: 'daemon', mem: 64, command: 'sleep 1000' }];
    await succeed(team, ...applying({ name: 'pod', user: 'root', sidecars }));
    assert.equal(await inside('pod.side', 'id -u'), '1');
    assert.match(await inside('pod', 'id -u; httpd -p 127.0.0.1:81'), /^0\n.*Permission denied/);
  });

  it('has its URIs fetched without root, and then owns the files', async () => {
    const server = http.createServer((_, response) => {
      response.end(/uid:\d+/.exec(execFileSync('ss', ['-Htne', 'dport = :8099']).toString())?.[0]);
    });
    await once(server.listen(8099, '127.0.0.1'), 'listening');
    await succeed(team, ...applying({ name: 'fetches', uris: [{ uri: 'http://127.0.0.1:8099/who' }] }));
    assert.equal(await inside('fetches', 'cd $MESOS_SANDBOX; stat -c %u . who; cat who'), '0\n0\nuid:65533');
    server.close();
  });

  it('keeps its limits when an admin scales its service, and over a restart of the master', async () => {
    await succeed(team, ...applying({ name: 'scaled', instances: 0 }));
    await cluster.restart(0, { network: { range: '10.208.0.0/16', virtualRange: '10.209.0.0/16' } });
    await succeed(admin, ...applying({ name: 'scaled', instances: 1 }));
    assert.match(await inside('scaled', 'chmod u+s /www/index.html'), /Operation not permitted/);
  });

  it('cannot enter a container that an admin launched in its role', async () => {
    await succeed(admin, ...applying({ name: 'of-admin' }));
    const { id } = await taskOf('of-admin');
    await assert.rejects(cluster.operator(team).exec('tepui-orchestrator', id, { command: ['id'] }), {
      code: 'UNKNOWN_TASK',
    });
  });

  it('starts executors in images, and joins none that was launched as root of the host', async () => {
    const own = new TeamFramework({ ...cluster.connection(team), name: 'own', roles: ['team'] });
    await own.framework.start();
    const container = { type: 'DOCKER', docker: { image } } as const;
    const launch = async (id: string, executorId: string, more: object = { container }): Promise<void> => {
      const offer = await own.offer();
      const { command, ...task } = taskInfos(offer, [
        { id, command: 'sleep 1000', cpus: 0.1, memMb: 64 },
      ])[0]!;
      const executor = { executor_id: { value: executorId }, command: command!, ...more };
      await own.framework.accept([offer.id.value], [{ ...task, executor }]).catch(async (error: unknown) => {
        await own.framework.decline([offer.id.value]).catch(() => {});
        throw error;
      });
    };
    await launch('first', 'confined');
    await launch('second', 'confined');
    await assert.rejects(launch('bare', 'bare', {}), NOT_COVERED);
    const command = { value: 'id', uris: [{ value: ` FILE:${rootsFile}` }] };
    await assert.rejects(launch('reads', 'reads', { container, command }), NOT_COVERED);
    const rules = [{ actions: ['task.launch'], users: ['root'] }];
    await cluster.put({ name: 'former', principals: ['ann'], rules });
    await launch('as-root', 'unconfined');
    await cluster.put({ name: 'former', rules });
    await assert.rejects(launch('joins', 'unconfined'), /runs on this agent with another ExecutorInfo/);
    await own.framework.close();
  });

  it('gives a container of any user its upload, the CA and a token', async () => {
    fs.mkdirSync(path.join(cluster.dir, 'program'));
    cluster.write('program/name', 'uploaded');
    const api = { principal: 'ann', policies: ['team'] };
    const spec = { name: 'caller', upload: 'program', api, imageUser: 'app', readOnlyRoot: true };
    await succeed(team, ...applying(spec));
    assert.equal(await inside('caller', 'echo more >> name; cat name'), 'uploadedmore');
    assert.equal(await inside('caller', 'cat $TEPUI_TLS_CA'), cluster.ca.cert.toString().trim());
    const token = await inside('caller', 'echo $TEPUI_TOKEN');
    assert.match(await succeed(token, 'whoami'), /principal +ann\ncredential +task\n/);
    await succeed(team, 'services', 'remove', 'caller', '--yes');
  });

  it('gets no bundle unpacked that is compressed twice or has a false digest', async () => {
    const { gzip } = packEntries([{ path: 'bundle', type: 'Directory' }]);
    for (const [name, data] of Object.entries({ twice: gzipSync(gzip), digest: gzip })) {
      const bundle = { sha256: '0'.repeat(64), data: data.toString('base64') };
      await succeed(team, ...applying({ kind: 'job', name, bundle }));
      assert.match((await taskOf(name, 'TASK_FAILED')).message, new RegExp(`the bundle .* ${name}`));
    }
  });
});
