import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import path from 'node:path';
import { leaseOffset, type PortLease } from '../../chaos/cluster/ports.js';
import { authority, certificate } from './certificates.js';

/**
 * Simulates the three hosts of a documentation page on this one. Each has an address (127.0.0.1, .2, .3), directories
 * of its own for `/etc` and `/var`, and a certificate. Where the system knows only 127.0.0.1 (macOS), they differ by
 * their ports.
 */
export class Hosts {
  readonly dir: string;
  /** Why the three addresses cannot be used on this system, or empty if they can. */
  readonly shortcoming: string;
  readonly offset: PortLease;

  private constructor(dir: string, shortcoming: string, offset: PortLease) {
    this.dir = dir;
    this.shortcoming = shortcoming;
    this.offset = offset;
  }

  static async prepare(dir: string): Promise<Hosts> {
    const usable = await Promise.all(['127.0.0.2', '127.0.0.3'].map((host) => canListen(host)));
    const shortcoming = usable.every(Boolean) ? '' : 'this system has no 127.0.0.2: one address, other ports';
    return new Hosts(dir, shortcoming, await leaseOffset(3));
  }

  /** Returns the real address and port that stand for `port` on the simulated host `n`. */
  listener(n: number, port: number): { readonly host: string; readonly port: number } {
    return this.shortcoming === ''
      ? { host: `127.0.0.${n}`, port: port + this.offset.start }
      : { host: '127.0.0.1', port: port + this.offset.start + (port === 2181 ? 1 : 100) * (n - 1) };
  }

  directory(host: string): string {
    return path.join(this.dir, host);
  }

  /**
   * Replaces the names, addresses, ports and paths in a page's text with those of the simulated hosts, as `host` sees
   * them.
   */
  translate(text: string, host: string): string {
    return text
      .replaceAll(/\b(?:10\.0\.0\.|host)(\d)(?:\.example\.org)?:(\d+)/g, (_, n: string, port: string) => {
        const listener = this.listener(Number(n), Number(port));
        return `${listener.host}:${listener.port}`;
      })
      .replaceAll(/\/(etc|var\/lib)\/tepui/g, path.join(this.directory(host), '$1'));
  }

  /** Writes a file that the page shows into the directories of `host`, and returns its path. */
  write(host: string, file: string, text: string): string {
    const place = this.translate(file, host);
    mkdirSync(path.dirname(place), { recursive: true });
    writeFileSync(place, text);
    return place;
  }

  /** Creates a CA, and certificates for each host's master and agent. The host `client` gets only the CA's certificate. */
  giveCertificates(): void {
    const own = authority('tepui test authority');
    this.write('client', '/etc/tepui/ca.pem', own.cert.toString());
    for (const n of [1, 2, 3]) {
      this.write(`host${n}`, '/etc/tepui/ca.pem', own.cert.toString());
      const names = {
        master: [this.listener(n, 5060).host, `tepui://master/m${n}`],
        agent: [`tepui://agent/a${n}`],
      };
      for (const role of ['master', 'agent'] as const) {
        const { cert, key } = certificate(`host${n}`, names[role], own, 'tepui test authority');
        this.write(`host${n}`, `/etc/tepui/${role}.pem`, cert.toString());
        this.write(`host${n}`, `/etc/tepui/${role}.key`, key.toString());
      }
    }
  }
}

function canListen(host: string): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen({ host, port: 0 }, () => server.close(() => resolve(true)));
  });
}
