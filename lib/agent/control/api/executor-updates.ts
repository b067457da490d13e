import { UUID_BYTES, type AgentId, type ExecutorId, type TaskId } from '../../../base/primitives/index.js';
import { mesosCodecs, type mesos } from '../../../protocol/wire/index.js';
import type { ExecutorUpdate } from '../../tasks/executors/types.js';
import { TASK_STATES, type AgentTaskState } from '../../common/types.js';
import { HttpRefusal, codecRefusal } from './exchange.js';

/**
 * The masters' size limits for a status and its message. A master closes the stream on an update that exceeds them, and
 * the agent would resend that update for ever. So this file checks everything that the masters check.
 */
const STATUS_LIMIT_BYTES = 256 << 10;
const MESSAGE_LIMIT_BYTES = 4 << 10;
/** A status with only these fields cannot reach the decoder's limits on depth and size, so it skips `checkDecodes`. */
const SIMPLE_FIELDS: ReadonlySet<string> = new Set([
  'task_id',
  'agent_id',
  'executor_id',
  'state',
  'source',
  'uuid',
  'timestamp',
  'message',
  'data',
  'healthy',
]);

const STATES = new Map<string, AgentTaskState>(TASK_STATES.map((name) => [`TASK_${name}`, name]));

export interface UpdateOrigin {
  readonly agentId: AgentId;
  readonly executorId: ExecutorId;
  readonly nowMs: number;
}

/**
 * Validates an executor's status, and fills in the agent's fields. Throws a refusal that names the bad field, prefixed
 * with `path`.
 */
export function parseExecutorUpdate(
  status: mesos.TaskStatus,
  path: string,
  origin: UpdateOrigin,
): ExecutorUpdate {
  const { uuid, message, timestamp = origin.nowMs / 1000 } = status;
  const invalid = (field: string, problem: string): HttpRefusal =>
    new HttpRefusal(400, `'${path}.${field}' ${problem}`);
  const state = STATES.get(status.state);
  if (state === undefined) throw invalid('state', `is ${status.state}, which an executor cannot report`);
  if (uuid?.length !== UUID_BYTES) throw invalid('uuid', `must be ${UUID_BYTES} bytes`);
  if (status.source !== 'SOURCE_EXECUTOR') throw invalid('source', 'must be SOURCE_EXECUTOR');
  if ((status.executor_id?.value ?? origin.executorId) !== origin.executorId) {
    throw invalid('executor_id', "differs from the call's 'executor_id'");
  }
  if (!(timestamp >= 0 && Number.isSafeInteger(Math.floor(timestamp * 1000)))) {
    throw invalid('timestamp', 'must be in seconds since 1970');
  }
  const encoded = encode(path, {
    ...status,
    agent_id: { value: origin.agentId },
    executor_id: { value: origin.executorId },
    timestamp,
    ...(message === undefined ? {} : { message: truncated(message) }),
  });
  return { taskId: status.task_id.value as TaskId, state, uuid: Buffer.from(uuid).toString('hex'), encoded };
}

function encode(path: string, status: mesos.TaskStatus): string {
  let bytes: Buffer;
  try {
    bytes = mesosCodecs.taskStatus.encode(status);
    if (!Object.keys(status).every((field) => SIMPLE_FIELDS.has(field))) checkDecodes(status);
  } catch (error) {
    throw codecRefusal(error);
  }
  if (bytes.length > STATUS_LIMIT_BYTES) {
    throw new HttpRefusal(413, `'${path}' is larger than ${STATUS_LIMIT_BYTES} bytes`);
  }
  return bytes.toString('base64');
}

/**
 * Throws if the masters could not decode the status at its depth inside a call. A status that came as JSON has not yet
 * passed the protobuf decoder.
 */
function checkDecodes(status: mesos.TaskStatus): void {
  const ids = { framework_id: { value: '' }, executor_id: { value: '' } };
  mesosCodecs.executorCall.decode(
    mesosCodecs.executorCall.encode({ ...ids, type: 'UPDATE', update: { status } }),
  );
}

/** Truncates the message to `MESSAGE_LIMIT_BYTES` without splitting a character. */
function truncated(message: string): string {
  const space = new Uint8Array(MESSAGE_LIMIT_BYTES);
  return Buffer.from(space.buffer, 0, new TextEncoder().encodeInto(message, space).written).toString();
}
