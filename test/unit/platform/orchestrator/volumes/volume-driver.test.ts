import assert from 'node:assert/strict';
import { FULL_ACCESS } from '../../../../../lib/protocol/auth/index.js';
import type { Caller } from '../../../../../lib/protocol/net/index.js';
import { commitWrites } from '../../../../../lib/platform/orchestrator/api/commit.js';
import type { Write } from '../../../../../lib/platform/orchestrator/engine/core.js';
import { OrchestratorView } from '../../../../../lib/platform/orchestrator/index.js';
import {
  LeaderTerm,
  type DriverParts,
} from '../../../../../lib/platform/orchestrator/volumes/driver/leader-term.js';
import { AllocatedCluster } from '../support/allocated-cluster.js';

describe('the driver of volumes', () => {
  it('commits no decision in a later term, even if the same master leads again', async () => {
    const cluster = new AllocatedCluster({ one: 'cpus:8;mem:8192' });
    const { group } = cluster.world;
    const replica = group.member(1);
    const view = new OrchestratorView(replica, group.time);
    const leaderTerm = new LeaderTerm({ replica, view } as unknown as DriverParts, () => false);
    const write = (key: string) => Promise.all([leaderTerm.write([{ key, value: {} }]), cluster.run(1_000)]);
    await write('service/db#early');
    group.elect(1);
    await assert.rejects(write('service/db#late'), { code: 'NOT_LEADER' });
  });
});

describe("an operator's request about a volume", () => {
  function rig() {
    const cluster = new AllocatedCluster({ one: 'cpus:8;mem:8192;disk:100' });
    const { group } = cluster.world;
    const replica = group.member(1);
    const parts = {
      replica,
      view: new OrchestratorView(replica, group.time),
      clock: group.time,
      timers: group.time,
    };
    parts.view.start();
    const request = (decide: () => Write[]) =>
      Promise.all([commitWrites(parts, { access: FULL_ACCESS } as Caller, decide), cluster.run(1_000)]);
    return { cluster, group, request, stored: (key: string) => parts.view.world().record(key)?.value };
  }

  it('is decided again if the term changes before its commit', async () => {
    const { group, request, stored } = rig();
    const key = 'service/db#move/0';
    let decisions = 0;
    await request(() => {
      if (++decisions === 1) group.elect(1);
      return [{ key, value: { decisions } }];
    });
    assert.deepEqual(stored(key), { decisions: 2 });
  });

  it('cannot switch a volume to a place without its files', async () => {
    const { cluster, request, stored } = rig();
    cluster.apply({ name: 'db', stateful: true, volumes: [{ path: 'data', size: 10 }] });
    await cluster.until(() => cluster.live('db').length === 1);
    const key = 'service/db#slot/0';
    await assert.rejects(
      request(() => [{ key, value: { ...stored(key)!, reservation: 'empty' } }]),
      /only to a place that has its files/,
    );
  });
});
