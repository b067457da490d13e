import { equalBytes, type ErrorCode, type FrameworkId, type TaskId } from '../../base/index.js';
import type { RejectedStep } from '../accept/types.js';
import { lengthFault } from '../checks.js';
import type { CommandResult } from '../results.js';
import type { State } from '../state.js';
import { done, effect, refuse, refuseWith, type Turn } from '../turn.js';
import { completeIfOver } from './report.js';
import type { Acknowledgement, TaskAcknowledge, TaskAcknowledgeMany } from './types.js';

export const LEVEL_OF_ACKNOWLEDGE_MANY = 13;

/** A rule of apply: another number needs a new command level. */
export const ACKNOWLEDGEMENTS_PER_COMMAND = 100;

export function applyAcknowledge(state: State, turn: Turn, command: TaskAcknowledge): CommandResult {
  const { frameworkId, taskId } = command;
  const code = acknowledge(state, turn, frameworkId, command);
  return code === null
    ? effect(turn, true)
    : refuse(turn, code, whyUnacknowledged(code, frameworkId, taskId));
}

export function applyAcknowledgeMany(state: State, turn: Turn, command: TaskAcknowledgeMany): CommandResult {
  const { frameworkId, acknowledgements } = command;
  const fault = lengthFault(
    'a number of acknowledgements',
    acknowledgements.length,
    ACKNOWLEDGEMENTS_PER_COMMAND,
  );
  if (fault !== null) return refuseWith(turn, fault);
  const rejected: RejectedStep[] = [];
  for (const [index, one] of acknowledgements.entries()) {
    const code = acknowledge(state, turn, frameworkId, one);
    // The session keeps this result, so it quotes no ids. `whyUnacknowledged` gives the message.
    if (code !== null) rejected.push({ index, code, message: '' });
  }
  return done(turn, { kind: 'accepted', rejected, left: [] });
}

export function whyUnacknowledged(code: ErrorCode, frameworkId: FrameworkId, taskId: TaskId): string {
  return code === 'UNKNOWN_TASK'
    ? `framework ${frameworkId} has no task ${taskId}`
    : `not the oldest unacknowledged update of task ${taskId}`;
}

/** Returns the code of its refusal, or null. */
function acknowledge(
  state: State,
  turn: Turn,
  frameworkId: FrameworkId,
  { taskId, uuid }: Acknowledgement,
): ErrorCode | null {
  const row = state.tasks.find(frameworkId, taskId);
  if (row < 0) return 'UNKNOWN_TASK';
  const head = state.tasks.headUuid(row);
  if (head === null || !equalBytes(head, uuid)) return 'UNKNOWN_UPDATE';
  state.tasks.dropHeadUpdate(row);
  const { revision } = turn;
  const next = state.tasks.headUuid(row);
  turn.events.push({ kind: 'update-acknowledged', revision, frameworkId, taskId, uuid: head, next });
  completeIfOver(state, turn, row);
  return null;
}
