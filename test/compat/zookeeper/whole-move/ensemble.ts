import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { parse, stringify } from 'yaml';
import { fourLetterWord } from '../../../../bench/failover/zookeeper/four-letter-word.js';
import { freePort } from '../../../../chaos/cluster/ports.js';
import { digestId } from '../../../../lib/cluster/coordination/auth/index.js';
import type { ZkExportJson } from '../../../../lib/programs/export/index.js';
import { authority, certificate, type Identity } from '../../../support/certificates.js';
import { eventually } from '../../../support/eventually.js';
import { jaasSection, ZOOKEEPER_SERVICE, type Kdc } from '../../../support/kdc.js';
import { Program, TIMEOUT_MS } from '../../../support/program.js';
import { servesClients, SMALL_JVM } from '../../../support/real-zookeeper.js';
import { TepuiProcess } from '../../../support/tepui-process.js';
import { javaHome } from '../../frameworks/install.js';
import { succeeds } from '../../frameworks/zookeeper-import/move.js';
import type { MasterYaml } from '../../frameworks/zookeeper-import/site.js';
import { jars, SERVER_NEEDS } from '../../frameworks/zookeeper-import/trees.js';

export const SUPER_LOGIN = 'super:secret';
export const SITE_CA: Identity = authority('site');

const IDS = [1, 2, 3] as const;
const PORTS = ['plain', 'secure', 'quorum', 'election', 'grpc'] as const;

export function zooKeeperJars(): string {
  return jars('org.apache.zookeeper:zookeeper:3.9.4', ...SERVER_NEEDS, 'org.slf4j:slf4j-simple:2.0.13');
}

/** Three servers of ZooKeeper 3.9.4 with TLS and Kerberos, and the three masters that replace them. Each host is a directory. */
export class Ensemble {
  private readonly directory: string;
  private readonly kdc: Kdc;
  private firstPort = 0;
  private running: Program[] = [];

  constructor(directory: string, kdc: Kdc) {
    this.directory = directory;
    this.kdc = kdc;
  }

  addresses(port: (typeof PORTS)[number]): string[] {
    return IDS.map((id) => `127.0.0.1:${this.port(id, port)}`);
  }

  async start(): Promise<void> {
    this.firstPort = await freePort(IDS.length * PORTS.length);
    const keytab = this.kdc.addPrincipals(ZOOKEEPER_SERVICE);
    for (const id of IDS) this.configure(id, keytab);
    await this.startZooKeeper([]);
  }

  /** Steps 1 to 4 of docs/guides/zookeeper.md#move-from-zookeeper. */
  async move(): Promise<void> {
    const mastersCa = authority('masters');
    await Promise.all(IDS.map((id) => this.translate(id, mastersCa)));

    const leader = await this.leader();
    await this.stop();

    const [snapshot, restored] = [this.file(1, 'zookeeper.snap'), this.file(1, 'restored')];
    const [data, logs] = [this.file(IDS[leader]!, 'data'), this.file(IDS[leader]!, 'logs')];
    await succeeds('import', 'zookeeper', data, '--log-dir', logs, '--out', snapshot);
    await succeeds('snapshot', 'restore', snapshot, '--members', 'm1,m2,m3', '--dir', restored);
    await this.run((id) => {
      cpSync(path.join(restored, `m${id}`), this.file(id, 'tepui'), { recursive: true });
      return new TepuiProcess(['master', '--config', this.file(id, 'master.yaml')], { env: this.kdc.env });
    });
  }

  /** The steps of docs/guides/zookeeper.md#move-back. */
  async moveBack(): Promise<void> {
    const out = this.file(1, 'zookeeper-data');
    const masters = ['--masters', this.addresses('grpc').join(), '--ca', this.file(1, 'masters-ca.pem')];
    const json = await succeeds('export', 'zookeeper', ...masters, '--out', out, '--json');
    await this.stop();
    for (const id of IDS) {
      for (const name of ['data', 'logs'])
        renameSync(this.file(id, `${name}/version-2`), this.file(id, `old-${name}`));
      cpSync(path.join(out, 'version-2'), this.file(id, 'data/version-2'), { recursive: true });
    }
    await this.startZooKeeper((JSON.parse(json) as ZkExportJson).jvmFlags);
  }

  /** Stops all servers at the same time, because kazoo gives up for good if its server stops during a SASL login. */
  async stop(): Promise<void> {
    await Promise.all(this.running.map((one) => one.kill()));
  }

  /** Returns the leader's index in `running`. */
  private leader(): Promise<number> {
    return eventually(async () => {
      const modes = await Promise.all(this.addresses('plain').map((one) => fourLetterWord(one, 'srvr')));
      const index = modes.findIndex((text) => text?.includes('Mode: leader'));
      return index >= 0 && index;
    }, TIMEOUT_MS);
  }

