import assert from 'node:assert/strict';
import { main, type CommandRow } from '../../../../../lib/interfaces/cli/program/index.js';
import { ALL_COMMANDS } from '../../../../../lib/programs/main/command-table.js';
import { Harness } from '../harness.js';

/** Runs a command line, and returns the commands that were loaded for it. */
async function loadedFor(line: string, harness = new Harness()): Promise<string[]> {
  const loaded: string[] = [];
  const rows = ALL_COMMANDS.rows.map(([name, group, summary, load]): CommandRow => [
    name,
    group,
    summary,
    () => (loaded.push(name), load()),
  ]);
  await main(line.split(' '), harness.io, { ...ALL_COMMANDS, rows });
  return loaded;
}

describe('the table of commands', () => {
  for (const [line, expected] of [
    ['--version', []],
    ['--help', []],
    ['servces', []],
    ['services show --help', ['services']],
    ['help master', ['master']],
    ['__complete -- jobs sh', ['__complete', 'jobs']],
  ] as const) {
    it(`loads [${expected.join(', ')}] for "tepui ${line}"`, async () => {
      assert.deepEqual(await loadedFor(line), expected);
    });
  }

  it('knows the variables of commands that are not loaded', async () => {
    const harness = new Harness();
    harness.env['TEPUI_DATA_DIR'] = 'x';
    harness.env['TEPUI_OF_NOBODY'] = 'x';
    assert.deepEqual(await loadedFor('status --help', harness), ['status']);
    assert.equal(
      harness.err,
      'tepui: warning: unknown variable TEPUI_OF_NOBODY is ignored; check its spelling\n',
    );
  });
});
