import assert from 'node:assert/strict';
import { keyed } from '../../../../lib/base/documents/index.js';
import {
  decodeSpec,
  encodeSpec,
  instanceHash,
  specRefusals,
  specWarnings,
  type ServiceSpec,
} from '../../../../lib/workloads/spec/index.js';
import {
  fromApp,
  fromPod,
  isPod,
  readGroup,
  toApp,
  toPod,
  mergeMarathonUpdate,
} from '../../../../lib/workloads/spec/marathon/index.js';
import { inMarathonsPlaces, lostFields } from '../../../support/marathon-fields.js';

type Json = Record<string, unknown>;

const translate = (json: Json) => ('containers' in json ? fromPod(json) : fromApp(json));

function store(json: Json): ServiceSpec {
  const { spec, problems } = translate(json);
  assert.ok(spec, problems?.map(keyed).join('; '));
  return decodeSpec(encodeSpec(spec)) as ServiceSpec;
}

const read = (spec: ServiceSpec): Json =>
  JSON.parse(JSON.stringify((isPod(spec) ? toPod : toApp)(spec, Number(spec.instances)))) as Json;
const put = (spec: ServiceSpec, json: Json): ServiceSpec =>
  mergeMarathonUpdate(spec, translate(read(spec)), translate(json)).spec!;

const app = (more: Json): Json => ({ id: '/a', cmd: 'run', ...more });
const docker = (more: Json, container: Json = {}): Json => ({
  id: '/a',
  container: { docker: { image: 'i', ...more }, ...container },
});
const parameters = (...all: string[]): Json =>
  docker({ parameters: all.map((one) => ({ key: one.split(' ')[0], value: one.split(' ')[1] })) });
const pod = (container: Json, more: Json = {}): Json => ({
  id: '/p',
  containers: [
    { name: 'a', resources: { cpus: 1, mem: 64 }, image: { kind: 'docker', id: 'i' }, ...container },
  ],
  ...more,
});
const secrets = { s0: { source: '/shop/db' } };
const bridge = { networks: [{ mode: 'container/bridge' }] };

