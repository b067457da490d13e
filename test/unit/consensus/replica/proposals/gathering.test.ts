import assert from 'node:assert/strict';
import type { NodeId } from '../../../../../lib/base/primitives/index.js';
import {
  GATHER_MS,
  Gathering,
  LONGEST_GATHER_MS,
  STREAM_COMMANDS,
} from '../../../../../lib/consensus/replica/proposals/gathering.js';
import { encodeCommand, encodeSubBatch, type Command } from '../../../../../lib/consensus/state/index.js';
import { VirtualTime } from '../../../../support/virtual-time.js';

const ACKNOWLEDGE = { kind: 'task-acknowledge', frameworkId: 'F', taskId: 't', uuid: new Uint8Array(16) };
const IN_SESSION = { kind: 'in-session', session: '0123456789abcdef', sequence: 300, acknowledgedBelow: 1 };
const OTHER = { kind: 'framework-revive', frameworkId: 'F', roles: [] };

function subBatch(...commands: object[]): Uint8Array {
  return encodeSubBatch('m1@00000000000000a1' as NodeId, 1, 1, (commands as Command[]).map(encodeCommand));
}

function afterEntryOf(commands: number) {
  const time = new VirtualTime();
  const turns: number[] = [];
  const startMs = time.monotonicMs();
  const nowMs = () => time.monotonicMs() - startMs;
  const gathering = new Gathering(time, nowMs, () => turns.push(nowMs()));
  for (let i = 0; i < commands; i++) gathering.add(subBatch(ACKNOWLEDGE));
  assert.equal(gathering.holdBack(true), false, 'the first entry after a pause waited');
  gathering.taken();
  return { time, turns, gathering };
}

describe('a leader', () => {
  it("never holds back a single task's commands", () => {
    const { gathering } = afterEntryOf(STREAM_COMMANDS - 1);
    gathering.add(subBatch(ACKNOWLEDGE));
    assert.equal(gathering.holdBack(true), false);
  });

  it('gathers the commands of a stream of tasks for a few milliseconds, and then asks for one turn', () => {
    const { gathering, time, turns } = afterEntryOf(STREAM_COMMANDS);
    for (const command of [ACKNOWLEDGE, { ...IN_SESSION, command: ACKNOWLEDGE }]) {
      gathering.add(subBatch(command));
      assert.equal(gathering.holdBack(true), true);
    }
    time.advance(GATHER_MS);
    assert.deepEqual(turns, [GATHER_MS]);
    assert.equal(gathering.holdBack(true), false);
  });

  it('gathers while the previous entry is not committed, but not for long', () => {
    const { gathering, time, turns } = afterEntryOf(STREAM_COMMANDS);
    gathering.add(subBatch(ACKNOWLEDGE));
    assert.equal(gathering.holdBack(false), true);
    time.advance(LONGEST_GATHER_MS);
    assert.deepEqual([turns, gathering.holdBack(false)], [[LONGEST_GATHER_MS], false]);
  });

  it('sends the first command after a pause at once', () => {
    const { gathering, time } = afterEntryOf(STREAM_COMMANDS);
    time.advance(LONGEST_GATHER_MS);
    gathering.add(subBatch(ACKNOWLEDGE));
    assert.equal(gathering.holdBack(true), false);
  });

  it('stops gathering after an entry that stayed small', () => {
    const { gathering, time } = afterEntryOf(STREAM_COMMANDS);
    gathering.add(subBatch(ACKNOWLEDGE));
    time.advance(GATHER_MS);
    gathering.taken();
    gathering.add(subBatch(ACKNOWLEDGE));
    assert.equal(gathering.holdBack(true), false);
  });

  it('sends the gathered commands at once with any command that is not about a task', () => {
    for (const other of [OTHER, { ...IN_SESSION, command: OTHER }]) {
      const { gathering } = afterEntryOf(STREAM_COMMANDS);
      gathering.add(subBatch(ACKNOWLEDGE, other, ACKNOWLEDGE));
      assert.equal(gathering.holdBack(true), false);
    }
  });
});
