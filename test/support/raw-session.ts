import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { PASSWORD_BYTES } from '../../lib/base/primitives/index.js';
import { ZkFrameSplitter } from '../../lib/protocol/wire/zookeeper/frame-splitter.js';
import {
  NO_SESSION,
  readConnectResponse,
  writeConnectRequest,
  type ConnectResponse,
} from '../../lib/protocol/wire/zookeeper/handshake.js';
import { JuteReader } from '../../lib/protocol/wire/zookeeper/jute-reader.js';
import { JuteWriter } from '../../lib/protocol/wire/zookeeper/jute-writer.js';
import { OP, XID } from '../../lib/protocol/wire/zookeeper/opcodes.js';
import { readReplyHeader } from '../../lib/protocol/wire/zookeeper/replies.js';
import { writeRequest } from '../../lib/protocol/wire/zookeeper/request-writer.js';
import type { ZkRequest } from '../../lib/protocol/wire/zookeeper/requests.js';

const ANSWER_MS = 20_000;

export interface SessionKey {
  readonly id: string;
  readonly password: Uint8Array;
}

export const NEW_SESSION: SessionKey = { id: NO_SESSION, password: new Uint8Array(PASSWORD_BYTES) };

/** A received frame, and the request that it answers. `request` is null for a watch event. */
export interface Received {
  readonly frame: Buffer;
  readonly request: ZkRequest | null;
}

/** A low-level connection to a ZooKeeper server, without retries, on which a test sees each frame as it is. */
export class RawSession {
  private readonly socket: Socket;
  private readonly splitter = new ZkFrameSplitter(64 * 1024 * 1024);
  private readonly writer = new JuteWriter();
  private readonly frames: Buffer[] = [];
  private readonly unanswered: { readonly xid: number; readonly request: ZkRequest }[] = [];
  private wake: () => void = () => undefined;
  private xid = 0;
  private isClosed = false;
  greeting: ConnectResponse | null = null;
  /** The newest zxid of a reply, as a client remembers it. */
  lastZxid = 0;

  private constructor(socket: Socket) {
    this.socket = socket;
    socket.on('data', (chunk: Buffer) => {
      this.splitter.push(chunk, (frame) => this.frames.push(Buffer.from(frame)));
      this.wake();
    });
    const closed = (): void => {
      this.isClosed = true;
      this.wake();
    };
    socket.on('close', closed);
    socket.on('error', closed);
  }

  /** Resolves once the server has answered the handshake or closed the connection. */
  static async open(
    address: string,
    key: SessionKey,
    timeoutMs: number,
    lastZxidSeen: number = 0,
    readOnly: boolean = false,
  ): Promise<RawSession> {
    const [host, port] = address.split(':');
    const socket = connect({ host: host!, port: Number(port), noDelay: true });
    const session = new RawSession(socket);
    await Promise.race([once(socket, 'connect'), once(socket, 'close')]);
    writeConnectRequest(session.writer, {
      protocolVersion: 0,
      lastZxidSeen,
      timeoutMs,
      session: key.id,
      password: key.password,
      readOnly,
    });
    session.socket.write(session.writer.take());
    await session.until(() => session.frames.length > 0);
    const frame = session.frames.shift();
    if (frame !== undefined) session.greeting = readConnectResponse(frame);
    session.lastZxid = lastZxidSeen;
    return session;
  }

  get key(): SessionKey {
    if (this.greeting === null) throw new Error('the server did not answer the handshake');
    return { id: this.greeting.session, password: this.greeting.password };
  }

  get closed(): boolean {
    return this.isClosed;
  }

  /** Sends the requests in one write. */
  send(requests: readonly ZkRequest[]): void {
    for (const request of requests) {
      const xid = writeRequest(this.writer, ++this.xid, request);
      this.unanswered.push({ xid, request });
    }
    this.socket.write(this.writer.take());
  }

  sendBytes(bytes: Uint8Array): void {
    this.socket.write(bytes);
  }

  /** Waits until all requests are answered or the connection is closed, and returns the frames received. */
  async answers(): Promise<Received[]> {
    const received: Received[] = [];
    await this.until(() => {
      for (let frame = this.frames.shift(); frame !== undefined; frame = this.frames.shift()) {
        received.push({ frame, request: this.match(frame) });
      }
      return this.unanswered.length === 0;
    });
    return received;
  }

  /** Sends a sync, and returns the watch events before its answer. Those cover all changes that were complete. */
  async settle(): Promise<Received[]> {
    if (this.isClosed) return [];
    this.send([{ op: OP.sync, path: '/' }]);
    const all = await this.answers();
    return all.filter(({ request }) => request === null);
  }

  /** Waits for a watch event that `wanted` accepts, and returns all frames received until then. */
  async event(wanted: (frame: Buffer) => boolean): Promise<Received[]> {
    const received: Received[] = [];
    await this.until(() => {
      for (let frame = this.frames.shift(); frame !== undefined; frame = this.frames.shift()) {
        received.push({ frame, request: this.match(frame) });
      }
      return received.some(({ frame, request }) => request === null && wanted(frame));
    });
    return received;
  }

  destroy(): void {
    this.socket.destroy();
  }

  async end(): Promise<void> {
    await this.until(() => this.isClosed);
  }

  /** Returns whether the server closes the connection within `ms`. */
  async closesWithin(ms: number): Promise<boolean> {
    if (this.isClosed) return true;
    await Promise.race([once(this.socket, 'close'), new Promise((resolve) => setTimeout(resolve, ms))]);
    return this.isClosed;
  }

  private match(frame: Buffer): ZkRequest | null {
    const { xid, zxid } = readReplyHeader(new JuteReader(frame));
    if (xid === XID.notification) return null;
    if (zxid > 0 && zxid < this.lastZxid) throw new Error(`zxid ${zxid} after ${this.lastZxid}`);
    if (zxid > 0) this.lastZxid = zxid;
    const first = this.unanswered.shift();
    if (first === undefined) throw new Error(`an answer ${xid} to nothing`);
    if (first.xid !== xid)
      throw new Error(`an answer ${xid} where ${first.xid} is next, to ${JSON.stringify(first.request)}`);
    return first.request;
  }

  /** Resolves when `holds`, or when the connection is closed. */
  private until(holds: () => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      const late = setTimeout(() => {
        reject(new Error(`no answer within ${ANSWER_MS} ms; waiting for ${this.unanswered.length}`));
      }, ANSWER_MS);
      this.wake = () => {
        if (!holds() && !this.isClosed) return;
        clearTimeout(late);
        this.wake = () => undefined;
        resolve();
      };
      this.wake();
    });
  }
}
