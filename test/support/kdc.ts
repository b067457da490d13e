import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import path from 'node:path';
import { freePort } from '../../chaos/cluster/ports.js';
import { unpackedDebianPackages } from './debian-packages.js';
import { Program } from './program.js';

export const REALM = 'TEPUI.TEST';
/** A second realm, whose principals can get tickets for the services of `REALM`. */
export const FOREIGN_REALM = 'OTHER.TEST';
/** ZooKeeper's service principal. kazoo names it after the server's IP address, and `Kdc.jvm` makes Java do the same. */
export const ZOOKEEPER_SERVICE: string = `zookeeper/127.0.0.1@${REALM}`;

/** The KDC, its tools and their libraries. They are only unpacked, so the host gets no daemon and no /etc/krb5.conf. */
const PACKAGES = [
  'krb5-kdc krb5-admin-server krb5-user libkrb5-3 libk5crypto3 libkrb5support0 libgssapi-krb5-2 libkdb5-10',
  'libkadm5srv-mit12 libkadm5clnt-mit12 libgssrpc4 libverto1 libverto-libev1 libev4 libss2',
].flatMap((line) => line.split(' '));
const REALMS = [REALM, FOREIGN_REALM];

/** Debian's MIT Kerberos KDC on loopback, with two realms. All its files are in one directory, and it uses no DNS. */
export class Kdc {
  /** The variables for a master, or any other program that uses the host's Kerberos library. */
  readonly env: Readonly<Record<string, string>>;
  /** The flags with which a JVM uses this KDC. */
  readonly jvm: readonly string[];
  private readonly directory: string;
  private readonly software: string;
  private readonly libraries: string;
  private server: Program | null = null;
  private files = 0;

  /** Downloads the software on first use, which needs root on Debian. */
  constructor(directory: string) {
    this.directory = directory;
    this.software = unpackedDebianPackages(...PACKAGES);
    const lib = path.join(this.software, 'usr/lib');
    this.libraries = path.join(
      lib,
      readdirSync(lib).find((name) => name.includes('-linux-'))!,
    );
    this.env = { KRB5_CONFIG: this.file('krb5.conf'), KRB5RCACHEDIR: directory };
    this.jvm = [
      `-Djava.security.krb5.conf=${this.file('krb5.conf')}`,
      `-Dzookeeper.server.principal=${ZOOKEEPER_SERVICE}`,
      `-Djdk.net.hosts.file=${this.file('hosts')}`,
    ];
  }

  async start(): Promise<void> {
    mkdirSync(this.directory, { recursive: true });
    this.writeConfig(`127.0.0.1:${await freePort()}`);
    for (const realm of REALMS) {
      this.run('sbin/kdb5_util', ['-r', realm, '-P', 'master key', 'create', '-s']);
      this.admin(realm, 'addprinc', '-pw', 'trust', `krbtgt/${REALM}@${FOREIGN_REALM}`);
    }
    const args = ['-n', ...REALMS.flatMap((realm) => ['-r', realm])];
    const server = new Program(path.join(this.software, 'usr/sbin/krb5kdc'), args, { env: this.toolEnv() });
    this.server = server;
    const log = this.file('kdc.log');
    const isReady = (): boolean =>
      existsSync(log) && readFileSync(log, 'utf8').includes('commencing operation');
    await server.until(isReady, 'the KDC to start');
  }

  async stop(): Promise<void> {
    await this.server?.kill();
  }

  /** Creates the principals, given with their realms, and returns the path of a new keytab with their keys. */
  addPrincipals(...principals: string[]): string {
    const keytab = this.newFile('keytab');
    for (const principal of principals) {
      this.admin(realmOf(principal), 'addprinc', '-randkey', principal);
      this.rotateKey(principal, keytab);
    }
    return keytab;
  }

  /** Gives the principal a new key, and adds that key to the keytab. */
  rotateKey(principal: string, keytab: string): void {
    this.admin(realmOf(principal), 'ktadd', '-k', keytab, principal);
  }

  /** Runs `kinit`, and returns the variables with which a program acts as the principal. */
  login(principal: string, keytab: string): Record<string, string> {
    const cache = `FILE:${this.newFile('ccache')}`;
    this.run('bin/kinit', ['-k', '-t', keytab, '-c', cache, principal]);
    return { ...this.env, KRB5CCNAME: cache };
  }

  /** Returns the flags with which a JVM logs in as the principal: ZooKeeper's `Client`, or its `Server`. */
  javaLogin(section: 'Client' | 'Server', principal: string, keytab: string): string[] {
    const file = this.newFile('jaas');
    writeFileSync(file, jaasSection(section, principal, keytab));
    return [...this.jvm, `-Djava.security.auth.login.config=${file}`];
  }

  private writeConfig(address: string): void {
    const each = (text: (realm: string) => string): string => REALMS.map(text).join('\n');
    writeFileSync(this.file('hosts'), `127.0.0.1 localhost ${hostname()}\n`);
    writeFileSync(
      this.file('krb5.conf'),
      `[libdefaults]
default_realm = ${REALM}
dns_lookup_kdc = false
dns_lookup_realm = false
dns_uri_lookup = false
dns_canonicalize_hostname = false
qualify_shortname = ""
rdns = false
udp_preference_limit = 1
[realms]
${each((realm) => `${realm} = {\nkdc = ${address}\n}`)}
[domain_realm]
127.0.0.1 = ${REALM}
[capaths]
${FOREIGN_REALM} = {\n${REALM} = .\n}
`,
    );
    writeFileSync(
      this.file('kdc.conf'),
      `[kdcdefaults]
kdc_listen = ${address}
kdc_tcp_listen = ${address}
[realms]
${each((realm) => `${realm} = {\ndatabase_name = ${this.file(realm)}\nkey_stash_file = ${this.file(`${realm}.stash`)}\n}`)}
[dbmodules]
db_module_dir = ${this.libraries}/krb5/plugins/kdb
[logging]
default = FILE:${this.file('kdc.log')}
`,
    );
  }

  private admin(realm: string, ...command: string[]): void {
    this.run('sbin/kadmin.local', ['-r', realm, '-p', `admin@${realm}`, ...command]);
  }

  private run(tool: string, args: readonly string[]): void {
    execFileSync(path.join(this.software, 'usr', tool), args, { env: this.toolEnv(), stdio: 'pipe' });
  }

  private toolEnv(): NodeJS.ProcessEnv {
    const libraries = [this.libraries, this.libraries.replace('/usr/lib/', '/lib/')];
    return { ...this.env, KRB5_KDC_PROFILE: this.file('kdc.conf'), LD_LIBRARY_PATH: libraries.join(':') };
  }

  private newFile(extension: string): string {
    return this.file(`${++this.files}.${extension}`);
  }

  private file(name: string): string {
    return path.join(this.directory, name);
  }
}

/** Returns a section of a JAAS file that logs in with a keytab. */
export function jaasSection(section: string, principal: string, keytab: string): string {
  const options = `useKeyTab=true storeKey=true useTicketCache=false keyTab="${keytab}" principal="${principal}"`;
  return `${section} { com.sun.security.auth.module.Krb5LoginModule required ${options}; };\n`;
}

function realmOf(principal: string): string {
  return principal.slice(principal.lastIndexOf('@') + 1);
}
