import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { TepuiError } from '../../../base/primitives/index.js';
import { writeChunk } from '../../../protocol/net/index.js';
import {
  RecordIoReader,
  agentCallAction,
  decodeMesos,
  encodeMesos,
  negotiateRequest,
  negotiateResponse,
  recordIo,
  type agent,
  type mesos,
} from '../../../protocol/wire/index.js';
import type { CallContext } from '../calls/context.js';
import { callSubject, parentSubject } from '../calls/subjects.js';
import { findCallHandler } from '../calls/table.js';
import { followOutput } from '../../tasks/logs/follow.js';
import type { NestedContainer } from '../../tasks/nested/containers.js';
import type { Gate } from './access.js';
import { COMMON_HEADERS, HttpRefusal, requireMediaType, respond, type AgentExchange } from './exchange.js';

export interface AgentApiContext {
  readonly calls: CallContext;
  readonly gate: Gate;
}

type Output = AsyncIterable<agent.ProcessIOData>;

const RECORD_IO = 'application/recordio';
const NO_INPUT =
  'A task has no standard input. Attach only to its output (`mesos task attach --no-stdin`), or start a command in it (`mesos task exec -i`).';
const INPUT_RECORD_LIMIT_BYTES = 1 << 20;

export function isStreamed(request: IncomingMessage): boolean {
  return request.headers['content-type']?.toLowerCase().startsWith(RECORD_IO) ?? false;
}

/** Serves `POST /api/v1`, with Mesos's status codes. */
export async function serveAgentCall(exchange: AgentExchange, context: AgentApiContext): Promise<void> {
  const { request, response, body } = exchange;
  if (isStreamed(request)) return attachInput(exchange, context);
  const call = decodeMesos(
    'agentCall',
    requireMediaType(negotiateRequest(request.headers['content-type'])),
    body,
  );
  const row = findCallHandler(call);
  const scope = { task: null, signal: closing(response) };
  const calls = await context.gate.admit(
    exchange,
    agentCallAction(call.type),
    context.calls,
    callSubject(context.calls, call),
  );
  const { nested } = calls;
  if (call.type === 'ATTACH_CONTAINER_INPUT')
    throw new HttpRefusal(415, `Expecting 'Content-Type' of ${RECORD_IO} for ${call.type}`);
  if (call.type === 'ATTACH_CONTAINER_OUTPUT') {
    const id = call.attach_container_output.container_id;
    const output =
      id.parent === undefined
        ? taskOutput(calls, id, scope.signal)
        : nestedOutput(nested.get(id), scope.signal, false);
    return sendOutput(exchange, output, scope.signal);
  }
  if (call.type === 'LAUNCH_NESTED_CONTAINER_SESSION') {
    const id = call.launch_nested_container_session.container_id;
    if (nested.has(id)) throw new HttpRefusal(400, "'container_id' is already in use");
    outputTypes(request);
    await row.serve(call, calls, scope);
    const container = nested.get(id);
    container.leasedAtMs = null;
    return sendOutput(exchange, nestedOutput(container, scope.signal, true), scope.signal).finally(() =>
      container.process.stop(),
    );
  }
  const mediaType = requireMediaType(negotiateResponse(request.headers.accept));
  const existed = call.type === 'LAUNCH_CONTAINER' && nested.has(call.launch_container.container_id);
  const answer = await row.serve(call, calls, scope);
  if (answer === null) respond(response, existed ? 202 : 200);
  else respond(response, 200, encodeMesos('agentResponse', mediaType, answer), { 'Content-Type': mediaType });
}

function closing(response: ServerResponse): AbortSignal {
  const abort = new AbortController();
  response.once('close', () => abort.abort());
  return abort.signal;
}

/**
 * Negotiates the media type of streamed output. Newer clients accept RecordIO and give the records' type in
 * `Message-Accept`. Older clients give that type in `Accept`.
 */
