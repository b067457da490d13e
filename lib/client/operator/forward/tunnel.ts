import type { Socket } from 'node:net';
import { TepuiError } from '../../../base/primitives/index.js';
import { TunnelEnd } from '../../../protocol/net/index.js';
import { requireReplyField, type AskAgent } from '../task-files.js';
import type { api } from '../../../protocol/wire/index.js';

/**
 * The client's end of a tunnel, which carries TCP connections through the masters to one port of one task. The tunnel
 * survives the loss of a master.
 */
export class ClientTunnel {
  private readonly askAgent: AskAgent;
  private readonly id: string;
  private readonly onLost: (error: Error) => void;
  private readonly end: TunnelEnd = new TunnelEnd();
  /** The callbacks of the connections that the agent has not yet accepted or refused, by connection number. */
  private readonly connecting: Map<number, (error: Error | null) => void> = new Map();
  private lastConnection = 0;
  private isWriting = false;
  private state: 'open' | 'retired' | 'closed' = 'open';

  /** `onLost` is called if the tunnel breaks while it has connections. */
  constructor(ask: AskAgent, id: string, onLost: (error: Error) => void) {
    this.askAgent = ask;
    this.id = id;
    this.onLost = onLost;
  }

  get isOpen(): boolean {
    return this.state === 'open';
  }

  async open(port: string): Promise<void> {
    await this.ask({ open: port });
    for (const loop of [this.read(), this.write()]) loop.catch((error: unknown) => this.lose(error as Error));
  }

  get isClosed(): boolean {
    return this.state === 'closed';
  }

  /**
   * Connects a local socket to the task's port. Nothing is read from the socket until the task has accepted the
   * connection, so after a rejection the caller can try the socket on another tunnel.
   */
  connect(socket: Socket): Promise<void> {
    if (!this.isOpen) return Promise.reject(closed());
    const id = ++this.lastConnection;
    this.end.send(id, 'CONNECT');
    return new Promise((resolve, reject) =>
      this.connecting.set(id, (error) => {
        this.connecting.delete(id);
        if (error !== null) reject(error);
        else {
          if (socket.destroyed) this.end.reset(id, 'the client is gone');
          else this.end.attach(id, socket);
          resolve();
        }
      }),
    );
  }

  /** Stops accepting connections, and closes the tunnel once its last connection has ended. */
  retire(): void {
    if (this.state === 'open') this.state = 'retired';
  }

  /**
   * Closes the tunnel and its connections. Never rejects, because an agent that misses the request closes its end after
   * 30 s.
   */
  async close(): Promise<void> {
    if (this.state === 'closed') return;
    this.stop(closed());
    await this.ask({ close: true }).catch(() => {});
  }

  private async read(): Promise<void> {
    for (let sequence = 1; this.state !== 'closed'; sequence++) {
      for (const frame of requireReplyField((await this.ask({ read: sequence })).tunnel).frames)
        this.receive(frame);
      const isIdle = this.end.size + this.end.backlog + this.connecting.size === 0 && !this.isWriting;
      if (this.state === 'retired' && isIdle) await this.close();
    }
  }

  private async write(): Promise<void> {
    for (let sequence = 1; this.state !== 'closed';) {
      await this.end.pending();
      const frames = this.end.take();
      this.isWriting = true;
      if (frames.length > 0) await this.ask({ write: { sequence: sequence++, frames } });
      this.isWriting = false;
    }
  }

  private receive(frame: api.TunnelBatchFrame): void {
    const settle = this.connecting.get(frame.connection);
    if (settle === undefined) return this.end.receive(frame);
    settle(
      frame.type === 'CONNECTED' ? null : new TepuiError('PORT_CLOSED', Buffer.from(frame.data).toString()),
    );
  }

  private lose(error: Error): void {
    if (this.state === 'closed') return;
    if (this.end.size > 0) this.onLost(error);
    this.stop(error);
  }

  private stop(error: Error): void {
    this.state = 'closed';
    this.end.close();
    for (const settle of this.connecting.values()) settle(error);
  }

  private ask(step: Omit<api.TunnelCall, 'id'>): Promise<api.AgentReply> {
    return this.askAgent({ tunnel: { id: this.id, ...step } });
  }
}

function closed(): TepuiError {
  return new TepuiError('SHUTTING_DOWN', 'the tunnel is closed');
}
