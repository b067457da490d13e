import { TepuiError } from '../../../base/index.js';
import type { MesosScheduler } from '../../../master/index.js';
import {
  decodeMesos,
  encodeMesos,
  negotiateRequest,
  negotiateResponse,
  recordIo,
  type mesos,
  type MesosMediaType,
} from '../../../wire/index.js';
import type { Exchange } from '../exchange.js';
import type { HttpSource } from '../route.js';

const STREAM_ID = 'Mesos-Stream-Id';

/** `POST /api/v1/scheduler`. Every master serves it, and none redirects: the service relays to the leader. */
export async function serveScheduler(exchange: Exchange, { mesos: service }: HttpSource): Promise<void> {
  const call = await readCall(exchange);
  if (call === null) return;
  const streamId = exchange.headers['mesos-stream-id']?.toString() ?? null;
  if (call.type === 'SUBSCRIBE') return subscribe(exchange, service, call, streamId);
  service.call(call, streamId, (refusal) => {
    if (refusal !== null) exchange.sendText(refusal.status, refusal.message);
    else exchange.send(call.type === 'UPDATE_FRAMEWORK' ? 200 : 202);
  });
}

/** Resolves with null once the request has been refused. */
async function readCall(exchange: Exchange): Promise<mesos.Call | null> {
  const type = negotiateRequest(exchange.headers['content-type']);
  if (!type.ok) {
    exchange.sendText(type.status, type.message);
    return null;
  }
  const body = await exchange.readBody();
  try {
    return body === null ? null : decodeMesos('call', type.mediaType, body);
  } catch (error) {
    if (!(error instanceof TepuiError)) throw error;
    exchange.sendText(error.code === 'TOO_LARGE' ? 413 : 400, error.message);
    return null;
  }
}

function subscribe(
  exchange: Exchange,
  service: MesosScheduler,
  call: Extract<mesos.Call, { readonly type: 'SUBSCRIBE' }>,
  givenStreamId: string | null,
): void {
  const type = negotiateResponse(exchange.headers.accept);
  if (!type.ok) return exchange.sendText(type.status, type.message);
  const { mediaType } = type;
  const stream = exchange.stream({
    drained: () => subscription.drained(),
    closed: () => subscription.closed(),
  });
  const subscription = service.subscribe(call, givenStreamId, {
    refuse: ({ status, message }) => {
      stream.end();
      exchange.sendText(status, message);
    },
    open: (streamId) =>
      stream.open({ 'content-type': mediaType, ...(streamId === null ? {} : { [STREAM_ID]: streamId }) }),
    send: (event) => {
      const record = encodeEvent(exchange, mediaType, event);
      return record !== null && stream.write(record);
    },
    end: () => stream.end(),
  });
}

/** An event that cannot be encoded closes this connection. The exception must not reach the master's loop. */
function encodeEvent(exchange: Exchange, mediaType: MesosMediaType, event: mesos.Event): Buffer | null {
  try {
    return recordIo(encodeMesos('event', mediaType, event));
  } catch (error) {
    exchange.fail(error);
    return null;
  }
}
