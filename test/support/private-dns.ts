import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { tempDirectory } from './temp-directory.js';

const MOUNT =
  'for file in resolv.conf nsswitch.conf; do mount --bind "$0/$file" "/etc/$file" || exit; done; exec "$@"';
const HEADER_BYTES = 12;
const TYPE_A = 1;

/**
 * A DNS server on loopback that gives every name the same IPv4 addresses. Only programs that run under `wrapper` use it,
 * in a mount namespace, and they ask no other server. It needs root, because a resolver always asks port 53.
 */
export class PrivateDns {
  addresses: readonly string[] = [];
  private readonly subnet = `127.${randomInt(1, 255)}.${randomInt(256)}`;
  private readonly socket = createSocket('udp4');
  private readonly directory = tempDirectory();

  /** A command prefix that makes a program use this DNS server. */
  get wrapper(): readonly [string, ...string[]] {
    return ['unshare', '--mount', 'sh', '-c', MOUNT, this.directory.path];
  }

  /** Returns a loopback address in this server's own random subnet, so that tests can choose its ports freely. */
  host(number: number): string {
    return `${this.subnet}.${number}`;
  }

  async open(): Promise<void> {
    writeFileSync(path.join(this.directory.path, 'resolv.conf'), `nameserver ${this.host(53)}\n`);
    writeFileSync(path.join(this.directory.path, 'nsswitch.conf'), 'passwd: files\nhosts: files dns\n');
    this.socket.on('message', (query, from) => this.socket.send(this.answer(query), from.port, from.address));
    await once(this.socket.bind(53, this.host(53)), 'listening');
  }

  close(): void {
    this.socket.close();
    this.directory.remove();
  }

  private answer(query: Buffer): Buffer {
    const nameEnd = query.indexOf(0, HEADER_BYTES) + 1;
    const addresses = query.readUInt16BE(nameEnd) === TYPE_A ? this.addresses : [];
    return Buffer.concat([
      query.subarray(0, 2),
      Buffer.of(0x85, 0x80, 0, 1, 0, addresses.length, 0, 0, 0, 0),
      query.subarray(HEADER_BYTES, nameEnd + 4),
      // Each record points to the question's name, and has a TTL of 0.
      ...addresses.map((address) =>
        Buffer.of(0xc0, HEADER_BYTES, 0, TYPE_A, 0, 1, 0, 0, 0, 0, 0, 4, ...address.split('.').map(Number)),
      ),
    ]);
  }
}
