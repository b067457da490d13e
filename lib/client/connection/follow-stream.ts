import type { TepuiError } from '../../base/primitives/index.js';
import type { Given, ServerStreaming } from '../../protocol/wire/index.js';
import type { Endpoints } from './endpoints.js';
import { StreamLink } from './link.js';
import { isRepeatable } from './refusals.js';
import type { SystemPorts } from '../../base/tools/system/index.js';

/** The callbacks of `Operator.watch`. */
export interface FollowHandlers<Request, Reply> {
  /**
   * Returns the request that opens the stream. It is called for each connection, so the request can say where to
   * resume.
   */
  request(): Given<Request>;
  message(reply: Reply): void;
  /** Called when the connection is lost. The SDK reconnects by itself. */
  interrupted?(reason: TepuiError): void;
  /**
   * Called when a master has refused the stream with an error that a retry would not fix. The SDK does not reconnect.
   */
  ended(error: TepuiError): void;
}

/**
 * How long the stream may be silent before the client reconnects. Masters send a message on these streams at least
 * every 5 s.
 */
const SILENCE_MS = 15_000;

/** Returns a link that follows a server stream, and reopens it after every break. The caller must start the link. */
export function followStream<Request, Reply>(
  endpoints: Endpoints,
  world: SystemPorts,
  method: ServerStreaming<Request, Reply>,
  handlers: FollowHandlers<Request, Reply>,
): StreamLink<'generated'> {
  const link: StreamLink<'generated'> = new StreamLink('generated', endpoints, world, {
    opened: (stream) => void stream.write({ method, request: handlers.request() }),
    message: (reply) => {
      link.markServing();
      handlers.message(reply as Reply);
    },
    drained: () => {},
    lost: (error) => {
      if (isRepeatable(error)) return handlers.interrupted?.(error);
      link.stop();
      handlers.ended(error);
    },
    silenceMs: () => SILENCE_MS,
  });
  return link;
}
