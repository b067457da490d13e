import net from 'node:net';
import { TepuiError, type TimerHandle, type Timers } from '../../../base/primitives/index.js';
import { TunnelEnd } from '../../../protocol/net/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { TunnelEndpoint } from './endpoint.js';

const LIMITS = {
  tunnels: 64,
  /** The most connections of all tunnels together. */
  connections: 1024,
  /**
   * The most unread bytes. It exceeds all connections' windows together, so only a client that writes without reading
   * reaches it.
   */
  backlogBytes: 384 << 20,
  leaseMs: 30_000,
  connectMs: 10_000,
} as const;
const ID = /^[A-Za-z0-9]{16,64}$/;

interface Tunnel {
  readonly end: TunnelEnd;
  readonly port: string;
  lease: TimerHandle;
  /** The sequence number of the last batch that the client wrote. */
  written: number;
  /** The last batch sent to the client. It is kept until the client asks for the next, since the reply may be lost. */
  lastRead: api.TunnelBatch;
}

/** The agent's side of `tepui port-forward`. It keeps nothing on disk. */
export class Tunnels {
  private readonly endpointOf: (task: api.TaskTarget, port: string) => TunnelEndpoint;
  private readonly timers: Timers;
  private readonly byKey: Map<string, Tunnel> = new Map();

  constructor(endpointOf: Tunnels['endpointOf'], timers: Timers) {
    this.endpointOf = endpointOf;
    this.timers = timers;
  }

  async serve(
    task: api.TaskTarget,
    { id, open, read, write }: api.TunnelCall,
    signal: AbortSignal,
  ): Promise<api.TunnelBatch | undefined> {
    if (!ID.test(id))
      throw new TepuiError('INVALID_ARGUMENT', "a tunnel's id must be 16 to 64 letters or digits");
    // The key includes the task, since the masters have authorized the caller only for that task.
    const key = [id, task.framework_id, task.task_id, task.launch_revision].join('\0');
    if (read !== undefined) return this.read(key, read, signal);
    if (open !== undefined) this.open(key, task, open);
    else if (write !== undefined) this.write(this.get(key), task, write);
    else this.remove(key);
    return undefined;
  }

  close(): void {
    for (const key of this.byKey.keys()) this.remove(key);
  }

  private open(key: string, task: api.TaskTarget, port: string): void {
    if (this.byKey.has(key)) return;
    this.endpointOf(task, port);
    if (this.byKey.size >= LIMITS.tunnels)
      throw new TepuiError(
        'TOO_LARGE',
        `the agent already forwards ${LIMITS.tunnels} ports; stop one \`tepui port-forward\``,
      );
    const lastRead = { sequence: 0, frames: [] };
    this.byKey.set(key, { end: new TunnelEnd(), port, lease: this.lease(key), written: 0, lastRead });
  }

  private async read(key: string, sequence: number, signal: AbortSignal): Promise<api.TunnelBatch> {
    const tunnel = this.get(key);
    tunnel.lease.cancel();
    tunnel.lease = this.lease(key);
    const isNext = (): boolean => sequence === tunnel.lastRead.sequence + 1;
    if (isNext()) await tunnel.end.pending(signal);
    // Check again: a repeat of this call may have taken the batch during the wait.
    if (isNext()) tunnel.lastRead = { sequence, frames: tunnel.end.take() };
    if (sequence !== tunnel.lastRead.sequence) throw outOfOrder(sequence);
    return tunnel.lastRead;
  }

  private write(tunnel: Tunnel, task: api.TaskTarget, { sequence, frames }: api.TunnelBatch): void {
    if (sequence <= tunnel.written) return;
    if (sequence > tunnel.written + 1) throw outOfOrder(sequence);
    if (
      this.sum(({ backlog }) => backlog) > LIMITS.backlogBytes &&
      frames.some(({ type }) => type === 'CONNECT')
    )
      throw new TepuiError('OVERLOADED', 'the tunnels of this agent are not being read');
    tunnel.written = sequence;
    for (const frame of frames)
      if (frame.type !== 'CONNECT') tunnel.end.receive(frame);
      else if (!tunnel.end.has(frame.connection)) this.connect(tunnel, task, frame.connection);
  }

  /**
   * Opens a connection to the task. It looks up the endpoint each time, since an exited task's address and port may
   * have been reused.
   */
  private connect({ end, port }: Tunnel, task: api.TaskTarget, id: number): void {
    if (this.sum(({ size }) => size) >= LIMITS.connections)
      return end.reset(id, `the agent already forwards ${LIMITS.connections} connections`);
    try {
      const socket = dial(this.endpointOf(task, port));
      const timer = this.timers.after(LIMITS.connectMs, () =>
        socket.destroy(new Error(`no answer within ${LIMITS.connectMs} ms`)),
      );
      socket.once('close', () => timer.cancel());
      socket.once('connect', () => {
        timer.cancel();
        end.send(id, 'CONNECTED');
      });
      end.attach(id, socket);
    } catch (error) {
      end.reset(id, (error as Error).message);
    }
  }

  private get(key: string): Tunnel {
    const tunnel = this.byKey.get(key);
    if (tunnel !== undefined) return tunnel;
    throw new TepuiError(
      'UNKNOWN_CONTAINER',
      `the tunnel is gone: the agent restarted, or heard nothing of it for ${LIMITS.leaseMs / 1000} s`,
    );
  }

  private lease(key: string): TimerHandle {
    return this.timers.after(LIMITS.leaseMs, () => this.remove(key));
  }

  private remove(key: string): void {
    const tunnel = this.byKey.get(key);
    this.byKey.delete(key);
    tunnel?.lease.cancel();
    tunnel?.end.close();
  }

  private sum(amount: (end: TunnelEnd) => number): number {
    return [...this.byKey.values()].reduce((total, { end }) => total + amount(end), 0);
  }
}

/**
 * Connects to the first address that accepts. A fake `lookup` makes Node try the addresses in turn, as those of one
 * host name.
 */
function dial({ addresses, port }: TunnelEndpoint): net.Socket {
  const found = addresses.map((address) => ({ address, family: net.isIP(address) }));
  return net.connect({
    host: 'task',
    port,
    allowHalfOpen: true,
    autoSelectFamily: true,
    autoSelectFamilyAttemptTimeout: LIMITS.connectMs,
    lookup: (_host, _options, done) => setImmediate(() => done(null, found)),
  });
}

function outOfOrder(sequence: number): TepuiError {
  return new TepuiError('INVALID_ARGUMENT', `batch ${sequence} of the tunnel is out of order`);
}
