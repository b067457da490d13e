import assert from 'node:assert/strict';
import { Harness } from '../harness.js';

describe('an unknown flag', () => {
  it('fails although the command after -- has -h', async () => {
    const { exitCode, err } = await new Harness().run('run', '--nonsense', '--', 'psql', '-h', 'db');
    assert.match(err, /unknown option '--nonsense'/);
    assert.notEqual(exitCode, 0);
  });
});
