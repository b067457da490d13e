import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { RotatingFile } from '../../../../../lib/agent/tasks/supervisor/rotating-file.js';
import { listFiles } from '../../../../../lib/agent/tasks/logs/files.js';
import { readOutput } from '../../../../../lib/agent/tasks/logs/output.js';
import { TimesWriter, isTimesFile, markRestart } from '../../../../../lib/agent/tasks/logs/times.js';
import { LineSplitter } from '../../../../../lib/client/operator/logs/lines.js';
import { tempDirectory } from '../../../../support/temp-directory.js';

const RESTART = Symbol('restart');
const ROTATE = Symbol('rotate');

describe('the times of output', () => {
  let temporary: ReturnType<typeof tempDirectory>;
  let directory: string;
  const at = (name: string): string => path.join(directory, name);

  /** The first text is written at 1000 ms, the second at 2000, and so on. */
  function write(...steps: (string | typeof RESTART | typeof ROTATE)[]): void {
    let nowMs = 0;
    for (const step of steps) {
      const fd = fs.openSync(at('stdout'), 'a');
      if (step === RESTART) markRestart(directory, fd, undefined, nowMs);
      else if (step === ROTATE) fs.renameSync(at('stdout'), at('stdout.1'));
      else {
        const times = new TimesWriter(directory, fd, undefined);
        times.writing(fs.fstatSync(fd).size, (nowMs += 1000));
        times.close();
        fs.writeSync(fd, step);
      }
      fs.closeSync(fd);
    }
  }

  function read({
    sinceMs = 0,
    previous = false,
    isDown = false,
    tailLines = null as number | null,
  } = {}): string[] {
    const splitter = new LineSplitter();
    const lines = [];
    for (let cursor = '', more = true; more;) {
      const tail = tailLines === null ? {} : { tail_lines: tailLines };
      const request = { stderr: false, cursor, ...tail, timed: { since_ms: sinceMs, previous } };
      const output = readOutput({ directory, volumes: [] }, request, isDown);
      lines.push(...splitter.push(output.data, output.times!.marks));
      ({ cursor, more } = output);
    }
    return [...lines, ...splitter.flush()].map(
      ({ timeMs, data }) => `${timeMs} ${Buffer.from(data).toString().trim()}`,
    );
  }

  beforeEach(() => {
    temporary = tempDirectory();
    directory = fs.realpathSync(temporary.path);
  });
  afterEach(() => temporary.remove());

  it('a line has the time of its first byte, across a rotation, and ends at a restart', () => {
    write('a\nb', ROTATE, 'c\nd', RESTART, 'e\n');
    assert.deepEqual(read(), ['1000 a', '1000 bc', '2000 d', '3000 e']);
  });

  it('since leaves out what is older, and tail what is further from the end', () => {
    write('a\n', 'b\n', ROTATE, 'c\n', 'd\n');
    assert.deepEqual(read({ sinceMs: 2000 }), ['2000 b', '3000 c', '4000 d']);
    assert.deepEqual(read({ sinceMs: 3001 }), ['4000 d']);
    assert.deepEqual(read({ sinceMs: 4001 }), []);
    assert.deepEqual(read({ sinceMs: 2000, tailLines: 1 }), ['4000 d']);
  });

  it('previous is the process before the one that runs, or the last one while none runs', () => {
    write('a\n', RESTART, 'b\n', ROTATE, 'c\n', RESTART, 'd\n');
    assert.deepEqual(read({ previous: true }), ['2000 b', '3000 c']);
    assert.deepEqual(read({ previous: true, tailLines: 1 }), ['3000 c']);
    assert.deepEqual(read({ previous: true, isDown: true }), ['4000 d']);
  });

  it('previous is empty without a restart, and after a process that wrote nothing', () => {
    write('a\n');
    assert.deepEqual(read({ previous: true }), []);
    write(RESTART, RESTART, 'b\n');
    assert.deepEqual(read({ previous: true }), []);
  });

  it('output without an index is read whole, unless its file is older than since', () => {
    fs.writeFileSync(at('stdout'), 'old\n');
    fs.utimesSync(at('stdout'), 100, 100);
    assert.deepEqual([read({ sinceMs: 50_000 }), read({ sinceMs: 200_000 })], [['0 old'], []]);
  });

  it('more marks than one reply holds lose no line and no time', () => {
    const fd = fs.openSync(at('stdout'), 'a');
    const times = new TimesWriter(directory, fd, undefined);
    const numbers = Array.from({ length: 5000 }, (_, i) => i + 1);
    for (const number of numbers) {
      times.writing(fs.fstatSync(fd).size, number * 1000);
      fs.writeSync(fd, `${number}\n`);
    }
    times.close();
    fs.closeSync(fd);
    assert.deepEqual(
      read(),
      numbers.map((number) => `${number * 1000} ${number}`),
    );
  });

  it('an index that the task has overwritten loses no output', () => {
    write('a\n', 'b\n', 'c\n');
    const index = Buffer.alloc(50, 0xff);
    for (const [i, offset] of [4, 1, 3].entries()) index.writeUIntLE(offset, 16 * i, 6);
    fs.writeFileSync(at(fs.readdirSync(directory).find(isTimesFile)!), index);
    assert.deepEqual(
      read().map((line) => line.at(-1)),
      ['a', 'b', 'c'],
    );
  });

  it('an index is deleted with its file, and is not listed', async () => {
    const file = new RotatingFile(directory, 'stdout', fs.openSync(at('stdout'), 'a'), undefined, {
      maxBytes: 2,
      maxFiles: 2,
    });
    file.write(Buffer.from('a\nb\nc\nd\n'));
    file.close();
    assert.equal(fs.readdirSync(directory).filter(isTimesFile).length, 2);
    assert.match(read().join(), /^\d{13} c,\d{13} d$/);
    const listed = await listFiles({ sandbox: { directory, volumes: [] }, relative: '.' }, '.');
    assert.deepEqual(
      listed.map((one) => one.path),
      ['stdout', 'stdout.1'],
    );
  });
});
