// Tests who may connect to whom in the cluster network, and which names they resolve. ../stack.test.ts runs it.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { Framework, taskInfo, type Offer } from '../../../../lib/client/index.js';
import { Responder } from '../../../../lib/workloads/dns/responder.js';
import { DnsServer } from '../../../../lib/workloads/dns/server.js';
import type { DaemonHost } from '../../../../chaos/hosts/server.js';
import { NetworkSite, until } from '../../../support/network-site.js';
import { TRACES } from '../../root/network/traces.js';

/** The address at which the hosts reach the test's own process. */
const UPSTREAM = '10.49.0.254';
const [OPEN, CLOSED] = ['open', 'closed'];

describe('access and names in the cluster network', () => {
  const site = new NetworkSite();
  const [one, two, three] = site.hosts;
  const www = path.join(site.dir, 'www');
  /** The directory in which each task writes the address of its web server. */
  const servers = path.join(site.dir, 'servers');
  const resolvers: DnsServer[] = [];
  let nextPort = 31_500;
  let scripts = 0;
  let hasFailed = false;

  const serve = (id: string, port = '80', address = '$(hostname -i)'): string =>
    `echo ${address}:${port} > ${servers}/${id}; exec busybox httpd -f -p ${port} -h ${www}`;

  function spec(name: string, host: DaemonHost, more: object = {}): object {
    const common = { role: name.split('/')[0], constraints: [`hostname IS ${host.name}`], stopGrace: 0 };
    return { name, ...common, network: 'cluster', command: serve(name.replace('/', '-')), ...more };
  }

  const service = (name: string, host: DaemonHost, more: object = {}): object =>
    spec(name, host, { drainDelay: 0, update: { stableFor: 0.1 }, ...more });

  const onHost = (name: string, host: DaemonHost, more: object = {}): object =>
    service(name, host, {
      network: 'host',
      command: serve(name.replace('/', '-'), String(nextPort++), host.address),
      ...more,
    });

  const serverOf = (name: string): string =>
    fs.readFileSync(path.join(servers, name.replace('/', '-')), 'utf8').trim();

  /**
   * Runs a script inside a task, as CGI of its web server, and returns the output. It calls from a host, which is
   * always admitted.
   */
  async function inside(name: string, script: string): Promise<string> {
    const file = `cgi-bin/${scripts++}`;
    fs.writeFileSync(path.join(www, file), `#!/bin/bash\necho\n{ ${script}\n} 2>&1\n`, { mode: 0o755 });
    return until(`${name} answers`, () => one.sh(`curl -fsS --noproxy '*' http://${serverOf(name)}/${file}`));
  }

  function reach(client: string, ...targets: string[]): Promise<string[]> {
    const curl = "curl -fs --noproxy '*' --connect-timeout 3 -o /dev/null";
    return Promise.all(targets.map((to) => inside(client, `${curl} ${to} && echo open || echo closed`)));
  }

  /** Waits until `reach` gives the expected results, for a change that has yet to reach the agents. */
  async function untilReach(client: string, targets: string[], expected: string[]): Promise<void> {
    await until(`${client} finds ${targets.join()} ${expected.join()}`, async () => {
      assert.deepEqual(await reach(client, ...targets), expected);
      return true;
    });
  }

  const resolve = (client: string, ...names: string[]): Promise<string[]> =>
    Promise.all(names.map((name) => inside(client, `getent ahostsv4 ${name} | awk 'NR == 1 { print $1 }'`)));

  const addressOf = (name: string): string => serverOf(name).split(':')[0]!;
  const DB = service('shop/db', two, { aliases: ['My_DB', 'db.v2'] });
  let db: string[];

  async function startResolver(lookup: () => { host: string }[]): Promise<string> {
    const options = { domains: ['example.org'], ttlSeconds: 1, resolve: async () => [], onError: () => {} };
    resolvers.push(new DnsServer(new Responder({ ...options, lookup })));
    return `${UPSTREAM}:${await resolvers.at(-1)!.start('0.0.0.0', 0)}`;
  }

  before(async () => {
    hasFailed = true;
    for (const dir of [path.join(www, 'cgi-bin'), servers]) fs.mkdirSync(dir, { recursive: true });
    fs.writeFileSync(path.join(www, 'index.html'), 'hello');
    const failing = await startResolver(() => assert.fail('it answers SERVFAIL'));
    const forwarders = [failing, await startResolver(() => [{ host: '192.0.2.7' }])];
    await site.setUp({ agent: [`dns.forwarders=${JSON.stringify(forwarders)}`] });
    // Start this task before anything uses the cluster network.
    await site.apply(onHost('blog/early', one));
    await site.apply(DB, service('shop/web', one), service('blog/web', one));
    await site.apply(onHost('shop/tool', one), onHost('blog/tool', two));
    db = [serverOf('shop/db'), ...(await resolve('shop/web', 'db'))];
    hasFailed = false;
  });

  afterEach(function () {
    hasFailed ||= this.currentTest?.state === 'failed';
  });

  after(async () => {
    for (const server of resolvers) server.stop();
    await site.close(hasFailed);
  });

  it("admits a task in the host's network by its role, at an instance's address and at the virtual one", async () => {
    assert.deepEqual(await reach('shop/tool', ...db), [OPEN, OPEN]);
    for (const stranger of ['blog/early', 'blog/tool'])
      assert.deepEqual(await reach(stranger, ...db), [CLOSED, CLOSED]);
    await assert.rejects(site.cli(`exec blog/tool -- curl -sS --noproxy * ${db[0]}`), /curl: \(7\)/);
    assert.doesNotMatch(await site.cli('doctor').catch(String), /every role/);
  });

  it('applies allowFrom to such a task, by role and by service', async () => {
    await site.apply({ ...DB, allowFrom: { roles: ['blog'], services: ['blog/tool', 'shop/web'] } });
    await untilReach('blog/tool', db, [OPEN, OPEN]);
    await untilReach('shop/tool', db, [CLOSED, CLOSED]);
    assert.deepEqual(await reach('blog/early', ...db), [CLOSED, CLOSED]);
    await site.apply(DB);
    await untilReach('blog/tool', db, [CLOSED, CLOSED]);
  });

  it("still knows such a task after its restart, after the agent's, and after a firewall's reload", async () => {
    const pid = await inside('blog/tool', "cut -d ' ' -f 4 /proc/$PPID/stat");
    await two.sh(`kill -9 ${pid}`);
    assert.deepEqual(await reach('blog/tool', db[0]!), [CLOSED]);
    await two.stop('agent', 'SIGKILL');
    assert.deepEqual(await reach('blog/tool', db[0]!), [CLOSED]);
    await two.sh('nft flush ruleset');
    site.startDaemon(two, 'agent');
    await untilReach('blog/tool', [db[0]!], [CLOSED]);
    await two.sh('nft flush ruleset');
    await untilReach('blog/tool', [db[0]!], [CLOSED]);
  });

  it('lets a balancer of any role reach the ports that have lb, and published ports, and no others', async () => {
    const ports = [
      { name: 'http', containerPort: 8080, lb: {} },
      { name: 'public', containerPort: 80, hostPort: 31_080 },
    ];
    const command = `busybox httpd -p 8080 -h ${www}; ${serve('shop-site')}`;
    await site.apply(service('shop/site', two, { ports, command }));
    const targets = [`${addressOf('shop/site')}:8080`, `${two.address}:31080`, serverOf('shop/site')];
    await untilReach('blog/tool', targets, [OPEN, OPEN, CLOSED]);
    await site.addContext(three);
    const lb = `${process.execPath} ${new URL('../../../../../bin/tepui', import.meta.url).pathname} lb`;
    const env = { HOME: three.dir };
    await site.apply(
      onHost('edge/lb', three, { command: `exec ${lb} --listen 0.0.0.0:8080`, env, mem: 512 }),
    );
    await untilReach('blog/web', [`${three.address}:8080`], [OPEN]);
    await site.cli('delete edge/lb shop/site --yes');
  });

  it('drops packets with a forged source, and those of a task for the tunnel', async () => {
    const count = (rule: string) =>
      `echo 'table ip count { chain c { type filter hook input priority 10; ${rule} counter; }; }' | nft -f -`;
    const counted = 'nft list table ip count; nft delete table ip count';
    const send = (from: string) =>
      `curl -s --noproxy '*' -m 1 --interface ${from} ${addressOf('shop/db')}:81`;
    await inside('shop/db', count('tcp dport 81'));
    const borrowed = [addressOf('shop/web'), addressOf('blog/web').replace(/\d+$/, '2'), '192.0.2.9'];
    for (const address of borrowed)
      await inside('blog/web', `ip a add ${address} dev lo; ${send(address)}; ip a del ${address}/32 dev lo`);
    await inside('shop/web', send(addressOf('shop/web')));
    assert.match(await inside('shop/db', counted), /packets 1 /);
    const datagram = `bash -c 'echo hi > /dev/udp/${two.address}/5089'`;
    await two.sh(count('udp dport 5089 udp length 11'));
    await inside('shop/tool', datagram);
    await one.sh(datagram);
    assert.match(await two.sh(counted), /packets 1 /);
  });

  it("knows a pod's containers by their service, in both networks", async () => {
    const side = (id: string, port: string, address?: string) => ({
      sidecars: [{ name: 'side', command: serve(id, port, address) }],
    });
    const address = '$(ip -4 -o a show eth0 | grep -o "10[0-9.]*" | head -1)';
    await site.apply(
      service('blog/pod', three, { command: 'exec sleep 9999', ...side('pod', '80', address) }),
      onHost('blog/host-pod', three, side('host-pod', String(nextPort++), three.address)),
    );
    assert.deepEqual(await reach('pod', 'db.shop', 'web'), [CLOSED, OPEN]);
    assert.deepEqual(await reach('host-pod', db[0]!, serverOf('pod')), [CLOSED, OPEN]);
    assert.deepEqual(await reach('shop/web', 'pod.blog'), [CLOSED]);
    await site.apply({ ...DB, allowFrom: { roles: ['blog'], services: ['blog/pod', 'blog/host-pod'] } });
    for (const pod of ['pod', 'host-pod']) await untilReach(pod, db, [OPEN, OPEN]);
    assert.deepEqual(await reach('blog/web', db[0]!), [CLOSED]);
    await site.apply(DB);
    await site.cli('delete blog/pod blog/host-pod --yes');
  });

  it("opens a job's tasks to their own role only, and gives them the names of their group", async () => {
    const file = path.join(site.dir, 'job.json');
    const jobs = { 'shop/left': one, 'shop/right': three, 'blog/job': two };
    for (const [name, host] of Object.entries(jobs)) {
      fs.writeFileSync(file, JSON.stringify(spec(name, host, { kind: 'job' })));
      await site.cli(`apply -f ${file} --detach`);
      await inside(name, 'true');
    }
    const [left, right] = [serverOf('shop/left'), serverOf('shop/right')];
    await untilReach('shop/left', [right, 'db'], [OPEN, OPEN]);
    for (const client of ['shop/right', 'shop/web', 'shop/tool'])
      await untilReach(client, [left, right], [OPEN, OPEN]);
    for (const stranger of ['blog/job', 'blog/web', 'blog/tool'])
      assert.deepEqual(await reach(stranger, left, right), [CLOSED, CLOSED]);
    await site.killMasters();
    site.startMasters();
    await until('the master is back', () => site.operator.agents());
    await site.cli('delete job:shop/right job:blog/job --yes');
    const rules = 'nsenter --net=$(ls /run/tepui/network/*/router) nft list ruleset';
    const isListed = async (server: string) =>
      new RegExp(`${server.split(':')[0]}\\b`).test(await two.sh(rules));
    await until('the rules forget the task', async () => !(await isListed(right)));
    assert.ok(await isListed(left));
  });

  it("gives another framework's task the role of its offer, whatever it writes into its resources", async () => {
    const waiting = new Map([
      [one.name, { id: 'honest', claim: undefined }],
      [three.name, { id: 'claiming', claim: { role: 'shop' } }],
    ]);
    async function take(offer: Offer): Promise<unknown> {
      const next = waiting.get(offer.hostname);
      if (next === undefined) return framework.decline([offer.id.value]);
      waiting.delete(offer.hostname);
      const task = taskInfo(offer, { id: next.id, command: serve(next.id), cpus: 0.1, memMb: 32 });
      const resources = task.resources!.map(({ name, type, scalar }) => ({
        name,
        type,
        scalar: scalar!,
        ...(next.claim && { allocation_info: next.claim }),
      }));
      const container = { type: 'MESOS' as const, network_infos: [{ name: 'cluster' }] };
      return framework.accept([offer.id.value], [{ ...task, resources, container }]);
    }
    const offers = async (all: readonly Offer[]) => void (await Promise.all(all.map(take)));
    const framework = new Framework({ ...site.access, name: 'other', roles: ['blog'], handlers: { offers } });
    await framework.start();
    for (const id of ['honest', 'claiming']) await inside(id, 'true');
    for (const [id, peer] of [
      ['honest', 'claiming'],
      ['claiming', 'honest'],
    ] as const) {
      await untilReach(id, [serverOf(peer), serverOf('blog/web')], [OPEN, OPEN]);
      assert.deepEqual(await reach(id, db[0]!), [CLOSED]);
      assert.deepEqual(await reach('shop/web', serverOf(id)), [CLOSED]);
    }
    await framework.teardown();
  });

  it('lets a service without a role reach a stateful one without a role, whose instances reach their peers by name', async () => {
    const command = `echo $TEPUI_PEERS > ${www}/peers; ${serve('store-$TEPUI_ORDINAL')}`;
    const stateful = { instances: 2, stateful: true, constraints: ['hostname UNIQUE'], command };
    await site.apply(
      service('store', one, { role: undefined, ...stateful }),
      service('front', one, { role: undefined }),
    );
    const peers = fs.readFileSync(path.join(www, 'peers'), 'utf8').trim().split(',');
    assert.deepEqual(peers, ['store-0', 'store-1']);
    for (const client of ['store-0', 'store-1', 'front'])
      await untilReach(client, [...peers, 'store'], [OPEN, OPEN, OPEN]);
    assert.deepEqual(await resolve('store-0', ...peers), peers.map(addressOf));
    assert.deepEqual(await reach('shop/web', 'store'), [CLOSED]);
    const before = addressOf('store-1');
    await site.cli('services restart store');
    await until('the name follows the instance', async () => {
      const [found] = await resolve('front', 'store-1');
      return found !== before && found === addressOf('store-1');
    });
    await untilReach('store-0', peers, [OPEN, OPEN]);
    await site.cli('delete store front --volumes --yes');
  });

  it('gives each instance the rights of its own version while a rollout changes the role', async () => {
    const mover = (role: string, more: object = {}) =>
      service('mover', three, { role, command: serve(`mover-${role}`), ...more });
    await site.apply(mover('shop'));
    const file = path.join(site.dir, 'mover.json');
    const gate = path.join(site.dir, 'gate');
    fs.writeFileSync(
      file,
      JSON.stringify(mover('blog', { ready: { command: `test -e ${gate}`, interval: 0.5 } })),
    );
    await site.cli(`apply -f ${file} --detach`);
    const targets = [db[0]!, serverOf('blog/web')];
    await untilReach('mover-blog', targets, [CLOSED, OPEN]);
    assert.deepEqual(await reach('mover-shop', ...targets), [OPEN, CLOSED]);
    assert.deepEqual(await reach('shop/web', 'mover'), [OPEN]);
    fs.writeFileSync(gate, '');
    await until(
      'the old instance is gone',
      async () => (await site.operator.services.get('mover')).instances.length === 1,
    );
    await untilReach('shop/web', ['mover'], [CLOSED]);
    assert.deepEqual(await reach('blog/web', 'mover'), [OPEN]);
  });

  it('resolves aliases with capitals, dots and underscores, and outside names also after a SERVFAIL', async () => {
    const names = ['My_DB', 'my_db', 'db.v2', 'my_db.shop'];
    assert.deepEqual(await resolve('shop/web', ...names), Array(4).fill(db[1]));
    assert.deepEqual(await resolve('shop/web', 'www.example.org'), ['192.0.2.7']);
  });

  it("gives a command a host name of its own, and leaves the agent's to the host", async () => {
    const name = await inside('shop/web', 'hostname');
    assert.notEqual(name, one.name);
    assert.deepEqual(await resolve('shop/web', name), [addressOf('shop/web')]);
    assert.equal((await site.cli('exec shop/web -- hostname')).trim(), name);
    assert.equal(await one.sh('hostname'), one.name);
  });

  it('has the doctor name an agent that cannot tell its tasks from the host', async () => {
    await three.stop('agent', 'SIGKILL');
    await three.sh(`awk '$3 == "cgroup2" { print $2 }' /proc/self/mounts | xargs -n 1 umount -l`);
    site.startDaemon(three, 'agent');
    await until('the doctor says so', async () =>
      /agent host3 can connect to instances of every role.*no cgroups v2/s.test(
        await site.cli('doctor').catch(String),
      ),
    );
  });

  it("leaves no table for tasks in the host's network once nothing uses the network", async () => {
    await site.cli('delete shop/db shop/web blog/web mover job:shop/left --yes');
    for (const host of site.hosts)
      await until(`${host.name} is clean`, async () => (await host.sh(TRACES)) === '');
  });
});
