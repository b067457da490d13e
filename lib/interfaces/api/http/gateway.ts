// `POST /api/tepui/v1/SERVICE/METHOD`: the gRPC methods as JSON. See docs/reference/http.md#json-api.
import { Writable } from 'node:stream';
import type { StatusObject } from '@grpc/grpc-js';
import { TepuiError } from '../../../base/primitives/index.js';
import {
  ServerStream,
  asTepuiError,
  errorFromStatus,
  checkReplyFits,
  type Caller,
} from '../../../protocol/net/index.js';
import { methodJson, requestFor, type GrpcMethod, type CallShape } from '../../../protocol/wire/index.js';
import type { ServedService } from '../services.js';
import { encodeInSlices } from '../sliced-replies.js';
import type { HttpExchange } from './exchange.js';
import { errorJson, sendError } from './json-answers.js';
import { JSON_REPLY, JSON_REQUEST, convert } from './large-json.js';
import type { HttpSource } from './route.js';

type AnyMethod = GrpcMethod<unknown, unknown, CallShape>;
type UnaryHandler = (request: unknown, caller: Caller) => Promise<unknown>;
type StreamHandler = (request: unknown, stream: ServerStream<never, unknown>) => void;

/** Whole copies of the state travel only over gRPC, so that `http.open` does not expose them. */
const GRPC_ONLY = new Set(['/tepui.v1.Operator/SaveSnapshot', '/tepui.v1.Operator/Restore']);
/** A client that reads nothing of a stream for this long is disconnected. */
const STUCK_MS = 30_000;

export async function serveGateway(exchange: HttpExchange, { services = [] }: HttpSource): Promise<void> {
  const found = findMethod(services, `/tepui.v1.${exchange.rest.slice(1)}`);
  if (found === null) {
    const message =
      'no such method is served as JSON; the path is /api/tepui/v1/SERVICE/METHOD, such as Operator/Status';
    return sendError(exchange, new TepuiError('UNSUPPORTED', message), 404);
  }
  const body = await exchange.readBody();
  if (body === null) return;
  const { method, handler } = found;
  // A change is made even if its client does not wait for the answer.
  const isGone = (): boolean => method.readOnly === true && exchange.isClosed;
  const caller = { ...exchange.caller, isGone };
  exchange.takeTime();
  try {
    // With an authority, the handler asks for the request once it has admitted the caller.
    const request = await requestFor(handler as object, body.length, async () =>
      method.request.decode(await convert(caller.access, JSON_REQUEST, { name: method.path, bytes: body })),
    );
    if (method.shape === 'server-stream')
      return stream(exchange, caller, method, request, handler as StreamHandler);
    const reply = await (handler as UnaryHandler)(request, caller);
    const bytes = Buffer.concat((await encodeInSlices(method, reply)).parts);
    const line = await convert(caller.access, JSON_REPLY, { name: method.path, bytes });
    // The handler has admitted the caller, so the reply counts against its team.
    exchange.access = caller.access;
    if (method.readOnly === true) checkReplyFits(caller, line.length);
    exchange.sendParts({ 'content-type': 'application/json' }, [line]);
  } catch (error) {
    sendError(exchange, error);
  }
}

export function isServedAsJson({ path, shape }: AnyMethod): boolean {
  return shape !== 'bidi' && !GRPC_ONLY.has(path);
}

function findMethod(
  services: readonly ServedService[],
  path: string,
): { method: AnyMethod; handler: unknown } | null {
  for (const { service, handlers } of services) {
    for (const [key, method] of Object.entries(service.methods)) {
      if (method.path === path && isServedAsJson(method)) return { method, handler: handlers[key] };
    }
  }
  return null;
}

/** One line of JSON for each message. An error before the first is an ordinary refusal. */
function stream(
  exchange: HttpExchange,
  caller: Caller,
  method: AnyMethod,
  request: unknown,
  handler: StreamHandler,
): void {
  const json = methodJson(method.path);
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
      exchange.access = caller.access;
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
  const call = new ServerStream<never, unknown>(raw, caller, null, method.response);
  try {
    handler(request, call);
  } catch (error) {
    call.fail(asTepuiError(error));
  }
}
