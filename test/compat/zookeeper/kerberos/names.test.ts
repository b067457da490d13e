import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { FOREIGN_REALM, jaasSection, Kdc, REALM, ZOOKEEPER_SERVICE } from '../../../support/kdc.js';
import { freeListeners, LoopbackCluster } from '../../../support/loopback-cluster.js';
import { Program } from '../../../support/program.js';
import { RealZooKeeper, servesClients, SMALL_JVM } from '../../../support/real-zookeeper.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { mavenJars } from '../../frameworks/install.js';

const SOURCE = path.resolve('test/compat/zookeeper/kerberos/Logins.java');
const ZOOKEEPER = [
  'org.apache.zookeeper:zookeeper:3.9.4',
  'io.dropwizard.metrics:metrics-core:4.1.12.1',
  'org.xerial.snappy:snappy-java:1.1.10.5',
];
const CLIENTS = [
  `alice@${REALM}`,
  `nn/one.test@${REALM}`,
  `kafka-a-b/two.test@${REALM}`,
  `alice@${FOREIGN_REALM}`,
  `nn/three.test@${FOREIGN_REALM}`,
];
const RULES = [
  String.raw`RULE:[2:$1@$0](nn@\Q${REALM}\E$)s/.*/hdfs/`,
  String.raw`RULE:[2:$1](kafka.*)s/-(\w)/_$1/g`,
  String.raw`RULE:[1:$1@$0](.*@OTHER\.TEST)s/@.*/.guest/`,
  // Its result contains a slash, which ends the search without a short name.
  'RULE:[2:$1/$2]',
  'DEFAULT',
];

interface Case {
  readonly removeHostFromPrincipal: boolean;
  readonly removeRealmFromPrincipal: boolean;
  readonly authToLocal?: readonly string[];
  readonly ids: readonly string[];
}

const FOREIGN = CLIENTS.slice(3);
const CASES: Readonly<Record<string, Case>> = {
  'by default': { removeHostFromPrincipal: false, removeRealmFromPrincipal: false, ids: CLIENTS },
  'without the host': {
    removeHostFromPrincipal: true,
    removeRealmFromPrincipal: false,
    ids: [`alice@${REALM}`, `nn@${REALM}`, `kafka-a-b@${REALM}`, ...FOREIGN],
  },
  'without the host and the realm': {
    removeHostFromPrincipal: true,
    removeRealmFromPrincipal: true,
    ids: ['alice', 'nn', 'kafka-a-b', ...FOREIGN],
  },
  'with rules, and without the realm': {
    removeHostFromPrincipal: false,
    removeRealmFromPrincipal: true,
    authToLocal: RULES,
    ids: ['alice', 'hdfs/one.test', 'kafka_a_b/two.test', 'alice.guest', FOREIGN[1]!],
  },
};

describe("the sasl ids of Java clients that log in with Kerberos equal ZooKeeper 3.9.4's", function () {
  this.timeout(300_000);
  const stops: (() => unknown)[] = [];
  let directory: ReturnType<typeof tempDirectory>;
  let kdc: Kdc;
  let classPath: string;
  let keytab: string;
  let jaas: string;

  before(async () => {
    classPath = ZOOKEEPER.map((one) => `${mavenJars(one)}/*`).join(':');
    directory = tempDirectory();
    kdc = new Kdc(path.join(directory.path, 'kdc'));
    await kdc.start();
    keytab = kdc.addPrincipals(ZOOKEEPER_SERVICE);
    jaas = path.join(directory.path, 'clients.jaas');
    writeFileSync(jaas, CLIENTS.map((one, i) => jaasSection(`c${i}`, one, kdc.addPrincipals(one))).join(''));
  });

  afterEach(async () => {
    for (const stop of stops.splice(0)) await stop();
  });

  after(async () => {
    await kdc?.stop();
    directory?.remove();
  });

  async function idsAt(address: string): Promise<string[]> {
    const java = new Program('java', [
      ...SMALL_JVM,
      ...kdc.jvm,
      `-Djava.security.auth.login.config=${jaas}`,
      '-cp',
      classPath,
      SOURCE,
      address,
      ...CLIENTS.map((_, i) => `c${i}`),
    ]);
    stops.push(() => java.kill());
    assert.equal(await java.exited, 0, java.tail);
    return java.lines;
  }

  async function startZooKeeper(name: string, names: Omit<Case, 'ids'>): Promise<string> {
    const rules = names.authToLocal?.join(' ') ?? 'DEFAULT';
    const server = new RealZooKeeper(path.join(directory.path, name), {
      classPath,
      jvm: [
        ...SMALL_JVM,
        ...kdc.javaLogin('Server', ZOOKEEPER_SERVICE, keytab),
        `-Dzookeeper.security.auth_to_local=${rules}`,
      ],
      settings: {
        'authProvider.1': 'org.apache.zookeeper.server.auth.SASLAuthenticationProvider',
        'kerberos.removeHostFromPrincipal': names.removeHostFromPrincipal,
        'kerberos.removeRealmFromPrincipal': names.removeRealmFromPrincipal,
      },
    });
    stops.push(() => server.kill());
    await server.start();
    return server.address;
  }

  async function startTepui(names: Omit<Case, 'ids'>): Promise<string> {
    const cluster = new LoopbackCluster();
    stops.push(() => cluster.stop());
    const listen = await freeListeners();
    const zookeeper = { kerberos: { keytab, ...names } };
    cluster.launch('master', { id: 'm1', listen, members: { m1: listen.peer }, zookeeper }, { env: kdc.env });
    await cluster.waitFor('the master serves', () => servesClients(listen.zookeeper));
    return listen.zookeeper;
  }

  for (const [name, { ids, ...names }] of Object.entries(CASES)) {
    it(name, async () => {
      assert.deepEqual(await idsAt(await startZooKeeper(name, names)), ids, 'at ZooKeeper');
      assert.deepEqual(await idsAt(await startTepui(names)), ids, 'at Tepui');
    });
  }
});
