import assert from 'node:assert/strict';
import { LogPages } from '../../../../lib/client/operator/logs/pages.js';
import { StoredOutput } from '../../../../lib/client/operator/logs/stored.js';
import { TepuiError } from '../../../../lib/base/primitives/index.js';
import { storesGap } from '../../../../lib/platform/observe/search/logsql.js';
import type { api } from '../../../../lib/protocol/wire/index.js';

const failure = (host: string, text: string) => ({
  store: { host, state: {} } as never,
  error: new Error(text),
});
const access = (isAdmin: boolean) => ({ allows: () => isAdmin }) as never;
const FAILURES = [failure('h1', 'refused'), failure('h2', 'reset')];
const OPEN = new AbortController().signal;

/** A master whose stores fail in another way on each page. */
function failingMaster() {
  let page = 0;
  const invoke = async () => {
    const gaps = [storesGap([failure('h1', `error ${++page}`)], access(true), OPEN)];
    return { lines: [], next: '', tasks: [{}], history: true, gaps };
  };
  return { timeoutMs: 0, invoke } as never;
}

describe('log stores that do not answer', () => {
  it('are one gap, which says what is missing', () => {
    assert.equal(
      storesGap(FAILURES, access(true), OPEN).message,
      'the log stores on h1 and h2 did not answer (refused; reset), so lines and events that no other store has are missing',
    );
    assert.equal(
      storesGap(FAILURES.slice(1), access(true), AbortSignal.abort()).message,
      'the log store on h2 did not answer in time, so lines and events that no other store has are missing',
    );
  });

  it('are not named to a caller who may not read agents', () => {
    assert.match(storesGap(FAILURES, access(false), OPEN).message, /^2 log stores did not answer, so /);
  });

  it('are reported once for all pages of a search', async () => {
    const gaps: api.LogGap[] = [];
    const pages = new LogPages(failingMaster(), (gap) => gaps.push(gap), {});
    for (let i = 0; i < 4; i++) await pages.readPage({});
    assert.equal(gaps.length, 1);
  });

  it('have one message for all tasks and streams, which the CLI prints once', async () => {
    const stored = new StoredOutput(failingMaster());
    const messages: string[] = [];
    for (const taskId of ['t1', 't2'])
      for (const stream of ['stdout', 'stderr'] as const)
        for await (const { events } of stored.read(
          { taskId } as never,
          stream,
          {},
          new TepuiError('UNKNOWN_AGENT', ''),
        ))
          for (const event of events) if (event.kind === 'incomplete') messages.push(event.error.message);
    assert.deepEqual([messages.length, new Set(messages).size], [4, 1]);
  });
});
