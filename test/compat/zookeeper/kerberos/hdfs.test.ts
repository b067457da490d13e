import assert from 'node:assert/strict';
import path from 'node:path';
import { SYSTEM } from '../../../../lib/client/internal/index.js';
import { socketWires, ZooKeeper } from '../../../../lib/client/zookeeper/index.js';
import { Kdc, REALM, ZOOKEEPER_SERVICE } from '../../../support/kdc.js';
import { freeListeners, LoopbackCluster, type Listeners } from '../../../support/loopback-cluster.js';
import { servesClients } from '../../../support/real-zookeeper.js';
import { Hdfs, NAME_NODES, type NameNode } from './hdfs.js';

const SOURCE = path.resolve('test/compat/zookeeper/kerberos/Directories.java');
const LOCK = '/hadoop-ha/test/ActiveStandbyElectorLock';
const DIRECTORIES = 50;

describe('HDFS whose failover controllers log in with Kerberos', function () {
  this.timeout(900_000);
  const stops: (() => unknown)[] = [];

  after(async () => {
    for (const stop of stops.toReversed()) await stop();
  });

  async function startMasters(cluster: LoopbackCluster, kdc: Kdc): Promise<string[]> {
    const masters = new Map<string, Listeners>();
    for (const id of ['m1', 'm2', 'm3']) masters.set(id, await freeListeners());
    const members = Object.fromEntries(Array.from(masters, ([id, { peer }]) => [id, peer]));
    const keytab = kdc.addPrincipals(ZOOKEEPER_SERVICE);
    const zookeeper = { kerberos: { keytab, removeHostFromPrincipal: true, removeRealmFromPrincipal: true } };
    for (const [id, listen] of masters)
      cluster.launch('master', { id, listen, members, zookeeper }, { env: kdc.env });
    const addresses = Array.from(masters.values(), (listen) => listen.zookeeper);
    for (const address of addresses) await cluster.waitFor(`${address} serves`, () => servesClients(address));
    return addresses;
  }

  it("fails over when the active NameNode's host dies, and loses no directory", async () => {
    const cluster = new LoopbackCluster();
    stops.push(() => cluster.stop());
    const kdc = new Kdc(path.join(cluster.dir, 'kdc'));
    const hdfs = new Hdfs(path.join(cluster.dir, 'hdfs'));
    stops.push(
      () => kdc.stop(),
      () => hdfs.stop(),
    );
    await kdc.start();
    const servers = await startMasters(cluster, kdc);
    // Each controller has its own principal, and both have the id `nn`.
    const principal = (id: NameNode): string => `nn/${id}.test@${REALM}`;
    const keytab = kdc.addPrincipals(...NAME_NODES.map(principal));
    await hdfs.start({
      zookeeper: servers.join(),
      acl: 'sasl:nn:cdrwa',
      jvm: kdc.jvm,
      controllerJvm: (id) => kdc.javaLogin('Client', principal(id), keytab),
    });
    const hasBecome = (id: NameNode, state: string): boolean =>
      new RegExp(`Successfully transitioned NameNode .* to ${state} state`).test(
        hdfs.controllers.get(id)!.stdout,
      );
    for (const [id, controller] of hdfs.controllers)
      await controller.until(() => hasBecome(id, '(active|standby)'), `${id} to join the election`);
    const [active, ...others] = NAME_NODES.filter((id) => hasBecome(id, 'active'));
    assert.ok(active !== undefined && others.length === 0);
    const standby = NAME_NODES.find((id) => id !== active)!;

    const options = { servers, timeoutMs: 60_000, sessionTimeoutMs: 40_000, credentials: [] };
    const stranger = new ZooKeeper(options, { connect: socketWires(null), world: SYSTEM });
    stops.push(() => stranger.close());
    await assert.rejects(stranger.get(LOCK), { code: 'NO_AUTH' });

    const client = hdfs.java('nn1', [SOURCE]);
    const printed = (verb: string): string[] =>
      client.lines.filter((line) => line.startsWith(`${verb} `)).map((line) => line.slice(verb.length + 1));
    await client.until(() => printed('created').length >= DIRECTORIES, 'directories before the failure');
    assert.ok(!hasBecome(standby, 'active'));
    // The controller dies first, so that it cannot resign: its session has to expire.
    await hdfs.controllers.get(active)!.kill();
    await hdfs.nameNodes.get(active)!.kill();
    await hdfs.controllers.get(standby)!.until(() => hasBecome(standby, 'active'), 'the failover');
    const before = printed('created').length;
    await client.until(
      () => printed('created').length >= before + DIRECTORIES,
      'directories after the failover',
    );
    client.write('list');
    assert.equal(await client.exited, 0, client.tail);
    assert.deepEqual(printed('found').toSorted(), printed('created').toSorted());
  });
});
