import assert from 'node:assert/strict';
import { keyed } from '../../../../lib/base/documents/index.js';
import { canonicalJson, parseSpec, type ServiceSpec } from '../../../../lib/workloads/spec/index.js';
import {
  fromApp,
  fromGroupApp,
  fromPod,
  isPod,
  readGroup,
  toApp,
  toPod,
  mergeMarathonUpdate,
  groupExpander,
  type Translated,
} from '../../../../lib/workloads/spec/marathon/index.js';
import { loadSpecs } from '../../../../lib/workloads/spec-files/read/index.js';

function specOf({ spec, problems }: Translated): ServiceSpec {
  assert.ok(spec, problems?.map(keyed).join('; '));
  return spec;
}

const DOCKER_APP = {
  id: '/shop/web',
  args: ['--verbose'],
  cmd: null,
  env: { MODE: 'live', PASSWORD: { secret: 's0' } },
  secrets: { s0: { source: '/shop/db' } },
  container: {
    type: 'DOCKER',
    docker: {
      image: 'nginx',
      network: 'BRIDGE',
      parameters: [],
      portMappings: [{ containerPort: 80, hostPort: 0, servicePort: 10_001 }],
    },
    volumes: [{ containerPath: '/etc/site', hostPath: '/srv/site', mode: 'RO' }],
  },
  uris: ['https://files.example.com/a.tgz'],
  constraints: [
    ['hostname', 'UNIQUE'],
    ['rack', 'GROUP_BY', '3'],
  ],
  healthChecks: [{ protocol: 'HTTP', path: 'up', port: 80 }],
  readinessChecks: [{ portName: 'port0', httpStatusCodesForReady: [204] }],
  unreachableStrategy: 'disabled',
};

const POD = {
  id: '/pair',
  environment: { SHARED: '1' },
  volumes: [{ name: 'tmp' }, { name: 'data', persistent: { size: 10 } }, { name: 'etc', host: '/etc' }],
  containers: [
    {
      name: 'a',
      resources: { cpus: 0.1, mem: 32 },
      exec: { command: { shell: 'x' } },
      volumeMounts: [{ name: 'tmp', mountPath: 't' }],
    },
    {
      name: 'b',
      resources: { cpus: 0.2, mem: 64 },
      image: { kind: 'DOCKER', id: 'redis' },
      exec: { command: { argv: ['--port', '1'] } },
      endpoints: [{ name: 'db', hostPort: 0 }],
      healthCheck: { tcp: { endpoint: 'db' } },
      volumeMounts: [{ name: 'etc', mountPath: '/host', readOnly: true }],
    },
  ],
};

