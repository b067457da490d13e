// Tests nginx, an application and PostgreSQL together in the cluster network. ../stack.test.ts runs it.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { stringify } from 'yaml';
import { NetworkSite, startTepui, until } from '../../../support/network-site.js';
import { TRACES } from '../../root/network/traces.js';
import { IMAGES } from './images.js';
import { Load } from './load.js';

const REGISTRY = '127.0.0.1:5000';
const PUBLISHED_PORT = 31_080;
const OUTAGE_MS = 60_000;

function service(name: string, image: string, host: string | null, more: object): object {
  const constraints = host === null ? [] : [`hostname IS ${host}`];
  const common = { role: name.split('/')[0], network: 'cluster', cpus: 0.5, stopGrace: 1, constraints };
  return { name, image: `${REGISTRY}/${image}:1`, ...common, ...more };
}

const listensOn = (containerPort: number, more: object = {}) => ({
  ports: [{ name: 'main', containerPort, ...more }],
  ready: 'tcp',
});
const DB = service('shop/db', 'postgres', 'host3', {
  ...listensOn(5432),
  mem: 512,
  aliases: ['postgres_1'],
  volumes: [{ path: 'data', size: 150 }],
  mounts: ['data:/data'],
});
const APP = service('shop/app', 'app', null, {
  ...listensOn(8080),
  instances: 3,
  spread: ['hostname'],
  update: { maxSurgeCount: 3 },
});
const NGINX = service('shop/nginx', 'nginx', 'host1', listensOn(80, { hostPort: PUBLISHED_PORT }));
/** A service of another role, which declares no port. */
const REPORTS = service('reports/tool', 'app', 'host1', { update: { stableFor: 0.1 } });

