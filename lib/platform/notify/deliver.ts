import { once } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import { connect, isIP } from 'node:net';
import { unescape } from 'node:querystring';
import { isLoopbackAddress } from '../../protocol/net/index.js';
import type { api } from '../../protocol/wire/index.js';
import type { NotificationMessage } from './message.js';
import type { NotificationReceiver } from './records.js';
import { slackText } from './text.js';

const DELIVERY_MS = 10_000;
const NTFY_PRIORITIES = { critical: 'high', warning: 'default', resolved: 'low', test: 'default' } as const;
const CAUSES: readonly (readonly [code: RegExp, cause: string])[] = [
  [/^ECONNREFUSED$/, 'the connection was refused'],
  [/^(?:ENOTFOUND|EAI_|EDNS)/, 'the name of the host was not found'],
  [/CERT|SIGNATURE/, "the server's certificate is not trusted; --receiver-ca names a private CA"],
  [/^(?:ETLS|ESOCKET|EPROTO)$|SSL/, "TLS failed; check the scheme, the port and the server's certificate"],
  [/^E(?:NO)?AUTH$/, 'the server refused the user or the password'],
  [/^EENVELOPE$/, 'the server refused the sender or the recipients'],
  [/^EMESSAGE$/, 'the server refused the message'],
];

/**
 * Sends a message, or a heartbeat if `message` is null. Resolves with null, or with a failure that quotes no part of
 * the address.
 */
export async function deliver(
  kind: NotificationReceiver['kind'],
  address: api.ReceiverAddress,
  message: NotificationMessage | null,
  signal: AbortSignal = AbortSignal.timeout(DELIVERY_MS),
): Promise<string | null> {
  try {
    const url = new URL(address.url);
    if (address.password !== '') url.password = encodeURIComponent(address.password);
    if (kind === 'heartbeat' || message === null) return await request(url, address.ca, null, signal);
    if (kind === 'smtp') return await sendMail(url, address, message, signal);
    if (kind === 'ntfy') {
      url.searchParams.set('title', message.title);
      if (!url.searchParams.has('priority'))
        url.searchParams.set('priority', NTFY_PRIORITIES[message.status]);
      return await request(url, address.ca, { type: 'text/plain', text: message.text }, signal);
    }
    const json =
      kind === 'slack'
        ? { text: slackText(`${message.title}\n\n${message.text}`), unfurl_links: false, unfurl_media: false }
        : message;
    return await request(url, address.ca, { type: 'application/json', text: JSON.stringify(json) }, signal);
  } catch (error) {
    return signal.aborted ? 'the server did not answer in time' : describeFailure(error as Error);
  }
}

function describeFailure(error: NodeJS.ErrnoException & { readonly responseCode?: number }): string {
  const code = error.code ?? error.name;
  const cause = CAUSES.find(([pattern]) => pattern.test(code))?.[1] ?? 'the connection failed';
  return `${cause} (${error.responseCode ?? code})`;
}

/**
 * Sends an HTTP request, and resolves with null or the failure. It follows no redirect, and does not read the reply's
 * body.
 */
function request(
  url: URL,
  ca: string,
  body: { readonly type: string; readonly text: string } | null,
  signal: AbortSignal,
): Promise<string | null> {
  const options: https.RequestOptions = {
    method: body === null ? 'GET' : 'POST',
    headers: { 'user-agent': 'tepui', ...(body && { 'content-type': `${body.type}; charset=utf-8` }) },
    agent: false,
    signal,
    ...(ca !== '' && { ca }),
  };
  return new Promise((resolve, reject) => {
    (url.protocol === 'https:' ? https : http)
      .request(url, options, (response) => {
        const status = response.statusCode!;
        resolve(status >= 200 && status < 300 ? null : `the server answered with HTTP status ${status}`);
        response.destroy();
      })
      .on('error', reject)
      .on('close', () => resolve('the server closed the connection'))
      .end(body?.text);
  });
}

async function sendMail(
  url: URL,
  { ca, from, to }: api.ReceiverAddress,
  { title, text, status }: NotificationMessage,
  signal: AbortSignal,
): Promise<string | null> {
  const { createTransport } = await import('nodemailer');
  const host = url.hostname.replaceAll(/[[\]]/g, '');
  const secure = url.protocol === 'smtps:';
  // A relay on the master's own host is used without TLS, since it usually has a self-signed certificate.
  const isLocal = ca === '' && (host === 'localhost' || (isIP(host) !== 0 && isLoopbackAddress(host)));
  // nodemailer has no deadline for a whole delivery, so it gets a connection that ends with the signal.
  const socket = connect({ host, port: Number(url.port || (secure ? 465 : 587)), signal });
  const broken = new Promise<never>((_resolve, reject) => socket.on('error', reject));
  await Promise.race([once(socket, 'connect'), broken]);
  const transport = createTransport({
    host,
    connection: socket,
    secure,
    ignoreTLS: isLocal,
    requireTLS: !isLocal && (url.password !== '' || ca !== ''),
    ...(url.username !== '' && { auth: { user: unescape(url.username), pass: unescape(url.password) } }),
    ...(ca !== '' && { tls: { ca } }),
  });
  try {
    const { rejected } = await Promise.race([
      transport.sendMail({
        from,
        to: [...to],
        subject: title,
        text,
        headers: { 'Auto-Submitted': 'auto-generated' },
      }),
      broken,
      once(signal, 'abort').then(() => Promise.reject(signal.reason as Error)),
    ]);
    // If some recipients are refused, only a test message fails. Each retry of a real message would reach the others again.
    return status === 'test' && rejected.length > 0
      ? `the server refused ${rejected.length} of the recipients`
      : null;
  } finally {
    socket.destroy();
  }
}
