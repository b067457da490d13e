import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { authority, certificate } from '../../../support/certificates.js';
import { debianPackages } from '../../../support/debian-packages.js';
import { jaasSection, REALM, type Kdc } from '../../../support/kdc.js';
import { Program } from '../../../support/program.js';
import { SMALL_JVM } from '../../../support/real-zookeeper.js';
import { javaHome, pipPackage } from '../../frameworks/install.js';
import { jars } from '../../frameworks/zookeeper-import/trees.js';
import { PYTHON } from '../clients/needs.js';
import { SITE_CA, zooKeeperJars } from './ensemble.js';

const HERE = path.resolve('test/compat/zookeeper/whole-move');
const CURATOR = path.resolve('test/compat/frameworks/zookeeper-import/Chrooted.java');
/** The Kerberos principals, by the `sasl` id that each gets. */
const PRINCIPALS = {
  hdfs: `hdfs/nn1.test@${REALM}`,
  hbase: `hbase/rs1.test@${REALM}`,
  eve: `eve@${REALM}`,
  super: `super@${REALM}`,
};

export interface Credentials {
  /** With this, the client uses TLS. Both certificates have the subject CN=app. */
  readonly certificate?: 'site' | 'foreign' | 'none';
  readonly kerberos?: keyof typeof PRINCIPALS;
  /** Only for kazoo. */
  readonly digest?: string;
}

/** A running Client.java or client.py. */
export interface SiteClient {
  readonly program: Program;
  /** Returns the path that `write` created, or the paths that `visit` could read. */
  ask(verb: 'write' | 'visit', servers: string, paths: readonly string[], as: Credentials): Promise<string>;
}

/** Starts client programs, and holds their certificates, keytabs and tickets. */
export class Clients {
  private readonly directory: string;
  private readonly kdc: Kdc;
  private readonly keytab: string;
  private readonly started: Program[] = [];

  /** The KDC must be running. */
  constructor(directory: string, kdc: Kdc) {
    debianPackages('python3-pure-sasl', 'python3-kerberos');
    this.directory = directory;
    this.kdc = kdc;
    this.keytab = kdc.addPrincipals(...Object.values(PRINCIPALS));
    const sections = Object.entries(PRINCIPALS).map(([id, name]) => jaasSection(id, name, this.keytab));
    writeFileSync(this.file('jaas.conf'), sections.join(''));
    writeFileSync(this.file('ca.pem'), SITE_CA.cert);
    // The foreign CA has the site's name, or Java would not present its certificate.
    for (const [name, ca] of Object.entries({ site: SITE_CA, foreign: authority('site') })) {
      const { cert, key } = certificate('app', [], ca, 'site');
      writeFileSync(this.file(`${name}.pem`), Buffer.concat([key, cert]));
    }
  }

  java(): SiteClient {
    const login = `-Djava.security.auth.login.config=${this.file('jaas.conf')}`;
    const program = this.jvm(...this.kdc.jvm, login, '-cp', zooKeeperJars(), path.join(HERE, 'Client.java'));
    const ask: SiteClient['ask'] = (verb, servers, paths, { certificate: name, kerberos }) => {
      const properties = [
        kerberos === undefined ? 'sasl.client=false' : `sasl.clientconfig=${kerberos}`,
        ...(name === undefined
          ? []
          : [
              'client.secure=true',
              'clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty',
              `ssl.trustStore.location=${this.file('ca.pem')}`,
              ...(name === 'none' ? [] : [`ssl.keyStore.location=${this.file(`${name}.pem`)}`]),
            ]),
      ];
      program.write([verb, servers, paths.join(), ...properties.map((one) => `zookeeper.${one}`)].join('\t'));
      return program.next(verb === 'write' ? 'wrote' : 'reads');
    };
    return { program, ask };
  }

  kazoo(): SiteClient {
    const env = { PYTHONPATH: pipPackage('kazoo==2.10.0') };
    const program = new Program(PYTHON, ['-B', path.join(HERE, 'client.py')], { env });
    this.started.push(program);
    const ask: SiteClient['ask'] = (verb, servers, paths, { certificate: name, kerberos, digest }) => {
      const pem = name === 'none' ? null : this.file(`${name}.pem`);
      const options = {
        ...(name && { use_ssl: true, ca: this.file('ca.pem'), certfile: pem, keyfile: pem }),
        ...(kerberos && { sasl_options: { mechanism: 'GSSAPI' } }),
        ...(digest && { auth_data: [['digest', digest]] }),
      };
      const variables = kerberos === undefined ? {} : this.kdc.login(PRINCIPALS[kerberos], this.keytab);
      program.write(JSON.stringify([verb, servers, paths, options, variables]));
      return program.next(verb === 'write' ? 'wrote' : 'reads');
    };
    return { program, ask };
  }

  /** Starts Chrooted.java with Curator 5.2, which logs in as `hbase`. */
  curator(connectString: string): Program {
    const login = this.kdc.javaLogin('Client', PRINCIPALS.hbase, this.keytab);
    return this.jvm(
      ...login,
      '-cp',
      jars('org.apache.curator:curator-framework:5.2.0'),
      CURATOR,
      connectString,
    );
  }

  async stop(): Promise<void> {
    await Promise.all(this.started.map((one) => one.kill()));
  }

  private jvm(...args: readonly string[]): Program {
    const program = new Program(path.join(javaHome(), 'bin', 'java'), [...SMALL_JVM, ...args]);
    this.started.push(program);
    return program;
  }

  private file(name: string): string {
    return path.join(this.directory, name);
  }
}
