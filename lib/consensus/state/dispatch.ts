import { sessionsFault } from './budget.js';
import { frameworkAccount, shareFault } from './team-admission.js';
import { unreachable } from '../../base/primitives/index.js';
import { applyAccept } from './accept/apply.js';
import { growthFault, isGrowth } from './admission.js';
import * as agents from './agents/apply.js';
import * as cluster from './cluster/apply.js';
import { CLUSTER_CODECS } from './cluster/codec.js';
import type { Command, PlainCommand } from './command.js';
import { applyLaunch } from './compat/task-launch.js';
import * as coordination from './zookeeper/apply.js';
import { COORDINATION_CODECS } from './zookeeper/codec.js';
import { applyMembers } from './zookeeper/members.js';
import { applyMode, applyRevocable } from './agents/capacity.js';
import * as conversions from './conversions/apply.js';
import { applyRecordsWrite } from './records/records.js';
import { applyWithRecords } from './records/with-records.js';
import * as executors from './executors/apply.js';
import * as frameworks from './frameworks/apply.js';
import { FAILED_OVER, isReplaced } from './frameworks/instances.js';
import * as membership from './membership/apply.js';
import { MEMBERSHIP_CODECS } from './membership/codec.js';
import { applyAlarmClear, applyAlarmRaise, divergenceFault } from './operations/alarms.js';
import { applyCheckpoint, applyCheckpointDigest } from './operations/checkpoints.js';
import { OPERATION_CODECS } from './operations/codec.js';
import { applyRestore } from './restores/apply.js';
import { RESTORE_CODECS } from './restores/codec.js';
import type { CommandResult } from './results.js';
import { applyRoleWeight } from './roles/roles.js';
import * as sessions from './sessions/apply.js';
import { SESSION_CODECS } from './sessions/codec.js';
import type { State } from './state.js';
import { applySweep } from './tasks/apply-sweep.js';
import * as tasks from './tasks/apply.js';
import { applyTransaction } from './transactions/apply.js';
import { applyWithTransaction } from './transactions/with-transaction.js';
import * as tree from './tree/apply.js';
import { refuse, refuseWith, type Refusal, type CommandContext } from './command-context.js';

/**
 * Runs one command. `sizeBytes` is the command's encoded size, which admission uses to estimate how much the state will
 * grow. `account` is the account that the command names, or 0.
 */
export function execute(
  state: State,
  context: CommandContext,
  command: Command,
  sizeBytes: number,
  account: number,
): CommandResult {
  state.payer.account = account || frameworkAccount(state, command);
  if (command.kind === 'in-session') return executeInSession(state, context, command, sizeBytes);
  const fault = blockedByAlarmFault(state, command);
  return fault === null ? executePlain(state, context, command, sizeBytes) : refuseWith(context, fault);
}

function executeInSession(
  state: State,
  context: CommandContext,
  command: Exclude<Command, PlainCommand>,
  sizeBytes: number,
): CommandResult {
  const fault = blockedByAlarmFault(state, command.command) ?? replacedFault(state, command);
  return sessions.applyInSession(
    state.sessions,
    context,
    command,
    fault,
    (account) => sessionsFault(state, account) !== null,
    (inner) =>
      isSessionCommand(inner)
        ? refuse(context, 'INVALID_ARGUMENT', 'sessions are opened and closed outside of sessions')
        : executePlain(state, context, inner, sizeBytes),
  );
}

function replacedFault(state: State, call: Exclude<Command, PlainCommand>): Refusal | null {
  const command = call.command.kind === 'with-transaction' ? call.command.command : call.command;
  if (call.commandVersion !== 2 || !('frameworkId' in command)) return null;
  return isReplaced(state.frameworks.get(command.frameworkId), call.instance) ? FAILED_OVER : null;
}

/**
 * The commands with which the masters manage the cluster itself. They run even during an alarm, because they are needed
 * to clear it.
 */
const ALLOWED_DURING_ALARM: ReadonlySet<string> = new Set([
  ...Object.keys(OPERATION_CODECS),
  ...Object.keys(CLUSTER_CODECS),
  ...Object.keys(MEMBERSHIP_CODECS),
  ...Object.keys(RESTORE_CODECS),
]);

function blockedByAlarmFault(state: State, command: PlainCommand): Refusal | null {
  const fault = divergenceFault(state.alarms);
  return fault !== null && ALLOWED_DURING_ALARM.has(command.kind) ? null : fault;
}

/**
 * The commands that open or close a session, or that belong to a ZooKeeper session. They may not be wrapped in
 * `in-session`.
 */
const SESSION_COMMANDS: ReadonlySet<string> = new Set([
  ...Object.keys(SESSION_CODECS),
  ...Object.keys(COORDINATION_CODECS),
]);

function isSessionCommand(command: PlainCommand): boolean {
  return SESSION_COMMANDS.has(command.kind);
}

