import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, realpathSync } from 'node:fs';
import path from 'node:path';
import { freeListeners, LoopbackCluster, type Listeners } from '../../../support/loopback-cluster.js';
import { servesClients } from '../../../support/real-zookeeper.js';

/** Commands that go on in a mount namespace whose library directory lacks every Kerberos library. They need root. */
function withoutKerberos(scratch: string): string {
  const listed = /libgssapi_krb5\.so\.2 .*=> (.*)/.exec(
    execFileSync('/sbin/ldconfig', ['-p'], { encoding: 'utf8' }),
  );
  if (listed === null) return ':';
  const lib = realpathSync(path.dirname(listed[1]!));
  const script = [
    `mkdir -p ${scratch} && mount -t tmpfs tmpfs ${scratch} && mkdir ${scratch}/upper ${scratch}/work`,
    `mount -t overlay overlay -o lowerdir=${lib},upperdir=${scratch}/upper,workdir=${scratch}/work ${lib}`,
    `rm ${lib}/libgssapi_krb5.so* ${lib}/libkrb5*.so* ${lib}/libk5crypto.so*`,
    'exec "$@"',
  ].join(' && ');
  return `exec unshare --mount --propagation private sh -c '${script}' sh "$@"`;
}

describe('a master on a host without the Kerberos library', function () {
  this.timeout(120_000);
  let cluster: LoopbackCluster;
  let listen: Listeners;

  beforeEach(async () => {
    cluster = new LoopbackCluster();
    listen = await freeListeners();
  });

  afterEach(() => cluster.stop());

  function launch(zookeeper: object) {
    const before = withoutKerberos(path.join(cluster.dir, 'overlay'));
    return cluster.launch(
      'master',
      { id: 'm1', listen, members: { m1: listen.peer }, zookeeper },
      { before },
    );
  }

  it('serves ZooKeeper clients if no keytab is configured', async () => {
    launch({});
    await cluster.waitFor('the master serves', () => servesClients(listen.zookeeper));
  });

  it('says what to install if a keytab is configured, and creates nothing', async () => {
    const { code, stderr } = await launch({ kerberos: { keytab: path.join(cluster.dir, 'keytab') } })
      .whenEnded;
    assert.notEqual(code, 0);
    assert.match(stderr, /install libgssapi-krb5-2 \(Debian, Ubuntu\) or krb5-libs .*No such file/);
    assert.ok(!existsSync(cluster.dataDir('m1')));
  });
});
