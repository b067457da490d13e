import assert from 'node:assert/strict';
import { main, type CommandModule } from '../../lib/cli/index.js';
import { Harness } from './harness.js';

/** A room with one command, and a variable that it reads. */
function room(name: string, ran: string[]): CommandModule {
  return {
    variables: [`TEPUI_OF_${name.toUpperCase()}`],
    add(program, _io, finish) {
      program.command(name).action(() => {
        ran.push(name);
        finish(0);
      });
    },
  };
}

describe('tepui: commands of other rooms', () => {
  it('are not read for a command that is known without them', async () => {
    const harness = new Harness();
    const unread = (): never => assert.fail('a room was read');
    assert.equal(await main(['status', '--help'], harness.io, [unread]), 0);
  });

  it('are read in their order until one knows the command', async () => {
    const harness = new Harness();
    const [ran, read]: [string[], string[]] = [[], []];
    const loaders = ['first', 'second', 'third'].map((name) => () => {
      read.push(name);
      return Promise.resolve(room(name, ran));
    });
    assert.equal(await main(['second'], harness.io, loaders), 0);
    assert.deepEqual([ran, read], [['second'], ['first', 'second']]);
    await main(['--help'], harness.io, loaders);
    assert.match(harness.out, /first[^]*second[^]*third/);
  });

  it('are read before a variable is said to be of no use', async () => {
    const harness = new Harness();
    harness.env['TEPUI_OF_LATER'] = 'x';
    harness.env['TEPUI_OF_NOBODY'] = 'x';
    await main(['status', '--help'], harness.io, [() => Promise.resolve(room('later', []))]);
    assert.equal(
      harness.err,
      'tepui: warning: unknown variable TEPUI_OF_NOBODY is ignored; check its spelling\n',
    );
  });
});
