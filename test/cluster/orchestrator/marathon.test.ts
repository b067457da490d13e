// Tags: slow
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, get, type ClientRequest } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createInterface } from 'node:readline';
import { Operator } from '../../../lib/client/index.js';
import { loadSpecs } from '../../../lib/workloads/spec-files/read/index.js';
import { runImport } from '../../unit/programs/import/definitions-cli.js';
import { authority, certificate } from '../../support/certificates.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import {
  MarathonClient,
  webApp,
  type MarathonApp,
  type MarathonTask,
} from '../../support/marathon-client.js';
import { tempDirectory } from '../../support/temp-directory.js';

const TIMEOUT_MS = 60_000;

interface Deployed {
  readonly deploymentId: string;
  readonly version: string;
}

const sleeper = (id: string, more: object = {}): object => ({
  id,
  cmd: 'exec sleep 600',
  cpus: 0.01,
  mem: 16,
  ...more,
});

describe("Marathon's API", () => {
  let cluster: DevCluster;
  let operator: Operator;
  let marathon: MarathonClient;
  let subscription: ClientRequest;
  const events: Record<string, unknown>[] = [];

  before(async () => {
    cluster = await DevCluster.start({ masters: 1, agents: 1 });
    operator = new Operator({ addresses: cluster.grpcAddresses, timeoutMs: TIMEOUT_MS });
    marathon = new MarathonClient(cluster.master('m1').http!);
    subscription = get(`${marathon.url}/v2/events`, (response) => {
      createInterface(response)
        .on('error', () => undefined)
        .on(
          'line',
          (line) =>
            line.startsWith('data: ') && events.push(JSON.parse(line.slice(6)) as Record<string, unknown>),
        );
    });
    await event({ eventType: 'event_stream_attached' });
  });

  after(async () => {
    subscription.destroy();
    operator.close();
    await cluster.stop();
  });

  function event(fields: Record<string, unknown>): Promise<unknown> {
    const matches = (one: Record<string, unknown>): boolean =>
      Object.entries(fields).every(([key, value]) => one[key] === value);
    return eventually(() => events.find(matches), TIMEOUT_MS, JSON.stringify(fields));
  }
  const ids = async (query = ''): Promise<string[]> =>
    (await marathon.get<{ apps: MarathonApp[] }>(`/apps${query}`)).apps.map(({ id }) => id);
  const bodyOf = async ({ ports }: MarathonTask): Promise<string> =>
    (await fetch(`http://127.0.0.1:${ports[0]}/`)).text();

  it('answers ping, and names the leader', async () => {
    assert.equal(await (await fetch(`${marathon.url}/ping`)).text(), 'pong');
    assert.deepEqual(await marathon.get('/leader'), { leader: cluster.master('m1').http });
    assert.equal((await marathon.get<{ elected: boolean }>('/info')).elected, true);
  });

  it('creates an app, and reports its deployment and its task as events', async () => {
    const created = await marathon.send<{ deployments: { id: string }[] }>(
      201,
      'POST',
      '/apps',
      webApp('/shop/web', 'one', { labels: { tier: 'front' } }),
    );
    await event({ eventType: 'deployment_success', id: created.deployments[0]!.id });
    const { tasks, tasksHealthy, version } = await marathon.app('/shop/web');
    assert.deepEqual([tasksHealthy, tasks[0]?.version, await bodyOf(tasks[0]!)], [1, version, 'one']);
    await event({ eventType: 'status_update_event', taskId: tasks[0]!.id, taskStatus: 'TASK_RUNNING' });
    await event({ eventType: 'health_status_changed_event', appId: '/shop/web', alive: true });
    await marathon.send(409, 'POST', '/apps', webApp('/shop/web', 'again'));
  });

  it('changes only the fields that a PUT has, and returns to an earlier version', async () => {
    const first = await marathon.app('/shop/web');
    const { version } = await marathon.send<Deployed>(200, 'PUT', '/apps//shop/web', {
      env: { BODY: 'two' },
    });
    await marathon.settled();
    assert.equal(await bodyOf((await marathon.app('/shop/web')).tasks[0]!), 'two');
    await event({ eventType: 'status_update_event', taskId: first.tasks[0]!.id, taskStatus: 'TASK_KILLED' });
    assert.deepEqual(await marathon.get('/apps/shop/web/versions'), { versions: [version, first.version] });
    assert.deepEqual((await marathon.get<MarathonApp>(`/apps/shop/web/versions/${first.version}`)).env, {
      BODY: 'one',
    });
    await marathon.send(200, 'PUT', '/apps/shop/web', { version: first.version });
    await marathon.settled();
    assert.equal(await bodyOf((await marathon.app('/shop/web')).tasks[0]!), 'one');
  });

  it('takes back what it reported without a change, also for a service with more than its fields', async () => {
    await operator.services.apply([
      { name: 'own', command: 'exec sleep 600', files: [{ path: 'a', content: 'b' }], stopGrace: 0.5 },
    ]);
    await marathon.settled();
    for (const name of ['own', 'shop/web']) {
      const before = await operator.services.get(name);
      for (const query of ['', '?partialUpdate=false'])
        await marathon.send(200, 'PUT', `/apps/${name}${query}`, await marathon.app(`/${name}`));
      await marathon.send(200, 'PUT', '/groups', await marathon.get('/groups'));
      assert.deepEqual(await operator.services.get(name), before);
    }
  });

  it('leaves each service with its manager when one request changes those of several', async () => {
    const idle = { command: 'exec sleep 600', instances: 0 };
    await operator.services.apply([{ name: 'mixed/files', ...idle }]);
    await operator.services.apply([{ name: 'mixed/package', ...idle }], { manager: 'package' });
    const apps = ['files', 'new', 'package'].map((id) => sleeper(`/mixed/${id}`, { instances: 0 }));
    await marathon.send(200, 'PUT', '/apps?force=true', apps);
    const { items } = await operator.services.list({ prefix: 'mixed/' });
    assert.deepEqual(
      items.map(({ manager, version }) => [manager, version]),
      [
        ['', 2],
        ['marathon', 1],
        ['package', 2],
      ],
    );
    await marathon.send(200, 'DELETE', '/groups/mixed?force=true');
    await marathon.settled();
  });

  it('scales a group from the number that autoscaling chose', async () => {
    const { services } = operator;
    const autoscale = { min: 3, max: 9, cpu: 0.5 };
    await services.apply([{ name: 'auto/a', command: 'true', autoscale, constraints: ['hostname IS none'] }]);
    await eventually(async () => (await services.get('auto/a')).desired === 3, TIMEOUT_MS);
    await marathon.send(200, 'PUT', '/groups/auto?force=true', { scaleBy: 2 });
    assert.equal((await services.get('auto/a')).spec!.instances, 6);
    await marathon.send(200, 'DELETE', '/groups/auto?force=true');
    await marathon.settled();
  });

  it('filters apps by id, command and labels', async () => {
    assert.deepEqual(await ids('/?id=SHOP'), ['/shop/web']);
    assert.deepEqual(await ids('?cmd=sleep'), ['/own']);
    assert.deepEqual(await ids('?label=tier in (back, front),tier!=x'), ['/shop/web']);
    assert.deepEqual(await ids('?label=tier==back'), []);
  });

  it('scales, restarts, and kills tasks with and without scaling', async () => {
    await marathon.send(200, 'PATCH', '/apps/own', { instances: 2 });
    await marathon.settled();
    const [first, second] = (await marathon.app('/own')).tasks;
    await marathon.send(200, 'DELETE', `/apps/own/tasks/${first!.id}?scale=true`);
    await marathon.settled();
    assert.deepEqual(
      (await marathon.app('/own')).tasks.map(({ id }) => id),
      [second!.id],
    );
    await marathon.send(200, 'POST', '/tasks/delete', { ids: [second!.id] });
    await event({ taskId: second!.id, taskStatus: 'TASK_KILLED' });
    const { deploymentId } = await marathon.send<Deployed>(200, 'POST', '/apps/own/restart');
    await event({ eventType: 'deployment_success', id: deploymentId });
    assert.equal((await marathon.get<{ tasks: unknown[] }>('/tasks?status=running')).tasks.length, 2);
  });

  it('locks an app whose deployment waits, lists it in the queue, and rolls it back', async () => {
    const { deploymentId } = await marathon.send<Deployed>(200, 'PUT', '/apps/own', {
      constraints: [['rack', 'IS', 'moon']],
    });
    const locked = await marathon.send<{ deployments: unknown }>(409, 'PUT', '/apps/own', { instances: 3 });
    assert.deepEqual(locked.deployments, [{ id: deploymentId }]);
    await eventually(
      async () => /"count":1.*"reason":".*rack IS moon/.test(JSON.stringify(await marathon.get('/queue'))),
      TIMEOUT_MS,
    );
    await marathon.send(200, 'DELETE', `/deployments/${deploymentId}`);
    await event({ eventType: 'deployment_failed', id: deploymentId });
    await marathon.settled();
    assert.deepEqual((await operator.services.get('own')).spec?.constraints, []);
  });

  it('starts an app again at once when its delay is reset', async () => {
    await marathon.send(
      201,
      'PUT',
      '/apps/crash',
      sleeper('/crash', {
        cmd: 'echo $MARATHON_APP_ID; exit 1',
        backoffSeconds: 3000,
        maxLaunchDelaySeconds: 3000,
      }),
    );
    const delayed = (other?: string): Promise<string> =>
      eventually(async () => {
        const { backoffUntilMs, lastFailure } = await operator.services.get('crash');
        return (
          backoffUntilMs > Date.now() + 1_000_000 && lastFailure?.taskId !== other && lastFailure?.taskId
        );
      }, TIMEOUT_MS);
    const failed = await delayed();
    await marathon.send(204, 'DELETE', '/queue/crash/delay');
    await delayed(failed);
    await marathon.send(200, 'DELETE', '/apps/crash?force=true');
    await event({ eventType: 'app_terminated_event', appId: '/crash' });
    await marathon.send(404, 'GET', '/apps/crash');
  });

  it('deploys a group as one, scales it, replaces its apps and deletes it', async () => {
    const group = {
      id: '/p',
      groups: [
        { id: 'db', apps: [sleeper('a')] },
        { id: 'front', dependencies: ['/p/db'], apps: [sleeper('b'), sleeper('c')] },
      ],
    };
    const { deploymentId } = await marathon.send<Deployed>(201, 'POST', '/groups', group);
    await event({ eventType: 'deployment_success', id: deploymentId });
    assert.deepEqual(
      (await operator.services.list({ prefix: 'p/' })).items.map(({ ready }) => ready),
      [1, 1, 1],
    );
    const smaller = { dependencies: ['/p/db'], apps: [sleeper('b')] };
    assert.deepEqual(await marathon.send(200, 'PUT', '/groups/p/front?dryRun=true', smaller), {
      steps: [{ actions: [{ action: 'StopApplication', app: '/p/front/c' }] }],
    });
    await marathon.send(200, 'PUT', '/groups/p/front', smaller);
    await marathon.send(200, 'PUT', '/groups/p', { scaleBy: 1.5 });
    const shown = await marathon.get<{ groups: { apps: MarathonApp[] }[] }>('/groups/p');
    assert.deepEqual(
      shown.groups.map(({ apps }) => apps.map(({ id, instances }) => `${id} ${instances}`)),
      [['/p/db/a 2'], ['/p/front/b 2']],
    );
    await marathon.send(200, 'DELETE', '/groups/p?force=true');
    await marathon.settled();
    await marathon.send(404, 'GET', '/groups/p');
  });

  it('runs a pod, and takes back its definition', async () => {
    const container = (name: string): object => ({
      name,
      exec: {
        command: {
          shell: `[ "$MARATHON_CONTAINER_ID $ENDPOINT_A $EP_HOST_B" = "${name} $PORT_A $PORT_B" ] && exec sleep 600`,
        },
      },
      resources: { cpus: 0.01, mem: 32 },
      endpoints: [{ name, hostPort: 0 }],
    });
    await marathon.send(201, 'POST', '/pods', { id: '/pair', containers: [container('a'), container('b')] });
    await marathon.settled();
    const status = await marathon.get<{
      status: string;
      instances: { id: string; containers: { endpoints: { name: string }[] }[] }[];
    }>('/pods/pair::status');
    assert.deepEqual(
      [status.status, status.instances[0]?.containers.map(({ endpoints }) => endpoints[0]?.name)],
      ['STABLE', ['a', 'b']],
    );
    await marathon.send(200, 'PUT', '/pods/pair', await marathon.get('/pods/pair'));
    assert.equal((await marathon.get<string[]>('/pods/pair::versions')).length, 1);
    assert.ok(!(await ids()).includes('/pair'));
    await marathon.send(200, 'DELETE', `/pods/pair::instances/${status.instances[0]!.id}`);
    await marathon.send(202, 'DELETE', '/pods/pair');
    await event({ eventType: 'pod_deleted_event' });
  });

  it('counts every health check, at its literal port, and lets `check` kill nothing', async () => {
    const failing = new Set(['/second', '/check']);
    const calls: string[] = [];
    const server = createServer(({ url }, response) => {
      calls.push(url!);
      response.writeHead(failing.has(url!) ? 500 : 200).end();
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    try {
      const { port } = server.address() as AddressInfo;
      const healthChecks = ['/first', '/second'].map((path) => ({
        port,
        path,
        intervalSeconds: 0.1,
        maxConsecutiveFailures: 2,
      }));
      const check = { http: { port, path: '/check' }, delaySeconds: 0 };
      await marathon.send(201, 'POST', '/apps', sleeper('/checked', { healthChecks, check }));
      const until = (holds: (app: MarathonApp) => boolean, what: string) =>
        eventually(
          async () => {
            const app = await marathon.app('/checked');
            return holds(app) ? app : undefined;
          },
          TIMEOUT_MS,
          what,
        );
      const waiting = await until(() => calls.filter((url) => url === '/first').length > 10, 'ten checks');
      assert.equal(waiting.tasksHealthy, 0);
      failing.delete('/second');
      const { tasks } = await until(({ tasksHealthy }) => tasksHealthy === 1, 'a healthy task');
      assert.equal(tasks[0]!.id, waiting.tasks[0]!.id);
      failing.add('/second');
      await eventually(
        async () =>
          /health check failed \(2 in a row\)/.test(JSON.stringify(await marathon.app('/checked'))) ||
          undefined,
        TIMEOUT_MS,
        'a kill for the second check',
      );
      await marathon.send(200, 'DELETE', '/apps/checked?force=true');
      await marathon.settled();
    } finally {
      server.close();
    }
  });

  it('finishes a deployment whose readiness check uses HTTPS', async () => {
    const { cert, key } = certificate('web', ['127.0.0.1'], authority('ca'), 'ca');
    const server = `const { CERT: cert, KEY: key, PORT } = process.env;
      require('https').createServer({ cert, key }, (_, response) => response.end()).listen(PORT, '127.0.0.1')`;
    const app = webApp('/tls', '', {
      args: [process.execPath, '-e', server],
      env: { CERT: cert.toString(), KEY: key.toString() },
      healthChecks: [],
      readinessChecks: [{ protocol: 'HTTPS', portName: 'default' }],
    });
    await marathon.send(201, 'POST', '/apps', app);
    await marathon.settled();
    await marathon.send(200, 'DELETE', '/apps/tls');
    await marathon.settled();
  });

  it('keeps an app that is larger than any agent in the queue', async () => {
    await marathon.send(201, 'POST', '/apps', sleeper('/big', { cpus: 9999 }));
    const isQueued = async () =>
      (await marathon.get<{ queue: { app?: { id: string } }[] }>('/queue')).queue.find(
        ({ app }) => app?.id === '/big',
      );
    await eventually(isQueued, TIMEOUT_MS, 'the app in the queue');
    await marathon.send(200, 'DELETE', '/apps/big?force=true');
    await marathon.settled();
  });

  it('refuses bad requests with their cause, and stores nothing', async () => {
    const before = await ids();
    const { details } = await marathon.send<{ details: unknown }>(
      422,
      'POST',
      '/apps',
      sleeper('/x', { healthChecks: [{ ipProtocol: 'IPv6' }] }),
    );
    assert.deepEqual(details, [
      { path: '/healthChecks(0)/ipProtocol', errors: ['IPv6 is not supported: checks connect over IPv4'] },
    ]);
    const bad = await marathon.send<{ message: string }>(422, 'PUT', '/apps', [
      sleeper('/small'),
      sleeper('/waits', { dependencies: ['/none'] }),
    ]);
    assert.match(bad.message, /waits: dependsOn/);
    await marathon.send(400, 'POST', '/apps', '{"id": ');
    await marathon.send(400, 'POST', '/apps', '['.repeat(20_000) + ']'.repeat(20_000));
    await marathon.send(422, 'POST', '/apps', sleeper('/'));
    await marathon.send(400, 'GET', '/apps/%ff');
    await marathon.send(400, 'GET', '/apps?label=a=');
    await marathon.send(404, 'PATCH', '/apps/none', { instances: 1 });
    await marathon.send(405, 'POST', '/deployments');
    assert.deepEqual(await ids(), before);
  });

  it('an import of this API gives specs whose apply changes nothing', async () => {
    await marathon.send(
      201,
      'POST',
      '/apps',
      sleeper('/moved/app', { instances: 0, env: { A: '$(var.x)' } }),
    );
    const directory = tempDirectory();
    try {
      await runImport('marathon', marathon.url, '--out', directory.path);
      const specs = loadSpecs([directory.path]).flatMap(({ spec }) =>
        spec.name === 'moved/app' ? spec : [],
      );
      const { changes } = await operator.services.apply(specs, { dryRun: true, manager: 'marathon' });
      assert.deepEqual(
        changes.map(({ name, action }) => [name, action]),
        [['moved/app', 'none']],
      );
    } finally {
      directory.remove();
    }
  });
});

describe("Marathon's API on three masters", () => {
  it('moves the leadership on request, and keeps an event stream open across that', async () => {
    const cluster = await DevCluster.start({ masters: 3 });
    const marathon = new MarathonClient(cluster.master('m1').http!);
    let received = '';
    const subscription = get(`${marathon.url}/v2/events?event_type=api_post_event`, (response) => {
      response.on('error', () => undefined).on('data', (data: Buffer) => (received += data.toString()));
    });
    try {
      await eventually(() => received !== '', TIMEOUT_MS);
      const leader = async (): Promise<string> => (await marathon.get<{ leader: string }>('/leader')).leader;
      const first = await eventually(leader, TIMEOUT_MS);
      const follower = new MarathonClient(
        cluster.announcement.masters.find(({ http }) => http !== first)!.http!,
      );
      await eventually(() => follower.send(200, 'DELETE', '/leader'), TIMEOUT_MS);
      await eventually(async () => (await leader()) !== first, TIMEOUT_MS);
      await new MarathonClient(first).send(201, 'POST', '/apps', sleeper('/later', { instances: 0 }));
      await eventually(() => received.includes('"uri":"/v2/apps/later"'), TIMEOUT_MS);
      assert.deepEqual(received.match(/^event: .*/gm), ['event: api_post_event']);
    } finally {
      subscription.destroy();
      await cluster.stop();
    }
  });
});