function executePlain(
  state: State,
  context: CommandContext,
  command: PlainCommand,
  sizeBytes: number,
): CommandResult {
  const grows = isGrowth(state, command);
  const fault =
    (grows ? growthFault(state, command, sizeBytes) : null) ??
    (state.payer.account === 0 ? null : shareFault(state, command, grows, sizeBytes));
  if (fault !== null) return refuseWith(context, fault);
  // The cases are compared in order, so the most frequent commands come first.
  switch (command.kind) {
    case 'coordination-write':
      return coordination.applyWrite(state, context, command);
    case 'tree-create':
    case 'tree-set':
    case 'tree-delete':
      return tree.applyTreeCommand(state.treeAndQuotas, context, command);
    case 'tree-transaction':
      return applyTransaction(state, context, command);
    case 'with-transaction':
      return applyWithTransaction(state, context, command, () =>
        executePlain(state, context, command.command, sizeBytes),
      );
    case 'with-records':
      return applyWithRecords(state, context, command, () =>
        executePlain(state, context, command.command, sizeBytes),
      );
    case 'session-open':
      return sessions.applyOpen(state.sessions, context, command);
    case 'session-close':
      return sessions.applyClose(state.sessions, context, command);
    case 'session-expire':
      return sessions.applyExpire(state.sessions, context, command);
    case 'accept':
      return applyAccept(state, context, command);
    case 'task-launch':
      return applyLaunch(state, context, command);
    case 'task-kill':
      return tasks.applyKill(state, context, command);
    case 'task-update':
      return tasks.applyUpdate(state, context, command);
    case 'task-master-update':
      return tasks.applyMasterUpdate(state, context, command);
    case 'task-acknowledge':
      return tasks.applyAcknowledge(state, context, command);
    case 'sweep':
      return applySweep(state, context, command);
    case 'executor-shutdown':
      return executors.applyShutdown(state, context, command);
    case 'executor-exit':
      return executors.applyExit(state, context, command);
    case 'records-write':
      return applyRecordsWrite(state.store, context, command, state.cluster.lowestCommandLevel);
    case 'agent-convert':
      return conversions.applyConvert(state, context, command);
    case 'volume-deleted':
      return conversions.applyVolumeDeleted(state, context, command);
    case 'operation-acknowledge':
      return conversions.applyAcknowledge(state, context, command);
    case 'agent-mode':
      return applyMode(state, context, command);
    case 'agent-revocable':
      return applyRevocable(state, context, command);
    case 'agent-register':
    case 'agent-reregister':
    case 'agent-reregister-smaller':
      return agents.applyRegister(state, context, command);
    case 'agent-disconnect':
      return agents.applyDisconnect(state, context, command);
    case 'agent-unreachable':
      return agents.applyUnreachable(state, context, command);
    case 'agent-remove':
      return agents.applyRemove(state, context, command);
    case 'framework-subscribe':
      return frameworks.applySubscribe(state, context, command);
    case 'framework-update':
      return frameworks.applyUpdate(state, context, command);
    case 'framework-disconnect':
      return frameworks.applyDisconnect(state, context, command);
    case 'framework-failover-remaining':
      return frameworks.applyFailoverRemaining(state, context, command);
    case 'framework-teardown':
      return frameworks.applyTeardown(state, context, command);
    case 'framework-suppress':
    case 'framework-revive':
      return frameworks.applySuppress(state, context, command);
    case 'checkpoint':
      return applyCheckpoint(state.checkpoints, context, command);
    case 'checkpoint-digest':
      return applyCheckpointDigest(state.checkpoints, context, command);
    case 'alarm-raise':
      return applyAlarmRaise(state.alarms, context, command);
    case 'alarm-clear':
      return applyAlarmClear(state.alarms, context, command);
    case 'cluster-init':
      return cluster.applyInit(state, context, command);
    case 'member-info':
      return cluster.applyMemberInfo(state, context, command);
    case 'member-forget':
      return cluster.applyMemberForget(state, context, command);
    case 'join-token-issue':
      return membership.applyTokenIssue(state, context, command);
    case 'join-token-redeem':
      return membership.applyTokenRedeem(state, context, command);
    case 'member-mark':
      return membership.applyMark(state, context, command);
    case 'member-retire':
      return membership.applyRetire(state, context, command);
    case 'member-retired':
      return membership.applyRetired(state, context, command);
    case 'upkeep-set':
      return membership.applyAutopilot(state, context, command);
    case 'restore-begin':
    case 'restore-chunk':
    case 'restore-settle':
    case 'restore-commit':
    case 'restore-abandon':
      return applyRestore(state, context, command);
    case 'revision-raise':
      return cluster.applyRevisionRaise(state, context, command);
    case 'coordination-open':
      return coordination.applyOpen(state, context, command);
    case 'coordination-attach':
      return coordination.applyAttach(state, context, command);
    case 'coordination-authenticate':
      return coordination.applyAuthenticate(state, context, command);
    case 'coordination-close':
      return coordination.applyClose(state, context, command);
    case 'coordination-expire':
      return coordination.applyExpire(state, context, command);
    case 'coordination-delete-container':
      return coordination.applyDeleteContainer(state, context, command);
    case 'coordination-collect':
      return coordination.applyCollect(state, context, command);
    case 'coordination-members':
      return applyMembers(state, context, command);
    case 'role-weight':
      return applyRoleWeight(state.roles, context, command);
    default:
      return unreachable(command, 'command');
  }
}
