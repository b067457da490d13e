import assert from 'node:assert/strict';
import type { CallContext } from '../../../../lib/agent/control/calls/context.js';
import { RelayedCalls } from '../../../../lib/agent/control/calls/relayed.js';
import { agentReply, agentRequest, type api } from '../../../../lib/protocol/wire/index.js';
import {
  fromSearchCall,
  toSearchCall,
  type SearchQuestion,
} from '../../../../lib/workloads/history/index.js';

const selector = {
  name: 'web',
  isWorkload: true,
  frameworkIds: ['F1'],
  stream: 'stderr',
  sinceMs: 5,
  untilMs: 7_258_118_400_000,
};
const range = { above: 'a', below: 'b', backward: true, text: 'é"', limit: 200 };
const TARGETS: SearchQuestion = { step: 'targets', selector };
const LINES = {
  step: 'lines',
  selector,
  targets: ['[{}]'],
  range,
  maxBytes: 9000,
  skipsUntimed: true,
} as const;
const QUESTIONS: SearchQuestion[] = [TARGETS, { step: 'tasks', selector, targets: ['[{}]'] }, LINES];

function encoded(fields: Partial<api.AgentRequest>): Uint8Array {
  return agentRequest.encode({ agent_id: 'a', without_root: false, ...fields });
}

function received(question: SearchQuestion): SearchQuestion {
  return fromSearchCall(agentRequest.decode(encoded({ search: toSearchCall(question) })).search!);
}

describe("a master's search at an agent", () => {
  it('arrives whole', () => {
    assert.deepEqual(QUESTIONS.map(received), QUESTIONS);
  });

  it('rounds up a share of bytes that is a fraction', () => {
    assert.deepEqual(received({ ...LINES, maxBytes: 8999.2 }), LINES);
  });

  it("gets an answer, and the doctor's questions are no search", async () => {
    const fields = { name: 'web', frameworkId: 'F1', targets: '[{}]' };
    const context = {
      sandboxRecords: { all: () => [{ fields }], deletedUntilMs: 3 },
      monitor: { diagnose: () => Promise.resolve('"the doctor"') },
    } as unknown as CallContext;
    const answers: unknown[] = [];
    const calls = new RelayedCalls(context, ({ body }) => {
      answers.push(JSON.parse(Buffer.from(agentReply.decode(body).output!.data).toString()));
      return Promise.resolve();
    });
    for (const one of [{ search: toSearchCall(TARGETS) }, { diagnose: '{"kind":"log"}' }])
      await calls.serve({ origin: 'm1', id: 1, agentId: 'a', body: encoded(one), refused: null });
    const found = { targets: ['[{}]'], deletedUntilMs: 3 };
    assert.deepEqual(answers, [found, 'the doctor']);
  });
});
