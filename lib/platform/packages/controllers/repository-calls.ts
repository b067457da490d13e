// Relays a caller's requests to the cluster's registry, so that the caller never gets the registry's password.
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import { TepuiError } from '../../../base/primitives/index.js';
import { REPOSITORY_PART_BYTES, type api } from '../../../protocol/wire/index.js';

export type RepositoryCall = Pick<api.CallRepositoryRequest, 'repository' | 'method' | 'path'> &
  Partial<Pick<api.CallRepositoryRequest, 'media_type' | 'body'>>;

const DIGEST = 'sha256(?::|%3A)[\\da-f]{64}';
const UPLOAD = 'blobs/uploads/[\\da-f-]{36}\\?_state=[\\w%=-]{1,2000}';
/** Matches the requests that are relayed. It omits cross-repository mounts, so each stays within its repository. */
const ALLOWED = new RegExp(
  `^(?:${[
    'GET tags/list',
    `(?:GET|PUT) manifests/(?:\\w[\\w.-]{0,127}|${DIGEST})`,
    `(?:GET|HEAD) blobs/${DIGEST}`,
    'POST blobs/uploads/',
    `PATCH ${UPLOAD}`,
    `PUT ${UPLOAD}&digest=${DIGEST}`,
  ].join('|')})$`,
);
const MEDIA_TYPES = /^[\w./+, -]{0,1000}$/;
const MOST_REPLY_BYTES = 2 ** 21;
const TIMEOUT_MS = 60_000;
/** Reuses connections to registries, since a TLS handshake for each of a layer's requests costs more than the data. */
const CONNECTIONS = new Agent({ keepAlive: true, timeout: 5000 });

export function checkCall({ method, path, media_type, body }: api.CallRepositoryRequest): void {
  if (!/^[A-Z]+$/.test(method) || !ALLOWED.test(`${method} ${path}`) || !MEDIA_TYPES.test(media_type))
    throw new TepuiError(
      'INVALID_ARGUMENT',
      "the masters relay only requests that list a repository's tags, or read or write its manifests and blobs",
    );
  if (body.length > REPOSITORY_PART_BYTES)
    throw new TepuiError(
      'TOO_LARGE',
      `the body has ${body.length} bytes; the limit is ${REPOSITORY_PART_BYTES}`,
    );
}

export async function sendCall(
  { address, ca, username, password }: api.RegistryLogin,
  { repository, method, path, media_type: mediaType = '', body }: RepositoryCall,
): Promise<api.CallRepositoryReply> {
  // The registry also reads parameters from a form's body, so only a manifest gets the content type that the caller gave.
  const type = path.startsWith('manifests/') ? mediaType : 'application/octet-stream';
  try {
    const sent = request(`https://${address}/v2/${repository}/${path}`, {
      method,
      headers: { accept: mediaType, 'content-type': type },
      auth: `${username}:${password}`,
      agent: CONNECTIONS,
      signal: AbortSignal.timeout(TIMEOUT_MS),
      ...(ca !== '' && { ca }),
    });
    sent.on('error', () => {});
    const [response] = (await once(sent.end(body), 'response')) as [IncomingMessage];
    const chunks: Buffer[] = [];
    let size = 0;
    for await (const chunk of response as AsyncIterable<Buffer>) {
      size += chunk.length;
      if (size > MOST_REPLY_BYTES) throw new Error(`its answer has more than ${MOST_REPLY_BYTES} bytes`);
      chunks.push(chunk);
    }
    const { statusCode: status = 0, headers } = response;
    return { status, location: headers.location ?? '', body: Buffer.concat(chunks) };
  } catch (cause) {
    throw new TepuiError(
      'BUILD_FAILED',
      `the master cannot use the registry ${address}: ${(cause as Error).message}; see \`tepui catalog status\``,
      { cause },
    );
  }
}
