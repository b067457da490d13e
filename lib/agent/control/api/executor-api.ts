import {
  must,
  type AgentId,
  type Clock,
  type ExecutorId,
  type FrameworkId,
  type TaskId,
} from '../../../base/primitives/index.js';
import {
  decodeMesos,
  negotiateRequest,
  negotiateResponse,
  type executor as api,
  type mesos,
} from '../../../protocol/wire/index.js';
import type { Executor } from '../../tasks/executors/executor.js';
import type { AgentRunTable } from '../../tasks/executors/table.js';
import { PENDING_LIMITS } from '../../tasks/executors/tasks.js';
import type { Platform } from '../../common/platform/index.js';
import { isFromExecutor, wrongExecutorRefusal } from './authenticate.js';
import {
  HttpRefusal,
  requireMediaType,
  codecRefusal,
  respondOnRefusal,
  respond,
  type AgentExchange,
} from './exchange.js';
import { openEventStream } from './executor-events.js';
import { parseExecutorUpdate, type UpdateOrigin } from './executor-updates.js';

export interface ExecutorApiContext {
  readonly executors: AgentRunTable;
  readonly platform: Platform;
  readonly clock: Clock;
  /** Returns the agent's id, which is never null while there are executors. */
  readonly agentId: () => AgentId | null;
  /** Returns the AgentInfo without its `id`. */
  readonly agentInfo: () => mesos.AgentInfo;
}

type CallOf<T extends api.Call['type']> = api.Call & { readonly type: T };

const MESSAGE_LIMIT_BYTES = 1 << 20;

/** Serves `POST /api/v1/executor`, with Mesos's status codes. */
export function serveExecutorCall(exchange: AgentExchange, context: ExecutorApiContext): void {
  const call = decodeCall(exchange);
  // Mesos's own library sends made-up ids in a heartbeat.
  if (call.type === 'HEARTBEAT') return respond(exchange.response, 202);
  serveWhenKnown(exchange, call, context);
}

function decodeCall({ request, body }: AgentExchange): api.Call {
  const mediaType = requireMediaType(negotiateRequest(request.headers['content-type']));
  try {
    return decodeMesos('executorCall', mediaType, body);
  } catch (error) {
    throw codecRefusal(error);
  }
}

function serveWhenKnown(exchange: AgentExchange, call: api.Call, context: ExecutorApiContext): void {
  const { request, response } = exchange;
  const frameworkId = call.framework_id.value as FrameworkId;
  const runs = context.executors.live({ frameworkId, executorId: call.executor_id.value as ExecutorId });
  if (runs.length === 0) {
    throw new HttpRefusal(400, "Executor cannot be found: check 'framework_id' and 'executor_id'");
  }
  const executor = runs.find((run) => run.pid !== null && isFromExecutor(run, request, context.platform));
  if (executor !== undefined) return serve(exchange, call, executor, context);
  // An executor may call before the task supervisor has reported its pid, also after an agent restart. Wait for that report.
  const starting = runs.find(({ pid }) => pid === null);
  if (starting === undefined) throw wrongExecutorRefusal(request);
  const cancel = starting.whenSettled(() =>
    respondOnRefusal(response, () => serveWhenKnown(exchange, call, context)),
  );
  response.once('close', cancel);
}

function serve(
  exchange: AgentExchange,
  call: api.Call,
  executor: Executor,
  context: ExecutorApiContext,
): void {
  exchange.keepConnection(executor.record.token);
  if (call.type === 'SUBSCRIBE') return subscribe(exchange, call, executor, context);
  if (!executor.hasSubscribed) throw new HttpRefusal(403, 'Executor is not subscribed: send SUBSCRIBE first');
  if (call.type === 'UPDATE') return update(exchange, call, executor, context);
  if (call.type !== 'MESSAGE') throw new HttpRefusal(501, `A call of type ${call.type} is not implemented`);
  const { data } = call.message;
  if (data.length > MESSAGE_LIMIT_BYTES) {
    throw new HttpRefusal(413, `'message.data' is larger than ${MESSAGE_LIMIT_BYTES} bytes`);
  }
  context.executors.toScheduler(executor.ref, data);
  respond(exchange.response, 202);
}

function subscribe(
  { request, response }: AgentExchange,
  call: CallOf<'SUBSCRIBE'>,
  executor: Executor,
  context: ExecutorApiContext,
): void {
  const mediaType = requireMediaType(negotiateResponse(request.headers.accept));
  const origin = originOf(executor, context);
  const tasks = (call.subscribe.unacknowledged_tasks ?? []).map(({ task_id }) => task_id.value as TaskId);
  const updates = (call.subscribe.unacknowledged_updates ?? []).flatMap(({ status }) => {
    try {
      return [parseExecutorUpdate(status, 'status', origin)];
    } catch (error) {
      // Skip an invalid update, which was also refused as an UPDATE call. It must not keep the executor from subscribing.
      if (error instanceof HttpRefusal) return [];
      throw error;
    }
  });
  const stream = openEventStream(response, mediaType, {
    ...context.agentInfo(),
    id: { value: origin.agentId },
  });
  response.once('close', () => executor.disconnected(stream));
  executor.subscribe(stream, { tasks, updates });
}

/** Serves an UPDATE call. It answers once the update is durable, since some executors never resend one. */
function update(
  { response }: AgentExchange,
  call: CallOf<'UPDATE'>,
  executor: Executor,
  context: ExecutorApiContext,
): void {
  const checked = parseExecutorUpdate(call.update.status, 'update.status', originOf(executor, context));
  const refusal = executor.tasks.update(checked, () => respond(response, 202));
  if (refusal === 'foreign-task') {
    throw new HttpRefusal(403, "'update.status.task_id' names a task that does not belong to this executor");
  }
  if (refusal === 'too-many-updates') {
    const limit = `${PENDING_LIMITS.updates} updates or ${PENDING_LIMITS.bytes} bytes`;
    throw new HttpRefusal(503, `The task has ${limit} that wait for the masters: try again later`);
  }
}

function originOf({ ref }: Executor, { agentId, clock }: ExecutorApiContext): UpdateOrigin {
  const id = must(agentId(), 'an agent with executors has an id');
  return { agentId: id, executorId: ref.executorId, nowMs: clock.wallMs() };
}
