import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { connect } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { digestId } from '../../../../lib/cluster/coordination/auth/index.js';
import { OP, ZK_ERROR, type JuteReader } from '../../../../lib/protocol/wire/zookeeper/index.js';
import { authority, certificate, type Identity } from '../../../support/certificates.js';
import { eventually } from '../../../support/eventually.js';
import { RawClient } from '../../../unit/cluster/zookeeper/listener-world.js';
import { LoginAttempt } from '../../zookeeper/differential/logins.js';
import { javaHome } from '../install.js';
import { ImportSite } from './site.js';

const PASSWORD = 'change it';
const root = authority('root');
const [ours, sibling] = [
  authority('ours', { ...root, name: 'root' }),
  authority('sibling', { ...root, name: 'root' }),
];
const masters = authority('masters');
const pinned = certificate('alice', [], sibling, 'sibling');

function chained(name: string, by: Identity, byName: string): Identity {
  const { cert, key } = certificate(name, [], by, byName);
  return { cert: Buffer.concat([cert, by.cert]), key };
}

interface Visitor {
  /** Absent: no TLS. Null: TLS without a certificate. */
  readonly tls?: Identity | null;
  readonly sasl?: readonly [user: string, password: string];
  readonly digest?: string;
}

const VISITORS: Readonly<Record<string, Visitor>> = {
  anonymous: {},
  'TLS without a certificate': { tls: null },
  'certificate of alice': { tls: chained('alice', ours, 'ours') },
  'certificate of the superuser': { tls: chained('admin', ours, 'ours') },
  'certificate of a sibling CA': { tls: chained('admin', sibling, 'sibling') },
  "certificate of the masters' CA": { tls: certificate('admin', [], masters, 'masters') },
  'certificate that is in the trust store': { tls: pinned },
  'SASL user named super': { sasl: ['super', 'super'] },
  'SASL user': { sasl: ['bob', 'a "b" \\ //;'] },
  'SASL user with a wrong password': { sasl: ['bob', 'wrong'] },
  'SASL superuser': { sasl: ['root', 'unquoted'] },
  'SASL user in a comment': { sasl: ['gone', 'gone'] },
  'SASL user of another section': { sasl: ['peer', 'peer'] },
  'digest user': { digest: 'carol:secret' },
  'digest user with a wrong password': { digest: 'carol:wrong' },
};

const OWNERS = {
  world: 'anyone',
  x509: 'CN=alice',
  sasl: 'bob',
  digest: digestId(Buffer.from('carol:secret')),
};

const JAAS = String.raw`/* The users of
   this ensemble. */
QuorumServer { org.apache.zookeeper.server.auth.DigestLoginModule required user_peer="peer"; };
Server {
  org.apache.zookeeper.server.auth.DigestLoginModule required
    user_bob = "a \"b\" \\ //;" // user_gone="gone"
    user_super=super user_root=unquoted;
};`.replaceAll('\n', '\r\n');

const JAVA_ENV = String.raw`CLIENT_JVMFLAGS="-Dzookeeper.superUser=bob"
export SERVER_JVMFLAGS="-Djava.security.auth.login.config=$ZOOCFGDIR/jaas.conf \
  -Dzookeeper.serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory"
SERVER_JVMFLAGS="$SERVER_JVMFLAGS -Dzookeeper.superUser.1=root -Dzookeeper.X509AuthenticationProvider.superUser=CN=admin"
`;

