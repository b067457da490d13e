import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import fc from 'fast-check';
import { LogScan } from '../../../../../lib/agent/tasks/logs/search/scan.js';
import { TimesWriter } from '../../../../../lib/agent/tasks/logs/times.js';
import { LineSplitter } from '../../../../../lib/client/operator/logs/lines.js';
import { keyBefore } from '../../../../../lib/workloads/history/index.js';
import { tempDirectory } from '../../../../support/temp-directory.js';

interface Write {
  readonly text: string;
  readonly before: 'nothing' | 'rotation' | 'restart';
}

const piece = fc.constantFrom(
  'a',
  'a\u001b[0mb\n',
  'b\n',
  '\n',
  'é',
  'ab\nab\n',
  'é'.repeat(50_000),
  `${'c'.repeat(30_000)}\n`.repeat(7),
);
const writes = fc.array(
  fc.record<Write>({ text: piece, before: fc.constantFrom('nothing', 'nothing', 'rotation', 'restart') }),
  { maxLength: 9 },
);

/** Returns the lines that `tepui logs` makes of it. */
function writeLog(
  directory: string,
  all: readonly Write[],
  firstMs: number,
): { timeMs: number; text: string }[] {
  fs.mkdirSync(directory);
  let age = all.filter(({ before }) => before === 'rotation').length;
  fs.writeFileSync(path.join(directory, age === 0 ? 'stdout' : `stdout.${age}`), '');
  const splitter = new LineSplitter();
  const lines = all.flatMap(({ text, before }, i) => {
    if (before === 'rotation') age--;
    const fd = fs.openSync(path.join(directory, age === 0 ? 'stdout' : `stdout.${age}`), 'a');
    const [times, offset, timeMs] = [
      new TimesWriter(directory, fd, undefined),
      fs.fstatSync(fd).size,
      firstMs + 2 * i,
    ];
    if (before === 'restart') times.mark(offset, timeMs, 1);
    times.mark(offset, timeMs, 0);
    fs.writeSync(fd, text);
    times.close();
    fs.closeSync(fd);
    return splitter.push(Buffer.from(text), [{ offset: 0, time_ms: timeMs, restart: before === 'restart' }]);
  });
  return [...lines, ...splitter.flush()].map(({ timeMs, data }) => ({
    timeMs,
    text: Buffer.from(data).toString(),
  }));
}

describe("an agent's search", function () {
  this.timeout(60_000);

  it('finds each line once and in order, across pages, rotations and restarts, also when its time is up', async () => {
    const query = fc.record({
      text: fc.constantFrom('', 'ab', 'é', 'c'),
      backward: fc.boolean(),
      limit: fc.integer({ min: 1, max: 20 }),
      sinceMs: fc.integer({ min: 995, max: 1008 }),
      untilMs: fc.integer({ min: 1008, max: 1025 }),
      isLate: fc.boolean(),
    });
    await fc.assert(
      fc.asyncProperty(
        fc.tuple(writes, writes),
        query,
        async (both, { sinceMs, untilMs, isLate, ...page }) => {
          const directory = tempDirectory();
          const logs = both.map((_, origin) => ({
            directory: path.join(fs.realpathSync(directory.path), `t${origin}`),
            stream: 'stdout',
            origin,
            task: 't',
            taskName: 't',
          }));
          const expected = both
            .flatMap((one, i) => writeLog(logs[i]!.directory, one, 1000 + i))
            .filter(
              ({ timeMs, text }) =>
                timeMs >= sinceMs && timeMs < untilMs && text.replaceAll('\u001b[0m', '').includes(page.text),
            )
            .sort((a, b) => a.timeMs - b.timeMs);
          const selector = { name: '', isWorkload: false, frameworkIds: [], stream: '', sinceMs, untilMs };
          const range = { ...page, above: keyBefore(sinceMs), below: keyBefore(untilMs) };
          const question = {
            step: 'lines',
            selector,
            range,
            targets: [],
            maxBytes: 200_000,
            skipsUntimed: false,
          } as const;
          const found: typeof expected = [];
          for (;;) {
            const { lines, reached, gaps } = await new LogScan(
              question,
              100,
              isLate ? AbortSignal.abort() : new AbortController().signal,
            ).run(logs);
            assert.deepEqual(gaps, []);
            found.push(...lines.map(({ timeMs, text }) => ({ timeMs, text })));
            if (reached === undefined) break;
            range[page.backward ? 'below' : 'above'] = reached;
          }
          directory.remove();
          assert.deepEqual(page.backward ? found.toReversed() : found, expected);
        },
      ),
      { numRuns: 50 },
    );
  });

  it('leaves the logs of further ended tasks to the next pages when its time is up', async () => {
    const dir = tempDirectory();
    const starts = [30_000, 10_000, 10_500, 50_000, 20_000];
    const logs = starts.map((startedMs, origin) => {
      const directory = path.join(fs.realpathSync(dir.path), `t${origin}`);
      writeLog(directory, [{ text: 'done\n', before: 'nothing' }], startedMs);
      fs.utimesSync(path.join(directory, 'stdout'), 0, new Date(startedMs));
      return { directory, stream: 'stdout', origin, task: 't', taskName: 't', startedMs };
    });
    const selector = {
      name: '',
      isWorkload: false,
      frameworkIds: [],
      stream: '',
      sinceMs: 0,
      untilMs: 90_000,
    };
    for (const backward of [false, true]) {
      const range = { above: keyBefore(0), below: keyBefore(90_000), backward, text: '', limit: 100 };
      const question = {
        step: 'lines',
        selector,
        range,
        targets: [],
        maxBytes: 200_000,
        skipsUntimed: false,
      } as const;
      const pages: number[][] = [];
      for (;;) {
        const { lines, reached } = await new LogScan(question, 100, AbortSignal.abort()).run(logs);
        pages.push(lines.map(({ timeMs }) => timeMs));
        if (reached === undefined) break;
        range[backward ? 'below' : 'above'] = reached;
      }
      assert.deepEqual(
        pages.flat(),
        starts.toSorted((a, b) => (backward ? b - a : a - b)),
      );
      assert.ok(pages.length >= 4);
    }
    dir.remove();
  });
});