describe("Marathon's JSON", () => {
  it("gives the smallest app Marathon's defaults", () => {
    const { cpus, ports, update, restart, stopGrace } = specOf(fromApp({ id: 'a', cmd: 'x' }));
    assert.deepEqual(
      [cpus, ports.map(({ name }) => name), update.maxSurge, update.autoRollback, restart.factor, stopGrace],
      [1, ['default'], 1, false, 1.15, 3],
    );
  });

  it("describes an app's secret volume, and gives it back", () => {
    const container = { type: 'MESOS', volumes: [{ containerPath: 'key.pem', secret: 's0' }] };
    const spec = specOf(
      fromApp({ id: 'a', cmd: 'true', container, secrets: { s0: { source: '/shop/key' } } }),
    );
    assert.deepEqual(spec.secretFiles, { 'key.pem': 'shop/key' });
    assert.deepEqual(specOf(fromApp(toApp(spec, 1))).secretFiles, spec.secretFiles);
  });

  it('describes an app with an image in the older form', () => {
    const spec = specOf(fromApp(DOCKER_APP));
    assert.deepEqual(
      [spec.name, spec.image, spec.args, spec.network],
      ['shop/web', 'nginx', ['--verbose'], 'bridge'],
    );
    assert.deepEqual([spec.env, spec.secrets], [{ MODE: 'live' }, { PASSWORD: 'shop/db' }]);
    assert.deepEqual(spec.ports, [
      {
        name: 'port0',
        containerPort: 80,
        protocol: 'tcp',
        labels: {},
        lb: { mode: 'tcp', port: 10_001, hosts: [] },
      },
    ]);
    assert.deepEqual(spec.mounts, [
      { source: '/srv/site', path: '/etc/site', readOnly: true, noCopy: false },
    ]);
    assert.deepEqual([spec.health?.path, spec.health?.port, spec.ready?.statuses], ['/up', 'port0', [204]]);
    assert.equal(spec.unreachable.replaceAfter, 'never');
  });

  it('names a CNI network in the older form', () => {
    const app = {
      id: 'a',
      container: { docker: { image: 'i', network: 'USER' } },
      ipAddress: { networkName: 'overlay' },
    };
    assert.equal(specOf(fromApp(app)).network, 'overlay');
  });

  it('describes a pod', () => {
    const {
      containerName,
      stateful,
      sidecars: [second],
    } = specOf(fromPod(POD));
    assert.deepEqual(
      [containerName, stateful, second?.args, second?.env, second?.health?.port],
      ['a', true, ['--port', '1'], { SHARED: '1' }, 'db'],
    );
  });

  it('loses nothing of an app or a pod on the way out and back', () => {
    const [app, pod] = [specOf(fromApp(DOCKER_APP)), specOf(fromPod(POD))];
    assert.equal(canonicalJson(specOf(fromApp(toApp(app, 1)))), canonicalJson(app));
    assert.equal(canonicalJson(specOf(fromPod(toPod(pod, 1)))), canonicalJson(pod));
  });

  it('changes no example when it is sent back as it was read', () => {
    for (const { spec } of loadSpecs(['examples'])) {
      if (spec.kind === 'job') continue;
      const shown = isPod(spec) ? fromPod(toPod(spec, 2)) : fromApp(toApp(spec, 2));
      assert.equal(canonicalJson(specOf(mergeMarathonUpdate(spec, shown, shown))), canonicalJson(spec));
    }
  });

  it('changes only what differs, and keeps what it cannot express', () => {
    const input = {
      name: 'a',
      image: 'i',
      command: ['run'],
      ports: [{ name: 'http', lb: { hosts: ['a.b'] } }],
      health: { path: '/', interval: 0.5 },
      files: [{ path: 'f', content: 'x' }],
    };
    const current = parseSpec(input) as ServiceSpec;
    const shown = toApp(current, 1);
    const sent = {
      ...shown,
      mem: 256,
      args: ['other'],
      portDefinitions: [{ name: 'admin' }, { name: 'http' }],
      healthChecks: [{ ...(shown['healthChecks'] as object[])[0], portIndex: 1 }],
    };
    const expected = {
      ...input,
      mem: 256,
      command: undefined,
      args: ['other'],
      ports: ['admin', ...input.ports],
      health: { ...input.health, port: 'http' },
    };
    assert.equal(
      canonicalJson(specOf(mergeMarathonUpdate(current, fromApp(shown), fromApp(sent)))),
      canonicalJson(parseSpec(expected)),
    );
  });

  it('keeps the cluster network and its keys, and shows no host port for a port that is not published', () => {
    const ports = [
      { name: 'http', containerPort: 80, lb: { hosts: ['a.b'] } },
      { name: 'public', containerPort: 80, hostPort: 8080 },
      { name: 'free' },
    ];
    const keys = {
      network: 'cluster',
      aliases: ['my_db'],
      allowFrom: { roles: ['blog'], services: ['job:b'] },
    };
    const sidecars = [{ name: 'side', command: 'x' }];
    for (const more of [{ command: 'x' }, { image: 'i', stateful: true }, { image: 'i', sidecars }]) {
      const input = { name: 'shop/db', ports, ...keys, ...more };
      const current = parseSpec(input) as ServiceSpec;
      const shown = JSON.stringify(isPod(current) ? toPod(current, 1) : toApp(current, 1));
      assert.deepEqual(shown.match(/"hostPort":\d+/g), ['"hostPort":8080']);
      const read = (text: string) => (isPod(current) ? fromPod : fromApp)(JSON.parse(text));
      const sent = shown.replace('"labels":{}', '"labels":{"a":"b"}');
      assert.equal(
        canonicalJson(specOf(mergeMarathonUpdate(current, read(shown), read(sent)))),
        canonicalJson(parseSpec({ ...input, labels: { a: 'b' } })),
      );
    }
  });

  it('resolves the ids of a group, and passes its dependencies to its apps', () => {
    const apps = (...ids: string[]): object[] => ids.map((id) => ({ id, cmd: 'x' }));
    const json = {
      id: '/p',
      groups: [
        { id: 'db', apps: apps('a', '/p/db/b') },
        { id: 'front', dependencies: ['../db'], apps: apps('web') },
      ],
    };
    const specs = readGroup(json).apps.map((app) => specOf(fromGroupApp(app)));
    const names = specs.map(({ name }) => name);
    assert.deepEqual(names, ['p/db/a', 'p/db/b', 'p/front/web']);
    assert.deepEqual(groupExpander(names)(specs[2]!).dependsOn, ['p/db/a', 'p/db/b']);
    assert.deepEqual(fromGroupApp(readGroup({ id: '/p', apps: apps('/q') }).apps[0]!).problems?.map(keyed), [
      'apps.0.id: must be inside its group, /p',
    ]);
  });

  const REFUSED: readonly (readonly [object, string])[] = [
    [{ executor: '/bin/x' }, 'executor: is not supported'],
    [
      { container: { volumes: [{ containerPath: 'v', external: { name: 'v' } }] } },
      'container.volumes.0.external: is not supported',
    ],
    [{ healthChecks: [{ portIndex: 3 }] }, "healthChecks.0.portIndex: must name one of the app's ports"],
    [{ env: { A: { secret: 'constructor' } } }, 'env.A.secret: is not defined under secrets'],
    [
      { upgradeStrategy: { minimumHealthCapacity: 2 } },
      'upgradeStrategy.minimumHealthCapacity: must be at most 1',
    ],
  ];
  for (const [fields, fault] of REFUSED) {
    it(`is refused with "${fault}"`, () => {
      const found = fromApp({ id: 'a', cmd: 'x', ...fields }).problems?.map(keyed) ?? [];
      assert.ok(found.length === 1 && found[0]!.startsWith(fault), found.join('\n'));
    });
  }
});
