import assert from 'node:assert/strict';
import { ServiceRecords } from '../../../../../lib/platform/orchestrator/services/records.js';
import type {
  VolumeMove,
  TransferMove,
} from '../../../../../lib/platform/orchestrator/volumes/core/move-records.js';
import { holdingOf } from '../../../../../lib/platform/orchestrator/volumes/core/reservations.js';
import { lastMoveOf, moveWrite } from '../../../../../lib/platform/orchestrator/compat/stored-volumes.js';
import { convert, destroyVolumes, toMesos } from '../../../../../lib/base/resources/index.js';
import { ModelCluster } from '../support/model-cluster.js';

describe('a move whose copy is finished', () => {
  let cluster: ModelCluster;
  let records: ServiceRecords;
  let copied: TransferMove;

  const move = (): TransferMove =>
    lastMoveOf(cluster.truth, { name: records.name, ordinal: 0 }) as TransferMove;
  const write = (value: VolumeMove): void => cluster.call(() => [moveWrite(records.name, value)]);
  const oldVolumes = (): number => holdingOf(cluster.truth, copied.from).volumes.length;

  async function outcome(): Promise<unknown[]> {
    await cluster.run(10_000);
    return [move().state, records.slots()[0]!.agentId, oldVolumes()];
  }

  beforeEach(async () => {
    cluster = new ModelCluster(1, 2);
    records = new ServiceRecords(cluster.truth, 'db');
    cluster.apply({ name: 'db', command: 'db', role: 'db', volumes: [{ path: 'data', size: 5 }] });
    await cluster.healthy('db');
    const { reservation, role, agentId } = records.slots()[0]!;
    const from = { reservation, role, agentId };
    write({ kind: 'transfer', id: 'move', ordinal: 0, state: 'placing', message: '', startedMs: 0, from });
    await cluster.until(() => move().state === 'copying');
    cluster.leader.die();
    write((copied = { ...move(), state: 'copied', xattrsVerified: true }));
  });

  it('keeps the record of 0.3.0, as do the other kinds of moves', () => {
    const common = { id: 'm', ordinal: 0, state: 'done', message: '', startedMs: 0, from: copied.from };
    const failover = { ...common, copies: { set: 's', kind: 'failover' } };
    for (const [kind, value] of Object.entries({
      transfer: { ...common, xattrsVerified: true },
      adoption: { ...common, adoption: true },
      restore: { ...common, restore: { sources: [] } },
      switch: failover,
      conversion: { ...common, copies: { set: 's', kind: 'conversion' }, previous: failover },
    })) {
      cluster.call(() => [{ key: 'service/db#move/0', value }]);
      write(move());
      assert.deepEqual([move().kind, cluster.truth.record('service/db#move/0')!.value], [kind, value]);
    }
  });

  it('is completed by the next leader', async () => {
    cluster.failOver();
    assert.deepEqual(await outcome(), ['done', copied.to, 0]);
  });

  it('keeps the old copy, and says so, if a leader of 0.2.0 made the new one', async () => {
    const { xattrsVerified: _, ...ofOldLeader } = copied;
    write(ofOldLeader);
    cluster.failOver();
    assert.deepEqual(await outcome(), ['done', copied.to, 1]);
    assert.match(move().message, /may lack extended attributes and ACLs, so the original stays/);
  });

  it('keeps the old copy after a restore, until the copier has compared the two', async () => {
    cluster.restore();
    assert.deepEqual(await outcome(), ['copying', copied.from.agentId, 1]);
    write(copied);
    assert.deepEqual(await outcome(), ['done', copied.to, 0]);
  });

  it('keeps the old copy if the new one was destroyed', async () => {
    const destruction = destroyVolumes(toMesos(holdingOf(cluster.truth, copied.target!).volumes));
    const { id, resources } = cluster.agents.get(copied.to!)!;
    cluster.changeAgent(id, { resources: convert(resources, destruction) });
    cluster.failOver();
    assert.deepEqual(await outcome(), ['failed', copied.from.agentId, 1]);
  });
});
