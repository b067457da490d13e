import assert from 'node:assert/strict';
import { loadProjectText } from '../../../../../lib/workloads/spec-files/compose/load/index.js';
import { instanceHash, type JobSpec, type ServiceSpec } from '../../../../../lib/workloads/spec/index.js';
import { composeSpecs, type ComposeAnswers } from '../../../../../lib/workloads/spec-files/read/index.js';

function map(services: string, top = '', answers: ComposeAnswers = {}) {
  const { loaded, warnings, needs } = composeSpecs(
    loadProjectText('f', `name: shop\nservices:\n${services.replaceAll(/^/gm, '  ')}\n${top}`),
    answers,
  );
  const spec = (name: string) => loaded.find((one) => one.spec.name === `shop/${name}`)!.spec;
  return {
    warnings,
    needs,
    service: (name: string) => spec(name) as ServiceSpec,
    job: (name: string) => spec(name) as JobSpec,
  };
}

const web = (keys: string, top = ''): ServiceSpec => map(`web: {image: app, ${keys}}`, top).service('web');
const DONE = '{condition: service_completed_successfully}';

/** Compares the keys that `expected` has. */
function assertHas(actual: object, expected: object): void {
  const part = Object.keys(expected).map((key) => [key, (actual as Record<string, unknown>)[key]]);
  assert.deepEqual(Object.fromEntries(part), expected);
}

