import assert from 'node:assert/strict';
import { main } from '../../lib/cli/program/index.js';
import { ALL_COMMANDS } from '../../lib/main/command-table.js';
import { Harness } from './harness.js';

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
    ['--retry 1 --retries 2 -- true', 'cannot be used with'],
  ] as const)
    it(`refuse ${flags}`, async () => {
      const harness = new Harness();
      const code = await main(['run', '--masters', 'm1:1', ...flags.split(' ')], harness.io, ALL_COMMANDS);
      assert.deepEqual([code, harness.err.includes(error)], [2, true], harness.err);
    });
});
