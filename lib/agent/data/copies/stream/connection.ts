import { once } from 'node:events';
import http from 'node:http';
import tls from 'node:tls';
import type { Clock } from '../../../../base/primitives/index.js';
import type { api } from '../../../../protocol/wire/index.js';
import { peerFingerprint } from './fingerprint.js';
import type { CopyIdentity } from './identity.js';
import { SILENCE_MS, TransferError } from './protocol.js';

const MOST_REPLY_CHARACTERS = 64 << 10;

interface ConnectionParts {
  readonly identity: Pick<CopyIdentity, 'credentials'>;
  readonly clock: Clock;
}

/** A primary's connection to one copy, for one request at a time. It sends nothing before it has checked the copy's key. */
export class CopyConnection {
  private readonly peer: api.CopyPeer;
  private readonly parts: ConnectionParts;
  private readonly agent: http.Agent = new http.Agent({ keepAlive: true, maxSockets: 1 });
  private socket: tls.TLSSocket | undefined;
  private isClosed: boolean = false;

  constructor(peer: api.CopyPeer, parts: ConnectionParts) {
    this.peer = peer;
    this.parts = parts;
    Object.assign(this.agent, { createConnection: () => this.socket });
  }

  /** Sends a request, and resolves with the reply's body. `write` must end the request or destroy it. */
  async request(
    options: Pick<http.RequestOptions, 'method' | 'path' | 'headers'>,
    write: (request: http.ClientRequest) => void = (request) => request.end(),
  ): Promise<string> {
    try {
      if (this.socket?.writable !== true) await this.connect();
      const request = http.request({ ...options, agent: this.agent, timeout: SILENCE_MS });
      write(request.on('error', () => {}));
      const [response] = (await once(request, 'response')) as [http.IncomingMessage];
      let body = '';
      for await (const part of response.setEncoding('utf8'))
        if ((body += String(part)).length > MOST_REPLY_CHARACTERS)
          throw new Error("the copy's reply is too long");
      if (response.statusCode !== 200) throw new TransferError(response.statusCode!, body.slice(0, 500));
      return body;
    } catch (error) {
      this.socket?.destroy();
      const { code } = error as NodeJS.ErrnoException;
      if (code === undefined || !/^E[A-Z_]+$/.test(code)) throw error;
      throw new Error(
        `the connection to ${this.peer.address} failed (${code}). Check that its agent runs, and that its firewall accepts TCP port ${this.peer.port}`,
        { cause: error },
      );
    }
  }

  close(): void {
    this.isClosed = true;
    this.socket?.destroy(
      new Error("the connection was closed, because the masters changed the plan for the volume's copies"),
    );
  }

  private async connect(): Promise<void> {
    const { address: host, port, key } = this.peer;
    const credentials = await this.parts.identity.credentials(this.parts.clock.wallMs());
    if (this.isClosed)
      throw new Error(
        "the connection was closed, because the masters changed the plan for the volume's copies",
      );
    const socket = tls.connect({
      ...credentials,
      host,
      port,
      rejectUnauthorized: false,
      minVersion: 'TLSv1.3',
    });
    this.socket = socket
      .setNoDelay()
      .setTimeout(SILENCE_MS)
      .on('error', () => {});
    socket.prependListener('timeout', () =>
      socket.destroy(Object.assign(new Error('no answer'), { code: 'ETIMEDOUT' })),
    );
    await once(socket, 'secureConnect');
    if (peerFingerprint(socket) !== key)
      throw new Error(
        `port ${port} of ${host} does not belong to the copy's agent. Give each agent its own \`listen.copies\``,
      );
  }
}
