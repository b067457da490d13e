// Puts authentication and the check of its action in front of every gRPC handler.
import { callOf } from '../../cluster/master/access/index.js';
import { FILE_PART_BYTES } from '../../protocol/files/index.js';
import type { Action } from '../../protocol/auth/index.js';
import type { Admission, Authority } from '../../cluster/master/index.js';
import {
  asTepuiError,
  checkReplyFits,
  holdReply,
  whenSent,
  type Caller,
  type ServerStream,
} from '../../protocol/net/index.js';
import { inSlice } from '../../base/offload/index.js';
import {
  UndecodedRequest,
  takingUndecoded,
  filesService,
  type GrpcMethod,
  type CallShape,
} from '../../protocol/wire/index.js';
import type { ServedService } from './services.js';

type Stream = ServerStream<unknown, unknown>;
type UnaryHandler = (request: unknown, caller: Caller) => Promise<unknown>;
type Admit = (caller: Caller) => Promise<Admission>;

/** Larger requests that arrive together are decoded in different turns of the event loop. */
const SMALL_REQUEST_BYTES = 16 << 10;

export function withAdmission(served: ServedService, authority: Authority): ServedService {
  const handlers = Object.entries(served.service.methods).map(([key, method]) => {
    const admit = admitter(authority, method, served.actions[key]!);
    const handler = served.handlers[key];
    const readsFile = method.path === filesService.methods.readFile.path;
    return [key, wrap(method.shape, admit, readsFile ? reservingPart(handler as UnaryHandler) : handler)];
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

/** Counts a part of a file before it is read, since many reads from the disk can be under way at once. */
function reservingPart(handler: UnaryHandler): UnaryHandler {
  return async (request, caller) => {
    checkReplyFits(caller, FILE_PART_BYTES);
    const release = holdReply(caller, FILE_PART_BYTES);
    return handler(request, caller).finally(release);
  };
}

function wrap(shape: CallShape, admit: Admit, handler: unknown): unknown {
  if (shape === 'unary') return takingUndecoded(unary(admit, handler as UnaryHandler));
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

function unary(admit: Admit, handler: UnaryHandler) {
  return async (request: unknown, caller: Caller): Promise<unknown> => {
    const { received, finish } = await admit(caller);
    try {
      const message = await decoded(request, received);
      const reply = await handler(message, caller);
      const dryRun = (message as { dry_run?: boolean }).dry_run === true;
      await finish({ error: null, reply, dryRun, whenSent: (callback) => whenSent(caller, callback) });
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
      // An agent's stream has a limit of its own, and carries the work of all teams.
      stream.countsReplies = callOf(access)?.action !== 'agent.register';
      const cancel = access.onEnd((why) => stream.fail(why));
      stream.afterClose((error) => {
        cancel();
        void finish({ error, whenSent: (callback) => whenSent(stream.caller, callback) });
      });
      return stream.closed ? undefined : serve(received);
    })
    .catch((error: unknown) => stream.fail(asTepuiError(error)));
}
