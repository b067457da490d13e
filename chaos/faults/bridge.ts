import type { Socket } from 'node:net';
import type { LinkCounters } from './proxy.js';

/** When bytes that arrive now are passed on; `lastDueMs` is that time for the bytes before them. */
export type Shaper = (nowMs: number, lastDueMs: number, bytes: number) => number;

export interface BridgeHost {
  shaper(): Shaper | null;
  /** Begins a connection to the far side. */
  dial(): Socket;
  readonly counters: LinkCounters;
  /** The far side ended or refused; `done` lets the near side learn of it. */
  farLost(done: () => void): void;
  ended(bridge: Bridge): void;
}

/** Held back per direction; beyond it the sender's socket fills, as it would on a dead network. */
const HELD_LIMIT_BYTES = 4 * 2 ** 20;

/** How soon delayed bytes notice that their fault is over. */
const MAX_WAIT_MS = 100;

/** One direction of a bridge: bytes from one socket, on their way to another. */
class Flow {
  private readonly from: Socket;
  private readonly counters: LinkCounters;
  private held: Buffer[] = [];
  private heldBytes = 0;
  private to: Socket | null = null;
  private readonly host: BridgeHost;
  private readonly isHeld: () => boolean;
  private readonly delayed: { readonly bytes: Buffer; readonly dueMs: number }[] = [];
  private delayedBytes = 0;

  constructor(from: Socket, host: BridgeHost, isHeld: () => boolean) {
    this.from = from;
    this.host = host;
    this.counters = host.counters;
    this.isHeld = isHeld;
    from.on('data', (bytes: Buffer) => this.arrive(bytes));
  }

  into(to: Socket): void {
    this.to = to;
    to.on('drain', () => this.from.resume());
  }

  flush(): void {
    const { held, to } = this;
    if (to === null) return;
    this.held = [];
    this.heldBytes = 0;
    for (const bytes of held) this.forward(bytes, to);
    this.from.resume();
  }

  private arrive(bytes: Buffer): void {
    const shaper = this.host.shaper();
    if (shaper === null && this.delayed.length === 0) return this.pass(bytes);
    const dueMs = shaper?.(performance.now(), this.delayed.at(-1)?.dueMs ?? 0, bytes.length) ?? 0;
    this.delayedBytes += bytes.length;
    if (this.delayedBytes > HELD_LIMIT_BYTES) this.from.pause();
    if (this.delayed.push({ bytes, dueMs }) === 1) this.passDue();
  }

  /** In the order of arrival, as TCP would; all at once when the fault is over. */
  private passDue(): void {
    for (let next = this.delayed[0]; next !== undefined; next = this.delayed[0]) {
      const waitMs = this.host.shaper() === null ? 0 : next.dueMs - performance.now();
      if (waitMs > 0) return void setTimeout(() => this.passDue(), Math.min(waitMs, MAX_WAIT_MS));
      this.delayed.shift();
      this.delayedBytes -= next.bytes.length;
      this.from.resume();
      this.pass(next.bytes);
    }
  }

  private pass(bytes: Buffer): void {
    if (this.isHeld() || this.to === null) this.hold(bytes, this.isHeld());
    else this.forward(bytes, this.to);
  }

  private hold(bytes: Buffer, blocked: boolean): void {
    if (blocked) this.counters.bytesBlocked += bytes.length;
    this.held.push(bytes);
    this.heldBytes += bytes.length;
    if (this.heldBytes > HELD_LIMIT_BYTES) this.from.pause();
  }

  private forward(bytes: Buffer, to: Socket): void {
    this.counters.bytesForwarded += bytes.length;
    if (!to.write(bytes)) this.from.pause();
  }
}

/** One connection through a link: a socket on each side, and what is held back between them while it is cut. */
export class Bridge {
  private readonly near: Socket;
  private readonly host: BridgeHost;
  private readonly toFar: Flow;
  private toNear: Flow | null = null;
  private far: Socket | null = null;
  private held = true;
  private ended = false;

  constructor(near: Socket, host: BridgeHost) {
    this.near = near;
    this.host = host;
    near.setNoDelay(true);
    near.on('error', () => undefined);
    near.on('close', () => this.sideClosed());
    this.toFar = new Flow(near, host, () => this.held);
    near.resume();
  }

  hold(): void {
    this.held = true;
  }

  release(): void {
    this.held = false;
    if (this.near.destroyed || this.far?.destroyed === true) return this.sideClosed();
    if (this.far === null) this.dial();
    this.toFar.flush();
    this.toNear?.flush();
  }

  reset(): void {
    this.end();
    resetSocket(this.near);
    if (this.far !== null) resetSocket(this.far);
  }

  private dial(): void {
    const far = this.host.dial();
    this.far = far;
    far.setNoDelay(true);
    far.on('error', () => undefined);
    far.on('close', () => this.sideClosed());
    this.toNear = new Flow(far, this.host, () => this.held);
    this.toNear.into(this.near);
    this.toFar.into(far);
  }

  /** While the link is cut, the other side hears nothing of it: not even the end. */
  private sideClosed(): void {
    if (this.held || this.ended) return;
    this.end();
    if (this.near.destroyed) this.far?.destroySoon();
    else this.host.farLost(() => this.near.destroySoon());
  }

  private end(): void {
    this.ended = true;
    this.host.ended(this);
  }
}

/** libuv refuses to reset a socket that is shutting down. Node then leaks it, and spins at the process's exit. */
function resetSocket(socket: Socket): void {
  if (socket.writableEnded) socket.destroy();
  else socket.resetAndDestroy();
}
