import type { Socket } from 'node:net';
import { Shares, TEAM_SHARES } from '../../base/primitives/index.js';

/**
 * The fraction of the slots that is kept for unauthenticated connections, because every client starts as one. An owner
 * that holds no more than this fraction never loses a connection.
 */
const RESERVED_FRACTION = TEAM_SHARES.connections.team;

interface Slot {
  readonly socket: Socket;
  readonly release: () => void;
}

/**
 * Limits the number of connections on a port. Anyone can connect and stay silent, so a connection counts as
 * unauthenticated until `claim` or `markTrusted` is called for it. When all slots are taken, a new connection evicts the
 * oldest unauthenticated connection of the address that has the most. A flood therefore evicts its own connections.
 */
export class ConnectionSlots {
  private readonly count: number;
  /** The slots in use, by the remote `address:port` of their connections. */
  private readonly slots: Map<string, Slot> = new Map();
  private taken = 0;
  /** The unauthenticated connections, grouped by remote address. */
  private readonly unauthenticated: Shares<Slot> = new Shares();
  private readonly claimed: Shares<Slot> = new Shares();

  constructor(count: number) {
    this.count = count;
  }

  /**
   * Gives a slot to a newly accepted socket. If all slots are taken and no connection can be evicted, closes the
   * socket.
   */
  take(socket: Socket): void {
    if (this.taken >= this.count && !this.evictOne()) return void socket.destroy();
    const peer = peerOf(socket);
    const release = (): void => {
      socket.off('close', release);
      this.taken--;
      this.protect(place);
      if (this.slots.get(peer) === place) this.slots.delete(peer);
    };
    const place = { socket, release };
    this.taken++;
    this.slots.set(peer, place);
    this.unauthenticated.add(place, socket.remoteAddress ?? '');
    socket.once('close', release);
  }

  /** Frees a socket's slot without closing the socket. Returns false if the socket has no slot here. */
  release(socket: Socket): boolean {
    const place = this.slots.get(peerOf(socket));
    place?.release();
    return place !== undefined;
  }

  /**
   * Records that the connection from `peer` has authenticated as `owner`. From now on it is evicted only if that
   * owner's connections leave too few slots for new clients.
   */
  claim(peer: string, owner: string): void {
    const place = this.slots.get(peer);
    if (place !== undefined && this.unauthenticated.delete(place)) this.claimed.add(place, owner);
  }

  ownerOf(socket: Socket): string | undefined {
    const place = this.slots.get(peerOf(socket));
    return place && this.claimed.ownerOf(place);
  }

  /**
   * Protects a connection from ever being evicted. `socket` is a socket that was passed to `take`, or the TLS socket
   * that wraps it.
   */
  markTrusted(socket: Socket): void {
    const place = this.slots.get(peerOf(socket));
    if (place !== undefined) this.protect(place);
  }

  /** Closes all connections except those that are protected by `markTrusted`. */
  closeUntrusted(): void {
    for (const { socket } of [...this.unauthenticated.items(), ...this.claimed.items()]) socket.destroy();
  }

  private protect(place: Slot): void {
    this.unauthenticated.delete(place);
    this.claimed.delete(place);
  }

  private evictOne(): boolean {
    const safe = this.count * RESERVED_FRACTION;
    const owner = this.unauthenticated.total < safe ? this.claimed.largest() : null;
    const place = (owner !== null && owner.weight > safe ? owner : this.unauthenticated.largest())?.oldest;
    place?.release();
    place?.socket.destroy();
    return place !== undefined;
  }
}

/**
 * Returns the remote `address:port` of a socket, in the form of `Caller.peer`. A socket that was reset before its
 * address was first read has no address, but such a socket is about to close.
 */
export function peerOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress}:${remotePort}`;
}