/** A definition, keys that its spec must have, and the paths of its warnings. */
const ACCEPTED: Record<string, readonly [Json, Json, ...string[]]> = {
  check: [
    app({ check: { http: { portIndex: 0, path: '/' } } }),
    { health: undefined, ready: undefined },
    'check',
  ],
  'unknown keys': [
    app({ maintainer: 'me', upgradeStrategy: { x: 1 } }),
    {},
    'upgradeStrategy.x',
    'maintainer',
  ],
  'a service port in the wrong place': [
    app({ portDefinitions: [{ servicePort: 5000 }] }),
    {},
    'portDefinitions.0.servicePort',
  ],
  'words in any case': [
    app({
      healthChecks: [{ protocol: 'mesos_http' }],
      constraints: [['hostname', 'unique']],
      portDefinitions: [{ protocol: 'UDP' }],
    }),
    { health: { type: 'http' }, constraints: [{ operator: 'UNIQUE' }], ports: [{ protocol: 'udp' }] },
  ],
  'the role of public agents': [
    app({ acceptedResourceRoles: ['slave_public'] }),
    { role: 'slave_public' },
    'acceptedResourceRoles',
  ],
  'several health checks': [
    app({
      healthChecks: [
        { path: '/a' },
        { protocol: 'MESOS_TCP', port: 81 },
        { protocol: 'COMMAND', command: { value: 'ok' } },
      ],
    }),
    {
      health: { path: '/a', port: 'default' },
      extraHealth: [{ type: 'tcp', portNumber: 81 }, { command: 'ok' }],
    },
  ],
  'a literal port': [
    app({ portDefinitions: [], healthChecks: [{ port: 7474 }] }),
    { health: { portNumber: 7474 } },
  ],
  "Docker's parameters": [
    parameters(
      'user 7:8',
      'cap-add NET_ADMIN',
      'ulimit nofile=1:2',
      'env A=b=c',
      'shm-size 64m',
      'init true',
      'label a=b',
      'volume /x:/y:ro',
      'add-host db:10.0.0.1',
      'entrypoint /e',
      'net host',
    ),
    {
      imageUser: '7:8',
      capAdd: ['NET_ADMIN'],
      ulimits: { nofile: { soft: 1, hard: 2 } },
      env: { A: 'b=c' },
      shmSize: 64,
      init: true,
      mounts: [{ source: '/x', readOnly: true }],
      command: ['/e'],
    },
    'container.docker.parameters.6',
  ],
  'type MESOS with an image': [
    {
      ...docker(
        { pullConfig: { secret: 's0' } },
        { type: 'MESOS', linuxInfo: { ipcInfo: { mode: 'PRIVATE', shmSize: 16 } } },
      ),
      secrets,
    },
    { image: 'i', shmSize: 16 },
    'container.docker.pullConfig',
  ],
  'a directory of the sandbox': [
    docker({}, { type: 'MESOS', volumes: [{ containerPath: '/tmp/x', hostPath: 'x', mode: 'RW' }] }),
    { mounts: [{ source: 'x' }] },
    'mounts.0',
  ],
  'requirePorts without a number': [app({ requirePorts: true, portDefinitions: [{ port: 0 }] }), {}],
  'a hundred ports': [
    app({ requirePorts: true, ports: Array.from({ length: 100 }, (_, i) => 10_000 + i) }),
    {},
  ],
  'names of secrets and readiness checks': [
    app({ secrets, env: { A: { secret: 's0' } }, readinessChecks: [{ name: 'up', portName: 'default' }] }),
    { secrets: { A: 'shop/db' } },
  ],
  "DC/OS's overlay": [
    app({ ipAddress: { networkName: 'dcos', discovery: { ports: [{ number: 80, name: 'web' }] } } }),
    { network: 'dcos', ports: [{ containerPort: 80 }] },
    'networks.0',
  ],
  'a container network without a name': [
    { ...docker({}), networks: [{ mode: 'container' }] },
    { network: 'cluster' },
    'networks.0',
  ],
  'a port for both protocols': [
    {
      ...docker({}, { portMappings: [{ containerPort: 53, hostPort: 53, protocol: 'udp,tcp' }] }),
      ...bridge,
    },
    {
      ports: [
        { protocol: 'tcp', hostPort: 53 },
        { protocol: 'udp', hostPort: 53 },
      ],
    },
  ],
  'a volume on a mount disk': [
    app({ container: { volumes: [{ containerPath: 'd', persistent: { type: 'MOUNT', size: 9 } }] } }),
    { volumes: [{ size: 9 }] },
    'container.volumes.0.persistent.type',
  ],
  'options of Marathon alone': [
    app({ tty: true, killSelection: 'OLDEST_FIRST' }),
    {},
    'tty',
    'killSelection',
  ],
  "a pod's secret volume and variables": [
    pod(
      { volumeMounts: [{ name: 'key', mountPath: 'k.pem' }], labels: { a: 'b' } },
      { secrets, environment: { A: '1' }, volumes: [{ name: 'key', secret: 's0' }] },
    ),
    { secretFiles: { 'k.pem': 'shop/db' }, env: { A: '1' } },
    'containers.0.labels',
  ],
  "a pod's default network": [
    pod(
      { endpoints: [{ name: 'web', containerPort: 80, protocol: ['http'] }] },
      { networks: [{ mode: 'container' }] },
    ),
    { network: 'cluster' },
    'networks.0',
  ],
};

const REFUSED: readonly (readonly [Json, string])[] = [
  [parameters('pid host'), 'container.docker.parameters.0: "pid" is not supported'],
  [parameters('volume data:/d'), 'container.docker.parameters.0: "volume" is supported only'],
  [parameters('cap-add ALL'), 'container.docker.parameters: cannot be ALL'],
  [parameters('ulimit nofile'), 'container.docker.parameters.0: "ulimit" must be'],
  [
    docker({ parameters: [{ key: 'init', value: '' }] }, { type: 'MESOS' }),
    'container.docker.parameters: need type DOCKER',
  ],
  [
    docker({ credential: { principal: 'a', secret: 'hunter2' } }),
    'container.docker.credential: is not supported',
  ],
  [
    app({ healthChecks: [{ protocol: 'MESOS_TCP' }, { protocol: 'MESOS_HTTP' }] }),
    'healthChecks: may have only one',
  ],
  [app({ healthChecks: [{ ipProtocol: 'ipv6' }] }), 'healthChecks.0.ipProtocol: IPv6 is not supported'],
  [app({ role: 'a', acceptedResourceRoles: ['b'] }), 'acceptedResourceRoles: may hold only'],
];

