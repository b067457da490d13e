import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import path from 'node:path';
import { join, levelsBelow, inBatches } from '../../../lib/cli/zk/walk.js';
import { SYSTEM } from '../../../lib/client/internal.js';
import { ZooKeeper, socketWires } from '../../../lib/client/zookeeper/index.js';
import { CREATE_FLAGS, JuteReader, OP, readReplyHeader } from '../../../lib/wire/zookeeper/index.js';
import { eventually } from '../../support/eventually.js';
import type { LoneMaster } from '../../support/lone-master.js';
import { NEW_SESSION, RawSession } from '../../support/raw-session.js';
import { DEBIAN_ZOOKEEPER, RealZooKeeper } from '../../support/real-zookeeper.js';
import { tempFolder } from '../../support/temp-folder.js';
import { mavenJars } from '../install.js';
import { move, succeeds } from './move.js';
import { Workload, node } from './workload.js';

const SEED = Number(process.env['SEED'] ?? 1);
const PER_ROUND = 250;
const SESSION_MS = 6_000;

function jars(...coordinates: readonly string[]): string {
  return coordinates.map((one) => `${mavenJars(one)}/*`).join(':');
}

/** ZooKeeper's pom leaves these two to whoever runs a server. */
const SERVER_NEEDS = [
  'io.dropwizard.metrics:metrics-core:4.1.12.1',
  'org.xerial.snappy:snappy-java:1.1.10.5',
];

/** Sessions come and go. The server is killed with writes under way, and with ephemeral znodes. Returns the last zxid seen. */
async function fillAndKill(source: RealZooKeeper, workload: Workload, rounds: number): Promise<number> {
  const open = (): Promise<RawSession> => RawSession.open(source.address, NEW_SESSION, SESSION_MS);
  let session = await open();
  session.send(workload.opening());
  for (let round = 1; round <= rounds; round++) {
    session.send(Array.from({ length: PER_ROUND }, () => workload.next()));
    const closes = round % 4 === 2;
    if (closes) session.send([{ op: OP.closeSession }]);
    await session.answers();
    if (closes) session = await open();
  }
  session.send([node('/w/lock', CREATE_FLAGS.ephemeral)]);
  await session.answers();
  session.send(Array.from({ length: PER_ROUND }, () => workload.next()));
  await source.kill();
  session.destroy();
  return session.lastZxid;
}

/** Every znode but the list of servers. Sessions end above `lastZxid`, at another zxid on each side. */
async function dump(client: ZooKeeper, lastZxid: number): Promise<Map<string, object>> {
  const paths = (await levelsBelow(client, '/')).flat().filter((one) => one !== '/zookeeper/config');
  const entries = await inBatches(paths, async (one): Promise<[string, object]> => {
    const [{ data, stat }, { acl }] = await Promise.all([client.get(one), client.getAcl(one)]);
    return [one, { data, acl, ...stat, pzxid: Math.min(stat.pzxid, lastZxid + 1) }];
  });
  return new Map(entries);
}

async function nextNames(session: RawSession, parents: readonly string[]): Promise<(string | null)[]> {
  session.send(parents.map((parent) => node(join(parent, 'next-'), CREATE_FLAGS.persistentSequential)));
  return (await session.answers()).map(({ frame }) => {
    const r = new JuteReader(frame);
    assert.equal(readReplyHeader(r).err, 0);
    return r.text();
  });
}

describe('a real ZooKeeper that is killed and imported', () => {
  const stops: (() => unknown)[] = [];

  afterEach(async () => {
    for (const stop of stops.splice(0).toReversed()) await stop();
  });

  function client(address: string): ZooKeeper {
    const options = { servers: [address], timeoutMs: 60_000, sessionTimeoutMs: 40_000, credentials: [] };
    const one = new ZooKeeper(options, { connect: socketWires(null), world: SYSTEM });
    stops.push(() => one.close());
    return one;
  }

  async function compare(
    source: RealZooKeeper,
    master: LoneMaster,
    lastZxid: number,
    seen: number,
  ): Promise<void> {
    const [theirs, ours] = [client(source.address), client(master.door)];
    await eventually(async () => !(await theirs.children('/w')).names.includes('lock'), 60_000);
    const expected = await dump(theirs, lastZxid);
    assert.ok(expected.size > 550);
    assert.deepEqual(await dump(ours, lastZxid), expected);
    assert.match(await succeeds('zk', 'diff', source.address, master.door, '--timeout', '60'), / 0 differ/);
    const parents = [...expected.keys()];
    const [first, second] = await Promise.all(
      [source.address, master.door].map((address) => RawSession.open(address, NEW_SESSION, 40_000, seen)),
    );
    stops.push(
      () => first!.destroy(),
      () => second!.destroy(),
    );
    assert.deepEqual(await nextNames(second!, parents), await nextNames(first!, parents));
  }

  async function check(
    classPath: string,
    compression: string,
    rounds: number,
    classic = false,
  ): Promise<void> {
    const folder = tempFolder();
    const settings = {
      snapCount: 400,
      preAllocSize: 64,
      extendedTypesEnabled: true,
      'snapshot.compression.method': compression,
    };
    const source = new RealZooKeeper(path.join(folder.path, 'zookeeper'), { classPath, settings });
    stops.push(
      () => folder.remove(),
      () => source.kill(),
    );
    await source.start();
    const seen = await fillAndKill(source, new Workload(SEED, classic), rounds);
    const snapshots = readdirSync(path.join(source.dataDir, 'version-2'));
    assert.ok(
      snapshots.filter((name) => name.startsWith('snapshot') && name.endsWith(compression)).length >= 3,
    );
    const { master, imported } = await move(source, folder.path, { containerCheckIntervalMs: 2 ** 31 - 1 });
    stops.push(() => master.end());
    assert.ok(imported.lastZxid >= seen && imported.ephemeralsDeleted > 0 && imported.quotas === 1);
    assert.ok(classic || (imported.containers > 0 && imported.ttlNodes > 0));
    await Promise.all([source.start(), master.start()]);
    await compare(source, master, imported.lastZxid, seen);
  }

  it("has the same znodes, ACLs, Stat and next sequential names: Debian's 3.8", () =>
    check(DEBIAN_ZOOKEEPER, '', 8));

  describe('after a long workload', () => {
    it("is the same from Debian's 3.8 with gzip", () => check(DEBIAN_ZOOKEEPER, 'gz', 80));
    it('is the same from 3.9 with snappy', () =>
      check(jars('org.apache.zookeeper:zookeeper:3.9.4', ...SERVER_NEEDS), 'snappy', 80));
    it('is the same from 3.4', () => check(jars('org.apache.zookeeper:zookeeper:3.4.14'), '', 80, true));
  });
});
