// Tags: slow, ci, serial
import assert from 'node:assert/strict';
import { must } from '../../../lib/base/primitives/index.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import { publishedMasters } from '../../../chaos/mesos/published-masters.js';

const LIMIT_MS = 20_000;

interface Answer {
  readonly status: number;
  readonly text: string;
}

describe('The HTTP listeners of three real masters', function () {
  this.timeout(120_000);
  let cluster: DevCluster;

  before(async () => {
    cluster = await DevCluster.start({ masters: 3, agents: 0 });
  });
  after(() => cluster.stop());

  async function get(id: string, page: string): Promise<Answer> {
    const response = await fetch(`http://${must(cluster.master(id).http, 'a door for HTTP')}${page}`);
    return { status: response.status, text: await response.text() };
  }

  async function metric(id: string, name: string): Promise<number> {
    const { text } = await get(id, '/metrics');
    return Number(must(new RegExp(`^${name} (.*)$`, 'm').exec(text)?.[1], name));
  }

  async function leaderBy(id: string): Promise<string> {
    const said = JSON.parse((await get(id, '/commands/leader')).text) as { readonly leader_id: number };
    return `m${said.leader_id}`;
  }

  it('say the same of the group, and one of them that it leads', async () => {
    const ids = cluster.announcement.masters.map(({ id }) => id);
    // The announcement waits for no follower to be ready, and says who led then.
    const agree = async (): Promise<true> => {
      const leader = await leaderBy(ids[0]!);
      for (const id of ids) {
        assert.equal((await get(id, '/readyz')).status, 200);
        assert.equal(await metric(id, 'tepui_leader'), id === leader ? 1 : 0);
        assert.equal(await metric(id, 'tepui_group_voters'), 3);
        assert.equal(await leaderBy(id), leader);
      }
      assert.ok(ids.includes(leader));
      return true;
    };
    await eventually(agree, LIMIT_MS, 'all are ready and name one leader');
  });

  it('redirect to the leader, which is also the first of the masters published in ZooKeeper', async () => {
    const agree = async (): Promise<true> => {
      const { http } = cluster.master(await leaderBy('m1'));
      const published = await publishedMasters(cluster.grpcAddresses);
      assert.deepEqual([published[0], published.length], [http, 3]);
      for (const master of cluster.announcement.masters) {
        const { status, headers } = await fetch(`http://${master.http}/master/redirect`, {
          redirect: 'manual',
        });
        assert.deepEqual([status, headers.get('location')], [307, `//${http}`]);
      }
      return true;
    };
    await eventually(agree, LIMIT_MS, 'all redirect to the published leader');
  });

  it('call a master that two others are missing to alive, and not ready', async () => {
    const { masters, leader } = cluster.announcement;
    for (const { id } of masters) if (id !== leader) cluster.signal(id, 'SIGKILL');
    const unready = async (): Promise<Answer | false> => {
      const answer = await get(leader, '/readyz');
      return answer.status === 503 && answer;
    };
    const { text } = await eventually(unready, LIMIT_MS, 'it is not ready');
    assert.match(text, /1 of 3 voters reachable/);
    assert.deepEqual(await get(leader, '/livez'), { status: 200, text: 'ok\n' });
    assert.equal(await metric(leader, 'tepui_serving'), 0);
    assert.deepEqual(await get(leader, '/redirect'), { status: 503, text: 'No leader elected\n' });
  });
});
