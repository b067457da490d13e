import assert from 'node:assert/strict';
import path from 'node:path';
import { SYSTEM } from '../../../../lib/client/internal/index.js';
import { socketWires, ZooKeeper, type WireStat } from '../../../../lib/client/zookeeper/index.js';
import { digestId } from '../../../../lib/cluster/coordination/auth/index.js';
import { OP } from '../../../../lib/protocol/wire/zookeeper/index.js';
import { Kdc } from '../../../support/kdc.js';
import type { Program } from '../../../support/program.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { ask, openSession } from '../../../support/zookeeper-client.js';
import { dump } from '../../frameworks/zookeeper-import/trees.js';
import { Clients, type Credentials, type SiteClient } from './clients.js';
import { Ensemble, SUPER_LOGIN } from './ensemble.js';

const SESSION_MS = 30_000;
const CAROL = 'carol:secret';
/** The only entry of each znode's ACL. */
const OWNERS = {
  '/open': ['world', 'anyone'],
  '/hdfs': ['sasl', 'hdfs'],
  '/hbase': ['sasl', 'hbase'],
  '/app': ['x509', 'CN=app'],
  '/carol': ['digest', digestId(Buffer.from(CAROL))],
} as const;

const JAVA: Credentials = { certificate: 'site', kerberos: 'hdfs' };
const KAZOOS: readonly (readonly [parent: string, as: Credentials])[] = [
  ['/app', { certificate: 'site' }],
  ['/carol', { digest: CAROL }],
  ['/hdfs', { kerberos: 'hdfs' }],
];

/** What a client with these credentials can read. */
const RIGHTS: readonly (readonly [as: Credentials, readable: string])[] = [
  [{}, '/open'],
  [JAVA, '/open /hdfs /app'],
  [{ kerberos: 'hbase' }, '/open /hbase'],
  [{ kerberos: 'eve' }, '/open'],
  [{ certificate: 'site', kerberos: 'eve' }, '/open /app'],
  [{ kerberos: 'super' }, '/open /hdfs /hbase'],
  [{ certificate: 'none' }, 'refused'],
  [{ certificate: 'foreign', kerberos: 'hdfs' }, 'refused'],
  [{ digest: CAROL }, '/open /carol'],
  [{ digest: 'carol:wrong' }, '/open'],
  [{ digest: 'super:wrong' }, '/open'],
];

describe('an ensemble of three ZooKeeper servers with TLS, Kerberos and ACLs', function () {
  this.timeout(600_000);
  this.bail(true);
  const stops: (() => unknown)[] = [];
  let ensemble: Ensemble;
  let clients: Clients;
  let java: SiteClient;
  let curator: Program;
  let kazoos: SiteClient[];
  let visitor: SiteClient;

  before(async () => {
    const directory = tempDirectory();
    const kdc = new Kdc(path.join(directory.path, 'kdc'));
    ensemble = new Ensemble(directory.path, kdc);
    stops.push(
      () => directory.remove(),
      () => kdc.stop(),
      () => ensemble.stop(),
    );
    await kdc.start();
    clients = new Clients(directory.path, kdc);
    stops.push(() => clients.stop());
    await ensemble.start();
    const session = await openSession(ensemble.addresses('plain')[0]!, SESSION_MS);
    for (const [one, [scheme, id]] of Object.entries(OWNERS)) {
      const acl = [{ permissions: 31, scheme, id }];
      await ask(session, { op: OP.create, path: one, data: null, acl, flags: 0, ttlMs: 0 });
    }
    session.destroy();
    java = clients.java();
    curator = clients.curator(`${ensemble.addresses('plain').join()}/hbase`);
    kazoos = KAZOOS.map(() => clients.kazoo());
    visitor = clients.kazoo();
  });

  after(async () => {
    for (const stop of stops.splice(0).toReversed()) await stop();
  });

  function serversFor({ certificate }: Credentials): string[] {
    return ensemble.addresses(certificate === undefined ? 'plain' : 'secure');
  }

  /** Returns the tree, which must be the same on all servers. */
  async function tree(): Promise<Map<string, WireStat>> {
    const credentials = [{ scheme: 'digest', secret: SUPER_LOGIN }];
    const trees = ensemble.addresses('plain').map(async (address) => {
      const options = { servers: [address], timeoutMs: 60_000, sessionTimeoutMs: SESSION_MS, credentials };
      const client = new ZooKeeper(options, { connect: socketWires(null), world: SYSTEM });
      await client.sync('/');
      const found = await dump(client);
      await client.close();
      return found;
    });
    const [first, ...others] = await Promise.all(trees);
    for (const other of others) assert.deepEqual(other, first);
    return first!;
  }

  /** Every client writes once. The sequential names show that the counters go on from the round before. */
  async function assertAllWrite(round: number): Promise<void> {
    const written = [await java.ask('write', serversFor(JAVA).join(), ['/hdfs'], JAVA)];
    for (const [i, [parent, as]] of KAZOOS.entries())
      written.push(await kazoos[i]!.ask('write', serversFor(as).join(), [parent], as));
    assert.deepEqual(written, [
      `/hdfs/n-000000000${2 * round}`,
      `/app/n-000000000${round}`,
      `/carol/n-000000000${round}`,
      `/hdfs/n-000000000${2 * round + 1}`,
    ]);
    curator.write(`/round-${round}`);
    await curator.next('session');
    const now = await tree();
    assert.deepEqual([now.has(`/hbase/round-${round}`), now.has(`/round-${round}`)], [true, false]);
    assert.equal(now.get('/hdfs')?.version, 2 * round + 2);
  }

  async function assertRights(): Promise<void> {
    const visits = Object.entries({ java, kazoo: visitor }).map(async ([name, client]) => {
      for (const [as, readable] of RIGHTS) {
        if (as.digest !== undefined && client === java) continue;
        for (const address of serversFor(as)) {
          const found = await client.ask('visit', address, Object.keys(OWNERS), as);
          assert.equal(found, readable, `${name} with ${JSON.stringify(as)} at ${address}: "${found}"`);
        }
      }
    });
    await Promise.all(visits);
  }

  /** Only the Java client is restarted, because it cannot cope with an expired session. */
  async function assertMoves(move: () => Promise<void>): Promise<void> {
    await java.program.finish();
    const before = await tree();
    await move();
    java = clients.java();
    assert.deepEqual(await tree(), before);
    await curator.next('state LOST');
    await curator.next('state RECONNECTED');
    for (const { program } of kazoos) {
      await program.next('state LOST');
      await program.next('state CONNECTED');
    }
  }

  it('serves Java, Curator and kazoo clients', () => assertAllWrite(0));
  it('gives each client its rights', assertRights);
  it('moves to three masters with the same tree', () => assertMoves(() => ensemble.move()));
  it('has clients that go on writing at the masters', () => assertAllWrite(1));
  it('has the same rights at the masters', assertRights);
  it('moves back with the same tree', () => assertMoves(() => ensemble.moveBack()));
  it('has clients that go on writing after the move back', () => assertAllWrite(2));
  it('has the same rights after the move back', assertRights);
});
