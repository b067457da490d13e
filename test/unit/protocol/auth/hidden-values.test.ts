// Tags: slow, ci
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { freePort } from '../../../../chaos/cluster/ports.js';
import { TepuiError } from '../../../../lib/base/primitives/index.js';
import {
  jobsService,
  operatorService,
  orchestratorService,
  viewsService,
} from '../../../../lib/protocol/wire/index.js';
import { LOCAL_FILES, loadProject } from '../../../../lib/workloads/spec-files/compose/load/index.js';
import { composeSpecs } from '../../../../lib/workloads/spec-files/read/index.js';
import { eventually } from '../../../support/eventually.js';
import { SecuredCluster } from './support/secured-cluster.js';
import { TASK_USER } from './support/team.js';

const PASSWORD = 'hunter2hunter2';
const KEY = 'key-of-the-server';
const OWN = { role: 'payroll', user: TASK_USER };
const PROCESS = {
  command: `: ${PASSWORD}; exec sleep 600`,
  env: { PASSWORD },
  envTemplates: { URL: `db://${PASSWORD}@{{ host }}` },
  files: [{ path: 'server.key', content: KEY }],
};

describe('what callers may not see of a team', function () {
  this.timeout(180_000);
  let cluster: SecuredCluster;
  let agentHttp: string;
  let task: { framework_id: string; task_id: string };
  let agentId: string;
  const tokens = { admin: '', viewer: '', auditor: '', team: '', other: '' };

  async function succeeds(route: string, token: string, body?: object): Promise<string> {
    const { status, text } = await cluster.request(route, { token, body });
    assert.ok(status < 300, `${route}: ${status} ${text}`);
    return text;
  }

  before(async () => {
    cluster = await SecuredCluster.create(1);
    await cluster.startMasters();
    agentHttp = `127.0.0.1:${await freePort()}`;
    await cluster.startAgent({}, { listen: { http: agentHttp } });
    const actions = ['framework', 'task.exec', 'service.*', 'job.*'];
    await cluster.put(
      { name: 'team', rules: [{ actions, roles: [OWN.role], users: [TASK_USER] }] },
      { name: 'other', rules: [{ actions, roles: ['other'], users: [TASK_USER] }] },
    );
    tokens.admin = cluster.bootstrap.token;
    tokens.viewer = await cluster.token('viewer', ['read-only']);
    for (const name of ['team', 'other'] as const) tokens[name] = await cluster.token(name, [name]);
    const idle = { ...OWN, ...PROCESS, instances: 0 };
    const specs = [
      { name: 'web', ...OWN, ...PROCESS },
      { name: 'pod', ...idle, sidecars: [{ name: 'side', ...PROCESS }] },
      {
        name: 'bundled',
        ...OWN,
        instances: 0,
        command: 'true',
        bundle: { sha256: 'a'.repeat(64), data: btoa(KEY) },
      },
      { kind: 'job', name: 'report', ...OWN, ...PROCESS, manual: true },
    ];
    const file = cluster.write('specs.yaml', specs.map((one) => JSON.stringify(one)).join('\n---\n'));
    const applied = await cluster.cli(tokens.admin, 'apply', '-f', file);
    assert.equal(applied.code, 0, applied.stderr);
    const docker = { image: 'nginx', parameters: [{ key: 'env', value: `PASSWORD=${PASSWORD}` }] };
    await succeeds('/v2/apps', tokens.admin, {
      id: 'app',
      instances: 0,
      container: { type: 'DOCKER', docker },
    });
    await succeeds('/v2/pods', tokens.admin, {
      id: '/marathon-pod',
      scaling: { kind: 'fixed', instances: 0 },
      environment: { PASSWORD },
      containers: [{ name: 'a', resources: { cpus: 0.1, mem: 32 }, exec: { command: { shell: 'true' } } }],
    });
    await succeeds('/v1/scheduler/iso8601', tokens.admin, {
      name: 'chronos',
      command: 'true',
      schedule: 'R/2100-01-01T00:00:00Z/P1D',
      environmentVariables: [
        { name: 'Z', value: PASSWORD },
        { name: 'Z', value: PASSWORD },
      ],
    });
    const [running] = (await cluster.admin.tasks()).items;
    task = { framework_id: running!.frameworkId, task_id: running!.id };
    agentId = (await cluster.admin.agents()).items[0]!.id;
  });
  after(() => cluster.stop());

  /** The ways to read a spec or a task that give the caller a variable's value or a file. */
  async function revealing(token: string): Promise<string[]> {
    const api = '/api/tepui/v1';
    const requests: [string, object?][] = [
      [`${api}/Orchestrator/ListServices`, { details: true }],
      ...['web', 'pod', 'bundled'].map((name): [string, object] => [
        `${api}/Orchestrator/GetService`,
        { name },
      ]),
      [`${api}/Orchestrator/ListVersions`, { name: 'web' }],
      [`${api}/Specs/Format`, { kind: 'service', name: 'web' }],
      [`${api}/Jobs/ListJobs`, { details: true }],
      [`${api}/Jobs/GetJob`, { name: 'report' }],
      [`${api}/Views/GetTask`, task],
      [`${api}/Diagnostics/Timeline`, {}],
      [`${api}/Relay/CallAgent`, { agent_id: agentId, call: { type: 'GET_STATE' } }],
      [`${api}/Relay/CallAgent`, { agent_id: agentId, call: { type: 'GET_EXECUTORS' } }],
      ['/api/v1', { type: 'GET_STATE' }],
      ...['/state', '/v2/apps', '/v2/groups', '/v2/pods', '/v1/scheduler/jobs'].map((one): [string] => [one]),
    ];
    const texts: [string, string][] = [];
    for (const [route, body] of requests) texts.push([route, await succeeds(route, token, body)]);
    const direct = await fetch(`http://${agentHttp}/api/v1`, {
      method: 'POST',
      headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
      body: JSON.stringify({ type: 'GET_STATE' }),
    });
    assert.equal(direct.status, 200);
    texts.push(['the agent', await direct.text()]);
    const reveals = (text: string): boolean => [PASSWORD, KEY, btoa(KEY)].some((one) => text.includes(one));
    return texts.filter(([, text]) => reveals(text)).map(([route]) => route);
  }

  it('read-only gets no value of a variable and no file, through any API', async () => {
    assert.deepEqual(await revealing(tokens.viewer), []);
  });

  describe('a Compose project with values from .env and from the shell', () => {
    const [FROM_FILE, FROM_SHELL] = ['value-of-the-file', 'value-of-the-shell'];
    let composed: typeof task;

    before(async () => {
      const filled = '${FROM_FILE} ${FROM_SHELL}';
      const labelled = { labels: [`token=${filled}`, 'tier=${TIER:-front}'], annotations: { note: filled } };
      const services = {
        idle: {
          image: '127.0.0.1:1/none',
          network_mode: 'host',
          ...labelled,
          command: ['serve', filled],
          healthcheck: { test: `ping ${filled}` },
          deploy: { replicas: 0, labels: { deployed: filled } },
        },
      };
      cluster.write('.env', `FROM_FILE=${FROM_FILE}\n`);
      const file = cluster.write('compose.yaml', JSON.stringify({ name: 'shop', services }));
      const options = { paths: [file], workingDirectory: cluster.dir, environment: { FROM_SHELL } };
      const { loaded } = composeSpecs(loadProject(options, LOCAL_FILES), {});
      await cluster.admin.services.apply(loaded.map((one) => one.spec));
      // Only a task without an image runs on every host that runs this test.
      const { spec } = await cluster.admin.services.get('shop/idle');
      const command = `: ${FROM_FILE}; exec sleep 600`;
      const health = { command: `: ${FROM_SHELL}` };
      const ports = [{ name: 'http' }];
      await cluster.admin.services.apply([
        { name: 'shop/run', ...OWN, command, health, ports, labels: spec!.labels },
      ]);
      const { frameworkId, id } = await cluster.waitFor('the task', async () =>
        (await cluster.admin.tasks()).items.find(
          ({ name, state }) => name === 'shop/run' && state === 'TASK_RUNNING',
        ),
      );
      composed = { framework_id: frameworkId, task_id: id };
    });

    async function showing(token: string): Promise<string[]> {
      const api = '/api/tepui/v1';
      const requests: [string, object?][] = [
        [`${api}/Orchestrator/ListServices`, { details: true }],
        [`${api}/Orchestrator/ListVersions`, { name: 'shop/idle' }],
        [`${api}/Views/GetTask`, composed],
        [`${api}/Discovery/List`, {}],
        [`${api}/Diagnostics/Doctor`, {}],
        [`${api}/Diagnostics/Timeline`, {}],
        [`${api}/Relay/CallAgent`, { agent_id: agentId, call: { type: 'GET_STATE' } }],
        ['/api/v1', { type: 'GET_STATE' }],
        ...['/state', '/tasks', '/v2/apps', '/v2/pods', '/discovery/services'].map((one): [string] => [one]),
      ];
      const shown: string[] = [];
      for (const [route, body] of requests)
        if (/value-of-the/.test(await succeeds(route, token, body))) shown.push(route.replace(api, ''));
      const watch = await cluster.open(`${api}/Discovery/Watch`, { token, body: { service: 'shop/run' } });
      const [first] = (await once(watch, 'data')) as [Buffer];
      watch.destroy();
      assert.match(String(first), /"front"/);
      return /value-of-the/.test(String(first)) ? [...shown, '/Discovery/Watch'] : shown;
    }

    it('shows them to read-only in no command, argument, check or label, but shows its other labels', async () => {
      assert.deepEqual(await showing(tokens.viewer), []);
      const { spec } = await cluster.operator(tokens.viewer).services.get('shop/idle');
      assert.deepEqual([spec!.labels['token'], spec!.labels['tier']], ['(hidden)', 'front']);
      await assert.rejects(
        cluster.admin.services.apply([spec!]),
        /args.*was hidden[^]*labels.token.*was hidden/,
      );
    });

    it('shows them with env.read', async () => {
      await cluster.put({ name: 'filled', rules: [{ actions: ['read-only', 'env.read'] }] });
      const shown = await showing(await cluster.token('auditor', ['filled']));
      for (const route of [
        '/Orchestrator/ListVersions',
        '/Views/GetTask',
        '/Discovery/List',
        '/Discovery/Watch',
      ])
        assert.ok(shown.includes(route), route);
    });
  });

  it('read-only sees the names, and a spec that it has read cannot be applied', async () => {
    const shown = await cluster.cli(tokens.viewer, 'services', 'show', 'web', '--at', '1');
    assert.match(shown.stdout, /PASSWORD: .?\(hidden\)/, shown.stderr);
    const { code, stderr } = await cluster.cli(
      tokens.admin,
      'apply',
      '-f',
      cluster.write('web.yaml', shown.stdout),
    );
    assert.notEqual(code, 0);
    assert.match(stderr, /env\.PASSWORD.*was hidden/);
  });

  it('a caller with env.read gets the values, and so does the team that may write the spec', async () => {
    await cluster.put({ name: 'values', rules: [{ actions: ['read-only', 'env.read'] }] });
    const routes = await revealing(await cluster.token('auditor', ['values']));
    assert.equal(routes.length, 15, routes.join('\n'));
    const team = cluster.operator(tokens.team);
    assert.equal((await team.services.get('web')).spec!.env['PASSWORD'], PASSWORD);
    assert.equal((await team.jobs.get('report')).spec!.files[0]!.content, KEY);
  });

  it("a completed task's command is shown only as its spec is", async () => {
    const ended = { kind: 'job', name: 'ended', ...OWN, command: `: ${PASSWORD}` };
    await cluster.admin.invoke(orchestratorService.methods.apply, {
      specs: [{ json: JSON.stringify(ended) }],
    });
    await cluster.put({ name: 'tasks', rules: [{ actions: ['task.read'] }] });
    const open = async (token: string) => {
      const { id } = (await cluster.admin.tasks({ completed: true })).items.find(
        ({ name }) => name === 'ended',
      )!;
      return cluster.operator(token).invoke(viewsService.methods.getTask, { ...task, task_id: id });
    };
    await eventually(async () => (await open(tokens.team)).spec_version === 1, 60_000);
    const callers = [tokens.team, tokens.viewer, await cluster.token('watcher', ['tasks'])];
    const commands = await Promise.all(callers.map(async (token) => (await open(token)).command));
    assert.deepEqual(commands, [ended.command, '(hidden)', '']);
  });

  async function refusal(call: Promise<unknown>): Promise<string> {
    const error = await call.then(
      () => assert.fail('it was allowed'),
      (thrown: unknown) => thrown,
    );
    assert.ok(error instanceof TepuiError);
    return `${error.code}: ${error.message}`;
  }

  it("another team's link to a task is answered as if there were no such task", async () => {
    const open = (ids: typeof task) =>
      refusal(cluster.operator(tokens.other).invoke(viewsService.methods.getTask, ids));
    assert.equal(await open(task), await open({ ...task, task_id: 'none' }));
  });

  it('a refusal names only what the other team has sent', async () => {
    const other = cluster.operator(tokens.other);
    const { getService, scaleService, explainWaiting } = orchestratorService.methods;
    const refusals = await Promise.all(
      [
        other.invoke(operatorService.methods.killTask, task),
        other.invoke(operatorService.methods.teardownFramework, { framework_id: task.framework_id }),
        other.invoke(getService, { name: 'web' }),
        other.invoke(scaleService, { name: 'web', instances: 2 }),
        other.invoke(explainWaiting, { name: 'web' }),
        other.invoke(jobsService.methods.getJob, { name: 'report' }),
        other.services.apply([{ name: 'web', role: 'other', user: TASK_USER, command: 'true' }]),
      ].map(refusal),
    );
    for (const text of refusals) {
      assert.match(text, /^(?:UNKNOWN_|PERMISSION_DENIED)/);
      assert.doesNotMatch(text, new RegExp(`${OWN.role}|${TASK_USER}|owner|tepui:orchestrator`));
    }
    const asked = other.services.apply([{ name: 'new', ...OWN, command: 'true' }]);
    assert.match(await refusal(asked), /service.write for name "new", role "payroll"/);
  });

  it('a refusal describes a task that the caller may read, and the audit log has every detail', async () => {
    await cluster.put({
      name: 'killer',
      rules: [{ actions: ['task.read'] }, { actions: ['task.kill'], roles: ['x'] }],
    });
    const reader = cluster.operator(await cluster.token('reader', ['killer']));
    assert.match(await refusal(reader.invoke(operatorService.methods.killTask, task)), /role "payroll"/);
    await cluster.waitFor('the entry of the audit log', async () => {
      const { stdout } = await cluster.cli(tokens.admin, 'audit', '--principal', 'other', '--json');
      return /task\.read[^}]*payroll/.test(stdout);
    });
  });
});
