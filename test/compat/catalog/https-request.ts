import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { text } from 'node:stream/consumers';

interface JsonRequest {
  readonly method?: string;
  readonly path: string;
  readonly authorization: string;
  readonly body?: object | undefined;
  readonly signal?: AbortSignal;
}

/** Asks a package's server as the manual says: it trusts only `ca`, and expects the name in that certificate. */
export async function requestOverTls(
  address: string,
  ca: string,
  { authorization, body, ...rest }: JsonRequest,
): Promise<{ status: number; text: string }> {
  const headers = { 'content-type': 'application/json', authorization };
  const sent = request(`https://${address}`, { ...rest, headers, ca, servername: 'tepui.internal' });
  const [response] = (await once(sent.end(body && JSON.stringify(body)), 'response')) as [IncomingMessage];
  return { status: response.statusCode!, text: await text(response) };
}
