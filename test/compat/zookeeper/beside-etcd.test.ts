// Tags: slow
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { Results } from '../../../bench/coordination/summary.js';
import { Tree } from '../../../lib/client/index.js';
import { debianPackages } from '../../support/debian-packages.js';
import { DevCluster } from '../../support/dev-cluster.js';

const MAIN = fileURLToPath(new URL('../../../bench/coordination/main.js', import.meta.url));

async function bench(flags: string): Promise<Required<Results>> {
  const args = `--warm-up 0 --seconds 1 --rounds 1 --json ${flags}`.split(' ');
  const { stdout } = await promisify(execFile)(process.execPath, [MAIN, ...args]);
  return JSON.parse(stdout) as Required<Results>;
}

/** Checks that exactly these rows and sides were measured, each with a rate and CPU times. */
function assertLoads({ loads }: Required<Results>, rows: string, sides: string): void {
  assert.equal(Object.keys(loads).join(), rows);
  for (const [row, figures] of Object.entries(loads)) {
    assert.equal(Object.keys(figures).join(), sides);
    for (const [side, one] of Object.entries(figures))
      assert.ok(one.perSecond > 0 && one.serversMs > 0 && one.clientsMs > 0, `${row}, ${side}`);
  }
}

describe('the coordination benchmark beside etcd and ZooKeeper', function () {
  this.timeout(900_000);

  it('measures each system, and Tepui loses no lock with its leader', async () => {
    debianPackages('zookeeper');
    const { lock, watch, kill } = await bench(
      '--parts lock,watch,kill --watchers 12 --connections 6 --changes 3 --kills 1',
    );
    assert.deepEqual(Object.keys(lock), ['tepui', 'zookeeper']);
    for (const { perSecond } of Object.values(lock)) assert.ok(perSecond > 0);
    for (const name of ['tepui', 'etcd', 'zookeeper']) {
      assert.ok(watch[name]!.medianMs > 0, name);
      assert.ok(kill[name]!.medianMs > 0, name);
    }
    assert.ok(watch['zookeeper with a read']!.medianMs > 0);
    assert.deepEqual([kill['tepui']!.lost, kill['tepui']!.locks], [0, 6]);
  });

  it('runs each operation through each client', async () => {
    const rows = 'set,single-get,one-lock,tls-locks';
    assertLoads(await bench(`--rows ${rows}`), rows, 'go,typescript,python,etcd');
  });

  it('runs the loads with large values, and on servers that have just started', async () => {
    const rows = 'large-get,fresh-set';
    assertLoads(await bench(`--rows ${rows} --clients go`), rows, 'go,etcd');
  });

  it('loads masters that are already running, and leaves them running', async () => {
    const cluster = await DevCluster.start({ masters: 1 });
    const tree = new Tree(cluster.connection);
    try {
      const flags = `--masters ${cluster.grpcAddresses.join()} --pids ${cluster.pid('m1')} --systems tepui`;
      assertLoads(await bench(`${flags} --rows set --clients typescript`), 'set', 'typescript');
      assert.equal((await tree.get('/load-key-179')).data.length, 256);
      await assert.rejects(bench(`${flags} --rows fresh-set`), /with --masters, choose --rows from set,get,/);
    } finally {
      await tree.close();
      await cluster.stop();
    }
  });
});