describe('a definition from Marathon', () => {
  for (const [title, [json, keys, ...warnings]] of Object.entries(ACCEPTED)) {
    it(`with ${title} is accepted, reads back, and can be sent back`, () => {
      const spec = store(json);
      assert.deepEqual([lostFields(keys, spec), specRefusals(spec)], [[], []]);
      for (const key of Object.keys(keys)) assert.equal(key in spec, keys[key] !== undefined);
      assert.deepEqual(
        specWarnings(spec).map(({ path }) => path.join('.')),
        warnings,
      );
      assert.deepEqual(lostFields(isPod(spec) ? json : inMarathonsPlaces(json), read(spec)), []);
      for (const again of [read(spec), json]) assert.equal(encodeSpec(put(spec, again)), encodeSpec(spec));
    });
  }

  for (const [json, fault] of REFUSED) {
    it(`is refused with "${fault}"`, () => {
      const found = translate(json).problems?.map(keyed).join('\n') ?? '';
      assert.ok(found.startsWith(fault) && !found.includes('hunter2'), found);
    });
  }

  it('keeps its instances when a field without effect changes', () => {
    const before = store(app({ maintainer: 'me', check: { tcp: { port: 1 } } }));
    const after = put(before, app({ maintainer: 'you' }));
    assert.equal(instanceHash(after), instanceHash(before));
    assert.deepEqual([read(after)['maintainer'], read(after)['check']], ['you', undefined]);
  });

  it('shows a later change of its spec, and keeps what is still true', () => {
    const mappings = { portMappings: [{ containerPort: 80 }], type: 'MESOS' };
    const spec = store({
      ...docker({}, mappings),
      ...bridge,
      maintainer: 'me',
      healthChecks: [{ port: 80 }],
    });
    const scaled = { ...spec, instances: 7, image: 'other' };
    const kept = {
      maintainer: 'me',
      container: { type: 'MESOS', docker: { image: 'other' } },
      healthChecks: [{ port: 80 }],
    };
    assert.deepEqual(lostFields({ ...kept, instances: 7 }, read(scaled)), []);
    const moved = { ...spec, ports: [{ ...spec.ports[0]!, containerPort: 81 }] };
    assert.deepEqual([store(read(moved)).health, read(moved)['maintainer']], [spec.health, 'me']);
    assert.deepEqual(store(read({ ...spec, capAdd: ['NET_ADMIN'] })).capAdd, ['NET_ADMIN']);
  });

  it('stores no unknown key that may hold a password', () => {
    const { spec, warnings } = fromApp(docker({ registry: { user: 'a', password: 'hunter2' } }));
    assert.match(warnings!.map(keyed).join(), /^container.docker.registry: .* it is not stored$/);
    assert.doesNotMatch(encodeSpec(spec!), /hunter2/);
  });

  it('cannot read back as another service by way of its annotation', () => {
    const spec = store(app({}));
    const differences = [[['id'], '/a', '/b'], [['__proto__', 'x'], null, 1], [['fetch', 1e9], null, 1], 7];
    for (const text of [JSON.stringify({ hash: instanceHash(spec), differences }), 'null', '{']) {
      const annotations = { ...spec.annotations, 'marathon/written': text };
      assert.deepEqual(read({ ...spec, annotations }), read(spec));
    }
  });

  it('is refused with an annotation that says something other than its spec', () => {
    const spec = store(app({}));
    for (const difference of [
      [['cpus'], 1, 'text'],
      [['cmd'], 'run', 'other'],
      [['ID'], null, '/b'],
    ]) {
      const text = JSON.stringify({ hash: instanceHash(spec), differences: [difference] });
      const forged = { ...spec, annotations: { ...spec.annotations, 'marathon/written': text } };
      assert.match(specRefusals(forged).map(keyed).join(), /^annotations.marathon.written: would make/);
    }
  });

  it('gets the role of a group that enforces it', () => {
    const { apps, warnings } = readGroup({
      id: '/dev',
      enforceRole: true,
      owner: 'me',
      apps: [{ id: 'a', cmd: 'run' }],
    });
    assert.equal(fromApp(apps[0]!.json).spec?.role, 'dev');
    assert.deepEqual(
      warnings.map(({ path }) => path.join()),
      ['owner', 'enforceRole'],
    );
  });
});
