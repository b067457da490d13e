// Puts authentication and the check of its action in front of every gRPC handler.
import type { Action } from '../../protocol/auth/index.js';
import type { Admission, Authority } from '../../cluster/master/index.js';
import { asTepuiError, type Caller, type ServerStream } from '../../protocol/net/index.js';
import { inSlice } from '../../base/offload/index.js';
import {
  UndecodedRequest,
  takingUndecoded,
  type GrpcMethod,
  type CallShape,
} from '../../protocol/wire/index.js';
import type { ServedService } from './services.js';

type Stream = ServerStream<unknown, unknown>;
type Admit = (caller: Caller) => Promise<Admission>;

/** Larger requests that arrive together are decoded in different turns of the event loop. */
const SMALL_REQUEST_BYTES = 16 << 10;

export function withAdmission(served: ServedService, authority: Authority): ServedService {
  const handlers = Object.entries(served.service.methods).map(([key, method]) => {
    const admit = admitter(authority, method, served.actions[key]!);
    return [key, wrap(method.shape, admit, served.handlers[key])];
  });
  return { ...served, handlers: Object.fromEntries(handlers) as ServedService['handlers'] };
}

function admitter(
  authority: Authority,
  { path, shape }: GrpcMethod<unknown, unknown, CallShape>,
  action: Action,
): Admit {
  return async (caller) => {
    const { peer, certificate, strict = false, isGrpc = false } = caller;
    const credentials = { authorization: caller.metadata('authorization'), certificate, peer };
    const admission = await authority.admit({
      credentials,
      action,
      route: path,
      stream: shape !== 'unary',
      strict,
      isGrpc,
      traceparent: caller.metadata('traceparent'),
    });
    caller.access = admission.access;
    return admission;
  };
}

function wrap(shape: CallShape, admit: Admit, handler: unknown): unknown {
  if (shape === 'unary')
    return takingUndecoded(unary(admit, handler as (request: unknown, caller: Caller) => Promise<unknown>));
  const serve = handler as (...given: unknown[]) => void;
  if (shape === 'bidi') return (stream: Stream) => open(admit, stream, () => serve(stream));
  return takingUndecoded((request: unknown, stream: Stream) =>
    open(admit, stream, async (received) => {
      const message = await decoded(request, received);
      if (!stream.closed) serve(message, stream);
    }),
  );
}

/** The request, or a promise of it. */
function decoded(request: unknown, received: Admission['received']): unknown {
  if (!(request instanceof UndecodedRequest)) return request;
  received(request.sizeBytes);
  return request.sizeBytes > SMALL_REQUEST_BYTES ? inSlice(request.decode) : request.decode();
}

function unary(admit: Admit, handler: (request: unknown, caller: Caller) => Promise<unknown>) {
  return async (request: unknown, caller: Caller): Promise<unknown> => {
    const { received, finish } = await admit(caller);
    try {
      const message = await decoded(request, received);
      const reply = await handler(message, caller);
      await finish({ error: null, reply, dryRun: (message as { dry_run?: boolean }).dry_run === true });
      return reply;
    } catch (error) {
      await finish({ error: asTepuiError(error) });
      throw error;
    }
  };
}

function open(admit: Admit, stream: Stream, serve: (received: Admission['received']) => unknown): void {
  admit(stream.caller)
    .then(({ access, received, finish }) => {
      stream.meter = received;
      const cancel = access.onEnd((why) => stream.fail(why));
      stream.afterClose((error) => {
        cancel();
        void finish({ error });
      });
      return stream.closed ? undefined : serve(received);
    })
    .catch((error: unknown) => stream.fail(asTepuiError(error)));
}
