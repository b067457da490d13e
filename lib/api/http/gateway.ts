// `POST /api/tepui/v1/SERVICE/METHOD`: the gRPC methods as JSON. See docs/reference/json-api.md.
import { Writable } from 'node:stream';
import type { StatusObject } from '@grpc/grpc-js';
import { TepuiError } from '../../base/index.js';
import { EncodedMessage, ServerStream, asTepuiError, errorFromStatus, type Caller } from '../../net/index.js';
import { methodJson, requestFor, type Method, type MethodJson, type Shape } from '../../wire/index.js';
import type { ServedService } from '../services.js';
import type { Exchange } from './exchange.js';
import { errorJson, sendError, sendJsonText } from './json-answers.js';
import type { HttpSource } from './route.js';

type AnyMethod = Method<unknown, unknown, Shape>;
type UnaryHandler = (request: unknown, caller: Caller) => Promise<unknown>;
type StreamHandler = (request: unknown, stream: ServerStream<never, unknown>) => void;

/** Whole copies of the state travel only over gRPC, so that `http.open` does not expose them. */
const GRPC_ONLY = new Set(['/tepui.v1.Operator/SaveSnapshot', '/tepui.v1.Operator/Restore']);
/** A client that reads nothing of a stream for this long is disconnected. */
const STUCK_MS = 30_000;

export async function serveGateway(exchange: Exchange, { services = [] }: HttpSource): Promise<void> {
  const found = findMethod(services, `/tepui.v1.${exchange.rest.slice(1)}`);
  if (found === null) {
    const message =
      'no such method is served as JSON; the path is /api/tepui/v1/SERVICE/METHOD, such as Operator/Status';
    return sendError(exchange, new TepuiError('UNSUPPORTED', message), 404);
  }
  const body = await exchange.readBody();
  if (body === null) return;
  const { method, handler } = found;
  exchange.takeTime();
  try {
    const json = methodJson(method.path);
    const request = requestFor(handler as object, body.length, () =>
      method.request.decode(json.request(new TextDecoder().decode(body).trim() || '{}')),
    );
    if (method.shape === 'server-stream')
      return stream(exchange, method, json, request, handler as StreamHandler);
    const reply = await (handler as UnaryHandler)(request, exchange.caller);
    const bytes =
      reply instanceof EncodedMessage ? Buffer.concat(reply.parts) : method.response.encode(reply);
    sendJsonText(exchange, 200, json.response(bytes));
  } catch (error) {
    sendError(exchange, error);
  }
}

function findMethod(
  services: readonly ServedService[],
  path: string,
): { method: AnyMethod; handler: unknown } | null {
  if (GRPC_ONLY.has(path)) return null;
  for (const { service, handlers } of services) {
    for (const [key, method] of Object.entries(service.methods)) {
      if (method.path === path && method.shape !== 'bidi') return { method, handler: handlers[key] };
    }
  }
  return null;
}

/** One line of JSON for each message. An error before the first is an ordinary refusal. */
function stream(
  exchange: Exchange,
  method: AnyMethod,
  json: MethodJson,
  request: unknown,
  handler: StreamHandler,
): void {
  let opened = false;
  let written = (): void => {};
  const lines = exchange.stream({ drained: () => written(), closed: () => sink.destroy() });
  const open = (): void => {
    opened = true;
    lines.open({ 'content-type': 'application/x-ndjson' }, STUCK_MS);
  };
  const sink = new Writable({
    objectMode: true,
    write(bytes: Buffer, _encoding, done) {
      open();
      const flowing = lines.write(Buffer.from(`{"result":${json.response(bytes)}}\n`));
      if (flowing) return done();
      written = () => {
        written = () => {};
        done();
      };
    },
    final(done) {
      open();
      lines.end();
      done();
    },
  });
  sink.on('error', (status: StatusObject) => {
    const error = errorFromStatus(status);
    if (opened) lines.write(Buffer.from(`${errorJson(error)}\n`));
    else sendError(exchange, error);
    lines.end();
  });
  const raw = Object.assign(sink, { sendMetadata: open });
  const call = new ServerStream<never, unknown>(raw, exchange.caller, null, method.response);
  try {
    handler(request, call);
  } catch (error) {
    call.fail(asTepuiError(error));
  }
}
