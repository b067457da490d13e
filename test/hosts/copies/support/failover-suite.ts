// Each test goes on from the one before it. The writer reports each write to this process, which no partition affects.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import http from 'node:http';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { create } from 'tar';
import { pushImage } from '../../../../chaos/host-loss/image.js';
import { BRIDGE_ADDRESS, createBridge } from '../../../../chaos/hosts/host.js';
import type { DaemonHost } from '../../../../chaos/hosts/server.js';
import { Site } from '../../../../chaos/hosts/site.js';
import { agentDirectory } from '../../../../lib/agent/common/names.js';
import { RegistryClient } from '../../../../lib/interfaces/cli/build/registry-client.js';
import { OUTSTANDING_MS } from '../../../../lib/workloads/leases/index.js';
import { registriesService, volumesService, type api } from '../../../../lib/protocol/wire/index.js';

const PORT = 8000;
const WRITE_MS = 500;
/** A number of writes that takes longer than a lease. */
const WRITES_PER_LEASE = OUTSTANDING_MS / WRITE_MS + 4;
const WRITER = `
  run=$(busybox cat /proc/sys/kernel/random/uuid)
  busybox httpd -p ${PORT} -h $MESOS_SANDBOX/data
  while echo $run >> $MESOS_SANDBOX/data/log; do
    busybox wget -q -O /dev/null http://${BRIDGE_ADDRESS}:${PORT}/$run/$(busybox wc -l < $MESOS_SANDBOX/data/log)
    busybox sleep ${WRITE_MS / 1000}
  done`;

interface Write {
  readonly host: DaemonHost;
  /** Identifies the writer's process. */
  readonly run: string;
  readonly lines: number;
}