describe('a stack in the cluster network', () => {
  const site = new NetworkSite();
  const [host1, host2, host3] = site.hosts;
  const load = new Load();
  let hasFailed = false;

  const instancesOf = async (name: string) => (await site.operator.services.get(name)).instances;
  const readyApps = async () => (await instancesOf('shop/app')).flatMap((one) => (one.ready ? one.id : []));

  /** Runs a script in an instance, and returns its output even if it fails. */
  async function inside(name: string, script: string): Promise<string> {
    const words = ['exec', name, '--', 'sh', '-c', `(${script}) 2>&1; true`];
    const { code, stdout, stderr } = await startTepui(site.control, 'command', words).whenEnded;
    assert.equal(code, 0, stderr);
    return stdout.trim();
  }

  /** Starts a registry on each host's loopback, and pushes the images. The registries share their files. */
  async function startRegistries(): Promise<void> {
    const config = path.join(site.dir, 'registry.yml');
    const storage = { filesystem: { rootdirectory: path.join(site.dir, 'registry') } };
    writeFileSync(config, stringify({ version: '0.1', storage, http: { addr: REGISTRY } }));
    for (const host of site.hosts) {
      await host.sh(`docker-registry serve ${config} > ${host.dir}/registry.log 2>&1 &`);
      await until('the registry listens', async () => (await host.sh('ss -Hltn')).includes(REGISTRY));
    }
    for (const name of IMAGES)
      await host1.sh(
        `skopeo copy -q --dest-tls-verify=false oci:${process.env['IMAGES']}:${name} docker://${REGISTRY}/${name}:1`,
      );
  }

  before(async () => {
    hasFailed = true;
    await site.setUp({
      masters: 3,
      agent: [`containers.registries=[{"host":"${REGISTRY}","insecure":true}]`],
    });
    await startRegistries();
    await site.apply(NGINX, APP, DB, REPORTS);
    load.start(`http://${host1.address}:${PUBLISHED_PORT}/cgi-bin/visit`);
    hasFailed = false;
  });

  afterEach(function () {
    hasFailed ||= this.currentTest?.state === 'failed';
  });

  after(async () => {
    await Promise.all([load.stop(), site.close(hasFailed)]);
  });

  it('serves requests from all three instances, by plain names and usual ports', async () => {
    assert.deepEqual(await load.next(40), (await readyApps()).sort());
    assert.equal(new Set((await instancesOf('shop/app')).map(({ host }) => host)).size, 3);
  });

  it('resolves groups, aliases and instances with musl too', async () => {
    const names = 'db db.shop postgres_1 db.shop.virtual.tepui db-0';
    const found = (await inside('shop/app', `for one in ${names}; do resolve-musl $one; done`)).split('\n');
    assert.match(found[0]!, /^10\.209\./);
    assert.deepEqual(found, [...Array(4).fill(found[0]), (await instancesOf('shop/db'))[0]!.address]);
  });

  it('lets another role connect only once it is admitted, which restarts nothing', async () => {
    const [db] = await instancesOf('shop/db');
    const query = (host: string) =>
      inside('reports/tool', `/usr/lib/postgresql/15/bin/psql -h ${host} -U postgres -Atc 'select 6 * 7'`);
    for (const host of ['db.shop', db!.address]) assert.match(await query(host), /No route to host/);
    await site.apply({ ...DB, allowFrom: { roles: ['reports'] } });
    await until('it is admitted', async () => (await query('db.shop')) === '42');
    assert.equal((await instancesOf('shop/db'))[0]!.id, db!.id);
  });

  it('lets a job connect with its first attempt, and carries 100 MB between hosts to an undeclared port', async () => {
    const make = 'head -c 100000000 /dev/urandom > /tmp/blob; md5sum < /tmp/blob > /tmp/sum';
    await inside('reports/tool', `${make}; mv /tmp/blob /tmp/sum /www`);
    const check = '[ "$(wget -qO- tool:8080/blob | md5sum)" = "$(wget -qO- tool:8080/sum)" ]';
    await site.apply({
      ...service('reports/fetch', 'app', 'host3', { kind: 'job', retries: 0 }),
      command: `wget -qO- tool:8080/sum && ${check}`,
    });
    assert.match(await site.cli('jobs'), /reports\/fetch.*succeeded/i);
  });

  it('fails no request while the application is rolled', async () => {
    const before = await readyApps();
    await site.apply({ ...APP, env: { BUILD: '2' } });
    assert.deepEqual(
      (await load.next(20)).filter((id) => before.includes(id)),
      [],
    );
  });

  it('fails no request while an agent is drained', async () => {
    const onHost2 = async () => (await instancesOf('shop/app')).filter(({ host }) => host === host2.name);
    assert.notDeepEqual(await onHost2(), []);
    await site.cli(`agents drain ${host2.name}`);
    await until('the agent has no instance', async () => (await onHost2()).length === 0);
    await load.next(20);
  });

  it('fails no request while the masters are stopped for a minute, or when they return', async () => {
    const before = await readyApps();
    await site.killMasters();
    await pause(OUTAGE_MS);
    await load.next(20);
    site.startMasters();
    await until('all agents are back', async () => {
      const apps = await instancesOf('shop/app');
      return apps.every(({ state }) => state === 'running');
    });
    assert.deepEqual(await load.next(40), before.sort());
    await load.stop();
    console.log(`      ${load.answers.length} requests were answered`);
  });

  it("has names and rules again after an agent's restart without masters", async () => {
    await site.killMasters();
    const url = `http://${host1.address}:${PUBLISHED_PORT}/cgi-bin/visit`;
    for (const host of [host1, host3]) {
      await host.stop('agent', 'SIGKILL');
      site.startDaemon(host, 'agent');
      await until('the resolver listens', async () => /10\.208\.\d+\.2:/.test(await host.sh('ss -Hlun')));
    }
    for (let i = 0; i < 10; i++) assert.equal((await fetch(url)).status, 200);
    site.startMasters();
    await until('the master is back', async () => (await readyApps()).length === 3);
  });

  it('carries one change among 1,000 services to the rules of an agent', async () => {
    const idle = Array.from({ length: 1000 }, (_, n) => service(`many/s${n}`, 'app', null, { instances: 0 }));
    for (let n = 0; n < idle.length; n += 250) await site.apply(...idle.slice(n, n + 250));
    await site.apply({ ...REPORTS, drainDelay: 10 });
    const address = await inside('reports/tool', 'resolve-musl tool');
    // The instance keeps running through its drain delay, so only a change of the agent's rules refuses this
    // connection.
    const watch = `busybox nc ${address} 8080 </dev/null >&2 && echo open || echo refused`;
    assert.equal(await host1.sh(watch), 'open');
    const refused = host1.sh(`until [ "$(${watch})" = refused ]; do sleep 0.02; done`);
    const startMs = performance.now();
    await site.operator.services.scale('reports/tool', 0);
    await refused;
    console.log(`      the change took ${Math.round(performance.now() - startMs)} ms`);
    await site.cli('delete many/ --yes');
  });

  it('leaves no rule, route, device or address on a removed agent, or once all is removed', async () => {
    assert.notEqual(await host1.sh(TRACES), '');
    await site.cli(`agents remove ${host2.name} --yes`);
    await site.cli('delete shop/ reports/ --volumes --yes');
    for (const host of site.hosts)
      await until(`${host.name} is as before`, async () => {
        assert.equal(await host.sh(TRACES), '');
        return true;
      });
  });
});
