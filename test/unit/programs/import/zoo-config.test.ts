import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, statSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { parse } from 'yaml';
import { importConfig, type ImportConfigFlags } from '../../../../lib/programs/import/import-config.js';
import { checkMaster } from '../../../../lib/programs/node/run-master.js';
import { authority, certificate } from '../../../support/certificates.js';
import { readConfigFile } from '../../../../lib/programs/node/config/file.js';
import { loadConfig } from '../../../../lib/programs/node/config/load.js';
import { masterSchema } from '../../../../lib/programs/node/config/master-schema.js';
import { parseProperties } from '../../../../lib/programs/import/properties.js';
import { translateZooConfig, type TranslatedConfig } from '../../../../lib/programs/import/zoo-config.js';
import { tempDirectory } from '../../../support/temp-directory.js';

const ENSEMBLE = [
  '# comment \\',
  'tickTime = 2000',
  'initLimit:10',
  'dataDir=/var/lib/zookeeper',
  'clientPort 2181',
  '4lw.commands.whitelist=ruok, \\',
  '   stmk',
  'jute.maxbuffer=0x400000',
  'maxSessionTimeout=2147483647',
  'server.1=zk1:2888:3888',
  'server.2=zk2:2888:3888:participant;0.0.0.0:2182',
  'server.3=[fd00::3]:2888:3888|zk3:2889:3889',
  'server.4=zk4:2888:3888:observer',
].join('\r\n');

function translated(text: string, id: number | null) {
  const surroundings = {
    configDir: '/missing',
    outDir: null,
    properties: new Map<string, string>(),
    env: {},
  };
  const result = translateZooConfig(parseProperties(text), id, '/data', surroundings);
  return { ...result, config: JSON.parse(JSON.stringify(result.config)) as Record<string, unknown> };
}

describe('config import', () => {
  it('translates an ensemble, and lists what it dropped or changed', () => {
    const { config, dropped, notes } = translated(ENSEMBLE, 2);
    assert.deepEqual(config, {
      id: 'm2',
      dataDir: '/data',
      listen: { zookeeper: '0.0.0.0:2182', peer: 'zk2:2888' },
      advertise: { zookeeper: 'zk2:2182', peer: 'zk2:2888' },
      members: { m1: 'zk1:2888', m2: 'zk2:2888', m3: '[fd00::3]:2888' },
      insecure: true,
      openListeners: ['zookeeper', 'peer'],
      zookeeper: {
        minSessionTimeoutMs: 4_000,
        maxSessionTimeoutMs: 86_400_000,
        maxRequestBytes: 4 << 20,
        words: ['ruok', 'srvr'],
      },
    });
    masterSchema.parse(config);
    assert.deepEqual(
      dropped.map(({ key }) => key),
      ['server.4', 'initLimit', 'dataDir'],
    );
    assert.deepEqual(
      notes.map(({ key }) => key),
      ['insecure', 'auth', 'maxSessionTimeout', '4lw.commands.whitelist', 'zookeeper.listClientAddresses'],
    );
  });

  it('never opens the peer port without TLS for a server that had only TLS, or required a login', () => {
    for (const text of [
      'server.1=zk1:2888:3888\nsecureClientPort=2281',
      `${ENSEMBLE}\nenforce.auth.enabled=true`,
      `${ENSEMBLE}\nsslQuorum=true`,
    ]) {
      const { config, notes } = translated(text, 1);
      assert.equal(config['insecure'], undefined);
      assert.equal(notes[0]?.key, 'tls');
    }
  });

  it('keeps both ports, and keeps the plain one plain when the masters need TLS', () => {
    const peer = 'zk1:2888';
    const both = translated(`${ENSEMBLE}\nsecureClientPort=2281`, 1).config;
    assert.deepEqual(both['listen'], {
      zookeeper: 'off',
      zookeeperPlain: '0.0.0.0:2181',
      zookeeperTls: '0.0.0.0:2281',
      peer,
    });
    assert.deepEqual(both['advertise'], { zookeeperPlain: 'zk1:2181', zookeeperTls: 'zk1:2281', peer });
    assert.deepEqual(translated(`${ENSEMBLE}\nsslQuorum=true`, 1).config['listen'], {
      zookeeper: 'off',
      zookeeperPlain: '0.0.0.0:2181',
      peer,
    });
    assert.deepEqual(translated('secureClientPort=2281', 1).config['listen'], {
      zookeeper: 'off',
      zookeeperTls: '0.0.0.0:2281',
    });
  });

  it('lists no client addresses in /zookeeper/config, and says so where ZooKeeper did', () => {
    for (const [text, listed] of [
      ['clientPort=2181', false],
      ['clientPort=2181\nserver.1=a:1:2\nserver.2=b:1:2', false],
      ['server.1=a:1:2;2181', false],
      ['server.1=a:1:2;2181\nstandaloneEnabled=false', true],
      ['server.1=a:1:2;2181\nserver.2=b:1:2;2181', true],
    ] as const) {
      const { config, notes } = translated(text, 1);
      assert.equal((config['zookeeper'] as Record<string, unknown>)['listClientAddresses'], undefined, text);
      assert.equal(
        notes.some(({ key }) => key === 'zookeeper.listClientAddresses'),
        listed,
        text,
      );
    }
  });

  it('names the key or flag that is at fault', () => {
    assert.throws(() => translated(ENSEMBLE, null), /--server-id, one of 1, 2, 3/);
    assert.throws(() => translated('clientPort=21 81', null), /clientPort must be a whole number/);
    assert.throws(() => translated('server.1=zk1', 1), /server.1=zk1 is not of the form/);
  });

  it('is pointed to by --config zoo.cfg', () => {
    const directory = tempDirectory();
    const file = path.join(directory.path, 'zoo.cfg');
    try {
      writeFileSync(file, ENSEMBLE);
      assert.throws(() => readConfigFile(file), { code: 'CONFIG', message: /tepui config import .*zoo.cfg/ });
    } finally {
      directory.remove();
    }
  });
});