describe('a volume with automatic failover on three hosts', () => {
  const dir = fs.mkdtempSync(path.join(tmpdir(), 'tepui-failover-test-'));
  const site = new Site(dir, new AbortController().signal);
  const writes: Write[] = [];
  const listener = http.createServer(({ url, socket }, response) => {
    const [, run, lines] = url!.split('/');
    writes.push({
      host: site.hosts.find(({ address }) => address === socket.remoteAddress)!,
      run: run!,
      lines: Number(lines),
    });
    response.end();
  });
  let image: string;
  let hasFailed = true;

  const apply = (): Promise<void> =>
    site.apply({
      kind: 'service',
      name: 'db',
      network: 'cluster',
      image,
      command: ['busybox', 'sh', '-c', WRITER],
      volumes: [{ path: 'data', size: '64M', copies: 3, failover: 'automatic' }],
    });
  const copies = async (name = 'db:0'): Promise<api.VolumeCopies | undefined> =>
    (await site.operator.invoke(volumesService.methods.listNamedVolumes, { name })).volumes[0]?.copies;
  const cutOff = (host: DaemonHost): Promise<void> =>
    host.dropPackets(...site.othersThan(host).map(({ address }) => `ip saddr ${address}`));
  const signalMasters = (signal: NodeJS.Signals): void =>
    site.hosts.forEach((host) => host.signal('master', signal));

  async function signalHelper(
    host: DaemonHost,
    helper: 'guard' | 'supervisor',
    signal: string,
  ): Promise<void> {
    const lock =
      helper === 'guard'
        ? '/run/tepui/leases/*/guard.lock'
        : agentDirectory(path.join(host.dir, 'agent')).supervisorLock;
    const { pid } = JSON.parse(await host.sh(`cat ${lock}`)) as { pid: number };
    await host.sh(`kill -${signal} ${pid}`);
  }

  /** Waits until both copies can be promoted and the writer and its lease guard run. Returns the last write. */
  async function untilReady(): Promise<Write> {
    await site.untilAllHostsServe();
    await site.until(
      'both copies can be promoted',
      async () => (await copies())?.automatic?.ready_agent_ids.length === 2,
    );
    const { length } = writes;
    await site.until('the writer writes', () => writes.length > length);
    const { host } = writes.at(-1)!;
    await site.until('the guard runs', async () =>
      (await host.sh('ls /run/tepui/leases/*')).includes('guard.json'),
    );
    return writes.at(-1)!;
  }

  async function assertOutlastsLease({ run }: Write): Promise<void> {
    const { length } = writes;
    await site.until('the writer has outlasted a lease', () => writes.length > length + WRITES_PER_LEASE);
    assert.equal(writes.at(-1)!.run, run);
  }

  /** Waits until another process writes in place of `old`, and returns all writes from that process's first on. */
  async function untilReplaced(old: Write): Promise<Write[]> {
    const isNew = (write: Write, i: number): boolean => i > writes.indexOf(old) && write.run !== old.run;
    const startedMs = performance.now();
    await site.until('another process writes', () => writes.some(isNew));
    console.log(`      writes resumed after ${((performance.now() - startedMs) / 1000).toFixed(1)} s`);
    await site.until('it goes on writing', () => writes.filter(isNew).length > 4);
    return writes.slice(writes.findIndex(isNew));
  }

  async function assertFailsOver(old: Write): Promise<void> {
    const since = await untilReplaced(old);
    assert.equal(
      since.filter(({ host }) => host === old.host).length,
      0,
      'the old host wrote after the new one',
    );
    assert.ok(since[0]!.lines > 1, 'the new writer has the data');
  }

  before(async () => {
    createBridge();
    await once(listener.listen(PORT, BRIDGE_ADDRESS), 'listening');
    await site.start();
    await site.tepui('install', 'registry', '--set', 'disk=1G');
    image = await pushImage(site, 'db', (file) => create({ cwd: '/', file }, ['bin/busybox']));
    await apply();
    hasFailed = false;
  });

  afterEach(function () {
    hasFailed ||= this.currentTest?.state === 'failed';
  });

  after(async () => {
    listener.close();
    await site.stop();
    if (hasFailed) console.log(`The logs are in ${dir}`);
    else fs.rmSync(dir, { recursive: true });
  });

  it('keeps its writer without masters, also when the guard hangs', async () => {
    const writer = await untilReady();
    signalMasters('SIGSTOP');
    await signalHelper(writer.host, 'guard', 'STOP');
    await assertOutlastsLease(writer);
    signalMasters('SIGCONT');
  });

  it('stops a writer that is cut off before the new one starts, and keeps its last writes', async () => {
    const old = await untilReady();
    await cutOff(old.host);
    await assertFailsOver(old);
    await old.host.passPackets();
    await untilReady();
    await site.until('the trash has the last writes', async () =>
      (await site.tepui('volumes', 'trash', '--json')).includes('failover'),
    );
  });

  it('fails over after the silent death of a host that also led', async () => {
    const old = await untilReady();
    await site.makeLeader(old.host);
    await old.host.dieSilently();
    await assertFailsOver(old);
    await site.revive(old.host);
  });

  it("keeps its writer when a copy's host is lost together with the leader", async () => {
    const writer = await untilReady();
    const copy = site.othersThan(writer.host)[0]!;
    await site.makeLeader(copy);
    await cutOff(copy);
    await assertOutlastsLease(writer);
    await copy.passPackets();
  });

  it('stops a writer whose agent hangs and whose guard was killed', async () => {
    const old = await untilReady();
    old.host.signal('agent', 'SIGSTOP');
    await signalHelper(old.host, 'guard', 'KILL');
    await assertFailsOver(old);
    old.host.signal('agent', 'SIGCONT');
  });

  it('drops the traffic of a writer that has outlasted its lease', async () => {
    const old = await untilReady();
    const address = (await site.tepui('exec', 'db', '--', 'busybox', 'hostname', '-i')).trim();
    const answers = (host: DaemonHost): Promise<boolean> =>
      host.sh(`curl -fsI -m 5 http://${address}:${PORT}/log`).then(
        () => true,
        () => false,
      );
    const other = site.othersThan(old.host)[0]!;
    await site.until('another host reaches the writer', () => answers(other));
    old.host.signal('agent', 'SIGSTOP');
    for (const helper of ['guard', 'supervisor'] as const) await signalHelper(old.host, helper, 'STOP');
    await untilReplaced(old);
    assert.equal(await answers(other), false);
    await site.until('its own host still reaches it', () => answers(old.host));
    await signalHelper(old.host, 'guard', 'CONT');
    await site.until('the guard has killed it', async () => !(await answers(old.host)));
    await signalHelper(old.host, 'supervisor', 'CONT');
    old.host.signal('agent', 'SIGCONT');
  });

  it('serves the images of a registry with copies under their old names after its host has died', async () => {
    const address = async (): Promise<string> =>
      (await site.operator.invoke(registriesService.methods.listRegistries, {})).registries
        .map((one) => one.address)
        .join();
    const unpulled = await pushImage(site, 'late', (file) => create({ cwd: '/', file }, ['bin/busybox']));
    await site.tepui('upgrade', 'registry', '--set', 'copies=2', '--set', 'failover=automatic');
    await site.until(
      "the registry's copy can be promoted",
      async () => (await copies('registry/server:0'))?.automatic?.ready_agent_ids.length === 1,
    );
    const old = await address();
    const host = site.hosts.find((one) => old.startsWith(`${one.address}:`))!;
    await host.dieSilently();
    await site.until('the registry has another address', async () => !(await address()).includes(old));
    await site.until('the registry has restarted with the certificate of that address', async () => {
      const { getRegistryLogin } = registriesService.methods;
      const login = await site.operator.invoke(getRegistryLogin, { address: await address() });
      return (await new RegistryClient(login, 'late').manifest('1')) !== null;
    });
    await site.apply({ kind: 'service', name: 'late', image: unpulled, command: ['busybox', 'sleep', '1d'] });
    await site.until(
      'the image runs',
      async () => (await site.operator.services.get('late')).instances[0]?.state === 'running',
    );
    await site.revive(host);
  });

  it("keeps its writer without the agent's process", async () => {
    const writer = await untilReady();
    await writer.host.stop('agent', 'SIGKILL');
    await assertOutlastsLease(writer);
  });

  it('starts a writer again whose lease has run out while nobody could be promoted', async () => {
    const { host } = writes.at(-1)!;
    signalMasters('SIGSTOP');
    await cutOff(host);
    site.startDaemon(host, 'agent');
    await site.until('the writer has stopped', async () => !(await host.sh('busybox ps')).includes('httpd'));
    const last = writes.at(-1)!;
    await host.passPackets();
    const [first] = await untilReplaced(last);
    assert.equal(first!.host.name, host.name);
    assert.ok(first!.lines > last.lines, 'no write is lost');
  });
});
