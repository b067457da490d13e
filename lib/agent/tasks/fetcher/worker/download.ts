import { createHash } from 'node:crypto';
import fs from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { Readable } from 'node:stream';
import { MEGABYTE } from '../../../../base/primitives/text/index.js';
import type { FetchSource } from '../item.js';
import type { FetcherLimits } from '../limits.js';
import { chunksOf } from './chunks.js';

const MAX_REDIRECTS = 10;
const REDIRECTS = new Set([301, 302, 303, 307, 308]);

export interface Content {
  /** The permissions for the copy. A local file's copy keeps the original's, so that a private file stays private. */
  readonly mode: number;
  readonly chunks: AsyncIterable<Buffer>;
}

interface Opened extends Content {
  /** The size that the source announces; 0 if unknown. */
  readonly bytes: number;
}

export async function download(source: FetchSource, limits: FetcherLimits): Promise<Content> {
  const { mode, bytes, chunks } = await open(source, limits);
  const check = (size: number): void => {
    if (size <= limits.maxDownloadMb * MEGABYTE) return;
    throw new Error(`it is larger than ${limits.maxDownloadMb} MB (fetcher.maxDownloadMb)`);
  };
  async function* counted(): AsyncGenerator<Buffer> {
    let total = 0;
    const hash = source.sha256 === undefined ? undefined : createHash('sha256');
    for await (const chunk of chunks) {
      check((total += chunk.length));
      hash?.update(chunk);
      yield chunk;
    }
    const actual = hash?.digest('hex');
    if (actual !== source.sha256) throw new Error(`its SHA-256 checksum is ${actual}, not ${source.sha256}`);
  }
  check(bytes);
  return { mode, chunks: counted() };
}

async function open(source: FetchSource, limits: FetcherLimits): Promise<Opened> {
  if (source.kind === 'file') return openFile(source.path);
  if (source.kind === 'http') return openUrl(source.url, limits.stallTimeoutMs);
  if (source.kind === 'upload' || source.kind === 'software' || source.kind === 'input')
    throw new Error('only the agent can read from the masters');
  const content = Buffer.from(source.base64, 'base64');
  return { mode: 0o644, bytes: content.length, chunks: Readable.from([content]) };
}

function openFile(file: string): Opened {
  // O_NONBLOCK: opening a named pipe would wait for a writer.
  const fd = fs.openSync(file, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK | fs.constants.O_NOCTTY);
  const stat = fs.fstatSync(fd);
  if (!stat.isFile()) throw new Error(stat.isDirectory() ? 'it is a directory' : 'it is not a regular file');
  return { mode: (stat.mode & 0o777) | 0o600, bytes: stat.size, chunks: chunksOf(fd) };
}

async function openUrl(first: string, stallTimeoutMs: number): Promise<Opened> {
  let url = new URL(first);
  for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
    const response = await get(url, stallTimeoutMs);
    const { statusCode = 0, headers } = response;
    if (statusCode === 200) {
      return { mode: 0o644, bytes: Number(headers['content-length'] ?? 0), chunks: bodyOf(response) };
    }
    response.destroy();
    if (!REDIRECTS.has(statusCode) || headers.location === undefined) {
      throw new Error(`the server answered ${statusCode} ${http.STATUS_CODES[statusCode] ?? ''}`.trimEnd());
    }
    url = redirected(url, headers.location);
  }
  throw new Error(`the server redirected more than ${MAX_REDIRECTS} times`);
}

function redirected(from: URL, location: string): URL {
  if (!URL.canParse(location, from.href)) throw new Error('the server redirected to an invalid URL');
  const to = new URL(location, from);
  if (to.protocol === 'https:' || to.protocol === from.protocol) return to;
  throw new Error(`the server redirected from ${from.protocol} to ${to.protocol}, which is not followed`);
}

/** Sends a GET. It avoids `fetch`, which would undo the `Content-Encoding: gzip` that servers put on `.gz` files. */
function get(url: URL, stallTimeoutMs: number): Promise<http.IncomingMessage> {
  return new Promise((resolve, reject) => {
    const options = {
      agent: false,
      timeout: stallTimeoutMs,
      headers: { accept: '*/*', 'user-agent': 'tepui' },
    };
    const request = (url.protocol === 'https:' ? https : http).get(url, options);
    let response: http.IncomingMessage | undefined;
    request.on('response', (received) => resolve((response = received)));
    request.on('error', reject);
    request.on('timeout', () => {
      const stalled = new Error(`the server sent nothing for ${stallTimeoutMs} ms (fetcher.stallTimeoutMs)`);
      (response ?? request).destroy(stalled);
    });
  });
}

async function* bodyOf(response: http.IncomingMessage): AsyncGenerator<Buffer> {
  try {
    yield* response as AsyncIterable<Buffer>;
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'ECONNRESET') throw cause;
    throw new Error('the server closed the connection before the end of the file', { cause });
  }
}