describe('the protections of an imported zoo.cfg', () => {
  const STORES = 'ssl.keyStore.location=/elsewhere/store.pem\nssl.trustStore.location=ca.pem';
  const SECURE = `${STORES}\nsecureClientPort=2281`;
  const OPTIONAL = `${SECURE}\nssl.clientAuth=want`;
  const QUORUM = 'clientPort=2181\nserver.1=zk1:2888:3888';
  let directory: ReturnType<typeof tempDirectory>;
  let tls: Record<string, string>;

  interface Imported {
    readonly listen: Record<string, string>;
    readonly insecure?: boolean;
    readonly auth?: object;
    readonly zookeeper: Record<string, unknown>;
  }

  function save(name: string, text: string | Uint8Array): string {
    writeFileSync(path.join(directory.path, name), text);
    return path.join(directory.path, name);
  }

  function imported(text: string, flags: Partial<ImportConfigFlags> = {}): Imported {
    const out = path.join(directory.path, 'master.yaml');
    for (const name of readdirSync(directory.path))
      if (/^(master|zookeeper-.*pem)/.test(name)) rmSync(path.join(directory.path, name));
    importConfig(save('zoo.cfg', text), { out, dataDir: '/data', ...flags }, {
      env: {},
      err: () => {},
    } as never);
    return parse(readFileSync(out, 'utf8')) as Imported;
  }

  function reported(text: string, flags: Partial<ImportConfigFlags> = {}): TranslatedConfig {
    let json = '';
    const io = { env: {}, out: (more: string) => (json += more) };
    importConfig(save('zoo.cfg', text), { dataDir: '/data', json: true, ...flags }, io as never);
    return JSON.parse(json) as TranslatedConfig;
  }

  const start = (config: object): unknown => checkMaster(masterSchema.parse(config));

  beforeEach(() => {
    directory = tempDirectory();
    const ca = authority('ca');
    const { cert, key } = certificate('m1', ['127.0.0.1', 'tepui://master/m1'], ca, 'ca');
    tls = { cert: save('m1.pem', cert), key: save('m1.key', key), ca: save('ca.pem', ca.cert) };
    save('store.pem', Buffer.concat([key, cert]));
  });

  afterEach(() => directory.remove());

  it('include the certificates of clients, unless ssl.clientAuth made them optional', () => {
    for (const text of [
      SECURE,
      `${SECURE}\nclientPort=2181`,
      `${SECURE}\nssl.clientAuth=NEED`,
      `${SECURE}\nssl.clientAuth=`,
      `${SECURE}\nzookeeper.ssl.clientAuth=none`,
      `${STORES}\nserver.1=zk1:2888:3888;2181;2281`,
      `${STORES}\nserver.1=zk1:2888:3888;;0.0.0.0:2281`,
    ]) {
      const { listen, zookeeper } = imported(text);
      assert.deepEqual(
        [listen['zookeeperTls'], zookeeper['clientCa'], zookeeper['requireCertificate']],
        ['0.0.0.0:2281', path.join(directory.path, 'zookeeper-client-ca.pem'), true],
        text,
      );
    }
    assert.equal(imported(OPTIONAL).zookeeper['requireCertificate'], undefined);
    start({ ...imported(OPTIONAL), tls });
    assert.throws(
      () => imported(`${SECURE}\nssl.clientAuth=no`),
      /ssl.clientAuth must be need, want or none/,
    );
  });

  it('include TLS and the address of the secure port, also on loopback', () => {
    const config = imported(`${OPTIONAL}\nsecureClientPortAddress=127.0.0.1`);
    assert.deepEqual(config.listen, { zookeeper: 'off', zookeeperTls: '127.0.0.1:2281' });
    start(config);
    assert.equal(statSync(config.zookeeper['key'] as string).mode & 0o777, 0o600);
  });

  it('include that ssl.clientAuth=none gave no identity to a certificate, not even to that of the superuser', () => {
    const superUser = 'X509AuthenticationProvider.superUser=CN=admin';
    assert.deepEqual(imported(`${OPTIONAL}\n${superUser}`).zookeeper['superUsers'], ['x509:CN=admin']);
    const { zookeeper } = imported(`${SECURE}\nssl.clientAuth=none\n${superUser}`);
    assert.deepEqual([zookeeper['clientCa'], zookeeper['superUsers']], [undefined, undefined]);
  });

  it('include the certificates of TLS clients on a unified port', () => {
    const text = `${STORES}\nclientPort=2181\nclient.portUnification=true`;
    const config = imported(`${text}\nserverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory`);
    assert.deepEqual(
      [config.zookeeper['portUnification'], config.zookeeper['requireCertificate']],
      [true, true],
    );
    start(config);
    assert.equal(imported(text).zookeeper['portUnification'], undefined);
  });

  it("do not fall back on the masters' CA if a store cannot be read", () => {
    save('short.jks', Buffer.from('feedfeed00000002000000010000', 'hex'));
    for (const [line, why] of [
      ['ssl.trustStore.location=missing.jks', /missing.jks cannot be read: ENOENT/],
      ['ssl.trustStore.location=', /ssl.trustStore.location is neither in zoo.cfg nor/],
      ['ssl.keyStore.location=short.jks', /short.jks cannot be read: it is truncated/],
      ['ssl.keyStore.location=ca.pem', /has no private key/],
    ] as const) {
      assert.throws(() => start({ ...imported(`${SECURE}\nclientPort=2181\n${line}`), tls }), why);
      assert.equal(existsSync(path.join(directory.path, 'zookeeper-key.pem')), false);
    }
  });

  it('are written completely or not at all', () => {
    const out = path.join(directory.path, 'master.yaml');
    const taken = save('zookeeper-key.pem', 'mine');
    assert.throws(
      () => importConfig(save('zoo.cfg', OPTIONAL), { out, dataDir: '/data' }, { env: {} } as never),
      /zookeeper-key.pem exists/,
    );
    assert.deepEqual([existsSync(out), readFileSync(taken, 'utf8')], [false, 'mine']);
  });

  it('include the schemes of a required login', () => {
    for (const [lines, schemes] of [
      ['sessionRequireClientSASLAuth=true\nenforce.auth.schemes=digest', ['sasl']],
      ['enforce.auth.enabled=true\nenforce.auth.schemes=x509, digest', ['digest', 'x509']],
      ['enforce.auth.enabled=true\nenforce.auth.schemes=custom', ['sasl']],
      ['enforce.auth.schemes=digest', undefined],
    ] as const)
      assert.deepEqual(imported(`clientPort=2181\n${lines}`).zookeeper['requireLogin'], schemes, lines);
  });

  it("admit the superusers of the server's flags and of zoo.cfg, and no others", () => {
    save(
      'java.env',
      'CLIENT_JVMFLAGS=-Dzookeeper.superUser.1=client\nJVMFLAGS="-Dzookeeper.superUser=old -Dzookeeper.superUser.2=flag"',
    );
    const { zookeeper } = imported('clientPort=2181\nsuperUser=cfg\nzookeeper.superUser.3=ignored');
    assert.deepEqual(zookeeper['superUsers'], ['sasl:cfg', 'sasl:flag']);
  });

  it("admit the users of the JAAS file's server section, whose passwords the master reads back unchanged", () => {
    const passwords = { a: '0123', b: 'no', c: '$HOME # x: y ', d: '~' };
    const options = Object.entries(passwords).map(([user, password]) => `user_${user}="${password}"`);
    save(
      'jaas.conf',
      `\ufeffQuorumServer { M required user_peer="x"; };\r\nServer {\r\n M required ${options.join('\r\n')} user_empty="";\r\n};`,
    );
    save('java.env', 'SERVER_JVMFLAGS="-Djava.security.auth.login.config=$ZOOCFGDIR/jaas.conf"');
    imported('clientPort=2181');
    const file = readConfigFile(path.join(directory.path, 'master.yaml'));
    assert.deepEqual(
      loadConfig(masterSchema, file, {}, { env: {}, warn: () => {} }).zookeeper.saslUsers,
      passwords,
    );
    assert.deepEqual(imported('clientPort=2181\nsasl.serverconfig=QuorumServer').zookeeper['saslUsers'], {
      peer: 'x',
    });
  });

  it('admit Kerberos clients by the same names, and then no password of the JAAS file', () => {
    const jaas = save(
      'jaas.conf',
      'Server { com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab="${keys}/zk.keytab" principal="zookeeper/zk1@EXAMPLE.COM" user_old="x"; };',
    );
    const rules = 'RULE:[2:$1@$0](hdfs@.*)s/.*/hadoop/ DEFAULT';
    const text = `clientPort=2181\nkerberos.removeHostFromPrincipal=true\nkerberos.removeRealmFromPrincipal=TRUE`;
    const { zookeeper } = imported(text, {
      jaas,
      jvmFlags: `-Dkeys=/etc/keys '-Dzookeeper.security.auth_to_local=${rules}'`,
    });
    assert.equal(zookeeper['saslUsers'], undefined);
    assert.deepEqual(zookeeper['kerberos'], {
      keytab: '/etc/keys/zk.keytab',
      principal: 'zookeeper/zk1@EXAMPLE.COM',
      removeHostFromPrincipal: true,
      removeRealmFromPrincipal: false,
      authToLocal: [rules],
    });
    assert.throws(
      () => imported(text, { jaas }),
      /keyTab uses a system property that the JVM flags do not set/,
    );
  });

  it('keep the master from starting if the JAAS file of the flags is missing', () => {
    const jvmFlags = '-Djava.security.auth.login.config=/missing/jaas.conf';
    assert.throws(() => start(imported('clientPort=2181', { jvmFlags })), /Import again with --jaas/);
    assert.throws(() => imported('clientPort=2181', { jaas: '/missing/jaas.conf' }), /cannot be read/);
  });

  it('include a required login, under each of its names', () => {
    for (const line of [
      'sessionRequireClientSASLAuth=true',
      'zookeeper.sessionRequireClientSASLAuth=TRUE',
      'enforce.auth.enabled=true',
    ])
      assert.deepEqual(imported(`clientPort=2181\n${line}`).auth, { mode: 'enforce' }, line);
    assert.equal(imported('clientPort=2181\nenforce.auth.enabled=false').auth, undefined);
  });

  it('do not include requireClientAuthScheme, which ZooKeeper ignores', () => {
    for (const config of [
      imported('clientPort=2181\nrequireClientAuthScheme=sasl'),
      imported('clientPort=2181', { jvmFlags: '-Dzookeeper.requireClientAuthScheme=sasl' }),
    ])
      assert.deepEqual(config, imported('clientPort=2181'));
    const { dropped } = translated('clientPort=2181\nrequireClientAuthScheme=sasl', null);
    assert.match(dropped[0]!.why, /ZooKeeper ignores/);
  });

  it('keep the master from starting if it is not certain that ZooKeeper required a login', () => {
    for (const key of ['sessionRequireClientSASLAuth', 'enforce.auth.enabled']) {
      const unresolved = (text: string, jvmFlags = ''): unknown =>
        imported(`clientPort=2181\n${text}`, { jvmFlags }).zookeeper['unresolved'];
      assert.match(JSON.stringify(unresolved(`zookeeper.${key}=true`)), /may have admitted clients without/);
      assert.equal(unresolved(`zookeeper.${key}=true`, `-Dzookeeper.${key}=true`), undefined);
      assert.equal(unresolved(`${key}=true`), undefined);
    }
  });

  it('include those that the scripts beside it give to Java', () => {
    save(
      'java.env',
      '# -Dzookeeper.ssl.crl=true\nSERVER_JVMFLAGS="-Xmx1g -Dzookeeper.enforce.auth.enabled=true"\n',
    );
    start({ ...imported(OPTIONAL), tls });
    assert.deepEqual(imported(OPTIONAL).auth, { mode: 'enforce' });
  });

  it('keep the master from starting if a script takes flags from elsewhere, until --jvm-flags gives them', () => {
    for (const [script, named] of [
      ['. /etc/zookeeper/security.sh', '/etc/zookeeper/security.sh'],
      ['[ -f "$DIR/site.env" ] && source "$DIR/site.env"', '$DIR/site.env'],
      ['if true; then . ./more; fi', './more'],
      ['SERVER_JVMFLAGS="-Xmx1g $SECURITY_OPTS"', '$SECURITY_OPTS'],
      ['SERVER_JVMFLAGS="$(cat /etc/flags)"', '$(cat'],
      ['SERVER_JVMFLAGS=-Dzookeeper.enforce.auth.enabled=${ENFORCE}', '${ENFORCE}'],
      ['JVMFLAGS=`cat /etc/flags`', '`cat'],
    ] as const) {
      save('java.env', script);
      assert.throws(() => start(imported('clientPort=2181')), /Import again with --jvm-flags/, script);
      assert.ok(JSON.stringify(imported('clientPort=2181').zookeeper['unresolved']).includes(named), script);
      start(imported('clientPort=2181', { jvmFlags: '-Xmx1g' }));
    }
    save('java.env', '# . old.sh\ncd .\necho "a; source b"\nSERVER_JVMFLAGS="$SERVER_JVMFLAGS -Xmx${HEAP}m"');
    start(imported('clientPort=2181'));
  });

  it('include the limits that only a JVM flag sets', () => {
    const jvmFlags =
      '-Dzookeeper.maxCnxns=500 -Dreadonlymode.enabled=true -Dznode.container.checkIntervalMs=900';
    const { maxConnections, readOnly, containerCheckIntervalMs } = imported('clientPort=2181', {
      jvmFlags,
    }).zookeeper;
    assert.deepEqual([maxConnections, readOnly, containerCheckIntervalMs], [500, true, 900]);
  });

  it('are not reported as dropped when they were carried over, and a dropped flag has its own reason', () => {
    const jaas = save('jaas.conf', 'Server { a.Krb5LoginModule required keyTab="/k"; };');
    const flags = String.raw`-Dzookeeper.security.auth_to_local=RULE:[2:\$1] -Dzookeeper.extendedTypesEnabled=true`;
    save('java.env', `SERVER_JVMFLAGS="${flags} -Dzookeeper.log.dir=/logs -Dzookeeper.maxCnxns=5"`);
    const { dropped } = reported('clientPort=2181\nmaxCnxns=9', { jaas });
    assert.deepEqual(Object.fromEntries(dropped.map(({ key, why }) => [key, why])), {
      'zookeeper.extendedTypesEnabled': 'this is always on',
      'zookeeper.log.dir': 'Tepui has no such setting',
      'zookeeper.maxCnxns':
        "zoo.cfg overrides it, or it is not among the server's JVM flags; it counts only if it restricts access",
    });
  });

  it('come with a note if `auth` stops the four-letter words that monitoring uses', () => {
    const note = (text: string) => reported(text).notes.find(({ key }) => key === 'zookeeper.words')?.why;
    assert.match(note('clientPort=2181\nenforce.auth.enabled=true')!, /metrics\.read.*auth\.anonymous/);
    assert.equal(note('clientPort=2181'), undefined);
  });

  it('include the commands and listeners that were off', () => {
    assert.deepEqual(imported('clientPort=2181').zookeeper['words'], ['srvr']);
    assert.deepEqual(imported('clientPort=2181\nreadonlymode.enabled=true').zookeeper['words'], [
      'srvr',
      'isro',
    ]);
    assert.equal(imported('clientPort=2181\nadmin.enableServer=false').listen['http'], 'off');
    assert.equal(imported('server.1=zk1:2888:3888').listen['zookeeper'], '127.0.0.1:2181');
    const superuser = 'DigestAuthenticationProvider.superDigest=super:xQJmxLMiHGwaqBvst5y6rkB6HQs=';
    const { zookeeper } = imported(
      `clientPort=2181\n${superuser}\nDigestAuthenticationProvider.enabled=false`,
    );
    assert.equal(zookeeper['superDigest'], undefined);
  });

  for (const [key, value, rest = OPTIONAL] of [
    ['ssl.crl', 'true'],
    ['ssl.crl', 'true', 'clientPort=2181\nclient.portUnification=true'],
    ['zookeeper.ssl.ocsp', 'true'],
    ['ssl.protocol', 'TLSv1.3'],
    ['ssl.enabledProtocols', 'TLSv1.3'],
    ['ssl.ciphersuites', 'TLS_AES_256_GCM_SHA384'],
    ['ssl.clientHostnameVerification', 'true'],
    ['ssl.context.supplier.class', 'example.Context'],
    ['ssl.authProvider', 'mine'],
    ['authProvider.1', 'example.Provider'],
    ['DigestAuthenticationProvider.enabled', 'false'],
    ['DigestAuthenticationProvider.digestAlg', 'SHA3-256'],
    ['audit.enable', 'true'],
    ['sslQuorum', 'true', QUORUM],
    ['quorum.auth.enableSasl', 'true', QUORUM],
    ['ssl.quorum.crl', 'true', `${QUORUM}\nsslQuorum=true`],
  ] as [string, string, string?][])
    it(`keep the master from starting until ${key}=${value} is dealt with, beside ${rest.split('\n').at(-1)}`, () => {
      const config = { ...imported(`${rest}\n${key}=${value}`), tls };
      const name = key.replace(/^zookeeper\./, '');
      assert.throws(() => start(config), {
        code: 'CONFIG',
        message: new RegExp(`zookeeper.unresolved[^]*\\b${name}: `),
      });
      start({ ...config, zookeeper: { ...config.zookeeper, unresolved: undefined } });
    });

  it('do not include settings that Tepui meets anyway', () => {
    const lines = [
      'ssl.crl=false',
      'ssl.enabledProtocols=TLSv1.3, TLSv1.2',
      'ssl.protocol=TLSv1.3',
      'ssl.quorum.ocsp=true',
      'authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider',
      'DigestAuthenticationProvider.digestAlg=SHA-1',
    ];
    const config = imported([OPTIONAL, ...lines].join('\n'));
    assert.equal(config.zookeeper['unresolved'], undefined);
    start({ ...config, tls });
  });
});
