import assert from 'node:assert/strict';
import { FrameworkCluster } from '../cluster.js';
import type { Program } from '../program.js';
import { SPARK } from './packagings.js';
import { scriptedPrograms } from './scripted.js';

const updates = ({ lines }: Program) => new Set(lines.filter((line) => line.startsWith('update ')));

describe('a Java framework on a cluster with faults', () => {
  const java = scriptedPrograms(SPARK);
  let cluster: FrameworkCluster;
  beforeEach(async () => (cluster = await FrameworkCluster.start(1)));
  afterEach(() => cluster.stop());

  it('gets the result that its executor reported while the agent was down', async () => {
    const scheduler = java.scheduler(cluster.zkUrl);
    scheduler.write(`execute ${await scheduler.next('offer')} t1 ${java.executorCommand()}`);
    await scheduler.next('update t1 TASK_RUNNING');
    scheduler.write('message t1 finish');
    await scheduler.next('message finish');
    cluster.dev.signal('a1', 'SIGKILL');
    await scheduler.next('update t1 TASK_FINISHED');
    assert.deepEqual(updates(scheduler), new Set(['update t1 TASK_RUNNING', 'update t1 TASK_FINISHED t1']));
    scheduler.write('message t1 still-here');
    await scheduler.next('message still-here');
  });

  for (const [fault, signal] of [
    ['dies', 'SIGKILL'],
    ['hangs', 'SIGSTOP'],
  ] as const) {
    it(`keeps its task, and delivers a kill, when its master ${fault}`, async () => {
      const { masters } = cluster.dev.announcement;
      const scheduler = java.scheduler(masters.map(({ http }) => http).join(','));
      scheduler.write(`launch ${await scheduler.next('offer')} t1 exec sleep 3600`);
      await scheduler.next('update t1 TASK_RUNNING');
      const master = masters.find(({ http }) => scheduler.log.includes(`Subscribed at ${http}`))!;
      const pid = cluster.dev.signal(master.id, signal);
      try {
        scheduler.write('kill t1');
        await scheduler.next('reregistered');
        await scheduler.next('update t1 TASK_KILLED');
      } finally {
        if (signal === 'SIGSTOP') process.kill(pid, 'SIGCONT');
      }
      const states = ['STARTING', 'RUNNING', 'KILLED'];
      assert.deepEqual(updates(scheduler), new Set(states.map((state) => `update t1 TASK_${state}`)));
    });
  }
});
