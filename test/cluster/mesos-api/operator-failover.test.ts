// Tags: slow
import assert from 'node:assert/strict';
import { OperatorClient } from '../../compat/mesos/operator/client.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';

const LIMIT_MS = 60_000;

describe('the operator API of three masters', () => {
  let cluster: DevCluster | undefined;

  after(() => cluster?.stop());

  it('keeps a change through the death of the leader, whose subscriber resumes at another master', async () => {
    cluster = await DevCluster.start({ masters: 3, agents: 1, respawn: false });
    const { masters, leader } = cluster.announcement;
    const first = masters.find(({ id }) => id === leader)!;
    const [atLeader, atOther] = [first, masters.find(({ id }) => id !== leader)!].map(
      ({ http }) => new OperatorClient(http!),
    );
    const weight_infos = [{ weight: 2, role: 'web' }];
    assert.equal((await atLeader!.call('UPDATE_WEIGHTS', { weight_infos })).status, 200);
    const stream = await atLeader!.subscribe('?after=0');
    const subscribed = await stream.events.take('SUBSCRIBED', () => true);
    assert.ok(subscribed?.type === 'SUBSCRIBED');
    const agent_id = subscribed.subscribed.get_state?.get_agents?.agents?.[0]?.agent_info.id;

    process.kill(first.pid, 'SIGKILL');
    const markGone = async (): Promise<boolean> =>
      (await atOther!.call('MARK_AGENT_GONE', { agent_id })).status === 200;
    await eventually(markGone, LIMIT_MS, 'a new leader');

    assert.deepEqual((await atOther!.request('/weights')).body, weight_infos);
    const resumed = await atOther!.subscribe(`?after=${subscribed.resume_index}`);
    const removed = await resumed.events.take('AGENT_REMOVED', ({ type }) => type === 'AGENT_REMOVED');
    resumed.close();
    assert.deepEqual(removed?.type === 'AGENT_REMOVED' && removed.agent_removed, { agent_id });
    assert.deepEqual(resumed.events.items[0], {
      type: 'SUBSCRIBED',
      subscribed: { heartbeat_interval_seconds: 5 },
      resume_index: subscribed.resume_index,
    });
  });
});
