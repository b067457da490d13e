import {
  EncodedMessage,
  checkReplyFits,
  holdReply,
  SMALL_REPLY_BYTES,
  type Caller,
} from '../../protocol/net/index.js';
import { mapInSlices } from '../../base/offload/index.js';
import {
  CLIENT_REPLY_LIMIT_BYTES,
  checkSize,
  takingSameAs,
  type GrpcMethod,
  type CallShape,
} from '../../protocol/wire/index.js';
import type { ServedService } from './services.js';

type AnyMethod = GrpcMethod<unknown, unknown, CallShape>;

/**
 * Encodes a reply, with the items of its lists in slices. In protobuf, the encodings of a message's parts
 * simply follow each other.
 */
export async function encodeInSlices({ path, response }: AnyMethod, reply: unknown): Promise<EncodedMessage> {
  if (reply instanceof EncodedMessage) return reply;
  const fields = Object.entries(reply as object);
  const parts = [response.encode(Object.fromEntries(fields.filter(([, value]) => !Array.isArray(value))))];
  let sizeBytes = 0;
  for (const [name, items] of fields) {
    if (!Array.isArray(items)) continue;
    await mapInSlices(items, (item) => {
      const part = response.encode({ [name]: [item] });
      checkSize(`the start of the reply to ${path}`, (sizeBytes += part.length), CLIENT_REPLY_LIMIT_BYTES);
      parts.push(part);
    });
  }
  return new EncodedMessage(parts);
}

/** The service with handlers that encode their replies in slices, and count them until they are sent. */
export function withSlicedReplies(served: ServedService): ServedService {
  const handlers = Object.entries(served.service.methods).map(([key, method]) => {
    const handler = served.handlers[key] as (request: unknown, caller: Caller) => Promise<unknown>;
    if (method.shape !== 'unary') return [key, handler];
    const encoding = async (request: unknown, caller: Caller): Promise<EncodedMessage> => {
      const encoded = await encodeInSlices(method, await handler(request, caller));
      const sizeBytes = encoded.parts.reduce((sum, part) => sum + part.length, 0);
      if (method.readOnly === true) checkReplyFits(caller, sizeBytes);
      if (sizeBytes > SMALL_REPLY_BYTES) holdReply(caller, sizeBytes);
      return encoded;
    };
    return [key, takingSameAs(handler, encoding)];
  });
  return { ...served, handlers: Object.fromEntries(handlers) as ServedService['handlers'] };
}
