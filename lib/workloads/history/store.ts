import type { Agent, IncomingMessage } from 'node:http';
import { promisify } from 'node:util';
import { TepuiError } from '../../base/primitives/index.js';
import { STREAM_FIELDS } from './lines.js';

export type StoreKind = 'logs' | 'metrics';

export interface StoreAddress {
  /** Identifies the store. A replacement gets a new id. */
  readonly id: string;
  readonly kind: StoreKind;
  /** The name of the store's host, as messages show it. */
  readonly host: string;
  readonly url: string;
  readonly ca?: string | undefined;
  /** Whether `ca` is the server's own certificate. Such a certificate names no host, so the host name is not checked. */
  readonly isPinned?: boolean;
  /** When the store's package was installed. Absent for an external server. */
  readonly installedMs?: number;
  /** When the store began empty, if that was after the installation, as it is for a replacement. */
  readonly addedMs?: number | undefined;
  /** The `Authorization` headers for inserts and for reads. Agents do not get `readAuthorization`. */
  readonly insertAuthorization?: string | undefined;
  readonly readAuthorization?: string | undefined;
}

/** A store's state, as a master's last probe found it. */
export interface StoreState {
  /** Why the store did not answer the probe, if it did not. */
  readonly problem?: string;
  /** Identifies the store's process, and so differs after each restart. */
  readonly boot?: string;
  /** The monotonic time of the last probe that found this `boot`. */
  readonly seenMs?: number;
  readonly usedBytes?: number;
  /** The size of the store's volume. Absent for an external server. */
  readonly capacityBytes?: number;
  readonly isFull?: boolean;
  /** Set while a metrics store is filling up. It then gets full samples only at multiples of this time. */
  readonly sampleEveryMs?: number | undefined;
  /** The total rate at which each agent may send to the store. */
  readonly bytesPerSecond?: number;
  /** The bytes per second that each agent may send, by throttled owner (`service web`). Agents drop the excess. */
  readonly throttled?: Readonly<Record<string, number>>;
}

interface CallOptions {
  readonly signal?: AbortSignal | undefined;
  /** The time limit of the whole call, including the reading of the answer. */
  readonly timeoutMs?: number;
}

type Params = Readonly<Record<string, string>> | URLSearchParams;

const INSERTS = {
  logs: { path: `/insert/jsonline?_stream_fields=${STREAM_FIELDS.join()}`, type: 'application/stream+json' },
  metrics: { path: '/api/v1/import/prometheus', type: 'text/plain' },
} as const;
const TIMEOUT_MS = 15_000;
/** How long an idle connection is kept. The servers close one after a minute, and a request must not race with that. */
const IDLE_MS = 40_000;
const COMPRESS_FROM_BYTES = 16 << 10;
/** The limits of the cache of compressed bodies. The cache helps because all stores usually get the same text. */
const SHARED = { bodies: 8, ms: 500 } as const;
const compressed = new Map<string, Promise<Buffer>>();

/** A client of one VictoriaLogs or VictoriaMetrics server. A call that fails rejects with UNREACHABLE. */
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

  /** Inserts JSON lines, or samples in Prometheus's text format. The store answers before it has saved them. */
  async insert(text: string, options: CallOptions = {}): Promise<void> {
    if (this.state.isFull === true) throw this.failure('is full');
    const { path, type } = INSERTS[this.kind];
    const isLarge = text.length >= COMPRESS_FROM_BYTES;
    const body = isLarge ? await compressOnce(text) : text;
    const headers = { 'content-type': type, ...(isLarge && { 'content-encoding': 'gzip' }) };
    await this.collect(await this.post(path, this.address.insertAuthorization, headers, body, options));
  }

  /** Sends a query, and returns the whole answer. Rejects with TOO_LARGE if the answer exceeds `maxBytes`. */
  async read(
    path: string,
    params: Params,
    options: CallOptions & { maxBytes?: number } = {},
  ): Promise<Buffer> {
    return this.collect(await this.open(path, params, options), options.maxBytes);
  }

  /** Sends a query, and returns the answer as a stream. The caller must read the stream to its end or destroy it. */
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
