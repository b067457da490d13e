import assert from 'node:assert/strict';
import { TepuiError } from '../../../../lib/base/primitives/index.js';
import { safeLines } from '../../../../lib/interfaces/cli/logs/safe-text.js';
import type { LogEvent, LogSource } from '../../../../lib/client/index.js';
import { SYSTEM } from '../../../../lib/client/internal/index.js';
import { LineSplitter } from '../../../../lib/client/operator/logs/lines.js';
import { Logs } from '../../../../lib/client/operator/logs/logs.js';
import type { LogClient } from '../../../../lib/client/operator/logs/selection.js';
import type { api } from '../../../../lib/protocol/wire/index.js';

type Read = (source: LogSource, cursor: number) => Promise<api.AgentReply>;

function source(taskId: string, agentId = 'a1'): LogSource {
  return { frameworkId: 'f', taskId, name: 'web', agentId, ended: false };
}

/** One line whose text is its time. */
function reply(timeMs: number, cursor: number, more: boolean): api.AgentReply {
  const times = { marks: [{ offset: 0, time_ms: timeMs, restart: false }] };
  const output = {
    data: Buffer.from(`${timeMs}\n`),
    cursor: String(cursor + 1),
    more,
    ended: false,
    skipped: false,
    times,
  };
  return { busy: false, output };
}

function merged(sources: LogSource[], read: Read): AsyncGenerator<LogEvent, void> {
  const logs = new Logs(
    {} as LogClient,
    () => SYSTEM.timers,
    (one) => (request) => read(one, Number(request.read_output?.cursor)),
  );
  return logs.ofTasks(sources, { streams: ['stdout'] });
}

describe('merged logs', () => {
  const many = Array.from({ length: 200 }, (_, i) => source(String(i)));

  it('200 tasks come in the order of their times, with at most 16 calls to their agent at once', async () => {
    let [open, most] = [0, 0];
    const times: number[] = [];
    const events = merged(many, async ({ taskId }, cursor) => {
      most = Math.max(most, ++open);
      await new Promise(setImmediate);
      open--;
      return reply(200 * cursor + 200 - Number(taskId), cursor, cursor < 4);
    });
    for await (const event of events) if (event.kind === 'line') times.push(event.timeMs);
    assert.deepEqual([times, most], [Array.from({ length: 1000 }, (_, i) => i + 1), 16]);
  });

  it('an unreachable agent is waited for once, and the tasks of the others are shown', async () => {
    let calls = 0;
    const kinds: string[] = [];
    const events = merged([...many, source('ok', 'a2')], async ({ agentId }, cursor) => {
      if (agentId === 'a2') return reply(1, cursor, false);
      calls++;
      await new Promise(setImmediate);
      throw new TepuiError('AGENT_UNREACHABLE', 'away');
    });
    for await (const { kind } of events) kinds.push(kind);
    assert.deepEqual([kinds, calls], [['sources', ...many.map(() => 'failed'), 'line'], 16]);
  });

  it('nothing is read ahead of the consumer', async () => {
    let calls = 0;
    const events = merged([source('endless')], (_, cursor) => Promise.resolve(reply(++calls, cursor, true)));
    for await (const event of events) if (event.kind === 'line' && event.timeMs === 3) break;
    await new Promise(setImmediate);
    assert.equal(calls, 3);
  });

  it('a long line is split between two characters, and loses no byte', () => {
    const text = `${'€'.repeat(30_000)}\n`;
    const pieces = new LineSplitter()
      .push(Buffer.from(text), [])
      .map(({ data }) => Buffer.from(data).toString());
    assert.deepEqual([pieces.length, pieces.join('')], [2, text]);
  });

  it('a prefixed line cannot move the cursor, and its colours end with it', () => {
    const line = Buffer.from('\x1b[31mred\x1b[2J\x1b]0;title\x07\tx\by\u009b\rnext\r\n');
    assert.deepEqual(safeLines(line, false), ['red\tx\ufffdy\ufffd', 'next']);
    assert.deepEqual(safeLines(line, true), ['\x1b[31mred\tx\ufffdy\ufffd\x1b[0m', 'next']);
    assert.deepEqual(safeLines(Buffer.of(0, 0xff, 0x1b), false), ['\ufffd\ufffd\ufffd']);
  });
});
