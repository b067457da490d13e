// Tags: slow
import assert from 'node:assert/strict';
import { runTasks } from '../../../examples/frameworks/framework.js';
import { DevCluster } from '../../support/dev-cluster.js';

describe('examples/frameworks/framework.ts on a real cluster', function () {
  this.timeout(120_000);
  let cluster: DevCluster;

  before(async () => {
    cluster = await DevCluster.start({ agents: 2, secure: true });
  });

  after(() => cluster.stop());

  it('removes itself and rejects if its tasks are forbidden', async () => {
    const { stdout } = await cluster.runCli(['tokens', 'create', 'ann', '--policy', 'framework']);
    const options = { ...cluster.connection, token: stdout.trim(), user: 'root' };
    await assert.rejects(runTasks(3, options), { code: 'PERMISSION_DENIED' });
    const { items } = await cluster.operator.frameworks();
    assert.equal(items.find(({ name }) => name === 'example')?.state, 'removed');
  });

  it('runs its tasks to their ends while the leader is killed', async () => {
    const lines: string[] = [];
    const ends = await runTasks(20, cluster.connection, (line) => {
      if (lines.push(line) === 1) cluster.signal(cluster.announcement.leader, 'SIGKILL');
    });
    assert.equal(ends.size, 20);
    assert.deepEqual(new Set(ends.values()), new Set(['TASK_FINISHED']));
    const running = lines.filter((line) => line.endsWith('TASK_RUNNING'));
    assert.equal(running.length, new Set(running).size, 'no update is handed over twice');
  });

  it('gives up the tasks of an agent that is lost, and finishes the others', async () => {
    // The tasks need both agents, and the stopped agent starts none of its share.
    const { id } = cluster.announcement.agents[0]!;
    cluster.signal(id, 'SIGSTOP');
    const ends = await runTasks(50, cluster.connection, () => undefined).finally(() =>
      cluster.signal(id, 'SIGCONT'),
    );
    assert.equal(ends.size, 50);
    assert.deepEqual(new Set(ends.values()), new Set(['TASK_FINISHED', 'TASK_UNREACHABLE']));
  });
});
