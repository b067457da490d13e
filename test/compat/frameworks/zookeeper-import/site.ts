import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { parse, stringify } from 'yaml';
import { freePort } from '../../../../chaos/cluster/ports.js';
import { Program } from '../../../support/program.js';
import { NEW_SESSION, RawSession } from '../../../support/raw-session.js';
import { servesClients, SMALL_JVM } from '../../../support/real-zookeeper.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { tepui, TepuiProcess } from '../../../support/tepui-process.js';
import { javaHome, mavenJars } from '../install.js';

const SERVER = [
  'org.apache.zookeeper:zookeeper:3.9.4',
  'io.dropwizard.metrics:metrics-core:4.1.12.1',
  'org.xerial.snappy:snappy-java:1.1.10.5',
  'org.slf4j:slf4j-simple:2.0.13',
];

export type MasterYaml = Record<string, unknown> & Record<'listen' | 'zookeeper', Record<string, unknown>>;

/** An ensemble of one real ZooKeeper 3.9.4 on loopback, and the master that replaces it on the same ports. */
export class ImportSite {
  readonly plainPort: number;
  readonly securePort: number;
  readonly grpc: string;
  /** The line `server.1`, without a client address. */
  readonly serverLine: string;
  private readonly directory = tempDirectory();
  private running: Program | null = null;

  private constructor(first: number) {
    [this.plainPort, this.securePort, this.grpc] = [first, first + 1, `127.0.0.1:${first + 2}`];
    this.serverLine = `server.1=127.0.0.1:${first + 3}:${first + 4}`;
  }

  static async create(): Promise<ImportSite> {
    return new ImportSite(await freePort(5));
  }

  path(name: string): string {
    return path.join(this.directory.path, name);
  }

  write(name: string, content: string | Uint8Array): string {
    writeFileSync(this.path(name), content);
    return this.path(name);
  }

  /** As zkServer.sh does, a shell reads `javaEnv` and passes its SERVER_JVMFLAGS to Java. */
  async startZooKeeper(lines: readonly string[], javaEnv: string = ''): Promise<void> {
    mkdirSync(this.path('data'));
    this.write('data/myid', '1');
    const common = [
      'tickTime=2000',
      'initLimit=5',
      'syncLimit=5',
      'standaloneEnabled=false',
      'admin.enableServer=false',
    ];
    const config = this.write('zoo.cfg', [...common, `dataDir=${this.path('data')}`, ...lines].join('\n'));
    const classPath = SERVER.map((one) => `${mavenJars(one)}/*`).join(':');
    const args = [
      ...SMALL_JVM,
      '-cp',
      classPath,
      'org.apache.zookeeper.server.quorum.QuorumPeerMain',
      config,
    ];
    const script = '. "$0"; exec "$JAVA_HOME/bin/java" $SERVER_JVMFLAGS "$@"';
    const env = { JAVA_HOME: javaHome(), ZOOCFGDIR: this.directory.path };
    this.running = new Program('sh', ['-c', script, this.write('java.env', javaEnv), ...args], { env });
    await this.running.until(() => servesClients(`127.0.0.1:${this.plainPort}`), 'ZooKeeper to serve');
  }

  /** Follows docs/guides/zookeeper.md#move-from-zookeeper. `edit` stands for the operator's changes to master.yaml. */
  async move(edit: (config: MasterYaml) => void = () => {}): Promise<void> {
    const [out, dataDir, snapshot] = [this.path('master.yaml'), this.path('m1'), this.path('zookeeper.snap')];
    await this.tepui('config', 'import', this.path('zoo.cfg'), '--data-dir', dataDir, '--out', out);
    const config = parse(readFileSync(out, 'utf8')) as MasterYaml;
    config.listen['grpc'] = this.grpc;
    edit(config);
    writeFileSync(out, stringify(config));
    await this.running?.kill();
    await this.tepui('import', 'zookeeper', this.path('data'), '--out', snapshot);
    await this.tepui('snapshot', 'restore', snapshot, '--id', 'm1', '--dir', dataDir);
    this.running = new TepuiProcess(['master', '--config', out]);
    await this.running.until(async () => {
      const session = await RawSession.open(`127.0.0.1:${this.plainPort}`, NEW_SESSION, 10_000);
      session.destroy();
      return session.greeting !== null;
    }, 'the master to serve');
  }

  async tepui(...args: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await tepui(args, { env: { JAVA_HOME: javaHome() } });
    assert.equal(code, 0, stdout + stderr);
    return stdout;
  }

  async stop(): Promise<void> {
    await this.running?.kill();
    this.directory.remove();
  }
}