describe('the clients of a real ZooKeeper with TLS and logins, after a move', () => {
  let site: ImportSite;

  beforeEach(async () => void (site = await ImportSite.create()));
  afterEach(() => site.stop());

  function keytool(...args: readonly string[]): void {
    execFileSync(
      path.join(javaHome(), 'bin', 'keytool'),
      ['-J-XX:TieredStopAtLevel=1', ...args, '-storepass', PASSWORD, '-noprompt'],
      { stdio: 'pipe' },
    );
  }

  /** Starts ZooKeeper with a self-signed RSA key, and by default trusts only an intermediate CA. Returns what clients trust. */
  async function start(type: 'jks' | 'p12', lines: readonly string[], trusted = [ours]): Promise<string> {
    const store = (name: string): string[] => [
      '-keystore',
      site.path(`${name}.${type}`),
      '-storetype',
      type === 'jks' ? 'JKS' : 'PKCS12',
    ];
    keytool(
      '-genkeypair',
      ...store('keys'),
      '-keyalg',
      'RSA',
      '-dname',
      'CN=zk1',
      '-ext',
      'san=ip:127.0.0.1',
      '-keypass',
      PASSWORD,
    );
    for (const [i, { cert }] of trusted.entries())
      keytool('-importcert', ...store('trust'), '-alias', `${i}`, '-file', site.write('trusted.pem', cert));
    site.write('jaas.conf', JAAS);
    const dynamic = site.write(
      'zoo.cfg.dynamic',
      `${site.serverLine}:participant;127.0.0.1:${site.plainPort}\n`,
    );
    await site.startZooKeeper(
      [
        `dynamicConfigFile=${dynamic}`,
        `secureClientPort=${site.securePort}`,
        'secureClientPortAddress=127.0.0.1',
        `ssl.keyStore.location=${site.path(`keys.${type}`)}`,
        `ssl.keyStore.passwordPath=${site.write('password', `${PASSWORD}\n`)}`,
        `ssl.trustStore.location=${site.path(`trust.${type}`)}`,
        `ssl.trustStore.password=${PASSWORD}`,
        'authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider',
        ...lines,
      ],
      JAVA_ENV,
    );
    await visit(VISITORS['SASL superuser']!, site.plainPort, '', async (client) => {
      for (const [scheme, id] of Object.entries(OWNERS))
        await client.ask({
          op: OP.create,
          path: `/${scheme}`,
          data: null,
          acl: [{ permissions: 31, scheme, id }],
          flags: 0,
          ttlMs: 0,
        });
      return '';
    });
    keytool('-exportcert', ...store('keys'), '-file', site.path('zk1.der'));
    return new X509Certificate(readFileSync(site.path('zk1.der'))).toString();
  }

  async function visit(
    { tls, sasl, digest }: Visitor,
    port: number,
    ca: string,
    act: (client: RawClient) => Promise<string>,
  ): Promise<string> {
    const host = '127.0.0.1';
    const client = new RawClient(
      tls === undefined ? connect(port, host) : connectTls({ port, host, ca, ...tls }),
    );
    try {
      await client.greet();
      if (digest !== undefined)
        await client.ask({ op: OP.auth, scheme: 'digest', credentials: Buffer.from(digest) });
      if (sasl !== undefined) {
        const attempt = new LoginAttempt({ user: sasl[0], password: sasl[1], flaw: 'none' });
        const challenge = (await client.ask({ op: OP.sasl, token: attempt.first() })) as JuteReader;
        const token = Buffer.from(attempt.response(Buffer.from(challenge.buffer()!).toString()));
        if (typeof (await client.ask({ op: OP.sasl, token })) === 'number') return 'login failed';
      }
      return await act(client);
    } catch (error) {
      if (!client.closed) throw error;
      return 'closed';
    } finally {
      client.socket.destroy();
    }
  }

  async function readable(client: RawClient): Promise<string> {
    const schemes = [];
    for (const scheme of Object.keys(OWNERS)) {
      const answer = await client.ask({ op: OP.getData, path: `/${scheme}`, watch: false });
      if (typeof answer !== 'number') schemes.push(scheme);
      else if (answer !== ZK_ERROR.noAuth) return `error ${answer}`;
    }
    return schemes.join(' ');
  }

  /** What each visitor can read on each port. */
  async function outcomes(ca: string): Promise<Record<string, string>> {
    const found: Record<string, string> = {};
    for (const [name, visitor] of Object.entries(VISITORS))
      for (const port of ['plainPort', 'securePort'] as const)
        found[`${name}, ${port}`] = await visit(visitor, site[port], ca, readable);
    return found;
  }

  /** Moves, and returns the outcomes, which must be the same as before. */
  async function moved(ca: string, edit?: Parameters<ImportSite['move']>[0]) {
    const before = await outcomes(ca);
    await site.move(edit);
    assert.deepEqual(await outcomes(ca), before);
    return before;
  }

  it('have the same rights on both ports, beside masters with a CA of their own: JKS, the default clientAuth', async () => {
    const ca = await start('jks', [], [ours, pinned]);
    const own = certificate('m1', ['127.0.0.1', 'tepui://master/m1'], masters, 'masters');
    const tls = {
      cert: site.write('m1.pem', own.cert),
      key: site.write('m1.key', own.key),
      ca: site.write('masters.pem', masters.cert),
    };
    const found = await moved(ca, (config) => (config['tls'] = tls));
    assert.deepEqual(
      Object.fromEntries(Object.entries(found).filter(([, outcome]) => !/closed|failed/.test(outcome))),
      {
        'anonymous, plainPort': 'world',
        'certificate of alice, securePort': 'world x509',
        'certificate of the superuser, securePort': 'world x509 sasl digest',
        'certificate that is in the trust store, securePort': 'world x509',
        'SASL user named super, plainPort': 'world sasl',
        'SASL user, plainPort': 'world sasl',
        'SASL superuser, plainPort': 'world x509 sasl digest',
        'digest user, plainPort': 'world digest',
        'digest user with a wrong password, plainPort': 'world',
      },
    );
    const [plain, secure] = [`127.0.0.1:${site.plainPort}`, `127.0.0.1:${site.securePort}`];
    assert.match(await site.tepui('zk', 'get', '/zookeeper/config', '--servers', plain), /:participant\n/);
    const status = await site.tepui('status', '--json', '--masters', site.grpc, '--ca', tls.ca);
    const [{ zk, zkPlain, zkTls }] = (JSON.parse(status) as { members: [Record<string, unknown>] }).members;
    assert.deepEqual([zk, zkPlain, zkTls], [null, plain, secure]);

    const renewed = certificate('renewed', ['127.0.0.1'], root, 'root');
    site.write('zookeeper-cert.pem', renewed.cert);
    site.write('zookeeper-key.pem', renewed.key);
    const alice = VISITORS['certificate of alice']!;
    await eventually(
      async () => (await visit(alice, site.securePort, root.cert.toString(), readable)) === 'world x509',
      60_000,
    );
  });

  it('have the same rights on a unified port: PKCS12, clientAuth=want', async () => {
    const found = await moved(await start('p12', ['ssl.clientAuth=want', 'client.portUnification=true']));
    assert.equal(found['certificate of alice, plainPort'], 'world x509');
    assert.equal(found['TLS without a certificate, securePort'], 'world');
  });

  it('are refused if their CA has expired, which ZooKeeper ignores and the import reports', async () => {
    const expired = authority('expired', undefined, [2000, 2001]);
    const ca = await start('jks', [], [expired]);
    const alice = { tls: certificate('alice', [], expired, 'expired') };
    assert.equal(await visit(alice, site.securePort, ca, readable), 'world x509');
    assert.match(
      await site.tepui('config', 'import', site.path('zoo.cfg'), '--json'),
      /CN=expired.* has expired/,
    );
    await site.move();
    assert.equal(await visit(alice, site.securePort, ca, readable), 'closed');
  });

  it('get no rights from a certificate under clientAuth=none', async () => {
    const found = await moved(await start('jks', ['ssl.clientAuth=none']));
    assert.equal(found['certificate of the superuser, securePort'], 'world');
  });

  it("still need the login that ZooKeeper enforced, under auth with the guide's policy", async () => {
    const ca = await start('jks', ['enforce.auth.enabled=true', 'enforce.auth.schemes=sasl,x509,digest']);
    const { token, bootstrapToken } = JSON.parse(await site.tepui('tokens', 'bootstrap', '--json')) as Record<
      'token' | 'bootstrapToken',
      string
    >;
    const policy = {
      name: 'zookeeper-clients',
      principals: ['bob', 'root', 'super', 'cert:*', 'digest:carol'],
      rules: [{ actions: ['tree.read', 'tree.write'] }],
    };
    const before = await outcomes(ca);
    await site.move((config) => {
      config['auth'] = { ...(config['auth'] as object), bootstrapToken };
      config.zookeeper['digestUsers'] = [OWNERS.digest];
    });
    await site.tepui(
      'policies',
      'apply',
      '-f',
      site.write('policy.json', JSON.stringify(policy)),
      '--masters',
      site.grpc,
      '--token',
      token,
    );
    assert.equal(before['anonymous, plainPort'], 'error -124');
    // ZooKeeper takes any digest login as a login. Under `auth`, one that is not listed has no policy.
    assert.deepEqual(await outcomes(ca), { ...before, 'digest user with a wrong password, plainPort': '' });
  });
});
