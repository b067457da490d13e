import assert from 'node:assert/strict';
import { main, table, type CliIo } from '../../../../lib/interfaces/cli/index.js';
import { ProgressBar } from '../../../../lib/interfaces/cli/progress.js';
import { eventually } from '../../../support/eventually.js';
import { Harness, documentedCluster } from './harness.js';

const MASTERS = ['--masters', '127.0.0.1:5060'];
const ESCAPE = '\u001b[';

function documented(): Harness {
  const harness = new Harness();
  documentedCluster(harness);
  return harness;
}

function onTerminal({ io }: Harness, rows = 24): CliIo {
  return { ...io, terminals: { out: true, err: true }, windowSize: () => ({ rows, columns: 50 }) };
}

/** Lets the in-memory cluster answer until the output matches. */
function shown(harness: Harness, pattern: RegExp): Promise<unknown> {
  return eventually(
    async () => {
      await harness.world.advance(100);
      return pattern.test(harness.out + harness.err);
    },
    20_000,
    `output that matches ${pattern}`,
  );
}

describe('tables', () => {
  it('align wide characters and combining accents by the columns that they take', () => {
    const rows = ['日本語', 'e\u0301', '🚀', 'abc'].map((name) => [name, 'x']);
    const text = table([{ title: 'NAME' }, { title: 'B' }], rows);
    assert.equal(text, 'NAME    B\n日本語  x\ne\u0301       x\n🚀      x\nabc     x\n');
  });

  it('hold 200,000 rows', () => {
    const rows = Array.from({ length: 200_000 }, () => ['x']);
    assert.equal(table([{ title: 'A' }], rows).length, 400_002);
  });

  for (const [where, terminal, noColor, coloured] of [
    ['have colours on a terminal', true, '', true],
    ['have no colours in a pipe', false, '', false],
    ['have no colours under NO_COLOR', true, '1', false],
  ] as const) {
    it(where, async () => {
      const harness = documented();
      harness.env['NO_COLOR'] = noColor;
      const running = main(['tasks', ...MASTERS], terminal ? onTerminal(harness) : harness.io);
      await shown(harness, /long-1/);
      await running;
      assert.equal(harness.out.includes(`${ESCAPE}32mTASK_RUNNING${ESCAPE}39m`), coloured);
      assert.equal(harness.out.includes(ESCAPE), coloured);
    });
  }
});

describe('--watch', () => {
  it('prints a line of JSON when the listing has changed, until it is interrupted', async () => {
    const harness = documented();
    const running = harness.start('frameworks', '--watch', '--json', ...MASTERS);
    await shown(harness, /sample/);
    harness.documentedFrameworks.length = 0;
    await shown(harness, /"items":\[\]/);
    harness.interrupt();
    assert.equal(await running, 0);
    assert.equal(harness.lines().length, 2);
  });

  it('redraws a terminal, and counts the lines that do not fit', async () => {
    const harness = documented();
    const running = main(['tasks', '-w', ...MASTERS], onTerminal(harness, 5));
    await shown(harness, /… and 7 more lines/);
    harness.interrupt();
    await running;
    assert.ok(harness.out.startsWith(`${ESCAPE}H`));
  });

  it('keeps watching a cluster that does not answer', async () => {
    const harness = documented();
    harness.group.network.conditions.set('127.0.0.1:5060', 'refusing');
    const running = harness.start('frameworks', '--watch', '--timeout', '0.2', ...MASTERS);
    await shown(harness, /UNREACHABLE/);
    harness.group.network.conditions.delete('127.0.0.1:5060');
    await shown(harness, /sample/);
    harness.interrupt();
    assert.equal(await running, 0);
  });

  it('is refused before a verb that changes something', async () => {
    const { exitCode, err } = await documented().run('agents', '--watch', 'remove', 'a1', ...MASTERS);
    assert.equal(exitCode, 2);
    assert.match(err, /--watch is a flag of `agents`, not of `agents remove`/);
  });
});

describe('a progress bar', () => {
  it('is drawn on one line of a terminal, and erased', () => {
    const harness = new Harness();
    const bar = new ProgressBar({ io: onTerminal(harness), flags: {} });
    bar.update(1, 4, 'tasks stopped on a host with a long name');
    bar.clear();
    assert.equal(harness.err, `\r${ESCAPE}K[######------------------] 1 / 4 tasks stopped on\r${ESCAPE}K`);
  });

  it('is not drawn in a pipe, or with --json', () => {
    const harness = new Harness();
    new ProgressBar({ io: harness.io, flags: {} }).update(1, 4, 'tasks');
    new ProgressBar({ io: onTerminal(harness), flags: { json: true } }).update(1, 4, 'tasks');
    assert.equal(harness.err, '');
  });
});
