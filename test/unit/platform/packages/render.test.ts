import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { PROGRAMS } from '../../../../chaos/software/history-stores.js';
import type { Service } from '../../../../lib/client/index.js';
import { largerSetting } from '../../../../lib/platform/observe/doctor/package-limits.js';
import { passwordFindings } from '../../../../lib/platform/observe/doctor/packages.js';
import type { ServiceView } from '../../../../lib/platform/orchestrator/index.js';
import * as packages from '../../../../lib/platform/packages/index.js';
import { containersOf, specWarnings } from '../../../../lib/workloads/spec/index.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { writePackage } from './support.js';

function render(given: string, settings: Record<string, string> = {}, servers = 'm1:2181') {
  const found = packages.loadPackage(given);
  const params = packages.parameterValues(found, settings);
  const needs = packages.renderNeeds(found, params);
  const archives = Object.keys(needs.software).map((key) => [key, { id: key, uri: `/${key}.tar` }] as const);
  const installation = {
    name: 'one',
    package: found.name,
    version: found.version,
    origin: given,
    id: '0'.repeat(32),
    settings,
    params,
    archives: Object.fromEntries(archives),
    zookeeper: needs.zookeeper ? { servers, path: '/package-one', secure: true, tls: true } : undefined,
    api: needs.api && { masters: '192.0.2.3:5060', token: true, tls: true, plaintextToken: false },
    operations: packages.operationsSection(found),
  };
  return packages.renderPreview(found, installation, () => ['192.0.2.2:9092']);
}

const REQUIRED: Record<string, Record<string, string>> = {
  samza: { jar: '/job.jar', class: 'Job' },
};

