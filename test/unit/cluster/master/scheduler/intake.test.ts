import assert from 'node:assert/strict';
import { FULL_ACCESS } from '../../../../../lib/protocol/auth/index.js';
import { CallQueue } from '../../../../../lib/cluster/master/scheduler/intake.js';
import type { SchedulerCallJob } from '../../../../../lib/cluster/master/scheduler/job.js';
import { accepted } from '../../../../../lib/cluster/master/scheduler/replies.js';
import { NO_CONDITIONS } from '../../../../../lib/cluster/master/scheduler/transactions.js';
import { VirtualTime } from '../../../../support/virtual-time.js';

describe('calls of frameworks at a busy master', () => {
  function rig(workInFlight: number, waitingCalls = 100) {
    const time = new VirtualTime();
    const started: SchedulerCallJob[] = [];
    const answers: string[] = [];
    const intake = new CallQueue({ workInFlight, waitingCalls }, time, (job) => started.push(job));
    const add = (frameworkId: string, tasks: number): void => {
      const operations = [{ type: 'LAUNCH', launch: { task_infos: Array.from({ length: tasks }) } }];
      const answered: SchedulerCallJob['answered'] = (answer) =>
        void answers.push(answer.kind === 'refused' ? answer.code : frameworkId);
      intake.add({
        frameworkId,
        access: FULL_ACCESS,
        call: { type: 'ACCEPT', accept: { operations } },
        conditions: NO_CONDITIONS,
        answered,
      } as unknown as SchedulerCallJob);
    };
    const finish = (): void => {
      started.shift()!.answered(accepted(1));
      time.advance(0);
    };
    return { add, finish, started, answers };
  }

  it('wait while too many tasks are being launched', () => {
    const { add, finish, started } = rig(20);
    for (let i = 0; i < 4; i++) add('a', 10);
    assert.equal(started.length, 2);
    finish();
    assert.equal(started.length, 2);
  });

  it('are served by turns, whoever has the longer queue', () => {
    const { add, finish, started, answers } = rig(1);
    for (const framework of 'aaaabbc') add(framework, 1);
    while (started.length > 0) finish();
    assert.equal(answers.join(''), 'aabcaba');
  });

  it('are refused once too many wait', () => {
    const { add, answers } = rig(1, 1);
    for (let i = 0; i < 3; i++) add('a', 1);
    assert.deepEqual(answers, ['OVERLOADED']);
  });
});