  private configure(id: number, keytab: string): void {
    mkdirSync(this.file(id, 'data'), { recursive: true });
    this.write(id, 'data/myid', `${id}\n`);
    const { cert, key } = certificate(`zk${id}`, ['127.0.0.1'], SITE_CA, 'site');
    const keyStore = this.write(id, 'keys.pem', Buffer.concat([key, cert]));
    const trustStore = this.write(id, 'trust.pem', SITE_CA.cert);
    const lines = [
      'tickTime=2000',
      'initLimit=30',
      'syncLimit=30',
      'admin.enableServer=false',
      `dataDir=${this.file(id, 'data')}`,
      `dataLogDir=${this.file(id, 'logs')}`,
      `clientPort=${this.port(id, 'plain')}`,
      'clientPortAddress=127.0.0.1',
      `secureClientPort=${this.port(id, 'secure')}`,
      'secureClientPortAddress=127.0.0.1',
      'serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory',
      'sslQuorum=true',
      ...['ssl', 'ssl.quorum'].flatMap((prefix) => [
        `${prefix}.keyStore.location=${keyStore}`,
        `${prefix}.trustStore.location=${trustStore}`,
      ]),
      'authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider',
      'kerberos.removeHostFromPrincipal=true',
      'kerberos.removeRealmFromPrincipal=true',
      ...IDS.map(
        (one) => `server.${one}=127.0.0.1:${this.port(one, 'quorum')}:${this.port(one, 'election')}`,
      ),
    ];
    this.write(id, 'zoo.cfg', `${lines.join('\n')}\n`);
    const flags = [
      ...this.kdc.jvm,
      `-Djava.security.auth.login.config=${this.write(id, 'jaas.conf', jaasSection('Server', ZOOKEEPER_SERVICE, keytab))}`,
      `-Dzookeeper.DigestAuthenticationProvider.superDigest=${digestId(Buffer.from(SUPER_LOGIN))}`,
    ];
    this.write(id, 'java.env', `SERVER_JVMFLAGS="${flags.join(' ')}"\n`);
  }

  /** The operator's changes are a gRPC address, and what the import asks for because of `sslQuorum`. */
  private async translate(id: number, mastersCa: Identity): Promise<void> {
    const [out, dataDir] = [this.file(id, 'master.yaml'), this.file(id, 'tepui')];
    await succeeds('config', 'import', this.file(id, 'zoo.cfg'), '--data-dir', dataDir, '--out', out);
    const config = parse(readFileSync(out, 'utf8')) as MasterYaml;
    assert.deepEqual(Object.keys(config.zookeeper['unresolved'] as object), ['sslQuorum']);
    delete config.zookeeper['unresolved'];
    const { cert, key } = certificate(`m${id}`, ['127.0.0.1', `tepui://master/m${id}`], mastersCa, 'masters');
    config['tls'] = {
      cert: this.write(id, 'master.pem', cert),
      key: this.write(id, 'master.key', key),
      ca: this.write(id, 'masters-ca.pem', mastersCa.cert),
    };
    config.listen['grpc'] = this.addresses('grpc')[id - 1];
    writeFileSync(out, stringify(config));
    const check = new TepuiProcess(['config', 'check', out], { env: this.kdc.env });
    assert.equal(await check.exited, 0, check.tail);
    check.sever();
  }

  /** As zkServer.sh does, a shell reads java.env and passes its SERVER_JVMFLAGS to Java. */
  private startZooKeeper(flags: readonly string[]): Promise<void> {
    const script = '. "$0"; exec "$JAVA_HOME/bin/java" $SERVER_JVMFLAGS "$@"';
    const main = ['-cp', zooKeeperJars(), 'org.apache.zookeeper.server.quorum.QuorumPeerMain'];
    return this.run((id) => {
      const args = [this.file(id, 'java.env'), ...SMALL_JVM, ...flags, ...main, this.file(id, 'zoo.cfg')];
      return new Program('sh', ['-c', script, ...args], { env: { JAVA_HOME: javaHome() } });
    });
  }

  private async run(start: (id: number) => Program): Promise<void> {
    this.running = IDS.map(start);
    const serving = this.addresses('plain').map((address, i) =>
      this.running[i]!.until(() => servesClients(address), `${address} to serve`),
    );
    await Promise.all(serving);
  }

  private port(id: number, name: (typeof PORTS)[number]): number {
    return this.firstPort + (id - 1) * PORTS.length + PORTS.indexOf(name);
  }

  private file(id: number, name: string): string {
    return path.join(this.directory, `host${id}`, name);
  }

  private write(id: number, name: string, content: string | Uint8Array): string {
    writeFileSync(this.file(id, name), content, { mode: 0o600 });
    return this.file(id, name);
  }
}
