import assert from 'node:assert/strict';
import { OrchestratorView } from '../../lib/orchestrator/index.js';
import { Tenure, type DriverParts } from '../../lib/orchestrator/volumes/driver/tenure.js';
import { AllocatedCluster } from './support/allocated-cluster.js';

describe('the driver of volumes', () => {
  it('commits no decision in a later term, even if the same master leads again', async () => {
    const cluster = new AllocatedCluster({ one: 'cpus:8;mem:8192' });
    const { group } = cluster.world;
    const replica = group.member(1);
    const view = new OrchestratorView(replica, group.time);
    const tenure = new Tenure({ replica, view } as unknown as DriverParts, () => false);
    const write = (key: string) => Promise.all([tenure.write([{ key, value: {} }]), cluster.run(1_000)]);
    await write('service/db#early');
    group.elect(1);
    await assert.rejects(write('service/db#late'), { code: 'NOT_LEADER' });
  });
});
