import { mkdirSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import path from 'node:path';
import { freePort } from '../../chaos/cluster/ports.js';
import { Program } from './program.js';

export const DEBIAN_ZOOKEEPER = '/usr/share/java/zookeeper.jar';
/** JVM flags for servers that hold little data and live for seconds. */
export const SMALL_JVM = ['-Xmx384m', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Xshare:auto'];

export interface RealZooKeeperOptions {
  readonly classPath?: string;
  readonly jvm?: readonly string[];
  /** Further keys of zoo.cfg. */
  readonly settings?: Readonly<Record<string, string | number | boolean>>;
}

/** A server of Apache ZooKeeper on loopback, which can be killed and started again. It is standalone unless its settings list servers. */
export class RealZooKeeper {
  readonly config: string;
  readonly dataDir: string;
  readonly logDir: string;
  address = '';
  private readonly directory: string;
  private readonly options: RealZooKeeperOptions;
  private server: Program | null = null;

  constructor(directory: string, options: RealZooKeeperOptions = {}) {
    this.directory = directory;
    this.options = options;
    this.config = path.join(directory, 'zoo.cfg');
    this.dataDir = path.join(directory, 'data');
    this.logDir = path.join(directory, 'logs');
  }

  async start(): Promise<void> {
    const { classPath = DEBIAN_ZOOKEEPER, jvm = SMALL_JVM, settings } = this.options;
    const port = Number(settings?.['clientPort'] ?? (await freePort()));
    this.address = `127.0.0.1:${port}`;
    const all = {
      tickTime: 2000,
      dataDir: this.dataDir,
      dataLogDir: this.logDir,
      clientPort: port,
      clientPortAddress: '127.0.0.1',
      'admin.enableServer': false,
      // Skip fsync, since killing the process loses nothing that the kernel has.
      forceSync: 'no',
      ...settings,
    };
    mkdirSync(this.directory, { recursive: true });
    writeFileSync(
      this.config,
      Object.entries(all)
        .map(([key, value]) => `${key}=${value}\n`)
        .join(''),
    );
    const properties = [
      '-Dzookeeper.jmx.log4j.disable=true',
      `-Dznode.container.checkIntervalMs=${settings?.['znode.container.checkIntervalMs'] ?? 2 ** 31 - 1}`,
    ];
    const main = 'org.apache.zookeeper.server.quorum.QuorumPeerMain';
    this.server = new Program('java', [...jvm, ...properties, '-cp', classPath, main, this.config]);
    await this.server.until(() => servesClients(this.address), 'ZooKeeper to serve');
  }

  get tail(): string {
    return this.server?.tail ?? '';
  }

  async kill(): Promise<void> {
    await this.server?.kill();
  }
}

/**
 * Returns whether a ZooKeeper server answers `srvr`. One that is still loading may accept the connection and never
 * answer.
 */
export function servesClients(address: string): Promise<boolean> {
  const port = Number(address.split(':')[1]);
  return new Promise((resolve) => {
    const socket = connect({ host: '127.0.0.1', port, timeout: 500 });
    let text = '';
    socket.on('data', (chunk) => (text += chunk.toString()));
    socket.on('timeout', () => socket.destroy());
    socket.on('error', () => undefined);
    socket.on('close', () => resolve(text.includes('Mode:')));
    socket.write('srvr');
  });
}
