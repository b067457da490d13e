import { teamSizeFault } from '../budget.js';
import { equalBytes, TEAM_SHARES } from '../../../base/primitives/index.js';
import { attachmentFault } from '../agents/attachment.js';
import { firstFault, lengthFault, textFault, uuidFault } from '../checks.js';
import type { CommandResult } from '../results.js';
import type { State } from '../state.js';
import { effectResult, refuse, refuseWith, type Refusal, type CommandContext } from '../command-context.js';
import { completeIfAcknowledged, boundsEndedTasks, applyStatusChange, type StatusChange } from './report.js';
import { isAllowedTransition, isReportable, isTerminal } from './states.js';
import {
  OWN_GRACE,
  TASK_SOURCE,
  type TaskAcknowledge,
  type TaskKill,
  type TaskMasterUpdate,
  type TaskUpdate,
} from './types.js';
import { refusal } from '../refusals/refusal.js';

export function applyKill(state: State, context: CommandContext, command: TaskKill): CommandResult {
  const { frameworkId, taskId } = command;
  const row = state.tasks.find(frameworkId, taskId);
  if (row < 0) return refuseWith(context, refusal('unknownTask', frameworkId, taskId));
  if (command.graceMs < OWN_GRACE) return refuseWith(context, refusal('negativeGrace', command.graceMs));
  if (isTerminal(state.tasks.state(row))) return effectResult(context, false);
  const graceMs = command.graceMs === OWN_GRACE ? state.tasks.ownGraceMs(row) : command.graceMs;
  const { revision } = context;
  const { agentId } = state.tasks.headOf(row);
  state.tasks.orderKill(row, graceMs, revision);
  context.events.push({ kind: 'kill-requested', revision, frameworkId, taskId, agentId, graceMs });
  return effectResult(context, true);
}

/** Refuses a kill that commits with a record of why the task was killed, if the task has ended by itself. */
export function endedTaskFault({ tasks }: State, { frameworkId, taskId }: TaskKill): Refusal | null {
  const row = tasks.find(frameworkId, taskId);
  return row >= 0 && isTerminal(tasks.state(row)) ? refusal('taskEnded', taskId) : null;
}

function updateFault(context: CommandContext, command: TaskUpdate | TaskMasterUpdate): Refusal | null {
  return firstFault(
    uuidFault('an update uuid', command.uuid),
    textFault('updateMessage', command.message, context.limits.messageBytes),
    lengthFault('updateStatus', command.status.length, context.limits.specBytes),
  );
}

export function applyUpdate(state: State, context: CommandContext, command: TaskUpdate): CommandResult {
  const { frameworkId, taskId, sequence } = command;
  const fault = updateFault(context, command) ?? attachmentFault(state, command);
  if (fault !== null) return refuseWith(context, fault);
  if (!isReportable(command.state)) {
    return refuse(context, 'INVALID_ARGUMENT', `an agent does not report state ${command.state}`);
  }
  const row = state.tasks.find(frameworkId, taskId);
  if (row < 0 || state.tasks.headOf(row).agentId !== command.agentId) {
    return refuse(
      context,
      'UNKNOWN_TASK',
      `agent ${command.agentId} has no task ${taskId} of ${frameworkId}`,
    );
  }
  if (command.commandVersion === 2 && command.launchRevision !== state.tasks.launchedRevision.get(row)) {
    return refuse(
      context,
      'UNKNOWN_TASK',
      `task ${taskId} was launched again after revision ${command.launchRevision}`,
    );
  }
  const last = state.tasks.sequence.get(row);
  if (sequence <= last || state.tasks.isCompleted(row)) return effectResult(context, false);
  if (sequence !== last + 1) {
    return refuse(context, 'SEQUENCE_GAP', `update ${sequence} of task ${taskId} came after ${last}`);
  }
  const pending = state.tasks.pendingCount(row);
  // A full queue still accepts a terminal update. No update can follow it, and the task's resources are freed only once
  // it is applied.
  if (isQueueFull(state, context, pending) && !(isTerminal(command.state) && boundsEndedTasks(state))) {
    return refuse(
      context,
      'OVERLOADED',
      `task ${taskId} has ${pending} updates that its framework did not acknowledge`,
    );
  }
  const forward = isAllowedTransition(state.tasks.state(row), state.tasks.reported(row), command.state);
  state.tasks.sequence.set(row, sequence);
  if (!forward) return effectResult(context, false);
  state.tasks.setReported(row, command.state);
  state.tasks.setStatus(row, command.status);
  applyStatusChange(state, context, row, command);
  return effectResult(context, true);
}

/** The tasks of a team that has filled its share of the state keep only one update each. */
function isQueueFull(state: State, { limits }: CommandContext, pending: number): boolean {
  const { account } = state.payer;
  if (pending >= limits.updatesPerTask) return true;
  return pending > 0 && account !== 0 && teamSizeFault(state, account, TEAM_SHARES.workBytes, 0) !== null;
}

export function applyMasterUpdate(
  state: State,
  context: CommandContext,
  command: TaskMasterUpdate,
): CommandResult {
  const { frameworkId, taskId } = command;
  const fault = updateFault(context, command);
  if (fault !== null) return refuseWith(context, fault);
  const row = state.tasks.find(frameworkId, taskId);
  if (row < 0) return refuseWith(context, refusal('unknownTask', frameworkId, taskId));
  if (!isTerminal(command.state)) {
    return refuse(context, 'INVALID_ARGUMENT', `the master ends tasks; state ${command.state} is no end`);
  }
  if (isTerminal(state.tasks.state(row))) return effectResult(context, false);
  const made: StatusChange = {
    ...command,
    source: TASK_SOURCE.MASTER,
    exit: null,
    timeMs: context.nowMs,
    sequence: 0,
  };
  applyStatusChange(state, context, row, made);
  return effectResult(context, true);
}

export function applyAcknowledge(
  state: State,
  context: CommandContext,
  command: TaskAcknowledge,
): CommandResult {
  const { frameworkId, taskId } = command;
  const row = state.tasks.find(frameworkId, taskId);
  if (row < 0) return refuseWith(context, refusal('unknownTask', frameworkId, taskId));
  const head = state.tasks.oldestUpdateUuid(row);
  if (head === null || !equalBytes(head, command.uuid)) {
    return refuseWith(context, refusal('unknownUpdate', taskId));
  }
  state.tasks.dropOldestUpdate(row);
  const { revision } = context;
  const next = state.tasks.oldestUpdateUuid(row);
  context.events.push({ kind: 'update-acknowledged', revision, frameworkId, taskId, uuid: head, next });
  completeIfAcknowledged(state, context, row);
  return effectResult(context, true);
}
