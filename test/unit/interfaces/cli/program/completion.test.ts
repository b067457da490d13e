import assert from 'node:assert/strict';
import { main } from '../../../../../lib/interfaces/cli/index.js';
import { ALL_COMMANDS } from '../../../../../lib/programs/main/command-table.js';
import { Harness } from '../harness.js';

/** test/compat/frameworks/shell-completion.test.ts runs the scripts in real shells. */
describe('completion', () => {
  it('offers no names, and prints no error, without a cluster', async () => {
    const harness = new Harness();
    harness.env['TEPUI_MASTERS'] = 'no address';
    assert.deepEqual(await harness.run('__complete', '--', 'services', 'show', ''), {
      exitCode: 0,
      out: '',
      err: '',
    });
  });

  for (const [line, expected] of [
    ['age', ['agent', 'agents']],
    ['sam', []],
    ['tasks k', ['kill']],
    ['tasks --a', ['--agent', '--all']],
    ['tasks --agent kill --a', ['--agent', '--all']],
    ['tasks --agent = kill --a', ['--agent', '--all']],
    ['tasks --json kill --gr', ['--grace']],
    ['config check --as ', ['master', 'agent']],
    ['config check ', []],
    ['completion ', ['bash', 'zsh', 'fish']],
    ['completion zsh ', []],
    ['run -- ls --', []],
  ] as const) {
    it(`of "tepui ${line}" offers [${expected.join(', ')}]`, async () => {
      const harness = new Harness();
      const argv = ['__complete', '--', ...line.split(' ')];
      assert.equal(await main(argv, harness.io, ALL_COMMANDS), 0, harness.err);
      assert.deepEqual(harness.out.match(/^\S+/gm) ?? [], expected);
    });
  }
});
