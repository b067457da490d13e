import assert from 'node:assert/strict';
import fs from 'node:fs';
import { RecordLog } from '../../../../lib/agent/tasks/checkpoint/record-log.js';
import { Journal } from '../../../../lib/agent/tasks/supervisor/journal.js';
import { agentDirectory, type AgentDirectory } from '../../../../lib/agent/common/names.js';
import { thisPlatform } from '../../../../lib/agent/common/platform/index.js';
import { taskKey } from '../../../../lib/agent/common/types.js';
import { ExecutorHarness, LIMIT_MS } from '../../../support/agent/executor-harness.js';
import { launch } from '../../../support/agent/launches.js';
import { shellTask } from '../../../support/agent/master-double.js';
import { eventually } from '../../../support/eventually.js';

/**
 * Written by release 0.1.0. The agent's log has been compacted once and has four tasks: `running`; `killed`, which runs
 * and is to be killed; `finished`, whose terminal update is not committed; and `queued`, which was never started.
 */
const FIXTURES = new URL('../../../../../test/unit/agent/compat/fixtures/', import.meta.url);

describe('the logs of an agent of release 0.1.0', () => {
  const [running, killed, finished, queued] = [
    shellTask('running', ''),
    shellTask('killed', ''),
    shellTask('finished', ''),
    shellTask('queued', ''),
  ];
  let rig: ExecutorHarness;
  let directory: AgentDirectory;
  const up = (): Promise<void> => rig.up({ platform: { ...thisPlatform(), bootId: 'boot-1' } });

  beforeEach(() => {
    rig = new ExecutorHarness();
    directory = agentDirectory(rig.directory.path);
    fs.mkdirSync(directory.meta);
    fs.copyFileSync(new URL('agent-log-1.bin', FIXTURES), directory.checkpoint);
    rig.master.revision = 200;
    for (const task of [running, killed]) rig.supervisor.begin(task);
    rig.supervisor.exit(finished, 0);
  });
  afterEach(() => rig.close());

  it('open whole: every task goes on where it was', async () => {
    await up();
    const { agentId, clusterId, knownRevision, tasks } = rig.master.connection!.registration;
    assert.deepEqual([agentId, clusterId, knownRevision], ['A1', 'C', 113]);
    assert.deepEqual(
      tasks.map(({ taskId, lastSequence, terminal }) => [taskId, lastSequence, terminal]),
      [
        ['running', 1, false],
        ['killed', 1, false],
        ['finished', 2, true],
        ['queued', 0, false],
      ],
    );
    await eventually(() => rig.master.hasEnded(finished) && rig.master.lastOf(queued), LIMIT_MS);
    assert.equal(rig.master.lastOf(finished)!.uuid, '5b43e7aa94ffb0ecf1d6bc2ae7e7600f');
    assert.deepEqual(rig.supervisor.orders.map(taskKey), [taskKey(queued)]);
    assert.deepEqual(rig.supervisor.kills, [{ key: taskKey(killed), graceMs: 1234 }]);
    await up();
    rig.supervisor.exit(running, 0);
    await eventually(() => rig.master.hasEnded(running), LIMIT_MS);
    assert.deepEqual(
      rig.master.updatesOf(running).map(({ state, sequence }) => [state, sequence]),
      [['FINISHED', 2]],
    );
  });

  it('let the id of an ended task be used again, but not that of a running one', async () => {
    rig.master.commits = false;
    await up();
    launch(rig.master, 'running');
    await rig.states(launch(rig.master, 'finished'), ['RUNNING']);
    assert.deepEqual(
      rig.supervisor.orders.map(({ env }) => env['MESOS_TASK_ID']),
      ['queued', 'finished'],
    );
    assert.equal(rig.supervisor.kills.length, 1);
  });

  it('are refused by name by a reader of format 1 once this release has written to them', async () => {
    await up();
    await rig.agent.stop('leave-tasks');
    assert.throws(
      () => RecordLog.open({ file: directory.checkpoint, kind: 'agent', format: 1, snapshot: () => [] }),
      {
        code: 'NEWER_FORMAT',
      },
    );
  });

  it("include the task supervisor's, whose format is unchanged", async () => {
    fs.copyFileSync(new URL('holder-log-1.bin', FIXTURES), directory.supervisorJournal);
    const journal = new Journal(directory.supervisorJournal);
    await journal.close();
    assert.deepEqual(
      [...journal.tasks.values()].map(({ ref, started, outcome }) => [
        ref.taskId,
        started?.pid,
        outcome?.kind,
      ]),
      [
        ['running', 4242, undefined],
        ['finished', 4242, 'exited'],
      ],
    );
  });
});
