import assert from 'node:assert/strict';
import { LONGEST_LINE_BYTES } from '../../../../lib/protocol/wire/index.js';
import { LogWindow, type LogFileSegment } from '../../../../lib/workloads/history/ship/window.js';

function segment(file: number, text: string): LogFileSegment {
  const data = Buffer.from(text);
  return {
    file,
    size: data.length,
    changedMs: 0,
    read: (offset, maxBytes) => ({ data: data.subarray(offset, offset + maxBytes) }),
  };
}

describe('a window of a log', () => {
  it('joins a line that a rotation has split, and waits for the end of the last line', () => {
    const window = new LogWindow([segment(1, 'sent\nfir'), segment(2, 'st\nsec')], 5, 100);
    assert.equal(window.data.toString('utf8', 0, window.endOfLine(0)), 'first\n');
    assert.deepEqual(window.positionAt(0), [1, 5, 0]);
    assert.deepEqual(window.positionAt(6), [2, 3, 0]);
    assert.equal(window.endOfLine(6), 0);
  });

  it('splits a long line between two characters', () => {
    const window = new LogWindow([segment(1, `${'a'.repeat(LONGEST_LINE_BYTES - 1)}€\n`)], 0, 1 << 20);
    assert.equal(window.endOfLine(0), LONGEST_LINE_BYTES - 1);
  });
});
