// Tags: slow
import assert from 'node:assert/strict';
import type { LaunchOrder } from '../../../lib/agent/common/link.js';
import type { StatusUpdate } from '../../../lib/agent/common/types.js';
import { ORCHESTRATOR_ID } from '../../../lib/base/primitives/index.js';
import { agentRequest, rewriteCall, type api } from '../../../lib/protocol/wire/index.js';
import { AgentRig } from '../../support/agent/agent-process.js';
import { launch } from '../../support/agent/launches.js';
import { WAIT_MS, ending } from '../../support/agent/limited-tasks.js';
import { eventually } from '../../support/eventually.js';

describe('the start barrier of an agent', () => {
  let rig: AgentRig;
  let calls = 0;

  before(async () => {
    rig = new AgentRig({ options: { limits: { maxStarts: 1 } } });
    await rig.start();
  });
  after(() => rig.close());

  function hold(id: string, value: string, isMpi = false): LaunchOrder {
    const task = { command: { value } };
    return launch(rig.master, id, {
      frameworkId: ORCHESTRATOR_ID,
      task,
      launch: { barrier: { mpi: isMpi } },
    });
  }

  function prepared({ task }: LaunchOrder, times = 1): Promise<StatusUpdate> {
    return eventually(() => rig.master.updatesOf(task).filter((one) => one.prepared)[times - 1], WAIT_MS);
  }

  function release(
    { task }: LaunchOrder,
    given: Partial<api.RewriteCallRelease> = {},
    files: api.RewriteCallFile[] = [],
  ): void {
    const call = { task_id: task.taskId, revision: 0, files, secrets: false, signal: '' };
    const value = rewriteCall.encode({ ...call, release: { address: '', env: {}, ...given } });
    const body = agentRequest.encode({ agent_id: '', without_root: false, rewrite: value });
    rig.master.connection!.deliver({
      kind: 'relayed-call',
      call: { id: ++calls, origin: 'm1', agentId: 'A1', body, refused: null },
    });
  }

  it('starts a task only at its release, with its variables and files', async () => {
    const held = hold('a', 'test "$PEERS $(cat etc/peers)" = "x,y z"');
    await prepared(held);
    release(held, { env: { PEERS: 'x,y' } }, [
      { path: 'etc/peers', content: Buffer.from('z'), executable: false },
    ]);
    assert.equal((await ending(rig, held)).state, 'FINISHED');
  });

  it('holds more tasks than it starts at once, and kills one without starting it', async () => {
    const all = ['b', 'c', 'd'].map((id) => hold(id, 'true'));
    for (const held of all) await prepared(held);
    for (const held of all) {
      rig.master.kill(held.task);
      assert.equal((await ending(rig, held)).reason, 'TASK_KILLED_DURING_LAUNCH');
    }
  });

  it('prepares a task again after a restart, with the same key, and runs it once however often it is released', async () => {
    const runs = `${rig.directory}/runs`;
    const held = hold(
      'e',
      `echo >> ${runs}; until [ -e ${runs}.end ]; do sleep 0.1; done; exit $(wc -l < ${runs})`,
      true,
    );
    const first = await prepared(held);
    await rig.signal('SIGKILL');
    await rig.start();
    assert.match(first.prepared!.launcherKey!, /^[\w-]{43}$/);
    assert.deepEqual((await prepared(held, 2)).prepared, first.prepared);
    release(held);
    release(held);
    await eventually(() => rig.master.statesOf(held.task).includes('RUNNING'), WAIT_MS);
    await rig.signal('SIGKILL');
    await rig.start();
    release(held);
    launch(rig.master, 'end', { task: { command: { value: `touch ${runs}.end` } } });
    assert.equal((await ending(rig, held)).message, 'Command exited with status 1');
  });

  it('fails a task whose peers were given another address', async () => {
    const held = hold('f', 'true');
    await prepared(held);
    release(held, { address: '10.0.0.9' });
    const { state, message } = await ending(rig, held);
    assert.equal(state, 'FAILED');
    assert.match(message, /after the other ranks were given 10\.0\.0\.9/);
  });

  it('does not count the wait towards startTimeoutMs', async () => {
    const main = rig;
    rig = new AgentRig({ options: { startTimeoutMs: 1000 } });
    try {
      await rig.start();
      const held = hold('h', 'true');
      await prepared(held);
      // These masters never hand out a secret, so its start runs into the limit.
      const variables = [
        { name: 'S', type: 'SECRET', secret: { type: 'REFERENCE', reference: { name: 's' } } },
      ] as const;
      const stuck = launch(rig.master, 'stuck', {
        task: { command: { value: 'true', environment: { variables } } },
      });
      assert.match((await ending(rig, stuck)).message, /startTimeoutMs/);
      assert.equal(rig.master.hasEnded(held.task), false);
    } finally {
      rig.close();
      rig = main;
    }
  });

  it('holds no task of another framework', async () => {
    const other = launch(rig.master, 'g', { launch: { barrier: { mpi: false } } });
    assert.equal((await ending(rig, other)).state, 'FINISHED');
  });
});
