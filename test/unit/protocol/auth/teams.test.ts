// Tags: slow, ci
import assert from 'node:assert/strict';
import { ROUTES } from '../../../../lib/interfaces/api/http/routes.js';
import { SERVICES } from '../../../../lib/interfaces/api/services.js';
import type { Policy } from '../../../../lib/protocol/auth/index.js';
import type { SessionId } from '../../../../lib/base/primitives/index.js';
import { scalar, taskInfos, type Operator, type TepuiError } from '../../../../lib/client/index.js';
import { GrpcChannel, channelCredentials } from '../../../../lib/protocol/net/index.js';
import {
  authService,
  jobsService,
  operatorService,
  orchestratorService,
  schedulerService,
  viewsService,
  type mesos,
} from '../../../../lib/protocol/wire/index.js';
import { eventually } from '../../../support/eventually.js';
import { MesosSubscription } from '../../../support/mesos-client.js';
import { TIMEOUT_MS, SecuredCluster, basic } from './support/secured-cluster.js';
import { TASK_USER, TeamFramework } from './support/team.js';

const DENIED = { code: 'PERMISSION_DENIED' };
const UNKNOWN = { code: /^UNKNOWN_(?:TASK|FRAMEWORK|SERVICE)$/ };
const { revokeToken, whoAmI } = authService.methods;

function teamPolicy(role: string): Policy {
  const rules = [
    {
      actions: ['framework', 'task.exec', 'role.update', 'service.*', 'job.*'],
      roles: [role],
      users: [TASK_USER],
    },
    { actions: ['agent.read'] },
  ];
  return { name: `team-${role}`, rules };
}

