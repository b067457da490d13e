import assert from 'node:assert/strict';
import { Items } from '../items.js';
import { freezeEachMaster, replicaEnv, type ConformanceRig } from '../rig.js';

export function itemCases(rig: ConformanceRig): void {
  it('runs 100 items exactly once through a leader kill, frozen masters, and killed and frozen replicas', async () => {
    const items = new Items((replica) => replicaEnv(rig.cluster, replica), 'conformance', 100);
    rig.defer(() => items.stop());
    await items.start('r1', rig.command).line(/^active$/);
    await items.release(3);
    items.start('r2', rig.command);
    await Promise.all([rig.cluster.killLeader(), items.release(6)]);
    await freezeEachMaster(rig.cluster, () => items.release(4));

    const killed = items.active;
    await Promise.all([items.replicas.get(killed)!.kill(), items.release(8)]);
    items.start(killed, rig.command);
    await items.release(4);
    const frozen = items.active;
    await rig.cluster.pauseFramework(frozen, items.replicas.get(frozen)!, () => items.release(8));
    await items.release();

    await Promise.all([items.assertFinishes('r1'), items.assertFinishes('r2')]);
    items.start('r1', rig.command);
    await items.assertFinishes('r1');
    assert.deepEqual(items.starts, items.ids);
  });
}
