import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import https from 'node:https';
import net from 'node:net';
import path from 'node:path';
import type { TLSSocket } from 'node:tls';
import { repeat, type Clock, type Timers } from '../../../../base/primitives/index.js';
import type { CopyRenewal, ShutdownNotice } from '../../../../workloads/leases/index.js';
import { parseAddress } from '../../../../protocol/net/index.js';
import { DEFAULT_COPIES_PORT } from '../../../../protocol/wire/index.js';
import { readJson, writeHint } from '../store/state.js';
import { peerFingerprint } from './fingerprint.js';
import type { CopyIdentity } from './identity.js';
import {
  HEARTBEAT_MS,
  LAG_HEADER,
  OFFER_HEADER,
  SILENCE_MS,
  STATUS,
  TransferError,
  parseOffer,
  parsePath,
} from './protocol.js';
import type { CopyReceiver } from './receiver.js';

const MOST_CONNECTIONS = 1024;

export interface CopyListenerOptions {
  /** The address to listen on, as `host:port`. Undefined means the default port on every address. */
  readonly listen: string | undefined;
  readonly directory: string;
  readonly identity: CopyIdentity;
  /** Returns the receiver of the copy set `id`, or undefined unless `key` is the fingerprint of that set's primary. */
  readonly findReceiver: (id: string, key: string) => CopyReceiver | undefined;
  readonly renewLease: (id: string, key: string, request: CopyRenewal) => 'granted' | 'refused';
  readonly onShutdown: (id: string, epoch: number, notice: ShutdownNotice) => void;
  readonly clock: Clock;
  readonly timers: Timers;
}

/**
 * The HTTPS server at which an agent receives snapshots, lease renewals and shutdown notices from primaries. See
 * protocol.ts.
 */
export class CopyListener {
  /** The port to listen on. If any free port will do, it is 0 until `choosePort`. */
  port: number;
  private readonly host: string | undefined;
  private readonly isPortFixed: boolean;
  private readonly options: CopyListenerOptions;
  private server: https.Server | undefined;

  constructor(options: CopyListenerOptions) {
    const address = options.listen === undefined ? undefined : parseAddress(options.listen);
    this.options = options;
    this.host = address?.host;
    this.port = address?.port ?? DEFAULT_COPIES_PORT;
    this.isPortFixed = this.port !== 0;
  }

  async choosePort(): Promise<void> {
    this.port ||= Number(readJson(this.portFile) ?? 0);
    if (this.port === 0) await this.findFreePort();
  }

  async start(): Promise<void> {
    if (this.server !== undefined) return;
    const server = https.createServer(
      {
        ...(await this.options.identity.credentials(this.options.clock.wallMs())),
        minVersion: 'TLSv1.3',
        requestCert: true,
        rejectUnauthorized: false,
        handshakeTimeout: SILENCE_MS,
        headersTimeout: SILENCE_MS,
        requestTimeout: 0,
        keepAliveTimeout: 4 * SILENCE_MS,
        maxHeaderSize: 64 << 10,
      },
      (request, response) => void this.serve(request, response),
    );
    server.maxConnections = MOST_CONNECTIONS;
    server.setTimeout(4 * SILENCE_MS).on('error', () => {});
    try {
      await once(server.listen(this.port, this.host), 'listening');
      this.server = server;
    } catch (cause) {
      const message = `it cannot listen on port ${this.port} (${(cause as NodeJS.ErrnoException).code}). Set \`listen.copies\` in its configuration`;
      if (!this.isPortFixed) await this.findFreePort();
      throw new Error(message, { cause });
    }
  }

  stop(): void {
    this.server?.close().closeAllConnections();
    this.server = undefined;
  }

  private get portFile(): string {
    return path.join(this.options.directory, 'port');
  }

  private async findFreePort(): Promise<void> {
    const probe = net.createServer((socket) => socket.destroy()).listen(0, this.host);
    await once(probe, 'listening');
    this.port = (probe.address() as net.AddressInfo).port;
    probe.close();
    await writeHint(this.portFile, this.port);
  }

  private async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { id, epoch, notice } = parsePath(request.url ?? '');
    const key = peerFingerprint(request.socket as TLSSocket);
    if (request.method === 'POST' && key !== null && notice === undefined) {
      const lag = String(request.headers[LAG_HEADER]);
      const renewal = { epoch, lagMs: /^\d{1,15}$/.test(lag) ? Number(lag) : undefined };
      if (this.options.renewLease(id, key, renewal) === 'granted') return void response.end();
      return void response.writeHead(STATUS.refused, { connection: 'close' }).end();
    }
    const receiver = key === null ? undefined : this.options.findReceiver(id, key);
    if (receiver === undefined)
      return void response
        .writeHead(STATUS.refused, { connection: 'close' })
        .end("the copy's agent does not know this agent as the primary");
    const heartbeat = repeat(this.options.timers, HEARTBEAT_MS, () => response.writeProcessing());
    try {
      if (notice !== undefined) {
        this.options.onShutdown(id, epoch, notice);
        return void response.end();
      }
      if (request.method !== 'PUT') return void response.end(JSON.stringify(await receiver.inventory(epoch)));
      await receiver.accept(epoch, parseOffer(String(request.headers[OFFER_HEADER])), request);
      response.end();
    } catch (error) {
      // Drain the request: closing with unread data would reset the connection before the primary has the reason.
      request.unpipe().resume();
      response
        .writeHead(error instanceof TransferError ? error.status : STATUS.failed)
        .end((error as Error).message);
    } finally {
      heartbeat.cancel();
    }
  }
}
