import assert from 'node:assert/strict';
import type { SessionId } from '../../../../lib/base/primitives/index.js';
import { renderMetrics } from '../../../../lib/cluster/metrics/index.js';
import { EnsembleStatistics } from '../../../../lib/cluster/zookeeper/ensemble-statistics.js';
import { answerWord, metrics } from '../../../../lib/cluster/zookeeper/words/index.js';
import { basicFamilies } from '../../../../lib/interfaces/api/http/metrics.js';
import { OP } from '../../../../lib/protocol/wire/zookeeper/index.js';
import { eventually } from '../../../support/eventually.js';
import { Group } from '../../consensus/replica/group.js';
import { ListenerWorld } from './listener-world.js';

const WAIT_MS = 60_000;

describe("ZooKeeper's metrics", () => {
  let world: ListenerWorld;
  const value = (name: string): unknown => new Map(metrics(world.listener.source)).get(name);

  beforeEach(async () => (world = await ListenerWorld.open({ release: '1.2.3+abc.modified' })));
  afterEach(() => world.close());

  it("show a duration in milliseconds, under mntr's names and under those for Prometheus", async () => {
    const { source } = world.listener;
    for (const ms of [2.25, 8, 4]) source.ensemble.disk.sync.observe(ms);
    const lines = [
      'avg_fsynctime\t4.75',
      'min_fsynctime\t2',
      'max_fsynctime\t8',
      'cnt_fsynctime\t3',
      'sum_fsynctime\t14',
    ];
    assert.ok((await world.word('mntr')).includes(lines.map((line) => `zk_${line}\n`).join('')));
    const text = await renderMetrics(basicFamilies(source.replica, source));
    assert.ok(
      text.includes('summary\nfsynctime{quantile="0.5"} 4\nfsynctime_count 3\nfsynctime_sum 14.25\n'),
    );
    assert.match(text, /^snapshottime\{quantile="0.5"\} NaN\nsnapshottime_count 0\nsnapshottime_sum 0$/m);
  });

  it('count requests, watch events, lost connections and expired sessions', async () => {
    const client = world.client();
    await client.greet();
    await client.exists('/a', true);
    await client.ask({ op: OP.getChildren, path: '/', watch: true });
    await (await world.session()).create('/a');
    await client.next();
    await client.next();
    assert.deepEqual(
      ['created', 'children', 'changed', 'deleted'].map((type) => value(`sum_node_${type}_watch_count`)),
      [1, 1, 0, 0],
    );
    assert.equal(value('connection_request_count'), 2);
    assert.ok(Number(value('bytes_received_count')) > client.socket.bytesWritten);
    assert.ok(Number(value('commit_count')) >= 3);
    client.socket.destroy();
    await eventually(() => value('connection_drop_count') === 1, WAIT_MS);
    const expire = {
      kind: 'coordination-expire',
      session: client.session as SessionId,
      attachment: 1,
    } as const;
    world.group.command('m1', expire, { outcome: null });
    await eventually(() => value('stale_sessions_expired') === 1, WAIT_MS);
  });

  it('have a version without a plus in srvr and stat, and with it in mntr and envi', async () => {
    for (const word of ['srvr', 'stat'])
      assert.match(await world.word(word), /-tepui-1\.2\.3-abc\.modified, /);
    for (const word of ['mntr', 'envi'])
      assert.match(await world.word(word), /-tepui-1\.2\.3\+abc\.modified, /);
  });

  it('show in cons the last xid from before a ping, and an IPv4 address as such', async () => {
    const client = await world.session();
    await client.exists('/', false);
    await client.ask({ op: OP.ping });
    const { source } = world.listener;
    const { session, timeoutMs, openedAtMs, traffic } = source.connections()[0]!;
    const mapped = {
      ...source.connections()[0]!,
      session,
      timeoutMs,
      openedAtMs,
      traffic,
      remote: '::ffff:10.0.0.1:5',
    };
    const text = Array.from(answerWord('cons', { ...source, connections: () => [mapped] })).join('');
    assert.match(text, /^ \/10\.0\.0\.1:5\[.*,lop=PING,.*,lcxid=0x1,/);
  });
});

describe('the statistics of an ensemble', () => {
  it('count one election on each surviving member when the leader is lost', async () => {
    const group = await Group.serving({ size: 3 });
    const all = group.followers.map(({ member }) => {
      const statistics = new EnsembleStatistics(member, group.time);
      statistics.leadershipChanged();
      member.listen({ leadership: () => statistics.leadershipChanged() });
      return statistics;
    });
    await group.pass(1_000);
    const counts = (): number[] => all.flatMap(({ elections, looking }) => [elections.count, looking]);
    assert.deepEqual(counts(), [1, 1, 1, 1]);
    group.isolate(group.leader!.member.memberId);
    await group.pass(10_000);
    assert.deepEqual(counts(), [2, 2, 2, 2]);
    assert.ok(all.every(({ elections }) => elections.sumMs > 0 && elections.sumMs < 10_000));
    assert.equal(all.filter(({ leaderUptimeMs }) => leaderUptimeMs > 0).length, 1);
  });
});