function outputTypes({ headers }: IncomingMessage): {
  mediaType: ReturnType<typeof requireMediaType>;
  headers: Record<string, string>;
} {
  const framed = headers.accept?.toLowerCase().includes(RECORD_IO) ?? false;
  const mediaType = requireMediaType(
    negotiateResponse(framed ? headers['message-accept']?.toString() : headers.accept),
  );
  return {
    mediaType,
    headers: framed
      ? { 'Content-Type': RECORD_IO, 'Message-Content-Type': mediaType }
      : { 'Content-Type': mediaType },
  };
}

async function sendOutput(exchange: AgentExchange, output: Output, signal: AbortSignal): Promise<void> {
  const { request, response } = exchange;
  const { mediaType, headers } = outputTypes(request);
  exchange.keepConnection();
  response.writeHead(200, { ...COMMON_HEADERS, ...headers }).flushHeaders();
  for await (const data of output) {
    if (signal.aborted) return;
    if (!writeChunk(response, recordIo(encodeMesos('processIo', mediaType, { type: 'DATA', data }))))
      await once(response, 'drain', { signal }).catch(() => {});
  }
  response.end();
}

/** Yields a nested container's output. Only the client that `launched` it acknowledges output, and so can slow the process. */
async function* nestedOutput({ process }: NestedContainer, signal: AbortSignal, launched: boolean): Output {
  for (let position = 0; !signal.aborted;) {
    const output = await process.read(position, signal);
    yield* output.chunks;
    if (output.wait_status !== undefined) return;
    position = output.position;
    if (launched) process.acknowledge(position);
  }
}

function taskOutput(
  { containers, locator }: CallContext,
  id: mesos.ContainerID,
  signal: AbortSignal,
): Output {
  const container = containers.running().find((one) => one.id === id.value);
  if (container === undefined)
    throw new TepuiError('UNKNOWN_CONTAINER', `the container ${id.value.slice(0, 242)} is not running`);
  return followOutput(locator.resolve(container.sandbox, null).sandbox, () => container.pid !== null, signal);
}

async function attachInput(exchange: AgentExchange, { calls, gate }: AgentApiContext): Promise<void> {
  const { request, response } = exchange;
  const signal = closing(response);
  await gate.admit(exchange, 'task.exec', calls);
  const type = request.headers['message-content-type']?.toString();
  if (type === undefined)
    throw new HttpRefusal(400, "Expecting a 'Message-Content-Type' header in a streaming request");
  const mediaType = requireMediaType(negotiateRequest(type));
  const reader = new RecordIoReader(INPUT_RECORD_LIMIT_BYTES);
  let container: NestedContainer | undefined;
  for await (const chunk of request.iterator({ destroyOnReturn: false })) {
    for (const record of reader.push(chunk as Buffer)) {
      const { container_id: id, process_io: io } = inputOf(decodeMesos('agentCall', mediaType, record));
      if (container !== undefined && io !== undefined) await container.process.write(io, signal);
      else if (container === undefined && id !== undefined) {
        await gate.admit(exchange, 'task.exec', calls, parentSubject(calls, id));
        if (id.parent === undefined) throw new HttpRefusal(400, NO_INPUT);
        container = attach(exchange, calls.nested.get(id), signal);
      } else
        throw new TepuiError(
          'MALFORMED',
          "the first record must have 'container_id', and all others 'process_io'",
        );
    }
  }
  if (!response.headersSent) respond(response, 200);
}

/** Answers the request when the container exits, even if the client is still sending, as Mesos does. */
function attach(
  { response, ...exchange }: AgentExchange,
  container: NestedContainer,
  signal: AbortSignal,
): NestedContainer {
  exchange.keepConnection();
  void container.process.wait(signal).then((status) => {
    if (status !== null && !response.headersSent) respond(response, 200);
  });
  return container;
}

function inputOf(call: agent.Call): agent.CallAttachContainerInput {
  if (call.type === 'ATTACH_CONTAINER_INPUT') return call.attach_container_input;
  throw new HttpRefusal(415, `Only ATTACH_CONTAINER_INPUT is sent as ${RECORD_IO}, not ${call.type}`);
}
