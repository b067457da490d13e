import type { Agent, IncomingMessage } from 'node:http';
import { promisify } from 'node:util';
import { TepuiError } from '../../base/primitives/index.js';
import { STREAM_FIELDS } from './lines.js';

export type StoreKind = 'logs' | 'metrics';

export interface StoreAddress {
  /** A store that was replaced has another. */
  readonly id: string;
  readonly kind: StoreKind;
  /** For messages. */
  readonly host: string;
  readonly url: string;
  readonly ca?: string | undefined;
  /** `ca` is the server's own certificate, which names no host. */
  readonly isPinned?: boolean;
  /** When the package was installed. Absent for an outside server. */
  readonly installedMs?: number;
  /** When it began empty, if that was after the installation, as for a replacement. */
  readonly addedMs?: number | undefined;
  /** Values of the header `Authorization`. Agents do not get the second. */
  readonly insertAuthorization?: string | undefined;
  readonly readAuthorization?: string | undefined;
}

/** As a master last found it. */
export interface StoreState {
  /** Why it did not answer. */
  readonly problem?: string;
  /** Differs after each restart. */
  readonly boot?: string;
  /** The monotonic time at which it still had that `boot`. */
  readonly seenMs?: number;
  readonly usedBytes?: number;
  /** Of its volume. Absent for an outside server. */
  readonly capacityBytes?: number;
  readonly isFull?: boolean;
  /** A store of metrics that is filling takes only the samples whose time is a multiple of this. */
  readonly sampleEveryMs?: number | undefined;
  /** What each agent may send in all. */
  readonly bytesPerSecond?: number;
  /** What each agent may send of these owners, by `ownerKey`. It drops the rest. */
  readonly throttled?: Readonly<Record<string, number>>;
}

interface CallOptions {
  readonly signal?: AbortSignal | undefined;
  /** For the whole call, with its answer. */
  readonly timeoutMs?: number;
}

type Params = Readonly<Record<string, string>> | URLSearchParams;

const INSERTS = {
  logs: { path: `/insert/jsonline?_stream_fields=${STREAM_FIELDS.join()}`, type: 'application/stream+json' },
  metrics: { path: '/api/v1/import/prometheus', type: 'text/plain' },
} as const;
const TIMEOUT_MS = 15_000;
/** Shorter than the servers' minute, so that no request meets a connection that is being closed. */
const IDLE_MS = 40_000;
const COMPRESS_FROM_BYTES = 16 << 10;
/** The stores usually get the same text within moments. */
const SHARED = { bodies: 8, ms: 500 } as const;
const compressed = new Map<string, Promise<Buffer>>();

/** A client of one VictoriaLogs or VictoriaMetrics server. Its calls reject with UNREACHABLE. */
export class HistoryStore {
  readonly address: StoreAddress;
  readonly id: string;
  readonly kind: StoreKind;
  readonly host: string;
  state: StoreState = {};
  private connections: Agent | undefined;

  constructor(address: StoreAddress) {
    this.address = address;
    this.id = address.id;
    this.kind = address.kind;
    this.host = address.host;
  }

  /** JSON lines, or samples in Prometheus's text format. The store answers before it has saved them. */
  async insert(text: string, options: CallOptions = {}): Promise<void> {
    if (this.state.isFull === true) throw this.failure('is full');
    const { path, type } = INSERTS[this.kind];
    const isLarge = text.length >= COMPRESS_FROM_BYTES;
    const body = isLarge ? await compressOnce(text) : text;
    const headers = { 'content-type': type, ...(isLarge && { 'content-encoding': 'gzip' }) };
    await this.collect(await this.post(path, this.address.insertAuthorization, headers, body, options));
  }

  /** The whole answer. Also rejects with TOO_LARGE. */
  async read(
    path: string,
    params: Params,
    options: CallOptions & { maxBytes?: number } = {},
  ): Promise<Buffer> {
    return this.collect(await this.open(path, params, options), options.maxBytes);
  }

  /** The answer as a stream, which the caller must read to its end or destroy. */
  open(path: string, params: Params, options: CallOptions = {}): Promise<IncomingMessage> {
    const headers = { 'content-type': 'application/x-www-form-urlencoded' };
    const body = new URLSearchParams(params).toString();
    return this.post(path, this.address.readAuthorization, headers, body, options);
  }

  close(): void {
    this.connections?.destroy();
  }

  private async post(
    path: string,
    authorization: string | undefined,
    headers: Record<string, string>,
    body: string | Buffer,
    { signal, timeoutMs = TIMEOUT_MS }: CallOptions,
  ): Promise<IncomingMessage> {
    const { url, ca, isPinned } = this.address;
    const http = url.startsWith('https:') ? await import('node:https') : await import('node:http');
    const trust = { ...(ca && { ca }), ...(isPinned && { checkServerIdentity: () => undefined }) };
    const agent = (this.connections ??= new http.Agent({ keepAlive: true, timeout: IDLE_MS, ...trust }));
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const all = { ...headers, ...(authorization && { authorization }) };
      const request = http.request(url + path, { method: 'POST', agent, headers: all, signal }, resolve);
      const timer = setTimeout(() => request.destroy(new Error(`${timeoutMs} ms have passed`)), timeoutMs);
      request.on('close', () => clearTimeout(timer));
      request.on('error', (error) => reject(this.failure(`does not answer: ${error.message}`)));
      request.end(body);
    });
    if (response.statusCode! < 300) return response;
    const text = await this.collect(response, 64 << 10).catch(() => '');
    throw this.failure(
      `answered with status ${response.statusCode}: ${text.toString().trim().slice(0, 300)}`,
    );
  }

  private async collect(response: IncomingMessage, maxBytes: number = 16 << 20): Promise<Buffer> {
    const chunks: Buffer[] = [];
    let bytes = 0;
    try {
      for await (const chunk of response as AsyncIterable<Buffer>) {
        if ((bytes += chunk.length) > maxBytes) break;
        chunks.push(chunk);
      }
    } catch {
      throw this.failure('did not finish its answer');
    }
    if (bytes <= maxBytes) return Buffer.concat(chunks);
    throw new TepuiError('TOO_LARGE', `the answer has more than ${maxBytes} bytes; ask for a shorter time`);
  }

  private failure(what: string): TepuiError {
    return new TepuiError('UNREACHABLE', `the ${this.kind} store on ${this.host} ${what}`);
  }
}

function compressOnce(text: string): Promise<Buffer> {
  const known = compressed.get(text);
  if (known !== undefined) return known;
  const body = compress(text);
  if (compressed.size < SHARED.bodies) {
    compressed.set(text, body);
    setTimeout(() => compressed.delete(text), SHARED.ms).unref();
  }
  return body;
}

async function compress(text: string): Promise<Buffer> {
  const { gzip } = await import('node:zlib');
  return promisify(gzip)(text, { level: 1, chunkSize: 128 << 10 });
}
