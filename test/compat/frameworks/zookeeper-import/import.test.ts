import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import path from 'node:path';
import { SYSTEM } from '../../../../lib/client/internal/index.js';
import { ZooKeeper, socketWires } from '../../../../lib/client/zookeeper/index.js';
import { CREATE_FLAGS } from '../../../../lib/protocol/wire/zookeeper/index.js';
import { NEW_SESSION, RawSession } from '../../../support/raw-session.js';
import { DEBIAN_ZOOKEEPER, RealZooKeeper } from '../../../support/real-zookeeper.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { move } from './move.js';
import { PER_ROUND, SERVER_NEEDS, SESSION_MS, dump, fill, jars, nextNames, pathsOf } from './trees.js';
import { Workload, node } from './workload.js';

const SEED = Number(process.env['SEED'] ?? 1);

describe('a real ZooKeeper that is killed and imported', () => {
  const stops: (() => unknown)[] = [];

  afterEach(async () => {
    for (const stop of stops.splice(0).toReversed()) await stop();
  });

  function client(address: string): ZooKeeper {
    const options = { servers: [address], timeoutMs: 60_000, sessionTimeoutMs: SESSION_MS, credentials: [] };
    const one = new ZooKeeper(options, { connect: socketWires(null), world: SYSTEM });
    stops.push(() => one.close());
    return one;
  }

  async function session(address: string, lastZxidSeen = 0): Promise<RawSession> {
    const one = await RawSession.open(address, NEW_SESSION, SESSION_MS, lastZxidSeen);
    stops.push(() => one.destroy());
    return one;
  }

  async function check(
    classPath: string,
    compression: string,
    rounds: number,
    classic = false,
  ): Promise<void> {
    const directory = tempDirectory();
    const settings = {
      snapCount: 400,
      maxSessionTimeout: SESSION_MS,
      preAllocSize: 64,
      extendedTypesEnabled: true,
      'snapshot.compression.method': compression,
    };
    const source = new RealZooKeeper(path.join(directory.path, 'zookeeper'), { classPath, settings });
    stops.push(
      () => directory.remove(),
      () => source.kill(),
    );
    await source.start();
    await fill(source.address, new Workload(SEED, classic), rounds);
    const [reader, writer] = [client(source.address), await session(source.address)];
    const parents = await pathsOf(reader);
    const lastNames = await nextNames(writer, parents);
    writer.send([node('/late'), node('/held'), node('/held/lock', CREATE_FLAGS.ephemeral)]);
    await writer.answers();
    // The running server is the reference: after a restart, ZooKeeper may itself get the ACLs of a fuzzy snapshot wrong.
    const expected = await dump(reader);
    await reader.close();
    writer.send(Array.from({ length: PER_ROUND }, () => node('/late/n-', CREATE_FLAGS.persistentSequential)));
    await source.kill();

    const snapshots = readdirSync(path.join(source.dataDir, 'version-2'));
    assert.ok(
      snapshots.filter((name) => name.startsWith('snapshot') && name.endsWith(compression)).length >= 3,
    );
    const { master, imported } = await move(source, directory.path, {
      containerCheckIntervalMs: 2 ** 31 - 1,
    });
    stops.push(() => master.end());
    assert.deepEqual([imported.ephemeralsDeleted, imported.quotas], [1, 1]);
    assert.ok(classic || (imported.containers > 0 && imported.ttlNodes > 0));
    await master.start();
    // It gains `config`, as at an upgrade to ZooKeeper 3.5.
    if (classic) expected.set('/zookeeper', { ...expected.get('/zookeeper')!, numChildren: 3, cversion: -1 });
    expected.delete('/held/lock');
    expected.set('/held', {
      ...expected.get('/held')!,
      numChildren: 0,
      cversion: 2,
      pzxid: imported.revision,
    });
    assert.deepEqual(await dump(client(master.listener)), expected);
    // The root has got two more children since.
    const following = lastNames.map((name, i) =>
      name?.replace(/\d{10}$/, (digits) =>
        String(Number(digits) + (parents[i] === '/' ? 3 : 1)).padStart(10, '0'),
      ),
    );
    assert.deepEqual(await nextNames(await session(master.listener, writer.lastZxid), parents), following);
  }

  it("has the same znodes, ACLs, Stat and next sequential names: Debian's 3.8", () =>
    check(DEBIAN_ZOOKEEPER, '', 8));

  describe('after a long workload', () => {
    it("is the same from Debian's 3.8 with gzip", () => check(DEBIAN_ZOOKEEPER, 'gz', 40));
    it('is the same from 3.9 with snappy', () =>
      check(jars('org.apache.zookeeper:zookeeper:3.9.4', ...SERVER_NEEDS), 'snappy', 40));
    it('is the same from 3.4', () => check(jars('org.apache.zookeeper:zookeeper:3.4.14'), '', 40, true));
  });
});
