import { shareNameOf } from '../../../../protocol/auth/index.js';
import { converterThread } from '../../../../base/offload/index.js';
import type { HttpExchange } from '../exchange.js';
import { sendError } from '../json-answers.js';
import type { HttpSource } from '../route.js';
import { OPENAPI_DOCUMENT } from './document.js';

/** Made at the first request. It depends only on the release, and so tells nothing about the cluster. */
let document: Promise<Uint8Array[]> | undefined;

export async function serveOpenApi(exchange: HttpExchange, { replica }: HttpSource): Promise<void> {
  exchange.takeTime();
  try {
    const client = { principal: shareNameOf(exchange.access), sizeBytes: 0 };
    document ??= converterThread.map(client, OPENAPI_DOCUMENT, [replica.status().self.release]);
    exchange.sendParts({ 'content-type': 'application/json' }, await document);
  } catch (error) {
    document = undefined;
    sendError(exchange, error);
  }
}
