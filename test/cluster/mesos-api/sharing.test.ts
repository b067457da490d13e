// Tags: slow
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import {
  Framework,
  Operator,
  taskInfo,
  type Offer,
  type OperationStatus,
  type Resource,
  type TaskState,
  type master,
} from '../../../lib/client/index.js';
import { eventually } from '../../support/eventually.js';
import { LoneMaster } from '../../support/lone-master.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TepuiProcess, tepui } from '../../support/tepui-process.js';

const LIMIT_MS = 60_000;
const example = (name: string): string => path.resolve('examples/modules', `${name}.mjs`);

describe('a cluster that teams share, with the example modules', () => {
  let directory: ReturnType<typeof tempDirectory>;
  let lone: LoneMaster;
  let agent: TepuiProcess;
  let operator: Operator;
  let agentId: string;
  const frameworks: Framework[] = [];

  const run = (command: string, ...args: string[]) =>
    tepui([...command.split(' '), '--masters', lone.address, '--timeout', '60', ...args]);
  const ok = async (command: string, ...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await run(command, ...args);
    assert.equal(code, 0, stdout + stderr);
    return stdout;
  };

  async function subscribed(name: string, role: string) {
    const seen = { offers: [] as Offer[], states: [] as TaskState[], operations: [] as OperationStatus[] };
    const framework = new Framework({
      addresses: [lone.address],
      name,
      roles: [role],
      handlers: {
        offers: (offers) => void seen.offers.push(...offers),
        update: ({ state }) => void seen.states.push(state),
        operationUpdate: (status) => void seen.operations.push(status),
      },
    });
    frameworks.push(framework);
    await framework.start();
    return { framework, ...seen, offer: () => eventually(() => seen.offers.shift(), LIMIT_MS, 'an offer') };
  }

  before(async () => {
    directory = tempDirectory();
    const modules = { sorter: example('priority-sorter'), launchHook: example('owner-hook') };
    lone = await LoneMaster.in(directory.path, { modules });
    const config = path.join(directory.path, 'a1.yaml');
    const settings = {
      id: 'a1',
      dataDir: path.join(directory.path, 'a1'),
      masters: [lone.address],
      listen: { http: 'off' },
      resources: { cpus: 4, mem: 4096, disk: 1000, ports: '[8000-8009]' },
      oversubscription: { intervalMs: 100 },
      modules: { estimator: example('half-estimator') },
    };
    writeFileSync(config, JSON.stringify(settings));
    await lone.start();
    agent = new TepuiProcess(['agent', '--config', config]);
    operator = new Operator({ addresses: [lone.address], timeoutMs: LIMIT_MS });
    agentId = await eventually(async () => (await operator.agents()).items[0]?.id, LIMIT_MS, 'the agent');
  });

  afterEach(async () => {
    for (const framework of frameworks.splice(0)) await framework.teardown();
  });

  after(async () => {
    operator.close();
    await agent.end('SIGINT');
    await lone.end();
    directory.remove();
  });

  it('keeps the data of a volume from one task of tepui run to the next, and releases it all again', async () => {
    await ok('reserve', 'a1', 'cpus(db):0.5;disk(db):500;ports(db):[8000-8000]');
    await ok('volumes create', 'a1', 'data', '--role', 'db', '--size', '100');
    const task = ['--role', 'db', '--volume', 'data', '--cpus', '1', '--ports', '2', '--', 'sh', '-c'];
    await ok('run', '--name', 'writer', ...task, 'echo "$TASK_OWNER" > data/owner');
    await ok('volumes resize', 'a1', 'data', '--size', '300');
    const copy = path.join(directory.path, 'copy');
    await ok('run', '--name', 'reader', ...task, 'cp data/owner "$0"', copy);
    assert.equal(readFileSync(copy, 'utf8'), 'writer\n');
    assert.match(await ok('volumes'), /^data +a1 +db +300 MB +data +free$/m);
    assert.match(await ok('reservations'), /^a1 +db +dynamic +cpus:0.5;disk:500;ports:\[8000-8000\]$/m);
    assert.deepEqual((await operator.agents()).items[0]!.totalNonScalar, [
      { name: 'ports', text: '[8000-8009]', count: 10 },
    ]);

    const refused = await run('unreserve', 'a1', 'disk:500', '--role', 'db');
    assert.equal(refused.code, 3);
    assert.match(refused.stderr, /has disk:500 dynamically reserved for db, of which disk:200 is free/);
    await ok('volumes remove', 'a1', 'data', '--yes');
    await ok('unreserve', 'a1', 'cpus:0.5;disk:500;ports:[8000-8000]', '--role', 'db');
    assert.deepEqual(await operator.reservations.list(), []);
  });

  it('lets a framework reserve, create a volume and launch in one ACCEPT, with feedback', async () => {
    const { framework, offer, operations, states } = await subscribed('store', 'store');
    const first = await offer();
    const disk: Resource = {
      name: 'disk',
      type: 'SCALAR',
      scalar: { value: 10 },
      role: 'store',
      reservation: {},
    };
    const volume: Resource = {
      ...disk,
      disk: { persistence: { id: 'v' }, volume: { container_path: 'v', mode: 'RW' } },
    };
    const spec = { id: 't', command: 'test -d v', cpus: 1, memMb: 32, volumes: ['v'] };
    const task = taskInfo({ ...first, resources: [...first.resources!, volume] }, spec);
    await framework.acceptOperations(
      [first.id.value],
      [
        { type: 'RESERVE', id: { value: 'reserve' }, reserve: { resources: [disk] } },
        { type: 'CREATE', id: { value: 'create' }, create: { volumes: [volume] } },
        { type: 'LAUNCH', launch: { task_infos: [task] } },
      ],
    );
    await eventually(() => states.includes('TASK_FINISHED') && operations.length === 2, LIMIT_MS);
    assert.deepEqual(operations.map((one) => `${one.operation_id?.value} ${one.state}`).sort(), [
      'create OPERATION_FINISHED',
      'reserve OPERATION_FINISHED',
    ]);
    await eventually(
      async () => {
        const answer = await operator.call({ type: 'GET_OPERATIONS' });
        return answer?.type === 'GET_OPERATIONS' && answer.get_operations.operations === undefined;
      },
      LIMIT_MS,
      'the acknowledgements',
    );
    await operator.volumes.destroy(agentId, { id: 'v' });
    await operator.reservations.unreserve(agentId, 'store', 'disk:10');
  });

  it('serves the role that the sorter module ranks first', async () => {
    await ok('agents deactivate', 'a1');
    const [batch, prod] = [await subscribed('batch', 'batch'), await subscribed('prod', 'prod')];
    assert.equal(await ok('explain', 'a1'), 'agent a1 has 0 outstanding offers: the agent is deactivated\n');
    await ok('agents reactivate', 'a1');
    await eventually(() => batch.offers.length + prod.offers.length > 0, LIMIT_MS);
    assert.deepEqual([batch.offers.length, prod.offers.length], [0, 1]);
  });

  it('shows a role at its quota limit, says so in explain, and drains its task', async () => {
    await ok('weights set', 'eng=2');
    await ok('quota set', 'eng/web', '--limit', 'cpus:1');
    await ok('quota set', 'eng/web', '--guarantee', 'mem:64');
    const events: master.Event[] = [];
    operator.subscribe({ event: (event) => events.push(event), ended: assert.ifError });
    await eventually(() => events[0]?.type === 'SUBSCRIBED', LIMIT_MS);
    const { framework, offer, states } = await subscribed('site', 'eng/web');
    const first = await offer();
    const task = taskInfo(first, { id: 't', command: 'exec sleep 600', cpus: 1, memMb: 32 });
    await framework.accept([first.id.value], [task], { refuse_seconds: 0 });
    await framework.decline([(await offer()).id.value], { refuse_seconds: 600 });

    assert.match(
      await ok('explain', 'site'),
      /^ +1 +declined an offer with cpus reduced by the quota limit$/m,
    );
    assert.match(
      await ok('roles'),
      /^eng +25% +2 +0 +cpus:1;mem:32 +- +-\n {2}eng\/web +25% +1 +1 +cpus:1;mem:32 +mem:64 +cpus:1$/m,
    );
    assert.deepEqual((JSON.parse(await ok('quota', '--json')) as { items: unknown }).items, [
      { role: 'eng/web', guarantees: { mem: 64 }, limits: { cpus: 1 }, consumed: { cpus: 1, mem: 32 } },
    ]);
    const added = await eventually(() => events.find((event) => event.type === 'TASK_ADDED'), LIMIT_MS);
    assert.deepEqual(added.task_added.task.labels, { labels: [{ key: 'owner', value: 'site' }] });
    await eventually(
      async () => {
        const answer = await operator.call({ type: 'GET_AGENTS' });
        const resources = answer?.type === 'GET_AGENTS' ? answer.get_agents.agents?.[0]?.total_resources : [];
        return resources?.find(({ revocable }) => revocable !== undefined)?.scalar?.value === 0.5;
      },
      LIMIT_MS,
      "the estimator module's half CPU",
    );

    assert.match(await ok('agents drain', 'a1', '--deadline', '0.1s'), /agent a1 is drained\n$/);
    assert.equal(states.at(-1), 'TASK_KILLED');
    assert.match(await ok('agents'), /MODE[^]* registered +drained /);
  });
});