describe('two teams on three masters', () => {
  let cluster: SecuredCluster;
  let tokenA: string;
  let tokenB: string;
  let asA: Operator;
  let a: TeamFramework;
  let b: TeamFramework;
  let idA: string;
  let idB: string;
  let agentId: string;
  /** A master that does not lead, so that team A's calls are forwarded. */
  let follower: number;
  const frameworks: TeamFramework[] = [];

  function framework(token: string | (() => string), name: string, more: object = {}): TeamFramework {
    frameworks.push(
      new TeamFramework({ ...cluster.connection(token, [cluster.grpc[follower]!]), name, ...more }),
    );
    return frameworks.at(-1)!;
  }

  function subscribe(
    authorization: string,
    info: Partial<mesos.FrameworkInfo>,
    events: mesos.Event[] = [],
  ): Promise<MesosSubscription> {
    return MesosSubscription.open({
      address: cluster.http[follower]!,
      ca: cluster.ca.cert.toString(),
      authorization,
      info: { name: 'over-http', user: TASK_USER, role: 'a', ...info },
      onEvent: (event) => events.push(event),
    });
  }

  async function leaderIndex(): Promise<number> {
    return Number((await cluster.admin.statusOnceLed()).leader!.slice(1)) - 1;
  }

  before(async () => {
    cluster = await SecuredCluster.create(3);
    await cluster.startMasters({ limits: { badCredentialsPerSecond: 100_000 } });
    await cluster.startAgent();
    follower = ((await leaderIndex()) + 1) % 3;
    await cluster.put(teamPolicy('a'), teamPolicy('b'));
    [tokenA, tokenB] = [await cluster.token('ann', ['team-a']), await cluster.token('bob', ['team-b'])];
    asA = cluster.operator(tokenA, { addresses: [cluster.grpc[follower]!] });
    agentId = (await cluster.admin.agents()).items[0]!.id;
    a = framework(tokenA, 'of-a', { roles: ['a'] });
    b = framework(tokenB, 'of-b', { roles: ['b'] });
    [idA, idB] = [await a.framework.start(), await b.framework.start()];
    await a.run('task-of-a');
    await b.run('task-of-b');
    await cluster.operator(tokenB).weights.set({ b: 7 });
    await cluster
      .operator(tokenB)
      .call({ type: 'RESERVE_RESOURCES', reserve_resources: reservation('b', 'bob') });
  });

  after(async () => {
    await Promise.all(frameworks.map((one) => one.framework.close()));
    await cluster.stop();
  });

  function reservation(role: string, principal: string) {
    const labels = { labels: [{ key: `label-of-${role}` }] };
    const resources = [
      { ...scalar('disk', 10), reservations: [{ type: 'DYNAMIC' as const, role, principal, labels }] },
    ];
    return { agent_id: { value: agentId }, resources };
  }

  describe('a token that may delete only what it owns', () => {
    it("undoes its own reservation and volume, but not an admin's", async () => {
      const fay = cluster.operator(await cluster.token('fay', ['framework']));
      const name = { id: 'data', role: 'own' };
      await fay.reservations.reserve(agentId, 'own', 'disk:20');
      await fay.volumes.create(agentId, { ...name, sizeMb: 10 });
      await fay.volumes.resize(agentId, name, 20);
      await fay.volumes.destroy(agentId, name);
      await fay.reservations.unreserve(agentId, 'own', 'disk:20');

      await cluster.admin.reservations.reserve(agentId, 'own', 'disk:20');
      const listed = (await cluster.admin.reservations.list()).filter(({ role }) => role === 'own');
      assert.deepEqual(
        listed.map(({ principal }) => principal),
        [null],
      );
      await assert.rejects(fay.reservations.unreserve(agentId, 'own', 'disk:20'), DENIED);
      await cluster.admin.reservations.unreserve(agentId, 'own', 'disk:20');
    });
  });

  describe("team A's token", () => {
    it("cannot subscribe in B's role, or in both", async () => {
      await assert.rejects(framework(tokenA, 'x', { roles: ['b'] }).framework.start(), DENIED);
      await assert.rejects(framework(tokenA, 'x', { roles: ['a', 'b'] }).framework.start(), DENIED);
      await assert.rejects(
        subscribe(basic('ann', tokenA), { role: 'b' }),
        /ann has no policy that allows framework.call for role "b"/,
      );
    });

    it('cannot launch as root, as another user, with privileges or with a secret', async () => {
      await assert.rejects(a.run('x', { user: 'root' }), {
        ...DENIED,
        message: /task.launch for role "a", user "root"/,
      });
      await assert.rejects(a.run('x', { user: 'daemon' }), DENIED);
      await assert.rejects(a.run('x', { image: 'busybox' }), { ...DENIED, message: /counts as root/ });
      const container = { type: 'DOCKER' as const, docker: { image: 'busybox', privileged: true } };
      await assert.rejects(a.run('x', { user: TASK_USER }, { container }), {
        ...DENIED,
        message: /privileged/,
      });
      await assert.rejects(a.run('x', { secrets: { DB: 'b/db' } }), { ...DENIED, message: /secret.use/ });
    });

    it('makes `tepui run` give up at a launch as root, and say why', async () => {
      const { code, stderr } = await cluster.cli(
        tokenA,
        'run',
        '--role',
        'a',
        '--user',
        'root',
        '--',
        'true',
      );
      assert.equal(code, 3);
      assert.match(stderr, /task.launch for role "a", user "root"/);
    });

    it("cannot launch as root through the framework's user, nor change that user to root", async () => {
      const root = framework(tokenA, 'as-root', { roles: ['a'], user: 'root' });
      await root.framework.start();
      await assert.rejects(root.run('x'), DENIED);
      await root.framework.teardown();
      await assert.rejects(
        framework(tokenA, 'of-a', { id: idA, roles: ['a'], user: 'root' }).framework.start(),
        DENIED,
      );
    });

    it("gets Mesos's TASK_ERROR for a launch as root over HTTP, and cannot move to B's role there", async () => {
      const events: mesos.Event[] = [];
      const subscription = await subscribe(basic('ann', tokenA), {}, events);
      const offer = await eventually(
        () => events.flatMap((one) => (one.type === 'OFFERS' ? (one.offers.offers ?? []) : []))[0],
        TIMEOUT_MS,
      );
      const task_infos = taskInfos(offer, [{ id: 'x', command: 'true', user: 'root', cpus: 0.1, memMb: 32 }]);
      await subscription.call({
        type: 'ACCEPT',
        accept: { offer_ids: [offer.id], operations: [{ type: 'LAUNCH', launch: { task_infos } }] },
      });
      const { update } = await eventually(() => events.find((one) => one.type === 'UPDATE'), TIMEOUT_MS);
      assert.deepEqual(
        [update.status.state, update.status.reason],
        ['TASK_ERROR', 'REASON_TASK_UNAUTHORIZED'],
      );
      const framework_info = {
        id: { value: subscription.frameworkId },
        name: 'over-http',
        user: TASK_USER,
        role: 'b',
      };
      assert.equal(
        (await subscription.call({ type: 'UPDATE_FRAMEWORK', update_framework: { framework_info } })).status,
        403,
      );
      await subscription.call({ type: 'TEARDOWN' });
      subscription.close();
    });

    it("cannot kill B's task or tear down B's framework, by any API", async () => {
      await assert.rejects(asA.killTask(idB, 'task-of-b'), UNKNOWN);
      await assert.rejects(asA.teardownFramework(idB), UNKNOWN);
      await assert.rejects(
        asA.call({ type: 'TEARDOWN', teardown: { framework_id: { value: idB } } }),
        UNKNOWN,
      );
      assert.equal(
        (await cluster.request('/teardown', { token: tokenA, at: follower, body: `frameworkId=${idB}` }))
          .status,
        400,
      );
      const ca = cluster.ca.cert;
      const channel = new GrpcChannel(cluster.grpc[follower]!, {
        credentials: channelCredentials({ ca, cert: ca, key: ca }, false),
        authorization: () => `Bearer ${tokenA}`,
      });
      const call = {
        type: 'KILL',
        framework_id: { value: idB },
        kill: { task_id: { value: 'task-of-b' } },
      } as const;
      const reply = await channel.call(schedulerService.methods.call, {
        session: 's' as SessionId,
        sequence: 1,
        acknowledgedBelow: 1,
        call,
      });
      channel.close();
      assert.equal(reply.kind === 'refused' && reply.refusal.code, 'UNKNOWN_FRAMEWORK');
      assert.equal((await cluster.admin.tasks({ frameworkId: idB })).items[0]?.state, 'TASK_RUNNING');
    });

    it("reads and enters its own task, and not B's", async () => {
      const output = async (files: ReturnType<Operator['taskFiles']>): Promise<string> =>
        Buffer.from((await files.read('stdout')).data).toString();
      await eventually(
        async () => (await output(asA.taskFiles(idA, 'task-of-a'))) === 'output of task-of-a\n',
        TIMEOUT_MS,
      );
      const session = await asA.exec(idA, 'task-of-a', { command: ['id', '-un'] });
      let printed = '';
      for await (const { data } of session.output()) printed += Buffer.from(data).toString();
      assert.match(printed.trim(), process.getuid!() === 0 ? /^tepui-\d+$/ : new RegExp(`^${TASK_USER}$`));
      await assert.rejects(output(asA.taskFiles(idB, 'task-of-b')), UNKNOWN);
      await assert.rejects(asA.taskFiles(idB, 'task-of-b').logs().next(), UNKNOWN);
      await assert.rejects(asA.exec(idB, 'task-of-b', { command: ['true'] }), UNKNOWN);
    });

    it("cannot reach B's task through its agent by a path or a container id", async () => {
      const path = `/frameworks/${idB}/executors/task-of-b/runs/latest/stdout`;
      const read = { type: 'READ_FILE', read_file: { path, offset: '0' } } as const;
      assert.equal((await cluster.admin.callAgent(agentId, read))?.type, 'READ_FILE');
      await assert.rejects(asA.callAgent(agentId, read), DENIED);
      await assert.rejects(asA.callAgent(agentId, { type: 'GET_TASKS' }), DENIED);
      const listed = await cluster.admin.callAgent(agentId, { type: 'GET_CONTAINERS' });
      const ofB =
        listed?.type === 'GET_CONTAINERS' &&
        listed.get_containers?.containers?.find((one) => one.framework_id?.value === idB);
      assert.ok(ofB);
      const launch_nested_container = {
        container_id: { value: 'x', parent: ofB.container_id },
        command: { value: 'true' },
      };
      const body = {
        task: { framework_id: idA, task_id: 'task-of-a' },
        call: { type: 'LAUNCH_NESTED_CONTAINER', launch_nested_container },
      };
      assert.equal(
        (await cluster.request('/api/tepui/v1/Relay/CallAgent', { token: tokenA, body })).status,
        403,
      );
    });

    it("cannot take over B's framework id, or name B's principal", async () => {
      for (const claim of [
        { roles: ['a'] },
        { roles: ['b'] },
        { roles: [] },
        { roles: ['a'], principal: 'ann' },
      ]) {
        await assert.rejects(framework(tokenA, 'of-b', { id: idB, ...claim }).framework.start(), DENIED);
      }
      await assert.rejects(
        subscribe(`Bearer ${tokenA}`, { id: { value: idB }, principal: 'ann' }),
        /no policy/,
      );
      await assert.rejects(subscribe(basic('ann', tokenA), { principal: 'bob' }), /principal.impersonate/);
      await assert.rejects(subscribe(basic('bob', tokenA), {}), /401/);
      await b.run('second-of-b');
    });

    it('cannot take over the framework of another principal of its own team', async () => {
      const colleague = await cluster.token('amy', ['team-a']);
      await assert.rejects(framework(colleague, 'of-a', { id: idA, roles: ['a'] }).framework.start(), DENIED);
    });

    it("changes the quota and reservations of its own role, and not of B's", async () => {
      await asA.weights.set({ a: 2 });
      await assert.rejects(asA.weights.set({ a: 3, b: 3 }), DENIED);
      await assert.rejects(
        asA.call({ type: 'UPDATE_QUOTA', update_quota: { quota_configs: [{ role: 'b' }] } }),
        DENIED,
      );
      await asA.call({ type: 'RESERVE_RESOURCES', reserve_resources: reservation('a', 'ann') });
      await assert.rejects(
        asA.call({ type: 'RESERVE_RESOURCES', reserve_resources: reservation('b', 'ann') }),
        DENIED,
      );
      await assert.rejects(
        asA.call({ type: 'RESERVE_RESOURCES', reserve_resources: reservation('a', 'bob') }),
        DENIED,
      );
      await assert.rejects(
        asA.call({ type: 'UNRESERVE_RESOURCES', unreserve_resources: reservation('b', 'bob') }),
        DENIED,
      );
      const moved = { ...reservation('a', 'ann'), source: reservation('b', 'bob').resources };
      await assert.rejects(asA.call({ type: 'RESERVE_RESOURCES', reserve_resources: moved }), DENIED);
      assert.deepEqual(await asA.weights.list(), [{ role: 'a', weight: 2 }]);
    });

    it('finds nothing of B in the listings where an admin finds it', async () => {
      const ofB = new RegExp(`of-b|${idB}|bob|"b"`);
      const requests: [string, object?][] = [
        ...['/state', '/state-summary', '/frameworks', '/tasks', '/slaves', '/roles', '/weights'].map(
          (route): [string] => [route],
        ),
        ...['GET_STATE', 'GET_TASKS', 'GET_FRAMEWORKS', 'GET_AGENTS', 'GET_ROLES', 'GET_WEIGHTS'].map(
          (type): [string, object] => ['/api/v1', { type }],
        ),
        ...['Operator/ListTasks', 'Operator/ListFrameworks', 'MesosOperator/ListRoles'].map(
          (name): [string, object] => [`/api/tepui/v1/${name}`, {}],
        ),
        ['/api/tepui/v1/Operator/ListTasks', { agent_id: agentId, completed: true }],
        ['/api/tepui/v1/Views/QueryTasks', {}],
        ['/api/tepui/v1/Views/QueryAgents', { tasks: 100 }],
        ['/api/tepui/v1/Relay/CallAgent', { agent_id: agentId, call: { type: 'GET_CONTAINERS' } }],
      ];
      for (const [route, body] of requests) {
        const what = `${route} ${JSON.stringify(body)}`;
        assert.match(
          (await cluster.request(route, { token: cluster.bootstrap.token, body })).text,
          ofB,
          what,
        );
        const { text } = await cluster.request(route, { token: tokenA, body, at: follower });
        assert.match(text, /of-a|"a"/, what);
        assert.doesNotMatch(text, ofB, what);
      }
    });

    it('hears nothing of B in the event streams', async () => {
      const streams = ['', ''];
      const note = (i: number) => (event: object) => void (streams[i] += JSON.stringify(event));
      const ended = (error: TepuiError): never => assert.fail(error);
      const stops = [asA.events(0, { event: note(0), ended }), asA.subscribe({ event: note(1), ended })];
      await eventually(() => !streams.includes(''), TIMEOUT_MS);
      await b.run('third-of-b');
      await b.framework.suppress();
      await a.run('second-of-a');
      await eventually(() => streams.every((text) => text.includes('second-of-a')), TIMEOUT_MS);
      for (const stop of stops) stop();
      for (const text of streams) assert.doesNotMatch(text, new RegExp(`of-b|${idB}`));
    });

    it("cannot run code in B's role or as root through a service, a job, or the APIs of Marathon and Chronos", async () => {
      const spec = { command: 'sleep 600', user: TASK_USER };
      const apply = (token: string, one: object) =>
        cluster.operator(token).invoke(orchestratorService.methods.apply, {
          specs: [{ json: JSON.stringify({ ...spec, ...one }) }],
        });
      // At a launch the orchestrator subscribes to the roles that wait, and a later test needs it in both. These two never fit.
      await apply(tokenA, { name: 'large-of-a', role: 'a', cpus: 8 });
      await apply(tokenB, { name: 'large-of-b', role: 'b', cpus: 8 });
      for (const [token, role] of [
        [tokenA, 'a'],
        [tokenB, 'b'],
      ] as const) {
        await apply(token, { name: `service-of-${role}`, role, cpus: 0.1, mem: 32 });
        await apply(token, { kind: 'job', name: `job-of-${role}`, role, manual: true });
      }
      await assert.rejects(apply(tokenA, { name: 'x', role: 'b' }), DENIED);
      await assert.rejects(apply(tokenA, { name: 'x', role: 'a', user: 'root' }), DENIED);
      await assert.rejects(apply(tokenA, { name: 'service-of-b', role: 'a' }), DENIED);
      await assert.rejects(asA.invoke(jobsService.methods.runJob, { name: 'job-of-b' }), UNKNOWN);
      await assert.rejects(
        asA.invoke(orchestratorService.methods.scaleService, { name: 'service-of-b' }),
        UNKNOWN,
      );
      const status = async (route: string, body: object): Promise<number> =>
        (await cluster.request(route, { token: tokenA, body })).status;
      assert.equal(await status('/v2/apps', { id: '/x', cmd: 'true', role: 'a', user: 'root' }), 403);
      assert.equal(
        await status('/v1/scheduler/iso8601', {
          name: 'x',
          command: 'true',
          schedule: 'R/2099-01-01T00:00:00Z/P1D',
          runAsUser: 'root',
        }),
        403,
      );
      await eventually(
        async () =>
          (await cluster.admin.tasks()).items.filter(
            ({ name, state }) => name.startsWith('service-') && state === 'TASK_RUNNING',
          ).length === 2,
        TIMEOUT_MS,
      );
    });

    it("creates a job in its role through Chronos's API, where an update keeps the role", async () => {
      const job = {
        name: 'chronos-of-a',
        command: 'true',
        schedule: 'R/2099-01-01T00:00:00Z/P1D',
        runAsUser: TASK_USER,
      };
      const post = async (token: string, more: object) =>
        (await cluster.request('/v1/scheduler/iso8601', { token, body: { ...job, ...more }, at: follower }))
          .status;
      const listed = async () => {
        const { text } = await cluster.request(`/v1/scheduler/job/${job.name}`, {
          token: cluster.bootstrap.token,
        });
        const { role, command } = JSON.parse(text) as { role?: string; command: string };
        return [role, command];
      };
      assert.equal(await post(tokenA, {}), 403);
      assert.equal(await post(tokenA, { role: 'b' }), 403);
      assert.equal(await post(cluster.bootstrap.token, { role: 'a b' }), 400);
      assert.equal(await post(tokenA, { role: 'a' }), 204);
      assert.equal(await post(tokenA, { command: 'date' }), 204);
      assert.equal(await post(tokenB, {}), 403);
      assert.equal(await post(tokenB, { role: 'b' }), 403);
      assert.deepEqual(await listed(), ['a', 'date']);
      await cluster.put({ name: 'writer', rules: [{ actions: ['job.write', 'task.launch'] }] });
      const writer = await cluster.token('will', ['writer']);
      assert.deepEqual(
        await Promise.all(['id', 'pwd'].map((command) => post(writer, { command }))),
        [204, 204],
      );
      assert.equal((await listed())[0], 'a');
      assert.equal(await post(writer, { role: '*' }), 204);
      assert.deepEqual(await listed(), [undefined, 'true']);
      await cluster.admin.invoke(orchestratorService.methods.apply, {
        remove: [{ kind: 'job', name: job.name }],
      });
      assert.equal(await post(writer, {}), 204);
    });

    it('sees only its own roles and totals of the orchestrator while B deploys', async () => {
      const streams = ['', ''];
      const note = (i: number) => (event: object) => void (streams[i] += JSON.stringify(event));
      const ended = (error: TepuiError): never => assert.fail(error);
      const stops = [asA.events(0, { event: note(0), ended }), asA.subscribe({ event: note(1), ended })];
      await eventually(() => !streams.includes(''), TIMEOUT_MS);
      const orchestrator = async (operator: Operator) =>
        (await operator.frameworks()).items.find(({ name }) => name === 'orchestrator')!;
      // They need a whole agent and wait, so the orchestrator stays in both roles.
      for (const role of ['b', 'a']) {
        const json = JSON.stringify({
          name: `large-of-${role}`,
          role,
          command: 'true',
          user: TASK_USER,
          cpus: 8,
        });
        await cluster.admin.invoke(orchestratorService.methods.apply, { specs: [{ json }] });
        await eventually(async () => (await orchestrator(cluster.admin)).roles.includes(role), TIMEOUT_MS);
      }
      await a.run('third-of-a');
      await eventually(() => streams.every((text) => text.includes('third-of-a')), TIMEOUT_MS);
      for (const stop of stops) stop();
      const roleB = /"b"|roles: (a, )?b/;
      const leaks = streams.flatMap((text, i) => (roleB.test(text) ? [`stream ${i}`] : []));
      const requests: [string, object?][] = [
        ['/state'],
        ['/frameworks'],
        ['/api/v1', { type: 'GET_FRAMEWORKS' }],
        ['/api/tepui/v1/Operator/ListFrameworks', {}],
        ['/api/tepui/v1/Views/QueryFrameworks', {}],
        ['/api/tepui/v1/Diagnostics/Timeline', {}],
        ['/api/tepui/v1/Diagnostics/Timeline', { name: 'orchestrator' }],
      ];
      for (const [route, body] of requests) {
        assert.match(
          (await cluster.request(route, { token: cluster.bootstrap.token, body })).text,
          roleB,
          route,
        );
        const { text } = await cluster.request(route, { token: tokenA, body });
        assert.match(text, /"a"|roles: a/, route);
        if (roleB.test(text)) leaks.push(route);
      }
      assert.deepEqual(leaks, []);
      const totals = async (operator: Operator) => {
        const { id, roles, activeTasks, used } = await orchestrator(operator);
        const [row] = (await operator.invoke(viewsService.methods.queryFrameworks, { framework_id: id }))
          .items;
        const cpus = used.find(({ name }) => name === 'cpus')!.value;
        assert.deepEqual([row!.roles, row!.task_count, row!.allocated!.cpus], [roles, activeTasks, cpus]);
        return [roles, activeTasks, cpus];
      };
      assert.deepEqual(await totals(asA), [['a'], 1, 0.1]);
      assert.deepEqual(await totals(cluster.admin), [['a', 'b'], 2, 0.2]);
      const remove = ['a', 'b'].map((role) => ({ kind: 'service', name: `large-of-${role}` }));
      await cluster.admin.invoke(orchestratorService.methods.apply, { remove });
    });

    it('is told what to explain instead of the orchestrator, in a refusal that names no role of B', async () => {
      const { code, stderr } = await cluster.cli(tokenA, 'explain', 'orchestrator');
      assert.equal(code, 3);
      assert.match(stderr, /`tepui explain NAME` for one of your services, jobs or roles/);
      assert.doesNotMatch(stderr, /\bb"/);
      const { id } = (await asA.frameworks()).items.find(({ name }) => name === 'orchestrator')!;
      const withoutB = { ...DENIED, message: /^(?!.*\bb").*no policy/ };
      await assert.rejects(
        asA.invoke(operatorService.methods.teardownFramework, { framework_id: id }),
        withoutB,
      );
      await assert.rejects(asA.explain('framework', idB), UNKNOWN);
      await assert.rejects(framework(tokenA, 'x', { id: idB, roles: ['a'] }).framework.start(), withoutB);
      await asA.explain('role', 'a');
    });

    it('finds nothing of B in the answer of any route or method that takes no arguments', async () => {
      const pages = ROUTES.filter(({ methods }) => methods.includes('GET')).map(({ path }): [string] => [
        path,
      ]);
      const below = [
        '/v2/apps',
        '/v2/tasks',
        '/v2/groups',
        '/v2/deployments',
        '/v2/queue',
        '/v1/scheduler/jobs',
        '/v1/scheduler/graph/csv',
      ].map((path): [string] => [path]);
      const methods = SERVICES.flatMap(({ service, actions }) =>
        Object.entries(service.methods)
          .filter(([key, { shape }]) => shape === 'unary' && actions[key]!.endsWith('.read'))
          .map(([, { path }]): [string, object] => [path.replace('/tepui.v1.', '/api/tepui/v1/'), {}]),
      );
      const leaks: string[] = [];
      let ofA = 0;
      for (const [route, body] of [...pages, ...below, ...methods]) {
        const { text } = await cluster.request(route, { token: tokenA, body });
        if (new RegExp(`of-b|${idB}`).test(text)) leaks.push(route);
        if (text.includes('of-a')) ofA++;
      }
      assert.deepEqual(leaks, []);
      assert.ok(ofA > 12, `only ${ofA} answers showed anything of A`);
    });

    it('is told by WhoAmI what it may do to each task', async () => {
      const question = (framework_id: string, task_id: string) => ({
        action: 'task.kill',
        target: { framework_id, task_id },
      });
      const reply = await asA.invoke(whoAmI, {
        questions: [question(idA, 'task-of-a'), question(idB, 'task-of-b'), { action: 'snapshot.save' }],
      });
      assert.deepEqual(
        [reply.principal, reply.policies, reply.answers],
        ['ann', ['team-a'], [true, false, false]],
      );
    });
  });

  describe('tokens and policies', () => {
    it('lets the built-in policy framework see only its own tasks', async () => {
      await cluster.put({ name: 'guest', rules: [{ actions: ['task.launch'], roles: ['b'] }] });
      const token = await cluster.token('fred', ['framework', 'guest']);
      const own = framework(token, 'of-fred', { roles: ['b'] });
      await own.framework.start();
      await own.run('task-of-fred');
      await assert.rejects(own.run('x', { user: 'root' }), DENIED);
      assert.deepEqual(
        (await cluster.operator(token).tasks()).items.map(({ id }) => id),
        ['task-of-fred'],
      );
      await own.framework.teardown();
    });

    it('applies a changed policy to a framework that is subscribed', async () => {
      await cluster.put({ name: 'team-a', rules: [{ actions: ['framework.call'], roles: ['a'] }] });
      await asA.status();
      await assert.rejects(a.run('x'), DENIED);
      await cluster.put(teamPolicy('a'));
    });

    it('keeps the tasks of a framework whose token ends, and lets it come back with a new one', async () => {
      let token = await cluster.token('ann', ['team-a']);
      const renewing = framework(() => token, 'renewing', { roles: ['a'], failoverTimeoutMs: 0 });
      const id = await renewing.framework.start();
      await renewing.run('before-renewal');
      const old = token;
      token = await cluster.token('ann', ['team-a']);
      await cluster.admin.invoke(revokeToken, { id: old.split('_')[1] });
      await asA.status();
      await renewing.run('after-renewal');
      assert.deepEqual(
        (await asA.tasks({ frameworkId: id })).items.map(({ state }) => state),
        ['TASK_RUNNING', 'TASK_RUNNING'],
      );
      await renewing.framework.teardown();
    });

    it('ends a stream when its token expires', async () => {
      const token = await cluster.token('ann', ['team-a'], 1_500);
      const error = await new Promise<TepuiError>((ended) =>
        cluster.operator(token).events(0, { event: () => {}, ended }),
      );
      assert.match(error.message, /expired/);
    });

    it('refuses a revoked token at once on all masters, ends its streams, and still refuses it after a failover', async () => {
      const token = await cluster.token('ann', ['team-a']);
      const each = cluster.grpc.map((address) => cluster.operator(token, { addresses: [address] }));
      const grpcEnds: Promise<TepuiError>[] = [];
      for (const operator of each) {
        await new Promise((event) =>
          grpcEnds.push(new Promise((ended) => operator.events(0, { event, ended }))),
        );
      }
      const responses = await Promise.all(
        each.map((_, at) => cluster.open('/api/v1', { token, at, body: { type: 'SUBSCRIBE' } })),
      );
      assert.deepEqual(
        responses.map(({ statusCode }) => statusCode),
        [200, 200, 200],
      );
      const httpEnds = responses.map(
        (response) =>
          new Promise((resolve) =>
            response
              .on('error', () => {})
              .once('close', resolve)
              .resume(),
          ),
      );
      const scheduler = framework(token, 'revoked', { roles: ['a'] }).framework;
      await scheduler.start();
      const overHttp = await subscribe(basic('ann', token), {});

      await cluster.admin.invoke(revokeToken, { id: token.split('_')[1] });
      const revoked = { code: 'UNAUTHENTICATED', message: /is revoked/ };
      await Promise.all(
        each.map((operator) => assert.rejects(operator.tasks({ consistency: 'LOCAL' }), revoked)),
      );
      assert.deepEqual(
        (await Promise.all(grpcEnds)).map(({ code }) => code),
        Array(3).fill('UNAUTHENTICATED'),
      );
      await Promise.all([...httpEnds, overHttp.closed]);
      overHttp.close();
      assert.equal((await scheduler.whenEnded())?.code, 'UNAUTHENTICATED');

      const leader = await leaderIndex();
      await cluster.kill(`m${leader + 1}`);
      assert.equal(
        (await cluster.operator(tokenA).tasks({ frameworkId: idA })).items[0]?.state,
        'TASK_RUNNING',
      );
      await cluster.restart(leader);
      await Promise.all(each.map((operator) => assert.rejects(operator.tasks(), revoked)));
    });

    it('does not bring a revoked bootstrap token back when a master restarts with it in its configuration', async () => {
      const successor = cluster.operator(await cluster.token('root', ['admin']));
      await successor.invoke(revokeToken, { id: cluster.bootstrap.id });
      await cluster.restart(0);
      await assert.rejects(
        cluster.operator(cluster.bootstrap.token, { addresses: [cluster.grpc[0]!] }).agents(),
        /is revoked/,
      );
    });
  });
});
