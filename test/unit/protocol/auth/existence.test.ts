// Tags: slow, ci
import assert from 'node:assert/strict';
import { freePort } from '../../../../chaos/cluster/ports.js';
import { ORCHESTRATOR_ID } from '../../../../lib/base/primitives/index.js';
import { ROUTES } from '../../../../lib/interfaces/api/http/routes.js';
import { SERVICES } from '../../../../lib/interfaces/api/services.js';
import { SecuredCluster } from './support/secured-cluster.js';
import { TASK_USER, TeamFramework } from './support/team.js';

interface Schema {
  readonly $ref?: string;
  readonly type?: string;
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
}

/** What a request names. */
interface Subject {
  readonly kind: string;
  readonly name: string;
  readonly framework?: string;
  readonly task?: string;
}

interface Request {
  readonly method?: string;
  readonly route: string;
  readonly body?: object | string;
}

const OWN = { role: 'payroll', user: TASK_USER, cpus: 0.1, mem: 32 };
const NAME_FIELDS = /^(names?|services?|jobs?|volumes?|instance|id|group|subject)$/;
const NESTED_FIELDS = /^(task|tasks|remove|questions|target|choice)$/;

describe('a caller who may do everything in another role', function () {
  this.timeout(180_000);
  let cluster: SecuredCluster;
  let framework: TeamFramework;
  let token: string;
  let agentHttp: string;
  let schemas: Readonly<Record<string, Schema>>;
  let subjects: Subject[];

  before(async () => {
    cluster = await SecuredCluster.create(1);
    await cluster.startMasters();
    agentHttp = `127.0.0.1:${await freePort()}`;
    await cluster.startAgent({}, { listen: { http: agentHttp } });
    const rules = [{ actions: ['*'], roles: ['other'] }, { actions: ['agent.read', 'doctor.read'] }];
    await cluster.put({ name: 'other', rules });
    token = await cluster.token('stranger', ['other']);
    const volumes = [{ path: 'data', size: 10 }];
    const specs = [
      {
        name: 'real-db',
        ...OWN,
        command: 'exec sleep 600',
        stateful: true,
        volumes,
        update: { stableFor: 0.1 },
      },
      { kind: 'job', name: 'real-job', ...OWN, command: 'true', manual: true },
    ];
    const file = cluster.write('specs.yaml', specs.map((one) => JSON.stringify(one)).join('\n---\n'));
    const applied = await cluster.cli(cluster.bootstrap.token, 'apply', '-f', file);
    assert.equal(applied.code, 0, applied.stderr);
    const [instance] = (await cluster.admin.tasks()).items;
    const connection = cluster.connection(await cluster.token('clerk', ['framework']));
    framework = new TeamFramework({ ...connection, id: 'real-framework', name: 'batch', roles: [OWN.role] });
    await framework.framework.start();
    await framework.run('real-task');
    subjects = [
      { kind: 'service', name: 'real-db' },
      { kind: 'service', name: 'real-db:0' },
      { kind: 'job', name: 'real-job' },
      { kind: 'framework', name: 'real-framework', framework: 'real-framework' },
      { kind: 'task', name: 'real-task', framework: 'real-framework', task: 'real-task' },
      { kind: 'task', name: instance!.id, framework: ORCHESTRATOR_ID, task: instance!.id },
    ];
    const { text } = await cluster.request('/openapi.json');
    ({ schemas } = (JSON.parse(text) as { components: { schemas: typeof schemas } }).components);
  });

  after(async () => {
    await framework.framework.close();
    await cluster.stop();
  });

  /** Returns the value of a field that names the subject, or undefined for any other field. */
  function fill(field: string, schema: Schema, subject: Subject): unknown {
    if (schema.$ref !== undefined) return fill(field, schemas[schema.$ref.split('/').at(-1)!]!, subject);
    if (schema.items !== undefined) {
      const item = fill(field, schema.items, subject);
      return item === undefined ? undefined : [item];
    }
    if (schema.properties !== undefined) {
      if (field !== '' && !NESTED_FIELDS.test(field)) return undefined;
      const fields = Object.entries(schema.properties).map(([key, one]) => [key, fill(key, one, subject)]);
      return Object.fromEntries(fields);
    }
    if (schema.type !== 'string') return undefined;
    const { kind, name, framework: framework_id, task: task_id } = subject;
    const known: Record<string, unknown> = { kind, framework_id, task_id, action: 'task.kill' };
    return NAME_FIELDS.test(field) ? name : known[field];
  }

  /** Compares the answers about each subject with those about a name that does not exist. */
  async function revealing(
    requestsOf: (subject: Subject) => Request[],
    send = async ({ route, ...options }: Request): Promise<string> => {
      const { status, text } = await cluster.request(route, { token, ...options });
      return `${status} ${text}`;
    },
  ): Promise<string[]> {
    const faked = (text: string): string => text.replaceAll('real-', 'fake-');
    const masked = (text: string): string => faked(text).replace(/(?<=(?:index|_ms|revision)":)"?\d+"?/g, '');
    const found: string[] = [];
    for (const request of subjects.flatMap(requestsOf)) {
      const sent = JSON.stringify(request);
      if (sent === faked(sent)) continue;
      const [real, fake] = [await send(request), await send(JSON.parse(faked(sent)) as Request)];
      if (masked(real) !== masked(fake) || /payroll|clerk/.test(real))
        found.push(`${sent}: ${real} <> ${fake}`);
    }
    return found;
  }

  it('learns of no service, job, volume, framework or task from any method of the table', async () => {
    const { paths } = JSON.parse((await cluster.request('/openapi.json')).text) as {
      paths: Record<string, { post?: { requestBody: { content: Record<string, { schema: Schema }> } } }>;
    };
    const methods = SERVICES.flatMap(({ service }) => Object.values(service.methods))
      .filter(({ shape }) => shape === 'unary')
      .map(({ path }) => path.replace('/tepui.v1.', '/api/tepui/v1/'))
      // OpenScheduler creates what it names, among the caller's own schedulers.
      .filter((route) => route in paths && !route.endsWith('/OpenScheduler'));
    const requestsOf = (subject: Subject): Request[] =>
      methods.map((route) => {
        const { schema } = paths[route]!.post!.requestBody.content['application/json']!;
        return { route, body: fill('', schema, subject) as object };
      });
    const naming = requestsOf(subjects[4]!).filter((one) => JSON.stringify(one).includes('real-'));
    assert.ok(naming.length > 50, `only ${naming.length} methods take a name`);
    assert.deepEqual(await revealing(requestsOf), []);
  });

  it("learns of none from a task's logs, files, commands and ports, or from a scheduler's calls", async () => {
    const relayed = [
      { read_output: {} },
      { tunnel: { open: 'http' } },
      { call: { type: 'LIST_FILES', list_files: { path: '/' } } },
      {
        call: { type: 'LAUNCH_NESTED_CONTAINER', launch_nested_container: { container_id: { value: 'x' } } },
      },
    ];
    const found = await revealing(({ framework: framework_id = '', task: task_id = '' }) => [
      ...relayed.map((one) => ({
        route: '/api/tepui/v1/Relay/CallAgent',
        body: { task: { framework_id, task_id }, ...one },
      })),
      { route: '/api/v1', body: { type: 'TEARDOWN', teardown: { framework_id: { value: framework_id } } } },
      { route: '/teardown', body: `frameworkId=${framework_id}` },
      { route: '/api/v1/scheduler', body: { type: 'REVIVE', framework_id: { value: framework_id } } },
      {
        route: '/api/tepui/v1/Scheduler/Call',
        body: { session: 's', sequence: 1, call: { type: 'REVIVE', framework_id: { value: framework_id } } },
      },
    ]);
    assert.deepEqual(found, []);
  });

  it("learns of none from the HTTP routes, Marathon's and Chronos's among them", async () => {
    const pages = ROUTES.filter(
      ({ methods, action }) => methods.includes('GET') && /^(task|state)\./.test(action),
    );
    const found = await revealing(({ name, framework: frameworkId = '', task = '' }) => [
      ...pages.map(({ path }) => ({ route: `${path}?framework_id=${frameworkId}&task_id=${task}` })),
      ...[
        ...['', '/tasks', '/versions'].map((below) => `GET /v2/apps/${name}${below}`),
        ...['apps', 'pods', 'groups', 'queue'].map((noun) => `DELETE /v2/${noun}/${name}`),
        `GET /v2/pods/${name}`,
        `GET /v2/groups/${name}`,
        `DELETE /v2/apps/${name}/tasks`,
        `DELETE /v2/queue/${name}/delay`,
        `POST /v2/apps/${name}/restart`,
        ...['GET', 'PUT', 'DELETE'].map((method) => `${method} /v1/scheduler/job/${name}`),
        `GET /v1/scheduler/job/stat/${name}`,
        `DELETE /v1/scheduler/task/kill/${name}`,
      ].map((line) => ({ method: line.split(' ')[0]!, route: line.split(' ')[1]! })),
      { route: '/v2/tasks/delete', body: { ids: [task] } },
    ]);
    assert.deepEqual(found, []);
  });

  it("learns of no task from an agent's own listener", async () => {
    const found = await revealing(
      ({ framework: frameworkId = '', task = '' }) => {
        const path = `/frameworks/${frameworkId}/executors/${task}/runs/latest`;
        return [`browse?path=${path}`, `read?offset=0&path=${path}/stdout`].map((one) => ({
          route: `/files/${one}`,
        }));
      },
      async ({ route }) => {
        const headers = { authorization: `Bearer ${token}` };
        const response = await fetch(`http://${agentHttp}${route}`, { headers });
        return `${response.status} ${await response.text()}`;
      },
    );
    assert.deepEqual(found, []);
  });
});
