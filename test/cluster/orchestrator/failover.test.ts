// Tags: slow, ci, serial
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import type { TepuiError } from '../../../lib/base/primitives/index.js';
import type { ServiceInput } from '../../../lib/workloads/spec/index.js';
import type { api } from '../../../lib/protocol/wire/index.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';
import {
  ServiceClient,
  WEB_SERVER,
  bodyOf,
} from '../../unit/platform/orchestrator/support/service-client.js';

const INSTANCES = 10;
const MIN_HEALTHY = 8;
const TIMEOUT_MS = 90_000;

describe('services while masters and agents are killed', function () {
  this.timeout(300_000);
  let dev: DevCluster;
  let client: ServiceClient;

  before(async () => {
    dev = await DevCluster.start({ masters: 3, agents: 2, respawn: true });
    client = new ServiceClient(dev.grpcAddresses);
  });

  after(async () => {
    client.operator.close();
    await dev.stop();
  });

  /** Each start appends the instance's id to `starts`. */
  function web(env: Readonly<Record<string, string>>): ServiceInput {
    return {
      name: 'web',
      instances: INSTANCES,
      cpus: 0.01,
      mem: 16,
      command: [
        '/bin/sh',
        '-c',
        `echo $TEPUI_INSTANCE_ID >> ${dev.dir}/starts; exec "$@"`,
        'sh',
        ...WEB_SERVER,
      ],
      env,
      ports: ['http'],
      health: { path: '/health', interval: 0.25, timeout: 30, ...(env['SICK'] && { grace: 0 }) },
      update: { minHealthy: MIN_HEALTHY / INSTANCES, maxSurge: 0.1 },
    };
  }

  async function killLeader(): Promise<void> {
    const leader = await eventually(async () => {
      const { members, leader } = await client.operator.status();
      return members.every(({ role }) => role !== 'unreachable') && (leader ?? false);
    }, TIMEOUT_MS);
    dev.signal(leader, 'SIGKILL');
  }

  function keepsMinimum(reached: (service: api.ServiceStatus) => boolean): Promise<api.ServiceStatus> {
    return client.until('web', (service) => {
      // The service's own count leaves out the instances of agents that are between two masters.
      const ready = service.instances.filter((one) => one.ready).length;
      assert.ok(ready >= MIN_HEALTHY, `only ${ready} instances are ready`);
      assert.ok(service.instances.length <= INSTANCES + 1, `${service.instances.length} instances run`);
      return reached(service);
    });
  }

  it('of changes that are based on one state and reach different masters at once, one succeeds and the rest are refused', async () => {
    const clients = dev.grpcAddresses.map((address) => new ServiceClient([address]));
    const { services } = client.operator;
    const idle = { name: 'idle', command: 'true', instances: 0, constraints: ['hostname IS none'] };
    try {
      await services.apply([idle]);
      for (let round = 1; round <= 5; round++) {
        const read = await services.get('idle');
        // Two scale it, which makes no version, and one updates it.
        const specs = [
          { instances: 2 * round },
          { instances: 2 * round + 1 },
          { env: { ROUND: `${round}` } },
        ].map((change) => ({ ...read.spec!, ...change }));
        const outcomes = await Promise.all(
          clients.map(({ operator }, i) =>
            operator.services.apply([specs[i]!], { basedOn: [read] }).then(
              () => 'done',
              (error: TepuiError) => error.code,
            ),
          ),
        );
        assert.deepEqual(outcomes.toSorted(), ['BAD_VERSION', 'BAD_VERSION', 'done']);
        const winner = specs[outcomes.indexOf('done')]!;
        assert.deepEqual((await services.get('idle')).spec, winner);
        assert.equal((await services.apply([winner], { basedOn: [read] })).changes[0]!.action, 'none');
      }
      await client.remove('idle');
    } finally {
      for (const { operator } of clients) operator.close();
    }
  });

  it('ten instances are rolled across two leader kills, never below the minimum and each started once', async () => {
    await client.apply(web({ BODY: 'one' }));
    await client.healthy('web');
    await client.apply(web({ BODY: 'two' }));
    const kills = async (): Promise<void> => {
      for (const updated of [1, 5]) {
        await client.until('web', (service) => service.updated >= updated);
        await killLeader();
      }
    };
    const [{ instances, last_failure }] = await Promise.all([
      keepsMinimum(({ state }) => state === 'healthy'),
      kills(),
    ]);
    assert.deepEqual(await Promise.all(instances.map(bodyOf)), Array(INSTANCES).fill('two'));
    const starts = fs.readFileSync(path.join(dev.dir, 'starts'), 'utf8').trim().split('\n');
    assert.equal(new Set(starts).size, starts.length);
    assert.equal(starts.length, 2 * INSTANCES, JSON.stringify(last_failure));
  });

  it('a version that fails its health check is rolled back by itself', async () => {
    await client.apply(web({ BODY: 'three', SICK: 'yes' }));
    const { deployment, instances } = await keepsMinimum(
      ({ state, version }) => state === 'healthy' && version === 4,
    );
    assert.equal(deployment?.rollback_of, 3);
    assert.match(deployment.rollback_reason, /new instances failed, the last with: The health check failed/);
    assert.deepEqual(await Promise.all(instances.map(bodyOf)), Array(INSTANCES).fill('two'));
    await client.remove('web');
  });

  it('a stateful instance finds its data and its port again after its agent restarts, until it is replaced', async () => {
    await client.apply({
      name: 'db',
      instances: 2,
      cpus: 0.01,
      mem: 16,
      ports: ['http'],
      volumes: [{ path: 'data', size: 1 }],
      files: [
        {
          path: 'peers',
          content: '{% for peer in peers %}{{ peer.name }}:{{ peer.ports.http }} {% endfor %}',
        },
      ],
      command: [
        '/bin/sh',
        '-c',
        'echo $$ >> data/pids; BODY="$(cat peers)$(echo $(cat data/pids))" exec "$@"',
        'sh',
        ...WEB_SERVER,
      ],
      health: { path: '/health', interval: 0.25, timeout: 30 },
    });
    const [first, second] = (await client.healthy('db')).instances;
    const peers = `db-0:${first!.ports[0]!.port} db-1:${second!.ports[0]!.port} `;
    const successor = async ({ id, restarts }: api.InstanceStatus): Promise<api.InstanceStatus> =>
      (
        await client.until(
          'db',
          ({ ready, instances }) =>
            ready === 2 && (instances[0]!.id !== id || instances[0]!.restarts > restarts),
        )
      ).instances[0]!;
    const agent = (await client.operator.agents()).items.find(({ id }) => id === first!.agent_id)!;
    let [instance, body] = [first!, await bodyOf(first!)];
    assert.match(body, new RegExp(`^${peers}\\d+$`));
    for (const signal of ['SIGKILL', 'SIGTERM'] as const) {
      dev.signal(agent.name, signal);
      process.kill(Number(body.split(' ').at(-1)), 'SIGKILL');
      instance = await successor(instance);
      assert.deepEqual([instance.id, instance.ports], [first!.id, first!.ports]);
      const next = await bodyOf(instance);
      assert.match(next, new RegExp(`^${body} \\d+$`));
      body = next;
    }
    await client.call('killInstance', { name: 'db', instance: '0', replace: true });
    assert.match(await bodyOf(await successor(instance)), /^db-0:\d+ db-1:\d+ \d+$/);
    await client.remove('db');
    assert.deepEqual(await client.operator.reservations.list(), []);
  });
});
