import type { Socket } from 'node:net';

/**
 * The connections of a port that has room for few. Anybody can connect and say nothing, so a place is safe only once its holder is
 * `known`; until then it goes to who comes later. The address with most strangers loses its oldest: a flood displaces itself.
 */
export class Places {
  private readonly count: number;
  /** Frees the place of each connection, by its far end. */
  private readonly releases: Map<string, () => void> = new Map();
  private taken = 0;
  /** By their far end, in the order in which they came. */
  private readonly strangers: Map<string, Socket> = new Map();

  constructor(count: number) {
    this.count = count;
  }

  /** For a socket that was just accepted. It is closed if all places are held by known ones. */
  take(socket: Socket): void {
    if (this.taken >= this.count && !this.displace()) return void socket.destroy();
    const end = farEnd(socket);
    this.taken++;
    this.strangers.set(end, socket);
    const release = (): void => {
      socket.off('close', release);
      this.taken--;
      if (this.strangers.get(end) === socket) this.strangers.delete(end);
      if (this.releases.get(end) === release) this.releases.delete(end);
    };
    this.releases.set(end, release);
    socket.once('close', release);
  }

  /** Frees the place of a socket that stays open. Returns false if it has none here. */
  release(socket: Socket): boolean {
    const release = this.releases.get(farEnd(socket));
    release?.();
    return release !== undefined;
  }

  /** `socket`: one that was taken, or that of TLS around it. */
  known(socket: Socket): void {
    this.strangers.delete(farEnd(socket));
  }

  closeStrangers(): void {
    for (const socket of this.strangers.values()) socket.destroy();
  }

  /** False if there is no stranger. */
  private displace(): boolean {
    const crowds = new Map<string | undefined, number>();
    for (const { remoteAddress } of this.strangers.values()) {
      crowds.set(remoteAddress, (crowds.get(remoteAddress) ?? 0) + 1);
    }
    const largest = Math.max(...crowds.values());
    for (const [end, socket] of this.strangers) {
      if (crowds.get(socket.remoteAddress) !== largest) continue;
      this.strangers.delete(end);
      socket.destroy();
      return true;
    }
    return false;
  }
}

/** A socket that was reset before anybody asked has none; it is about to close. */
function farEnd({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`;
}
