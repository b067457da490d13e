import type { ErrorCode, TepuiError } from '../../../base/primitives/index.js';
import {
  AGENT_PROTOCOL,
  mesosCodecs,
  restartsMessage,
  taskProducts,
  withStatusDetails,
} from '../../../protocol/wire/index.js';
import type * as wire from '../../../protocol/wire/index.js';
import type { AgentMessage, MasterMessage } from '../../common/link.js';
import { runOf, type Exit, type AgentRegistration, type StatusUpdate } from '../../common/types.js';
import { agentInfo } from './agent-info.js';
import { clampGrace, launchOf } from '../../tasks/launch-of.js';

/** The most characters in a status message. Each takes up to four bytes, so a message stays below the masters' 4 KiB. */
const LONGEST_MESSAGE = 1000;
/** The longest executor's status, in base64, that still gets `container_status`: 192 KiB decoded, of the masters' 256 KiB. */
const ROOMY_STATUS = 256 << 10;

export function registerMessage(registration: AgentRegistration): wire.WireAgentMessage {
  const { agentId, clusterId, description, bootId, incarnation, knownRevision, tasks } = registration;
  return {
    kind: 'register',
    agentId,
    clusterId,
    ...agentInfo(description),
    bootId,
    incarnation,
    knownRevision,
    tasks,
    protocol: AGENT_PROTOCOL,
    executors: registration.executors,
    enforced: registration.enforced ?? [],
    release: registration.release ?? '',
    hostAccess: registration.hostAccess ?? null,
    dnsPort: registration.dnsPort ?? 0,
    diskIsMeasured: description.diskIsMeasured ?? false,
  };
}

export function agentMessage(message: AgentMessage): wire.WireAgentMessage {
  switch (message.kind) {
    case 'update':
      return updateMessage(message.update);
    case 'relayed-reply':
      return { ...message.reply, kind: 'relayedReply' };
    case 'executor-exit':
      return { ...message, kind: 'executorExit' };
    case 'executor-message':
      return { ...message, kind: 'executorMessage' };
    case 'volumeDeleted':
    case 'estimate':
    case 'question':
    case 'heartbeat':
      return message;
  }
}

function updateMessage(update: StatusUpdate): wire.WireAgentMessage {
  const { frameworkId, taskId, sequence, exit, launchRevision = 0 } = update;
  return {
    kind: 'update',
    frameworkId,
    taskId,
    sequence,
    status: withDetails(withContainer(statusOf(update), update), update),
    exit: exit === undefined ? null : wireExit(exit),
    launchRevision,
  };
}

function withDetails(status: wire.mesos.TaskStatus, update: StatusUpdate): wire.mesos.TaskStatus {
  if (update.encoded !== undefined) return status;
  const { frameworkId, sequence, restarts, imageDigest, unkeptVolumes = [], prepared } = update;
  const key = prepared?.launcherKey;
  return withStatusDetails(frameworkId, status, {
    unkept_volumes: unkeptVolumes,
    ...(update.replacedVariables && { replaced_variables: { names: update.replacedVariables } }),
    ...(restarts && {
      restarts: restartsMessage({ ...restarts, message: withWarning(restarts.message, update) }),
    }),
    ...(update.openPorts && { open_ports: { names: update.openPorts } }),
    ...(update.loopbackPorts && { loopback_ports: { names: update.loopbackPorts } }),
    ...(update.pullSteps !== undefined && { pull_steps: update.pullSteps }),
    ...(update.architectureWarning !== undefined && { architecture_warning: update.architectureWarning }),
    ...(imageDigest !== undefined && { image_digest: imageDigest }),
    ...(update.produced !== undefined && {
      produced: taskProducts.decode(Buffer.from(update.produced, 'base64')),
    }),
    ...(prepared && { prepared: { sequence, ...(key !== undefined && { launcher_key: key }) } }),
  });
}

function withWarning(failure: string, { architectureWarning }: StatusUpdate): string {
  return architectureWarning === undefined ? failure : `${failure}; ${architectureWarning}`;
}

/** Adds the container's id and networks to a status, unless it is an executor's status near the masters' size limit. */
function withContainer(
  status: wire.mesos.TaskStatus,
  { containerId, networks, encoded = '' }: StatusUpdate,
): wire.mesos.TaskStatus {
  if ((containerId ?? networks) === undefined || encoded.length > ROOMY_STATUS) return status;
  return {
    ...status,
    container_status: {
      ...status.container_status,
      ...(containerId !== undefined && { container_id: { value: containerId } }),
      ...(networks && { network_infos: networks }),
    },
  };
}

function statusOf(update: StatusUpdate): wire.mesos.TaskStatus {
  if (update.encoded !== undefined)
    return mesosCodecs.taskStatus.decode(Buffer.from(update.encoded, 'base64'));
  return {
    task_id: { value: update.taskId },
    state: `TASK_${update.state}`,
    message: shortened(update.state === 'FAILED' ? withWarning(update.message, update) : update.message),
    source: `SOURCE_${update.source}`,
    // Mesos runs a command task in an executor that has the task's id.
    executor_id: { value: update.executorId ?? update.taskId },
    uuid: Buffer.from(update.uuid, 'hex'),
    timestamp: update.timestampMs / 1000,
    ...update.results,
    ...(update.reason === undefined ? {} : { reason: `REASON_${update.reason}` as const }),
  };
}

/**
 * Truncates a status message, which may quote a framework's long text. A master closes the stream on a message above
 * 4 KiB, and the agent would resend that update for ever.
 */
function shortened(message: string): string {
  const characters = Array.from(message);
  if (characters.length <= LONGEST_MESSAGE) return message;
  return `${characters.slice(0, LONGEST_MESSAGE - 1).join('')}…`;
}

function wireExit(exit: Exit): wire.WireTaskExit {
  const { atMs } = exit;
  if ('signal' in exit) return { how: { kind: 'signal', value: exit.signal }, atMs };
  return { how: { kind: 'code', value: exit.exitCode }, atMs };
}

export function masterMessage(message: wire.WireMasterMessage): MasterMessage {
  switch (message.kind) {
    case 'registered':
    case 'deleteVolume':
    case 'describeVolume':
    case 'answer':
    case 'heartbeat':
      return message;
    case 'launch':
      return launchOf(message);
    case 'kill': {
      const { frameworkId, taskId, graceMs, revision } = message;
      const grace = graceMs === null ? {} : { graceMs: clampGrace(graceMs) };
      return { kind: 'kill', frameworkId, taskId, ...grace, revision };
    }
    case 'updateCommitted': {
      const { launchRevision, ...rest } = message;
      return { ...rest, kind: 'update-committed', ...(launchRevision === 0 ? {} : { launchRevision }) };
    }
    case 'relayedCall':
      return { kind: 'relayed-call', call: message };
    case 'shutdownExecutor':
      return { kind: 'shutdown-executor', run: runOf(message) };
    case 'executorExitCommitted':
      return { ...message, kind: 'executor-exit-committed' };
    case 'executorMessage':
      return { ...message, kind: 'executor-message' };
    case 'refused':
      return { kind: 'refused', code: message.code, message: message.message };
  }
}

/** The errors that count as a refusal when a master closes the stream with them. Any other is a lost connection. */
const VERDICTS: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'AGENT_REMOVED',
  'FOREIGN_CLUSTER',
  'UNKNOWN_AGENT',
]);

export function refusalOfClosing(error: TepuiError | null): MasterMessage | undefined {
  if (error === null || !VERDICTS.has(error.code)) return undefined;
  return { kind: 'refused', code: error.code, message: error.message };
}
