import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { taskOutput } from '../../../../lib/agent/control/history/task-output.js';
import { LogScan } from '../../../../lib/agent/tasks/logs/search/scan.js';
import { TimesWriter, markRestart, timesFile } from '../../../../lib/agent/tasks/logs/times.js';
import {
  keyBefore,
  mergeMatches,
  logOrigin,
  sortKey,
  type LogMatch,
  type StoredLine,
} from '../../../../lib/workloads/history/index.js';
import { FileLog } from '../../../../lib/workloads/history/ship/index.js';
import { LogFile, logFileOf } from '../../../../lib/programs/node/log-file.js';
import { tempDirectory } from '../../../support/temp-directory.js';

const START_MS = 1_700_000_000_000;
const MARK_BYTES = 16;
const LINES = ['one\n', 'two\n', 'three\n', 'four\n'];
const RANGE = { above: keyBefore(0), below: keyBefore(2 * START_MS), backward: false, text: '', limit: 100 };

describe('output after a power cut', () => {
  let temporary: ReturnType<typeof tempDirectory>;
  let [directory, output, index] = ['', '', ''];
  let [fd, nowMs] = [0, 0];

  function write(text: string): void {
    const times = new TimesWriter(directory, fd, undefined);
    times.writing(fs.fstatSync(fd).size, (nowMs += 1000));
    times.close();
    fs.writeSync(fd, text);
  }

  /** The file system has saved the file's size, but not its last bytes. */
  function zeroEnd(file: string, zeros: number, extra = 0): void {
    const { size } = fs.statSync(file);
    fs.truncateSync(file, size - zeros);
    fs.truncateSync(file, size + extra);
  }

  /** What a new process of the agent sends to a store. */
  function shipped(): LogMatch[] {
    const names = { name: 'web', task: 'web', taskName: 'web' };
    const fields = { kind: 'service', targets: '[{}]', frameworkId: 'f', ...names } as const;
    const files = taskOutput({ id: 'web', directory, ended: true, fields }, 'stdout', {}, 1 << 20);
    const log = new FileLog(files, { wallMs: Date.now, monotonicMs: () => 0 });
    log.poll();
    const { text } = log.read(log.start!, 1 << 20);
    return (JSON.parse(`[${text.trim().split('\n').join()}]`) as StoredLine[]).map((row) => ({
      key: sortKey(Number(row._time), Number(row.origin), Number(row.file), Number(row.offset)),
      timeMs: Number(row._time),
      text: row._msg,
      name: 'web',
      source: 'web',
      stream: 'stdout',
    }));
  }

  async function searched(): Promise<readonly LogMatch[]> {
    const selector = { name: '', isWorkload: false, frameworkIds: [], stream: '', sinceMs: 0, untilMs: 0 };
    const limits = { range: RANGE, maxBytes: 1 << 20, skipsUntimed: true };
    const question = { step: 'lines', selector, targets: [], ...limits } as const;
    const log = {
      directory,
      stream: 'stdout',
      origin: logOrigin('web', 'stdout'),
      task: 'web',
      taskName: 'web',
    };
    return (await new LogScan(question, 5, new AbortController().signal).run([log])).lines;
  }

  beforeEach(() => {
    temporary = tempDirectory();
    directory = fs.realpathSync(temporary.path);
    output = path.join(directory, 'stdout');
    [fd, nowMs] = [fs.openSync(output, 'a'), START_MS];
    index = path.join(directory, timesFile(fs.fstatSync(fd).ino));
    LINES.forEach(write);
  });
  afterEach(() => {
    fs.closeSync(fd);
    temporary.remove();
  });

  const outputLosses: Record<string, () => void> = {
    'is whole': () => {},
    'ends in NULs': () => zeroEnd(output, 11, 20),
    'ends in NULs within a line': () => zeroEnd(output, 8, 20),
    'is cut short': () => fs.truncateSync(output, 6),
  };
  const indexLosses: Record<string, () => void> = {
    'is whole': () => {},
    'ends in NULs': () => zeroEnd(index, 2 * MARK_BYTES),
    'is cut short': () => fs.truncateSync(index, 2 * MARK_BYTES + 5),
  };
  for (const [ofOutput, loseOutput] of Object.entries(outputLosses))
    for (const [ofIndex, loseIndex] of Object.entries(indexLosses))
      it(`has each line once if the output ${ofOutput} and its index ${ofIndex}`, async () => {
        const before = shipped();
        const found = async (backward: boolean): Promise<string[]> => {
          const parts = [shipped(), await searched(), before].map((lines) => ({ lines }));
          return mergeMatches(parts, { ...RANGE, backward }, 1 << 20).lines.map(({ text }) => text);
        };
        loseOutput();
        loseIndex();
        assert.deepEqual([await found(false), (await found(true)).reverse()], [LINES, LINES]);
        markRestart(directory, fd, undefined, (nowMs += 1000));
        const later = ['a longer line of the next process\n', 'and its last\n'];
        later.forEach(write);
        assert.deepEqual(await found(false), [...LINES, ...later]);
        assert.deepEqual(
          (await searched()).slice(-2).map(({ text, timeMs }) => [text, nowMs - timeMs]),
          later.map((text, i) => [text, 1000 - 1000 * i]),
        );
      });

  it('keeps the times of the lines before the NULs of an index', async () => {
    const before = shipped();
    zeroEnd(index, 0, 3 * MARK_BYTES);
    assert.deepEqual(shipped(), before);
    assert.deepEqual(
      (await searched()).map(({ key }) => key),
      before.map(({ key }) => key),
    );
  });

  it("begins the next line of a process's own log after the NULs, on a line of its own", () => {
    const config = { maxFileMb: 1, maxFiles: 2 };
    fs.writeFileSync(logFileOf(directory), '{"a":1}\n\0\0');
    for (const line of ['{"b":2}\n', '{"c":3}\n']) new LogFile(directory, config).write(line);
    assert.equal(fs.readFileSync(logFileOf(directory), 'utf8'), '{"a":1}\n\0\0\n{"b":2}\n{"c":3}\n');
  });
});
