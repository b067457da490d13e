import assert from 'node:assert/strict';
import type { Context } from '../../../../../lib/interfaces/cli/context.js';
import { GangProgress } from '../../../../../lib/interfaces/cli/gangs/progress.js';
import { memoryAdvice } from '../../../../../lib/interfaces/cli/gangs/text.js';
import { main } from '../../../../../lib/interfaces/cli/program/index.js';
import type { JobRun, Jobs } from '../../../../../lib/client/index.js';
import { ALL_COMMANDS } from '../../../../../lib/programs/main/command-table.js';
import { Harness } from '../harness.js';

describe('the flags of tepui run --gang', () => {
  for (const [flags, error] of [
    ['--mpi -- true', '--mpi needs --gang'],
    ['--within rack -- true', '--within needs --gang'],
    ['--time-limit 1h -- true', '--time-limit needs --gang'],
    ['--gang --image web --publish 80', '--publish does not go with --gang'],
    ['--gang --volume data -- true', '--volume does not go with --gang'],
    ['--gang --instances 513 -- true', "above a gang's limit of 512"],
    ['--gang --mpi --image web', '--mpi needs a command'],
    ['--gang --time-limit soon -- true', '--time-limit must be seconds'],
    ['--gang --resource gpus=0.5 -- true', 'whole GPUs'],
    ['--gpus 1 --resource gpus=2 -- true', 'remove one'],
    ['--retry 1 -- true', 'Did you mean --retries?'],
  ] as const)
    it(`refuse ${flags}`, async () => {
      const harness = new Harness();
      const code = await main(['run', '--masters', 'm1:1', ...flags.split(' ')], harness.io, ALL_COMMANDS);
      assert.deepEqual([code, harness.err.includes(error)], [2, true], harness.err);
    });
});

describe('what tepui run --gang says', () => {
  it('names --mem after a rank was killed for its memory, and only then', () => {
    assert.match(memoryAdvice({ reason: 'REASON_CONTAINER_LIMITATION_MEMORY' })!, /--mem/);
    assert.equal(memoryAdvice({ reason: 'REASON_COMMAND_EXECUTOR_FAILED' }), null);
  });

  it('includes the wait for an unreachable agent, and not when the job runs next', async () => {
    const harness = new Harness();
    const explanation = ['Run 1 waits for the agent on c.', 'It runs once, and again when its task changes.'];
    const jobs = { get: () => Promise.resolve({ explanation }) } as unknown as Jobs;
    const progress = new GangProgress({ io: harness.io, json: false } as Context, jobs);
    const gang = {
      phase: 'stopping',
      attempt: 1,
      message: 'rank 0 failed',
      ranks: [{ state: 'unreachable' }],
    };
    for (const nowMs of [0, 5000]) await progress.update({ endedMs: 0, gang } as unknown as JobRun, nowMs);
    assert.equal(
      harness.err,
      'tepui: stopping all ranks: rank 0 failed\ntepui: Run 1 waits for the agent on c.\n',
    );
  });
});