describe('a package', () => {
  let directory: ReturnType<typeof tempDirectory>;
  before(() => (directory = tempDirectory()));
  after(() => directory.remove());

  const demo = (yaml: string, files = {}): string => writePackage(directory.path, yaml, files);
  const SERVICE = 'services:\n  - name: web\n    command: serve\n';

  it('of the catalogue makes valid specs with its defaults', () => {
    for (const name of packages.catalogNames())
      assert.match(render(name, REQUIRED[name])[0]!.name, /^one\//, name);
  });

  it('of the catalogue gets more memory or CPUs from each setting that the doctor advises', () => {
    const advised: string[] = [];
    for (const given of ['history', 'kafka', 'postgres', 'ray']) {
      const params = packages.parameterValues(packages.loadPackage(given), REQUIRED[given] ?? {});
      const containers = (settings: Record<string, string>) =>
        render(given, { ...REQUIRED[given], ...settings }).flatMap((spec) =>
          [spec, ...(spec.kind === 'service' ? spec.sidecars : [])].map(({ mem, cpus }) => ({
            name: spec.name,
            mem,
            cpus,
          })),
        );
      for (const [i, one] of containers({}).entries())
        for (const resource of ['mem', 'cpus'] as const) {
          const setting = largerSetting(params, { name: one.name, resource, reserved: one[resource] });
          if (setting === undefined) continue;
          const [key = '', value = ''] = setting.split('=');
          advised.push(`${given} ${key}`);
          assert.ok(
            containers({ [key]: value })[i]![resource] > one[resource],
            `${given} ${one.name} ${setting}`,
          );
        }
    }
    for (const one of ['postgres mem', 'postgres cpus', 'history mem', 'kafka heap', 'ray headMem'])
      assert.ok(advised.includes(one), one);
  });

  it('registry fails over by itself only on request, since that can lose a push', () => {
    assert.doesNotMatch(JSON.stringify(render('registry', { copies: '2' })), /"failover":"automatic"/);
    assert.match(
      JSON.stringify(render('registry', { copies: '2', failover: 'automatic' })),
      /"failover":"automatic"/,
    );
  });

  it('registry has the key `copies` only if it is asked for, since older masters refuse it', () => {
    assert.doesNotMatch(JSON.stringify(render('registry')), /"copies":/);
    assert.match(JSON.stringify(render('registry', { copies: '2' })), /"size":5120,[^}]*"copies":2/);
  });

  it('in the cluster network is refused if the ZooKeeper port is on loopback', () => {
    assert.throws(() => render('postgres', {}, '127.0.0.1:2181'), /cannot reach the ZooKeeper port/);
  });

  it('postgres has three members unless the hosts are too few, and an upgrade keeps the number', () => {
    const found = packages.loadPackage('postgres');
    const members = (hosts?: number, settings = {}, before?: { members: number }) =>
      packages.parameterValues(found, settings, before, hosts)['members'];
    assert.deepEqual(
      [1, 2, 3, 50, undefined].map((hosts) => members(hosts)),
      [1, 1, 3, 3, 3],
    );
    assert.equal(members(1, { constraints: '' }), 3);
    assert.deepEqual([members(3, {}, { members: 1 }), members(1, {}, { members: 3 })], [1, 3]);
  });

  it('postgres blames a bad setting on its parameter, and wants a unit for the reach of its archive', () => {
    assert.throws(
      () => render('postgres', { backupSchedule: 'often' }),
      /the parameter backupSchedule: "often"/,
    );
    assert.throws(() => render('postgres', { archiveKeep: '7' }), /archiveKeep must be hours or days/);
  });

  it('hadoop has no port on the hosts, and admits only its own services and its clients', () => {
    const own = ['namenode', 'datanode', 'secondary', 'resourcemanager', 'nodemanager'].map(
      (one) => `one/${one}`,
    );
    const admitted = (settings: Record<string, string>) =>
      render('hadoop', settings).map((spec) => {
        assert.equal(spec.network, 'cluster');
        assert.ok(spec.ports.every(({ hostPort }) => hostPort === undefined));
        assert.equal(spec.kind === 'service' && spec.allowFrom?.hostUsers, false);
        return spec.kind === 'service' ? spec.allowFrom?.services : undefined;
      });
    assert.deepEqual(
      admitted({}),
      own.map(() => own),
    );
    assert.deepEqual(admitted({ yarn: 'false', clients: 'a/b,job:c' })[0], [
      ...own.slice(0, 3),
      'a/b',
      'job:c',
    ]);
    assert.ok(render('hadoop', { network: 'host' }).every(({ network }) => network === 'host'));
  });

  it('storm, spark and cassandra guard the ports that take code with a generated secret', () => {
    const settings = {
      storm: [/thrift.transport: DigestTransport/, /netty.authentication: true/, /packages\/one\/password/],
      spark: [/spark.authenticate=true/, /packages\/one\/password/, /^(?!.*"OPEN_SUBMIT":)/],
      cassandra: [/jmxremote.authenticate=true/, /packages\/one\/jmx/],
    };
    for (const [name, patterns] of Object.entries(settings))
      for (const pattern of patterns)
        assert.ok(pattern.test(JSON.stringify(render(name)[0])), `${name} ${pattern}`);
  });

  it('kafka, cassandra, opensearch and their clients get the password, unless they were installed without one', () => {
    const owners = {
      kafka: 'one',
      cassandra: 'one',
      opensearch: 'one',
      samza: 'kafka',
      'opensearch-logs': 'opensearch',
    };
    for (const [name, owner] of Object.entries(owners)) {
      const key = owner === 'one' ? 'auth' : `${owner}Auth`;
      const hasPassword = (settings: object): boolean[] =>
        render(name, { ...REQUIRED[name], ...settings }).map(({ secrets }) =>
          Object.values(secrets).includes(`packages/${owner}/password`),
        );
      assert.ok(hasPassword({}).every(Boolean) && !hasPassword({ [key]: 'false' }).some(Boolean), name);
      assert.equal(
        packages.parameterValues(packages.loadPackage(name), REQUIRED[name] ?? {}, {})[key],
        false,
        name,
      );
    }
  });

  it('kafka, cassandra, opensearch and their clients use TLS, unless they were installed without it', () => {
    const signs = {
      kafka: ['tls', /SASL_SSL:\/\//],
      cassandra: ['tls', /client_encryption_options/],
      opensearch: ['tls', /http.type: netty4-secure/],
      samza: ['kafkaTls', /producer.security.protocol=SASL_SSL/],
      'opensearch-logs': ['opensearchTls', /"tls.pem":"packages\/opensearch\/tls"/],
    } as const;
    for (const [name, [key, sign]] of Object.entries(signs)) {
      const hasTls = (settings: object): boolean =>
        sign.test(
          JSON.stringify({ ...render(name, { ...REQUIRED[name], ...settings })[0], annotations: null }),
        );
      const auth = key.replace('tls', 'auth').replace('Tls', 'Auth');
      const cases = [{}, { [key]: 'false' }, { [auth]: 'false' }];
      assert.deepEqual(cases.map(hasTls), [true, false, false], name);
      const upgraded = packages.parameterValues(packages.loadPackage(name), REQUIRED[name] ?? {}, {
        [auth]: true,
      });
      assert.deepEqual([upgraded[auth], upgraded[key]], [true, false], name);
    }
  });

  it("spark gives drivers the secrets that it is given, after the job's own", () => {
    const { files } = render('spark', { secrets: 'A=packages/kafka/password,B=b' })[0]!;
    const { content } = files.find(({ path }) => path === 'client/spark-defaults.conf')!;
    assert.match(
      content,
      /^spark.mesos.driver.secret.names=spark\/token,spark\/token,packages\/kafka\/password,b$/m,
    );
    assert.match(content, /^spark.mesos.driver.secret.envkeys=TEPUI_TOKEN,_SPARK_AUTH_SECRET,A,B$/m);
  });

  it('changes a parameter with `change: stopped` only while no service runs', () => {
    const check = (before: { auth?: boolean }, auth: boolean, running: string[]) => () =>
      packages.checkStopped(packages.loadPackage('kafka'), before, { auth, tls: false }, running);
    assert.throws(check({}, true, ['one/broker']), /auth cannot change .* `tepui services stop one\/broker`/);
    assert.throws(check({ auth: true }, false, ['one/broker']), /auth cannot change/);
    assert.doesNotThrow(check({}, false, ['one/broker']));
    assert.doesNotThrow(check({}, true, []));
  });

  it('without a password or TLS is named by the doctor, unless its operator has chosen that', () => {
    const commands = (record: object): string[] => {
      const spec = { name: 'one/broker', annotations: { 'tepui.package': JSON.stringify(record) } };
      const view = { spec, status: { manager: 'package:one' } } as unknown as ServiceView;
      return passwordFindings([view]).map(({ command }) => command);
    };
    for (const params of [{}, { auth: false }, { auth: true }, { auth: true, tls: false }])
      assert.deepEqual(commands({ origin: 'kafka', params }), [
        'tepui upgrade one --set auth=true --set tls=true',
      ]);
    assert.deepEqual(commands({ origin: 'kafka', params: { auth: true, tls: true } }), []);
    assert.deepEqual(commands({ origin: 'kafka', params: { auth: true }, settings: { tls: 'no' } }), []);
    assert.deepEqual(commands({ origin: 'kafka', params: { auth: false }, settings: { auth: 'no' } }), []);
    assert.deepEqual(commands({ origin: 'storm', params: {} }), []);
  });

  it('of the catalogue names root only for lb', () => {
    const asRoot = packages
      .catalogNames()
      .filter((name) => render(name, REQUIRED[name]).some(({ user }) => user === 'root'));
    assert.deepEqual(asRoot, ['lb']);
    assert.equal(render('opensearch-logs')[0]!.readsSandboxes, true);
    assert.equal(render('lb', { user: 'proxy' })[0]!.user, 'proxy');
  });

  it('lists only the unauthenticated ports that it names, and none in the cluster network', () => {
    const ports = [
      { name: 'submit', port: 1 },
      { name: 'http', port: 2 },
    ];
    const open = (unauthenticated: true | string[], clusterNetwork: boolean) => {
      const instances = [{ ip: '192.0.2.1', ports, clusterNetwork }];
      const service = { name: 'one/a', manager: packages.managerOf('one'), spec: { ports }, instances };
      return packages
        .openPortsOf({ ...packages.loadPackage('hadoop'), unauthenticated }, 'one', [
          service as unknown as Service,
        ])
        .map(({ port }) => port);
    };
    assert.deepEqual(
      [open(['http'], false), open(true, false), open(true, true)],
      [['http'], ['submit', 'http'], []],
    );
  });

  it('lb passes each of its groups to the load balancer, quoted', () => {
    assert.match(
      String(render('lb', { groups: 'external,*' })[0]!.command),
      / --group='external' --group='\*' --no-saved-keys/,
    );
    assert.doesNotMatch(String(render('lb')[0]!.command), /--group/);
  });

  it('of the catalogue that has ports without a password declares them as unauthenticated, and its page says how to restrict access', () => {
    for (const name of packages.catalogNames()) {
      const specs = render(name, REQUIRED[name]);
      const ports = specs.flatMap((spec) => spec.ports.map((port) => port.name));
      const { unauthenticated, binds } = packages.loadPackage(name);
      assert.equal(unauthenticated !== false, name === 'hadoop', name);
      assert.deepEqual(
        [...Object.keys(binds), ...(Array.isArray(unauthenticated) ? unauthenticated : [])].filter(
          (port) => !ports.includes(port),
        ),
        [],
        name,
      );
      const section = readFileSync(
        new URL('../../../../../docs/reference/catalog.md', import.meta.url),
        'utf8',
      )
        .split(/^## /m)
        .find((text) => text.toLowerCase().startsWith(`${name}\n`));
      if (unauthenticated === false) continue;
      assert.ok(section?.includes(`catalog/${name}/README.md#access`), name);
      const notes = readFileSync(
        new URL(`../../../../../catalog/${name}/README.md`, import.meta.url),
        'utf8',
      );
      assert.match(notes, /^## Access$/m, name);
    }
  });

  const imagesOf = (name: string, settings: Record<string, string> = {}): string[] =>
    render(name, { ...REQUIRED[name], ...settings })
      .flatMap(containersOf)
      .flatMap(({ image }) => image ?? []);

  it('of the catalogue has a parameter that replaces each of its images', () => {
    for (const name of packages.catalogNames()) {
      const params = Object.entries(
        packages.parameterValues(packages.loadPackage(name), REQUIRED[name] ?? {}),
      );
      const mine = `mirror.test:5000/mine:1@sha256:${'0'.repeat(64)}`;
      const images = imagesOf(name);
      for (const image of images) {
        const [key] = params.find(([, value]) => value === image) ?? assert.fail(`none replaces ${image}`);
        assert.deepEqual(
          imagesOf(name, { [key]: mine }),
          images.map((one) => (one === image ? mine : one)),
        );
        assert.throws(() => imagesOf(name, { [key]: '' }), /must be the name of an image/);
      }
    }
  });

  it('history names the tested releases, and no patch release, whose images may be enterprise only', () => {
    const images = imagesOf('history', { images: 'mirror.test/vm' }).sort();
    for (const image of images) assert.match(image, /:v\d+\.\d+\.0$/);
    assert.deepEqual(
      images,
      Object.entries(PROGRAMS).map(([name, { tag }]) => `mirror.test/vm/${name}:${tag}`),
    );
  });

  it('of the catalogue has no warnings with its defaults', () => {
    for (const name of packages.catalogNames())
      assert.deepEqual(render(name, REQUIRED[name]).flatMap(specWarnings), [], name);
  });

  it('renders its own expressions, and leaves those of the launch', () => {
    const yaml = `parameters:\n  heap: {type: size, default: 1G, description: x}\n${SERVICE}    mem: \${{ params.heap }}\n    files: [{path: conf, from: conf}]\n`;
    const [spec] = render(demo(yaml, { conf: '\u{feff}${{ params.heap }} {{ ip }}\r\n' }), { user: 'web' });
    assert.deepEqual([spec!.mem, spec!.user, spec!.files[0]!.content], [1024, 'web', '1024 {{ ip }}\n']);
  });

  it('leaves out what has a false condition or an empty value', () => {
    const yaml = `parameters:\n  extra: {type: boolean, default: false, description: x}\n${SERVICE}    env: {A: '\${{ params.user }}'}\n  - {name: extra, when: params.extra, command: x, dependsOn: web}\n`;
    assert.deepEqual(
      render(demo(yaml)).map(({ env }) => env),
      [{ JAVA: 'java' }],
    );
    assert.deepEqual((render(demo(yaml), { extra: 'yes' })[1] as { dependsOn: unknown }).dependsOn, [
      'one/web',
    ]);
  });

  for (const [settings, message] of [
    [{ brokers: 'many' }, /brokers must be a whole number, not "many"/],
    [{ brokers: '0' }, /brokers must be at least 1/],
    [{ heap: '4 cats' }, /heap must be a size/],
    [{ metadata: 'etcd' }, /must be one of kraft, zookeeper/],
    [{ javaHome: 'https://u:p!@example.com' }, /which the given value does not/],
    [{ user: 'a; reboot' }, /user must match/],
    [{ version: '3.9.1</version>' }, /version must match/],
    [{ brokers: '2', replicas: '3' }, /cannot exceed brokers/],
  ] as const)
    it(`refuses ${JSON.stringify(settings)}`, () => assert.throws(() => render('kafka', settings), message));

  it('refuses a parameter that is set twice', () =>
    assert.throws(() => packages.parseKeyValues('--set', ['a=1', 'a=2'], ['a']), /a is given twice/));

  it('keeps parameters that may not change or shrink', () => {
    const kafka = packages.loadPackage('kafka');
    const before = packages.parameterValues(kafka, { brokers: '2' });
    assert.equal(packages.parameterValues(kafka, { brokers: '5' }, before)['controllers'], 1);
    assert.throws(() => packages.parameterValues(kafka, { brokers: '1' }, before), /can only grow/);
    assert.throws(() => packages.parameterValues(kafka, { disk: '2G' }, before), /cannot change/);
  });

  for (const [what, yaml, message] of [
    ['an unknown key', `servces: []\n`, /line 4: servces: is not a key/],
    [
      'an unknown variable',
      `${SERVICE}    cpus: \${{ params.cpu }}\n`,
      /line 7: .*undefined variable: params.cpu/,
    ],
    ['a fault in a spec', `${SERVICE}    mem: lots\n`, /line 7: services.0.mem/],
    ['software without a version', `software: {a: {pip: [pyspark]}}\n${SERVICE}`, /must name one version/],
    [
      'the address of a later service',
      `${SERVICE}    env: {A: "\${{ 'db' | endpoints: 'x' }}"}\n`,
      /no service above/,
    ],
    ['a step without its job', `${SERVICE}hooks: {afterInstall: [{run: seed}]}\n`, /names the job seed/],
    [
      'a broken pattern',
      `parameters: {a: {description: x, pattern: '('}}\n${SERVICE}`,
      /line 4: .*must be a regular expression/,
    ],
    [
      'a secret that its spec does not have',
      `${SERVICE}    files: [{path: a, content: "\${{ 'KEY' | secret }}"}]\n`,
      /uses the secret KEY, which is not a variable/,
    ],
    [
      'a secret outside a file',
      `${SERVICE}    env: {A: "\${{ 'KEY' | secret }}"}\n`,
      /works only in the files/,
    ],
    ['no service', 'jobs: [{name: a, command: b}]\n', /needs at least one service/],
  ] as const)
    it(`with ${what} is refused`, () => assert.throws(() => render(demo(yaml)), message));
});
