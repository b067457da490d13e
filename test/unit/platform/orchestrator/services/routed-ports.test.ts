import assert from 'node:assert/strict';
import { TepuiError } from '../../../../../lib/base/primitives/index.js';
import { describeService } from '../../../../../lib/platform/discovery/describe.js';
import { findEndpoints } from '../../../../../lib/platform/orchestrator/services/endpoints.js';
import { ServiceRecords } from '../../../../../lib/platform/orchestrator/index.js';
import type { ServiceInput } from '../../../../../lib/workloads/spec/index.js';
import { ModelCluster, type ModelTask } from '../support/model-cluster.js';

const routed = (name: string) => ({ name, lb: { hosts: [`${name}.test`] } });
const WEB = { name: 'web', command: 'serve', ports: ['admin', routed('http'), routed('api')] };

describe('a service with a routed port and no check', () => {
  let cluster: ModelCluster;

  beforeEach(() => {
    cluster = new ModelCluster(1, 1);
  });

  async function deploy(keys: Partial<ServiceInput> = {}): Promise<ModelTask> {
    cluster.apply({ ...WEB, ...keys });
    await cluster.healthy('web');
    return cluster.live().at(-1)!;
  }

  const checkedPorts = ({ info }: ModelTask): string[] | undefined =>
    info.launch?.port_check?.ports.map(({ name, required }) => `${name}${required ? '!' : ''}`);

  it('keeps its working instance through an update that never listens, and says why', async () => {
    const working = await deploy();
    await deploy({ env: { FAULT: 'sick' } });
    assert.deepEqual(cluster.live(), [working]);
    assert.match(cluster.service('web').deployment!.rollback_reason, /does not listen on port http or api/);
  });

  it('must go on listening on the ports on which all instances of its working version listen', async () => {
    assert.deepEqual(checkedPorts(await deploy({ instances: 2 })), ['http', 'api']);
    for (const [i, { id }] of cluster.service('web').instances.entries())
      cluster.update(cluster.tasks.get(id)!, { openPorts: i === 0 ? ['http', 'api'] : ['api'] });
    await cluster.run(1_000);
    cluster.failOver();
    assert.deepEqual(checkedPorts(await deploy({ env: { V: '2' } })), ['http', 'api!']);
  });

  describe('whose routes alone change', () => {
    const withRoutesOn = (...names: string[]) => ({
      ports: ['admin', 'http', 'api'].map((name) => (names.includes(name) ? routed(name) : name)),
    });
    const routes = (): string[] => {
      const { ports } = new ServiceRecords(cluster.truth, 'web').desired()!.spec;
      return ports.flatMap(({ name, lb }) => (lb === undefined ? [] : name));
    };

    for (const [before, after, isKept] of [
      [[], ['http'], true],
      [[], ['admin'], false],
      [['http'], ['http', 'admin'], true],
      [['http', 'api'], ['admin', 'api'], false],
      [['http'], ['api'], true],
    ] as const)
      it(`${isKept ? 'keeps' : 'takes back'} a change from [${before.join()}] to [${after.join()}] if admin is closed`, async () => {
        const task = await deploy(withRoutesOn(...before));
        const admin = task.info.discovery!.ports!.ports!.find(({ name }) => name === 'admin')!.number;
        cluster.rewrite = ({ probe }) =>
          probe!.ports.some((port) => port !== admin) ? undefined : new TepuiError('BAD_SPEC', 'closed');
        await cluster.run(60_000);
        cluster.apply({ ...WEB, ...withRoutesOn(...after) });
        await cluster.run(20_000);
        const { state, deployment } = cluster.service('web');
        assert.deepEqual([state, cluster.live()], ['healthy', [task]]);
        assert.deepEqual(routes().sort(), [...(isKept ? after : before)].sort());
        assert.match(deployment!.rollback_reason, isKept ? /^$/ : /does not listen on port admin/);
      });

    it('is not probed if it has a check of its own', async () => {
      cluster.rewrite = () => new TepuiError('BAD_SPEC', 'closed');
      for (const names of [[], ['admin']])
        await deploy({ ready: { command: 'true' }, ...withRoutesOn(...names) });
      assert.deepEqual(routes(), ['admin']);
    });
  });

  it('still has the trial of a program without a check', async () => {
    const { facts } = await deploy();
    assert.ok(cluster.time.wallMs() - facts.launchedMs >= 5_000);
  });

  it('is left to its own check if it has one', async () => {
    for (const key of ['ready', 'health'])
      assert.equal(checkedPorts(await deploy({ [key]: { command: 'true' } })), undefined);
  });

  it('must not listen only on loopback, with or without a check, until its version has run well', async () => {
    const task = await deploy({ health: { command: 'true' } });
    const { ports } = cluster.service('web').instances[0]!;
    assert.deepEqual(
      task.info.launch!.routed_ports?.ports,
      ports.slice(1).map(({ port }) => port),
    );
    await cluster.run(70_000);
    cluster.end(task, 'TASK_FAILED');
    await cluster.run(20_000);
    assert.equal(cluster.live()[0]!.info.launch!.routed_ports, undefined);
  });

  it('has an unrouted port left out of discovery and lookups while that is only on loopback', async () => {
    const task = await deploy();
    assert.deepEqual(
      task.info.launch!.unrouted_ports?.ports.map(({ name }) => name),
      ['admin'],
    );
    const published = (): unknown[] => [
      Object.keys(describeService(cluster.truth, 'web')!.instances[0]!.ports),
      findEndpoints(
        cluster.truth,
        { readable: [{ name: 'web', role: task.facts.role }] },
        { service: 'web', optional: false },
      ).fault,
    ];
    cluster.update(task, { loopbackPorts: ['admin', 'http'] });
    await cluster.run(1_000);
    assert.deepEqual(published(), [['http', 'api'], 'web listens on port admin only on loopback']);
    assert.equal(cluster.service('web').state, 'healthy');
    cluster.update(task, { loopbackPorts: [] });
    await cluster.run(1_000);
    assert.deepEqual(published(), [['admin', 'http', 'api'], null]);
  });

  it('has no unrouted port watched on an agent whose address is on loopback', async () => {
    cluster.changeAgent('a0', { ip: '127.0.0.2' });
    assert.equal((await deploy()).info.launch!.unrouted_ports, undefined);
  });

  it('is checked after a crash, unless no open port of its version is recorded', async () => {
    const replacement = async (): Promise<ModelTask> => {
      cluster.end(cluster.live()[0]!, 'TASK_FAILED');
      await cluster.run(20_000);
      return cluster.live()[0]!;
    };
    await deploy();
    assert.equal(checkedPorts(await replacement()), undefined);
    cluster.update(await deploy({ env: { V: '2' } }), { openPorts: ['http'] });
    await cluster.run(1_000);
    assert.deepEqual(checkedPorts(await replacement()), ['http', 'api']);
  });
});
