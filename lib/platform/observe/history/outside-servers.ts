import { X509Certificate } from 'node:crypto';
import { z } from 'zod';
import { PLAIN_ISSUES } from '../../../base/documents/index.js';
import { TepuiError, utf8Decode, orElse } from '../../../base/primitives/index.js';
import { HISTORY_SERVERS_SECRET } from '../../../protocol/auth/index.js';
import type { StoreAddress } from '../../../workloads/history/index.js';

const header = z
  .string()
  .regex(/^\w+ [ -~]+$/, 'write a header value such as "Bearer TOKEN"')
  .optional();
const server = z.strictObject({
  url: z.string().refine(isPlainUrl, 'write an http or https URL without a password or a query'),
  ca: z.string().refine(isCertificate, 'give a certificate in PEM').optional(),
  insertAuthorization: header,
  readAuthorization: header,
});
const servers = z
  .array(server)
  .max(3)
  .refine(
    (list) => new Set(list.map(({ url }) => baseUrl(url))).size === list.length,
    'name each server once',
  )
  .default([]);
const schema = z
  .strictObject({ logs: servers, metrics: servers })
  .refine(({ logs, metrics }) => logs.length + metrics.length > 0, 'name a server, or delete the secret');

/** Parses the secret in which an admin names external log and metrics servers. Throws INVALID_ARGUMENT, and quotes no value. */
export function parseOutsideServers(value: Uint8Array): StoreAddress[] {
  const { data, error } = schema.safeParse(parseJson(value), PLAIN_ISSUES);
  if (error !== undefined) {
    const { path, message } = error.issues[0]!;
    throw refusal(path.length === 0 ? message : `${path.join('.')}: ${message}`);
  }
  return (['logs', 'metrics'] as const).flatMap((kind) =>
    data[kind].map((one) => {
      const url = baseUrl(one.url);
      return { ...one, id: `${kind} ${url}`, kind, url, host: new URL(url).host };
    }),
  );
}

function parseJson(value: Uint8Array): unknown {
  try {
    return JSON.parse(utf8Decode(value));
  } catch {
    throw refusal('write JSON such as {"logs": [{"url": "https://logs.example.com"}]}');
  }
}

function refusal(why: string): TepuiError {
  return new TepuiError('INVALID_ARGUMENT', `secret ${HISTORY_SERVERS_SECRET}: ${why}`);
}

function baseUrl(url: string): string {
  return url.endsWith('/') ? url.slice(0, -1) : url;
}

function isPlainUrl(text: string): boolean {
  return /^https?:\/\/[^\s@?#]+$/.test(text) && URL.canParse(text);
}

function isCertificate(text: string): boolean {
  return orElse(false, () => Boolean(new X509Certificate(text)));
}
