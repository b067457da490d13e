import type { ErrorCode, TepuiError } from '../../base/primitives/index.js';
import { mesosOperatorService, type master } from '../../protocol/wire/index.js';
import type { Endpoints } from '../connection/endpoints.js';
import { StreamLink } from '../connection/link.js';
import type { SystemPorts } from '../../base/tools/system/index.js';

/** The callbacks of `Operator.subscribe`. */
export interface SubscriptionHandlers {
  /**
   * Called for each event. Every connection begins with a SUBSCRIBED event. If that event has `get_state`, replace all
   * earlier state with it. Otherwise the stream resumes where it broke, and may repeat the events of the last commit.
   */
  event(event: master.Event): void;
  /** Called when the connection is lost. The SDK reconnects by itself. */
  interrupted?(reason: TepuiError): void;
  /**
   * Called when the subscription has ended for good, with UNSUPPORTED, UNAUTHENTICATED, PERMISSION_DENIED or TOO_LARGE.
   * Remove the cause, and subscribe again.
   */
  ended(error: TepuiError): void;
}

/** How long the stream may be silent before the client reconnects. Masters send a heartbeat every 5 s. */
const SILENCE_MS = 15_000;
const FINAL: ReadonlySet<ErrorCode> = new Set([
  'UNSUPPORTED',
  'UNAUTHENTICATED',
  'PERMISSION_DENIED',
  'TOO_LARGE',
]);

/**
 * Returns a link that follows the event stream of Mesos's operator API, and resumes it after every break. The caller
 * must start the link.
 */
export function operatorSubscription(
  endpoints: Endpoints,
  world: SystemPorts,
  handlers: SubscriptionHandlers,
): StreamLink<'generated'> {
  const method = mesosOperatorService.methods.subscribe;
  let afterIndex = 0;
  const link: StreamLink<'generated'> = new StreamLink('generated', endpoints, world, {
    opened: (stream) => void stream.write({ method, request: { after_index: afterIndex } }),
    message: (reply) => {
      const event = reply as master.Event;
      link.markServing();
      afterIndex = Number(event.resume_index ?? afterIndex);
      handlers.event(event);
    },
    drained: () => {},
    lost: (error) => {
      if (!FINAL.has(error.code)) return handlers.interrupted?.(error);
      link.stop();
      handlers.ended(error);
    },
    silenceMs: () => SILENCE_MS,
  });
  return link;
}
