import fs from 'node:fs';
import path from 'node:path';
import { pipeline } from 'node:stream/promises';
import { requestQuery } from '../../../protocol/net/index.js';
import { RELAY_CHUNK_BYTES, fileModeText, toMilliseconds } from '../../../protocol/wire/index.js';
import type { CallContext } from '../calls/context.js';
import { listFiles, openRegular, readFile } from '../../tasks/logs/files.js';
import { COMMON_HEADERS, HttpRefusal, type AgentExchange } from './exchange.js';

// Mesos's /files endpoints.

export async function browseJson({ locator }: CallContext, query: URLSearchParams): Promise<object[]> {
  const given = pathOf(query);
  return (await listFiles(locator.resolve(given, null), given)).map((info) => ({
    ...info,
    size: Number(info.size),
    mtime: Math.floor(toMilliseconds(info.mtime!) / 1000),
    mode: fileModeText(info.mode!),
  }));
}

/** Serves `/files/read`. An offset of -1, which is the default, asks for the size of the file. */
export function readJson({ locator }: CallContext, query: URLSearchParams): object {
  const [offset, length] = [numberOf(query, 'offset'), numberOf(query, 'length')];
  const maxBytes = offset < 0 ? 0 : length < 0 ? RELAY_CHUNK_BYTES : Math.min(length, RELAY_CHUNK_BYTES);
  const { size, data } = readFile(locator.resolve(pathOf(query), null), Math.max(0, offset), maxBytes);
  // One character for each byte, since clients add the length of `data` to their offset.
  return { data: data.toString('latin1'), offset: offset < 0 ? size : Math.min(offset, size) };
}

/**
 * Sends a file as an `application/octet-stream` attachment, so that a page that a task wrote cannot run with the
 * agent's origin.
 */
export async function serveDownload(
  { request, response }: AgentExchange,
  { calls }: { readonly calls: CallContext },
): Promise<void> {
  const given = pathOf(requestQuery(request));
  const { fd, stats } = openRegular(calls.locator.resolve(given, null));
  const name = path.basename(given).replaceAll(/[^\w.-]/g, '_');
  response.writeHead(200, {
    ...COMMON_HEADERS,
    'Content-Type': 'application/octet-stream',
    'Content-Disposition': `attachment; filename=${name}`,
  });
  await pipeline(fs.createReadStream('', { fd, start: 0, end: Math.max(0, stats.size - 1) }), response);
}

function pathOf(query: URLSearchParams): string {
  const given = query.get('path') ?? '';
  if (given === '') throw new HttpRefusal(400, "Expecting 'path=value' in the query");
  return given;
}

function numberOf(query: URLSearchParams, name: string): number {
  const text = query.get(name) ?? '-1';
  if (!/^(?:-1|\d{1,15})$/.test(text)) throw new HttpRefusal(400, `'${name}' must be a whole number, or -1`);
  return Number(text);
}
