import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { LEVEL_OF, type TaskId } from '../../../../lib/base/primitives/index.js';
import { frozenText } from '../../../../lib/consensus/state/compat/refusal-texts.js';
import type { Command, CommandResult, PlainCommand, Refusal } from '../../../../lib/consensus/state/index.js';
import { REASONS } from '../../../../lib/consensus/state/refusals/reasons.js';
import { describeReason, type RefusalReason } from '../../../../lib/consensus/state/refusals/refusal.js';
import { SUBJECTS } from '../../../../lib/consensus/state/refusals/subjects.js';
import { TABLE } from '../../../../lib/consensus/state/state.js';
import { accept, acceptTask } from './support/accepts.js';
import { badCalls } from './support/bad-calls.js';
import { Driver, F1, SESSION, running } from './support/driver.js';
import { wholeFlush } from './support/durable.js';
import { SAMPLES } from './support/samples.js';

const GOLDEN = new URL('../../../../../test/unit/consensus/state/golden/refusals.txt', import.meta.url);
const STALE_SET = { kind: 'tree-set', path: '/', data: new Uint8Array(0), expectedVersion: 5 } as const;
/** One refusal of a command, one of a transaction's operation, and one of a step of an ACCEPT. */
const REFUSED: readonly PlainCommand[] = [
  STALE_SET,
  { kind: 'task-acknowledge', frameworkId: F1, taskId: 't1' as TaskId, uuid: new Uint8Array(16) },
  {
    kind: 'tree-transaction',
    identities: [],
    owner: null,
    ops: [{ op: 'delete', path: '/a//b', version: -1 }],
  },
  accept([acceptTask('..')], { rules: 'mesos', offered: [] }),
];

function inSession(sequence: number, command: PlainCommand): Command {
  return { kind: 'in-session', session: SESSION, sequence, acknowledgedBelow: 1, command };
}

/** Returns a state whose session stores the results of `REFUSED`. With a `commandLevel` of null, no master has reported. */
function afterRefusals(commandLevel: number | null): { driver: Driver; results: readonly CommandResult[] } {
  const driver = running('t1');
  if (commandLevel !== null) driver.done({ ...SAMPLES['member-info'], commandLevel });
  driver.done({ kind: 'session-open', session: SESSION, timeoutMs: 60_000 });
  return { driver, results: driver.run(...REFUSED.map((command, i) => inSession(i + 1, command))) };
}

function flushOf(driver: Driver): ReturnType<typeof wholeFlush> {
  return wholeFlush(driver.stateMachine, driver.index, driver.term);
}

function refusalsIn(result: CommandResult): readonly Refusal[] {
  if (!result.ok) return [result];
  return result.value.kind === 'accepted' ? result.value.rejected : [];
}

describe('A refusal that a session stores below the level of coded refusals', () => {
  it('gives the digest that release 0.5.0 computes, also while no master has reported its level', () => {
    assert.equal(flushOf(afterRefusals(LEVEL_OF.codedRefusals - 1).driver).digest, 'c42b6d3aaa9c5145');
    assert.equal(flushOf(afterRefusals(null).driver).digest, '04a980b9649d784e');
  });

  it('has the code and the text of the golden file, for every reason and subject', () => {
    const lines = readFileSync(GOLDEN, 'utf8').trimEnd().split('\n');
    const golden = lines.map((line) => JSON.parse(line) as [RefusalReason, string, string]);
    for (const [reason, code, text] of golden) {
      const [known] = REASONS[reason[0]];
      assert.deepEqual([known, frozenText({ code: known, message: '', reason })], [code, text]);
    }
    const words = new Set(golden.flatMap(([reason]) => reason));
    assert.deepEqual(
      [...Object.keys(REASONS), ...Object.keys(SUBJECTS)].filter((name) => !words.has(name)),
      [],
    );
  });

  it('reaches its proposer in the present words, and keeps its stored text after the level has risen', () => {
    const { driver, results } = afterRefusals(LEVEL_OF.codedRefusals - 1);
    assert.match(refusalsIn(results[0]!)[0]!.message, /^the znode has version 0, but the request expected 5/);
    driver.done({ ...SAMPLES['member-info'], commandLevel: LEVEL_OF.codedRefusals });
    const [again] = driver.run(inSession(1, STALE_SET));
    assert.deepEqual(again, {
      ok: false,
      revision: results[0]!.revision,
      code: 'BAD_VERSION',
      message: 'version 0, not 5',
    });
  });
});

describe('A refusal that a session stores from the level of coded refusals on', () => {
  it('is stored without a sentence, in bytes that never change', () => {
    const flush = flushOf(afterRefusals(LEVEL_OF.codedRefusals).driver);
    const stored = [...flush.records].filter(({ table }) => table === TABLE.results);
    assert.equal(stored.length, REFUSED.length);
    for (const { value } of stored) assert.doesNotMatch(Buffer.from(value).toString('latin1'), /[a-z] [a-z]/);
    assert.equal(flush.digest, '808b3ad5c5787f74');
  });

  it('has a reason whose arguments are no sentences, and is repeated exactly, whatever the call', () => {
    const seen = new Set<string>();
    for (let seed = 1; seed <= 3; seed++) {
      const driver = new Driver();
      driver.done({ ...SAMPLES['member-info'], commandLevel: LEVEL_OF.codedRefusals });
      for (const command of badCalls(driver, seed, 700)) {
        const [result] = driver.run(command);
        if (command.kind !== 'in-session') continue;
        const stored = driver.stateMachine.sessions.lookup(SESSION, command.sequence);
        if (stored.kind !== 'answered') continue;
        const [first, again] = [result!, stored.result].map((one) =>
          refusalsIn(one).map(({ code, message }) => [code, message]),
        );
        assert.deepEqual(again, first);
        for (const { reason, message } of refusalsIn(stored.result)) {
          assert(reason !== undefined, message);
          assert(reason.every((one) => String(one).length <= driver.stateMachine.limits.messageBytes));
          assert.doesNotMatch(reason.join(), /[a-z] [a-z]/);
          seen.add(reason[0]);
        }
      }
    }
    assert(seen.size >= 25, [...seen].join());
  });

  it('is shown by its name and arguments if a later release added its reason', () => {
    assert.equal(describeReason(['later', 'x', 3] as unknown as RefusalReason), 'later x 3');
  });
});