describe('a Compose project as specs', () => {
  it('has one role, the cluster network and no limits', () => {
    const { service, job } = map(
      'db: {image: app, volumes: ["data:/d"]}\nweb: {image: app}\nseed: {image: app, command: x, restart: "no"}',
      'volumes: {data: {}}',
    );
    for (const one of [service('db'), service('web'), job('seed')])
      assertHas(one, {
        role: 'services',
        network: 'cluster',
        limits: { cpus: 'unlimited', mem: 'unlimited' },
      });
  });

  it('keeps text as it is', () => {
    const texts = ['$(var.x)', '{{ host }}', ' a, b ', 'true', '007', ''];
    const list = JSON.stringify(texts).replace('$', '$$$$');
    const variables = texts.map((text, i) => `V${i}=${text.replace('$', '$$$$')}`);
    const spec = web(`command: ${list}, environment: ${JSON.stringify(variables)}`);
    assert.deepEqual([spec.args, Object.values(spec.env)], [texts, texts]);
  });

  for (const [keys, expected] of [
    [`command: echo "a b"`, { args: ['echo', 'a b'], command: undefined }],
    ['entrypoint: /run.sh', { command: ['/run.sh'], args: undefined }],
    ['entrypoint: [sh, -c], command: [a b]', { command: ['sh', '-c', 'a b'] }],
    ['entrypoint: "", command: serve', { command: ['serve'] }],
    ['entrypoint: [""], command: serve', { command: ['serve'] }],
    [
      'user: "1000:1000", group_add: [mail]',
      { user: undefined, imageUser: '1000:1000', extraGroups: ['mail'] },
    ],
    [
      'cap_add: [net_admin, CAP_CHOWN], cap_drop: [all]',
      { capAdd: ['CHOWN', 'NET_ADMIN'], capDrop: ['ALL'] },
    ],
    ['stop_signal: SIGINT, stop_grace_period: 1m30s', { stopSignal: 'SIGINT', stopGrace: 90 }],
    ['security_opt: [no-new-privileges, "label:disable"]', { noNewPrivileges: true }],
    ['tty: true, stdin_open: true', { tty: true, stdinOpen: true }],
    ['init: true, read_only: true, working_dir: /a', { init: true, readOnlyRoot: true, workingDir: '/a' }],
    [
      'extra_hosts: ["db:10.0.0.1"], ulimits: {nproc: 9}',
      { extraHosts: ['db=10.0.0.1'], ulimits: { nproc: 9 } },
    ],
    ['pull_policy: daily', { pull: 'always' }],
    ['scale: 3', { instances: 3 }],
    ['deploy: {mode: global}', { instances: 'per-agent' }],
    ['mem_limit: 64m, cpus: 0.05', { mem: 64, cpus: 0.05, limits: { mem: 64, cpus: 0.05 } }],
    ['cpu_quota: 50000, mem_limit: 0', { limits: { mem: 'unlimited', cpus: 0.5 } }],
    [
      'deploy: {resources: {limits: {memory: 1G}, reservations: {memory: 256M, cpus: "2", devices: [{capabilities: [gpu], count: 2}]}}}',
      { mem: 256, cpus: 2, gpus: 2, limits: { mem: 1024, cpus: 'unlimited' } },
    ],
    ['shm_size: 2g, tmpfs: "/t:size=1g"', { shmSize: 2048, tmpfs: ['/t:size=1g'] }],
    [
      'shm_size: 2g, tmpfs: "/t:size=1g,mode=700", mem_limit: 200m',
      { shmSize: 200, tmpfs: ['/t:size=200m,mode=700'] },
    ],
    [
      'deploy: {placement: {constraints: [node.hostname != a.b, node.labels.disk==ssd, node.role == worker], max_replicas_per_node: 2, preferences: [{spread: node.labels.rack}]}}',
      {
        spread: ['rack'],
        constraints: [
          { field: 'hostname', operator: 'UNLIKE', value: 'a\\.b' },
          { field: 'disk', operator: 'IS', value: 'ssd' },
          { field: 'hostname', operator: 'MAX_PER', value: '2' },
        ],
      },
    ],
    ['restart: always', { imageCheck: {}, health: undefined }],
    ['healthcheck: {disable: true}', { imageCheck: undefined }],
    ['healthcheck: {interval: 5s, retries: 0}', { imageCheck: { interval: 5 } }],
    ['healthcheck: {test: a || b, start_period: 1m}', { imageCheck: { command: 'a || b', grace: 60 } }],
    ['healthcheck: {test: [CMD, a, b], retries: 5}', { imageCheck: { command: ['a', 'b'], failures: 5 } }],
    ['network_mode: none', { network: 'none', allowFrom: undefined }],
  ] as const)
    it(`maps ${keys}`, () => assertHas(web(keys), expected));

  it('updates as update_config says, and stops first on the network of a host', () => {
    const update = (config: string) => web(`deploy: {replicas: 5, update_config: {${config}}}`).update;
    assertHas(update('parallelism: 2, delay: 3s, failure_action: pause'), {
      minHealthyCount: 3,
      maxSurgeCount: 0,
      stableFor: 3,
      autoRollback: false,
    });
    assertHas(update('parallelism: 0, order: start-first'), { minHealthyCount: 'auto', maxSurgeCount: 5 });
    assertHas(web('network_mode: host').update, { minHealthyCount: 0, maxSurgeCount: 0 });
  });

  for (const [keys, others, kind] of [
    ['command: x', '', 'service'],
    ['command: x, restart: on-failure', '', 'service'],
    ['command: x, restart: "no"', '', 'job'],
    ['command: x, deploy: {restart_policy: {condition: none}}', '', 'job'],
    ['restart: "no"', '', 'service'],
    ['command: x, restart: "no", ports: [80]', '', 'service'],
    ['command: x, restart: "no", healthcheck: {test: x}', '', 'service'],
    ['command: x, restart: "no"', 'b: {image: app, depends_on: [a]}', 'service'],
    ['command: x, restart: "no"', 'b: {image: app, environment: [URL=redis://u:p@a/0]}', 'service'],
    ['command: x, restart: "no"', 'b: {image: app, environment: [DB_HOST=a]}', 'service'],
    ['command: x, restart: "no"', 'b: {image: app, command: "run --db=a:5432"}', 'service'],
    ['command: x, restart: "no"', 'b: {image: app, environment: [MODE=a]}', 'job'],
    ['restart: on-failure', `b: {image: app, depends_on: {a: ${DONE}}}`, 'job'],
    ['deploy: {mode: replicated-job}', '', 'job'],
    ['x-tepui: {schedule: "@daily"}', '', 'job'],
    ['command: x, restart: "no", x-tepui: {kind: service}', '', 'service'],
  ])
    it(`makes a ${kind} of ${keys} ${others}`, () =>
      assert.equal(map(`a: {image: app, ${keys}}\n${others}`).job('a').kind, kind));

  it('lets a job wait for its dependencies, and a service run the whole chain of jobs', () => {
    const { service, job } = map(
      [
        'db: {image: app}',
        'z-init: {image: app, restart: "on-failure:4", depends_on: {db: {condition: service_healthy}}}',
        `migrate: {image: app, depends_on: {z-init: ${DONE}}}`,
        `web: {image: app, depends_on: {migrate: ${DONE}, gone: {condition: service_started, required: false}}}`,
        'gone: {image: app, profiles: [other]}',
      ].join('\n'),
    );
    assertHas(job('z-init'), { dependsOn: ['shop/db'], retries: 4 });
    assertHas(job('migrate'), { dependsOn: ['job:shop/z-init'], retries: 0 });
    assert.deepEqual(service('web').dependsOn, ['shop/db', 'job:shop/z-init', 'job:shop/migrate']);
  });

  it('admits by network, and keeps every name of a service', () => {
    const { service } = map(
      [
        'My_DB: {image: app, container_name: pg, networks: {back: {aliases: [store]}}}',
        'web: {image: app, links: ["My_DB:database"], networks: [back, edge]}',
        'seed: {image: app, command: x, restart: "no", networks: [edge], x-tepui: {role: batch}}',
      ].join('\n'),
      'networks: {back: {}, edge: {external: true}}',
    );
    assertHas(service('my-db'), {
      aliases: ['my_db', 'pg', 'store', 'database'],
      allowFrom: { networks: ['shop_back'] },
    });
    assert.deepEqual(service('web').allowFrom, {
      networks: ['edge', 'shop_back'],
      services: ['job:shop/seed'],
      roles: ['batch'],
    });
  });

  it('replaces no instance for a new service or job that depends on it, or links to it', () => {
    const db = 'db: {image: app}';
    const more = `web: {image: app, links: ["db:pg"], depends_on: {db: {condition: service_healthy}}}\nseed: {image: app, restart: "no", depends_on: [db]}`;
    assert.equal(instanceHash(map(`${db}\n${more}`).service('db')), instanceHash(map(db).service('db')));
  });

  it('mounts an external secret by its name, and follows its changes', () => {
    const spec = web(
      'secrets: [a, {source: a, target: key}]',
      'secrets: {a: {external: true, name: team/a}}',
    );
    assert.deepEqual(spec.secretFiles, { '/run/secrets/a': 'team/a', '/run/secrets/key': 'team/a' });
    assert.equal(spec.onChange?.secrets, 'restart');
  });

  it('warns of a misspelt x-tepui, and of no other extension', () => {
    const warningsFor = (key: string): string[] =>
      map(
        `a: {image: app, volumes: ['data:/d'], ${key}: {mem: 1G}}`,
        `volumes: {data: {${key}: {copies: 2}}}\n${key}: {priority: 1}`,
      ).warnings.filter((one) => one.includes('did you mean x-tepui?'));
    assert.deepEqual(
      ['x-tepiu', 'x-Tepui', 'x-tepu', 'x-test', 'x-temp', 'x-setup'].map((key) => warningsFor(key).length),
      [3, 3, 3, 0, 0, 0],
    );
  });

  it("lays x-tepui over the mapping, the service's over the file's", () => {
    const { service, job } = map(
      [
        'web: {image: app, command: a, expose: [80], mem_limit: 1g, deploy: {placement: {max_replicas_per_node: 1}},',
        '  x-tepui: {mem: 512M, health: /, constraints: rack UNIQUE, priority: 70, limits: {cpus: null},',
        '    ports: [{name: tcp-80, lb: {hosts: [a.example]}}]}}',
        'seed: {image: app, x-tepui: {kind: job}}',
      ].join('\n'),
      'x-tepui: {priority: 60, retries: 2, update: {deadline: 1m}}',
    );
    const { ports, constraints, update } = service('web');
    assertHas(service('web'), { mem: 512, priority: 70, limits: { mem: 1024 }, imageCheck: undefined });
    assert.deepEqual(
      [ports.map((one) => [one.containerPort, one.lb?.hosts]), constraints.length, update.deadline],
      [[[80, ['a.example']]], 2, 60],
    );
    assertHas(job('seed'), { priority: 60, retries: 2 });
  });

  for (const [services, message] of [
    [
      'a_b: {image: app}\na-b: {image: app}',
      /^f: line 3: services.a_b: this and a-b would both be shop\/a-b/,
    ],
    ['a:\n  image: app\n  entrypoint: []', /^f: line 5: services.a.entrypoint: is empty/],
    ['a:\n  image: app\n  x-tepui:\n    mem: lots', /^f: line 6: services.a.x-tepui.mem: must be/],
    ['a:\n  image: app\n  x-tepui:\n    colour: red', /^f: line 6: services.a.x-tepui.colour: unknown key/],
    [
      'a:\n  image: app\n  deploy:\n    x-tepui: {}',
      /^f: line 6: services.a.deploy.x-tepui: belongs at the top/,
    ],
    ['a:\n  image: app\n  stop_signal: NONE', /^f: line 5: services.a.stop_signal: .*must be a signal/],
    ['a:\n  image: app\n  cap_add: [ALL]', /^f: line 5: services.a.cap_add: .*name each capability/],
    [
      'a: {image: app, network_mode: "service:b", ports: ["80:80"]}\nb: {image: app}',
      /publish them in that service/,
    ],
    [
      'a: {image: app, network_mode: "service:b"}\nb: {image: app, x-tepui: {role: other}}',
      /b has another role/,
    ],
    ['a: {image: app, network_mode: "service:b"}\nb: {image: app, network_mode: "service:a"}', /cycle/],
    ['a: {image: app, network_mode: "service:a"}', /cycle|itself/],
    ['a: {image: app, dns_search: "a b"}', /dns_search.*must be a domain/],
    ['a: {image: app, deploy: {mode: global-job}}', /A job cannot run on every agent/],
    ['a: {image: app, deploy: {placement: {constraints: [node.id == x]}}}', /constraints.0: cannot be met/],
    [
      'a: {image: app, healthcheck: {test: [NONE]}}\nb: {image: app, depends_on: {a: {condition: service_healthy}}}',
      /line 4: .* the healthcheck of a is turned off/,
    ],
    [
      'a: {image: app, networks: {default: {ipv4_address: 10.0.0.2}}}\nb: {image: app, command: "ping 10.0.0.2"}',
      /addresses cannot be chosen.* The service b uses 10.0.0.2/,
    ],
  ] as const)
    it(`refuses ${services.replaceAll(/\s+/g, ' ')}`, () => assert.throws(() => map(services), { message }));

  for (const [keys, message] of [
    ['command: []', /command: is empty, so the image's own command runs/],
    ['mem_limit: 64m, shm_size: 1g', /shm_size: is reduced to the memory limit of 64 MB/],
    ['networks: {default: {ipv4_address: 10.0.0.2}}, command: ping 10.0.0.20', /ipv4_address: is ignored/],
    ['security_opt: ["no-new-privileges:true", "seccomp:unconfined"]', /security_opt.1: is ignored/],
    ['gpus: all', /the service gets 1 of/],
  ] as const)
    it(`warns once of ${keys}`, () => {
      const { warnings } = map(`web: {image: app, ${keys}}`);
      assert.equal(warnings.length, 1, warnings.join('\n'));
      assert.match(warnings[0]!, message);
    });
});
