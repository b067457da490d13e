import assert from 'node:assert/strict';
import { cpSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { freePorts } from '../../../../chaos/cluster/ports.js';
import { SYSTEM } from '../../../../lib/client/internal/index.js';
import { ZooKeeper, socketWires, type WireStat } from '../../../../lib/client/zookeeper/index.js';
import type { ZkExportJson } from '../../../../lib/programs/export/index.js';
import { CREATE_FLAGS, OP, ZK_ERROR } from '../../../../lib/protocol/wire/zookeeper/index.js';
import { eventually } from '../../../support/eventually.js';
import type { LoneMaster } from '../../../support/lone-master.js';
import { Program } from '../../../support/program.js';
import { NEW_SESSION, RawSession } from '../../../support/raw-session.js';
import { DEBIAN_ZOOKEEPER, RealZooKeeper, SMALL_JVM } from '../../../support/real-zookeeper.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { ask, setRequest, statOf, tryAsk } from '../../../support/zookeeper-client.js';
import { pipPackage, python } from '../install.js';
import { move, succeeds } from './move.js';
import { SERVER_NEEDS, SESSION_MS, dump, fill, jars, nextNames, pathsOf } from './trees.js';
import { Workload, node } from './workload.js';

const SEED = Number(process.env['SEED'] ?? 1);
const LARGEST_BYTES = 4 << 20;
const WAIT_MS = 90_000;
const QUOTA = '/zookeeper/quota/full';

describe('a tree that came from ZooKeeper, was changed in Tepui, and is exported', () => {
  const stops: (() => unknown)[] = [];
  let directory: string;
  let classPath: string;
  let master: LoneMaster;
  let kazoo: Program;
  let writer: RawSession;
  let exported: ZkExportJson;
  let expected: Map<string, WireStat>;
  let parents: string[];
  let names: (string | null)[];

  after(async () => {
    for (const stop of stops.splice(0).toReversed()) await stop();
  });

  async function read<T>(address: string, reader: (client: ZooKeeper) => Promise<T>): Promise<T> {
    const options = { servers: [address], timeoutMs: 60_000, sessionTimeoutMs: SESSION_MS, credentials: [] };
    const client = new ZooKeeper(
      { ...options, maxRequestBytes: LARGEST_BYTES },
      { connect: socketWires(null), world: SYSTEM },
    );
    try {
      return await reader(client);
    } finally {
      await client.close();
    }
  }

  async function session(address: string, lastZxidSeen = 0): Promise<RawSession> {
    const one = await RawSession.open(address, NEW_SESSION, SESSION_MS, lastZxidSeen);
    stops.push(() => one.destroy());
    return one;
  }

  /** A server with a copy of the export, and only the flags that the export named. */
  function server(name: string, from: string, settings: Record<string, string | number> = {}): RealZooKeeper {
    const jvm = [...SMALL_JVM, ...exported.jvmFlags];
    const one = new RealZooKeeper(path.join(directory, name), { classPath: from, jvm, settings });
    cpSync(exported.directory, one.dataDir, { recursive: true });
    stops.push(() => one.kill());
    return one;
  }

  before(async () => {
    const temporary = tempDirectory();
    stops.push(() => temporary.remove());
    directory = temporary.path;
    classPath = jars('org.apache.zookeeper:zookeeper:3.9.4', ...SERVER_NEEDS);
    const settings = { maxSessionTimeout: SESSION_MS, extendedTypesEnabled: true };
    const source = new RealZooKeeper(path.join(directory, 'source'), { classPath, settings });
    stops.push(() => source.kill());
    await source.start();
    await fill(source.address, new Workload(SEED, false), 4);
    await source.kill();
    const more = { containerCheckIntervalMs: 2 ** 31 - 1, maxRequestBytes: LARGEST_BYTES };
    ({ master } = await move(source, directory, more));
    stops.push(() => master.end());
    await master.start();
    await fill(master.listener, new Workload(SEED + 1, false), 4);
    // The first leader raises the request limit shortly after it has started.
    const large = { ...node('/large'), data: new Uint8Array(3 << 20) };
    await eventually(async () => ask(await session(master.listener), large), WAIT_MS);
    writer = await session(master.listener);
    for (const request of [
      { ...node('/null'), data: null },
      { ...node('/empty'), data: new Uint8Array(0) },
      { ...node('/box', CREATE_FLAGS.container), op: OP.createContainer },
      { ...node('/ttl', CREATE_FLAGS.ttl), op: OP.createTtl, ttlMs: 2 ** 33 },
      { ...node('/brief', CREATE_FLAGS.ttl), op: OP.createTtl, ttlMs: 1 },
      node('/full'),
      node(QUOTA),
      {
        ...node(`${QUOTA}/zookeeper_limits`),
        data: Buffer.from('count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=2'),
      },
      node(`${QUOTA}/zookeeper_stats`),
    ])
      await ask(writer, request);
    parents = (await read(master.listener, pathsOf)).filter((one) => /^\/(w|bulk|box|ttl)\b/.test(one));
    const env = { PYTHONPATH: pipPackage('kazoo==2.10.0') };
    const script = path.resolve('test/compat/frameworks/zookeeper-import/reconnects.py');
    kazoo = new Program(python(), ['-B', script, master.listener], { env });
    stops.push(() => kazoo.kill());
    await kazoo.next('holds');
    expected = await read(master.listener, dump);

    const out = path.join(directory, 'exported');
    const json = await succeeds('export', 'zookeeper', '--masters', master.address, '--out', out, '--json');
    exported = JSON.parse(json) as ZkExportJson;
    expected.delete('/held/lock');
    expected.set('/held', { ...expected.get('/held')!, numChildren: 0, cversion: 2, pzxid: exported.zxid });
    // These writes also show the client zxids above those of the export.
    names = await nextNames(writer, parents);
    await master.end();
  });

  it('is the same in a standalone ZooKeeper 3.9, where a connected kazoo client goes on', async () => {
    const one = server('standalone', classPath, { clientPort: master.listener.split(':')[1]! });
    await one.start();
    assert.deepEqual(await read(one.address, dump), expected);
    assert.equal((await read(one.address, (client) => client.get('/zookeeper/config'))).stat.dataLength, 0);
    const former = await RawSession.open(one.address, writer.key, SESSION_MS, writer.lastZxid);
    assert.equal(former.greeting?.timeoutMs, 0);
    const next = await session(one.address, writer.lastZxid);
    assert.deepEqual(await nextNames(next, parents), names);
    await ask(next, node('/full/a'));
    assert.equal((await tryAsk(next, node('/full/b'))).err, ZK_ERROR.quotaExceeded);
    kazoo.write('');
    assert.equal(await kazoo.next('wrote'), '/held/next-0000000001');
    await one.kill();
  });

  it('is the same on each server of an ensemble, which keeps later writes through a restart', async () => {
    const ports = await freePorts(6);
    const members = Object.fromEntries(
      [0, 1, 2].map((i) => [`server.${i + 1}`, `127.0.0.1:${ports[i]}:${ports[3 + i]}`]),
    );
    const servers = [1, 2, 3].map((id) => {
      const one = server(`server${id}`, classPath, { ...members, initLimit: 30, syncLimit: 30 });
      writeFileSync(path.join(one.dataDir, 'myid'), `${id}`);
      return one;
    });
    await Promise.all(servers.map((one) => one.start()));
    for (const one of servers) assert.deepEqual(await read(one.address, dump), expected);
    const next = await session(servers[0]!.address, writer.lastZxid);
    assert.deepEqual(await nextNames(next, parents), names);
    await ask(next, setRequest('/empty', 'later'));
    await Promise.all(servers.map((one) => one.kill()));
    await Promise.all(servers.map((one) => one.start()));
    assert.equal((await statOf(await session(servers[2]!.address), '/empty'))?.version, 1);
    await Promise.all(servers.map((one) => one.kill()));
  });

  it("is the same in Debian's 3.8", async () => {
    const one = server('debian', DEBIAN_ZOOKEEPER);
    await one.start();
    assert.deepEqual(await read(one.address, dump), expected);
    await one.kill();
  });

  it('has containers and TTL znodes that ZooKeeper deletes when they are due', async () => {
    const one = server('collecting', classPath, { 'znode.container.checkIntervalMs': 100 });
    await one.start();
    const next = await session(one.address);
    await ask(next, node('/box/a'));
    await ask(next, { op: OP.delete, path: '/box/a', version: -1 });
    for (const due of ['/box', '/brief'])
      await eventually(async () => (await statOf(next, due)) === null, WAIT_MS, `${due} is deleted`);
    assert.notEqual(await statOf(next, '/ttl'), null);
    await one.kill();
  });
});
