// Each test goes on from the one before it. The workloads that fill the hosts only reserve their memory and disk.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createBridge } from '../../../../chaos/hosts/host.js';
import type { DaemonHost } from '../../../../chaos/hosts/server.js';
import { Site } from '../../../../chaos/hosts/site.js';
import { volumesService, type api } from '../../../../lib/protocol/wire/index.js';

describe('a volume with one copy on three hosts that fill up', () => {
  const dir = fs.mkdtempSync(path.join(tmpdir(), 'tepui-full-hosts-test-'));
  const site = new Site(dir, new AbortController().signal);
  const common = { cpus: 0.1, command: 'exec sleep 1d', update: { stableFor: 0.1 } };
  let total: Readonly<Record<string, number>>;
  let hasFailed = true;

  const applyDb = (size: number): Promise<void> =>
    site.apply({
      ...common,
      name: 'db',
      mem: 256,
      command:
        'test -s data/id || cat /proc/sys/kernel/random/uuid > data/id; while date >> data/log; do sleep 0.2; done',
      volumes: [{ path: 'data', size, copies: 2, failover: 'automatic' }],
    });
  const dataId = (): Promise<string> => site.tepui('exec', 'db', '--', 'cat', 'data/id');
  const volume = async (): Promise<api.NamedVolume> =>
    (await site.operator.invoke(volumesService.methods.listNamedVolumes, { name: 'db:0' })).volumes[0]!;
  const hostsOf = async (name: string): Promise<string> =>
    (await site.instances(name)).flatMap(({ state, host }) => (state === 'running' ? host : [])).join();
  const on = ({ name }: DaemonHost) => ({ name: `on-${name}`, constraints: [`hostname IS ${name}`] });
  const whatIf = (host: DaemonHost): Promise<string> =>
    site
      .tepui('doctor', '--what-if', host.name, '--json')
      .catch((error: Error) => (error.cause as { stdout: string }).stdout);

  /** Waits until there is exactly one copy, which can be promoted and is on `wanted` if given. Returns each host's part. */
  async function untilCopied(wanted?: DaemonHost): Promise<Record<'writer' | 'copy' | 'spare', DaemonHost>> {
    let names: string[] = [];
    await site.until('the copy can be promoted', async () => {
      const { agent_name: writer, copies } = await volume();
      names = [writer, ...(copies?.copies.map((one) => one.agent_name) ?? [])];
      const isReady = copies?.automatic?.ready_agent_ids.length === 1;
      return isReady && names.length === 2 && names[1] === (wanted?.name ?? names[1]);
    });
    const [writer, copy] = names.map((name) => site.hosts.find((host) => host.name === name));
    return { writer: writer!, copy: copy!, spare: site.othersThan(writer!, copy!)[0]! };
  }

  async function assertFailsOver(writer: DaemonHost, to: DaemonHost): Promise<void> {
    const id = await dataId();
    assert.match(await whatIf(writer), /Service db [^.]* until its volumes have failed over/);
    const startedMs = performance.now();
    await writer.dieSilently();
    await site.until(`db runs on ${to.name}`, async () => (await hostsOf('db')) === to.name);
    console.log(`      db ran again after ${((performance.now() - startedMs) / 1000).toFixed(1)} s`);
    assert.equal(await dataId(), id);
  }

  before(async () => {
    createBridge();
    await site.start();
    const { items } = await site.operator.agents();
    total = Object.fromEntries(items[0]!.total.map(({ name, value }) => [name, value]));
    await applyDb(64);
    hasFailed = false;
  });

  afterEach(function () {
    hasFailed ||= this.currentTest?.state === 'failed';
  });

  after(async () => {
    await site.stop();
    if (hasFailed) console.log(`The logs are in ${dir}`);
    else fs.rmSync(dir, { recursive: true });
  });

  it('refuses a size that no host could copy, and moves the copy when one can', async () => {
    const { copy, spare } = await untilCopied();
    await site.apply(
      ...[copy, spare].map((host) => ({ kind: 'volume', ...on(host), size: total['disk']! - 150 })),
    );
    await assert.rejects(applyDb(300), /each copy would need 300 MB/);
    await site.tepui('volumes', 'remove', on(spare).name, '--yes');
    await site.until('the disk is free', async () => (await site.operator.volumeData.list()).length === 3);
    await applyDb(300);
    await untilCopied(spare);
    await site.tepui('volumes', 'remove', on(copy).name, '--yes');
  });

  it("has a replica make way on the copy's host, copies again at once, and keeps the old writes", async () => {
    const { writer, copy, spare } = await untilCopied();
    await site.tepui('agents', 'deactivate', spare.name);
    await site.apply({ ...common, name: 'hog', mem: total['mem']! - 100 });
    assert.match(await whatIf(writer), /Service db [^.]* stay down, because after a failover no agent/);
    await site.tepui('agents', 'reactivate', spare.name);
    await assertFailsOver(writer, copy);
    assert.equal(await hostsOf('hog'), spare.name);
    await untilCopied(spare);
    await site.revive(writer);
    await site.untilAllHostsServe();
    await site.until('the trash has the last writes', async () =>
      (await site.operator.volumeTrash.list()).entries.some(({ cause }) => cause === 'failover'),
    );
  });

  it("moves on from a copy's host whose tasks cannot leave", async () => {
    const { writer, copy, spare } = await untilCopied();
    await site.tepui('services', 'remove', 'hog', '--yes');
    await site.apply({ ...common, ...on(copy), mem: total['mem']! - 100 });
    await site.until('the volume has a problem', async () =>
      (await volume()).copies!.problem.includes('would not fit'),
    );
    await assertFailsOver(writer, spare);
  });
});
