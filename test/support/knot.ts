// Debian's Knot as a primary DNS server that takes updates with TSIG, and a secondary.
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { randomBytes, randomInt } from 'node:crypto';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import fs from 'node:fs';
import path from 'node:path';
import { debianPackages, unpackedDebianPackages } from './debian-packages.js';
import { eventually } from './eventually.js';

type Server = 'primary' | 'secondary';

/** Installs Knot, and returns the directory of its programs. Call this before entering an isolated network namespace. */
export function installKnot(): string {
  debianPackages('libknot13', 'libzscanner4', 'liburcu8', 'libedit2');
  return path.join(unpackedDebianPackages('knot'), 'usr/sbin');
}

/** Runs both Knot servers. NS records name no port, so each listens on port 53 of its own loopback address. */
export class Knot {
  readonly primary: string;
  readonly secondary: string;
  readonly secret: string = randomBytes(32).toString('base64');
  readonly key: string = `hmac-sha256:tepui:${this.secret}`;
  private readonly dir: string;
  private readonly programs: string = installKnot();
  private readonly children: Map<Server, ChildProcess> = new Map();

  constructor(dir: string, subnet: string = `127.${randomInt(100, 250)}.${randomInt(250)}`) {
    this.dir = dir;
    this.primary = `${subnet}.53`;
    this.secondary = `${subnet}.54`;
  }

  /** Starts both servers. Each zone gets the given records, and the name servers ns1 and ns2. */
  async start(zones: Readonly<Record<string, readonly string[]>>): Promise<void> {
    const head = [
      '$TTL 1',
      '@ SOA ns1 ops 1 60 1 3600 1',
      '@ NS ns1',
      '@ NS ns2',
      `ns1 A ${this.primary}`,
      `ns2 A ${this.secondary}`,
    ];
    for (const server of ['primary', 'secondary'] as const) {
      const dir = path.join(this.dir, server);
      fs.mkdirSync(dir, { recursive: true });
      for (const [zone, lines] of Object.entries(zones))
        fs.writeFileSync(path.join(dir, `${zone}.zone`), [...head, ...lines, ''].join('\n'));
      fs.writeFileSync(path.join(dir, 'conf'), this.config(server, dir, Object.keys(zones)));
      this.children.set(server, spawn(`${this.programs}/knotd`, ['-c', `${dir}/conf`], { stdio: 'ignore' }));
      for (const zone of Object.keys(zones))
        await eventually(() => this.resolver(server).resolveSoa(zone), 60_000, `Knot serves ${zone}`);
    }
  }

  async values(name: string, server: Server = 'primary'): Promise<string[]> {
    try {
      return (await this.resolver(server).resolveTxt(name)).flat().sort();
    } catch (error) {
      if (['ENOTFOUND', 'ENODATA'].includes((error as NodeJS.ErrnoException).code!)) return [];
      throw error;
    }
  }

  /** Freezes or thaws zone transfers. While they are frozen, the secondary answers from the zones that it has. */
  transfers(verb: 'freeze' | 'thaw'): void {
    execFileSync(`${this.programs}/knotc`, ['-b', '-c', `${this.dir}/secondary/conf`, `zone-${verb}`]);
  }

  async stop(only?: Server): Promise<void> {
    for (const [server, child] of this.children)
      if (server === (only ?? server) && child.kill('SIGKILL')) await once(child, 'exit');
  }

  private resolver(server: Server): Resolver {
    const resolver = new Resolver();
    resolver.setServers([this[server]]);
    return resolver;
  }

  private config(server: Server, dir: string, zones: readonly string[]): string {
    const isPrimary = server === 'primary';
    return `
server:
  rundir: ${dir}
  listen: ${this[server]}@53
database:
  storage: ${dir}
key:
  - id: tepui
    algorithm: hmac-sha256
    secret: ${this.secret}
remote:
  - id: other
    address: ${isPrimary ? this.secondary : this.primary}
    key: tepui
acl:
  - id: signed
    key: tepui
    action: [${isPrimary ? 'update, transfer' : 'notify'}]
template:
  - id: default
    storage: ${dir}
    acl: signed
    ${isPrimary ? 'notify' : 'master'}: other
zone:
${zones.map((zone) => `  - domain: ${zone}\n`).join('')}`;
  }
}
