// Tags: slow
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { main } from '../../../lib/interfaces/cli/index.js';
import { systemPorts } from '../../../lib/client/internal/index.js';
import { discoveryService } from '../../../lib/protocol/wire/index.js';
import { Harness } from '../../unit/interfaces/cli/harness.js';
import { TIMEOUT_MS, found } from '../../unit/platform/observe/support.js';
import { ServiceClient } from '../../unit/platform/orchestrator/support/service-client.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { eventually } from '../../support/eventually.js';

const SMALL = { cpus: 0.01, mem: 16, update: { stableFor: 0.1 } };

describe('what a cluster shows of its services', function () {
  this.timeout(300_000);
  let cluster: DevCluster;
  let client: ServiceClient;

  before(async () => {
    cluster = await DevCluster.start({ masters: 1, agents: 1, respawn: true });
    client = new ServiceClient(cluster.grpcAddresses);
  });

  after(async () => {
    client.operator.close();
    await cluster.stop();
  });

  async function tepui(...argv: string[]): Promise<string> {
    const harness = new Harness();
    Object.assign(harness.env, { ...cluster.env, TEPUI_TIMEOUT: '60' });
    assert.equal(await main(argv, { ...harness.io, ports: systemPorts }), 0, harness.err);
    return harness.out;
  }
  const shows = (argv: string[], pattern: RegExp): Promise<boolean> =>
    eventually(async () => {
      assert.match(await tepui(...argv), pattern);
      return true;
    }, TIMEOUT_MS);
  const get = async (route: string): Promise<string> =>
    (await fetch(`http://${cluster.announcement.masters[0]!.http}${route}`)).text();

  it('a pod whose volume cannot be attached fails with that cause', async () => {
    const obstacle = path.join(cluster.dir, 'a1', 'volumes');
    fs.writeFileSync(obstacle, '');
    await client.apply({
      name: 'pod',
      ...SMALL,
      command: 'sleep 600',
      sidecars: [{ name: 'side', command: 'sleep 600', cpus: 0.01, mem: 16 }],
      volumes: [{ path: 'data', size: 1 }],
    });
    const { last_failure: failure } = await client.until('pod', (one) => one.last_failure !== undefined);
    assert.match(failure!.message, /^Executor cannot be started: .*ENOTDIR.*volumes/);
    fs.rmSync(obstacle);
    await client.remove('pod');
  });

  it('a crash loop is shown with its restarts and its last failure, also while its process is up', async () => {
    const flag = path.join(cluster.dir, 'crash');
    await client.apply({
      name: 'loop',
      ...SMALL,
      command: `until rm ${flag} 2>/dev/null; do sleep 0.05; done; echo out of luck >&2; exit 3`,
      restart: { delay: 0.1, factor: 1 },
      update: { stableFor: 0.1, maxFailures: 0 },
    });
    await client.healthy('loop');
    for (let count = 1; count <= 3; count++) {
      fs.writeFileSync(flag, '');
      await client.until('loop', ({ restarts, ready }) => restarts === count && ready === 1);
    }
    assert.match(
      await tepui('services'),
      /loop +recovering +1\/1 +1 +3 .* ago +1 instance is ready again, but had failed 3 times/,
    );
    const explained = await tepui('explain', 'loop');
    assert.match(explained, /State: recovering, 1 of 1 ready\n +Restarts: 3\n.*status 3.*agent a1/);
    await shows(/Its output: tepui (.*)/.exec(explained)![1]!.split(' '), /out of luck/);
    await shows(['timeline', '--notable', 'loop'], /restarting +Command exited with status 3/);
    await found(client.operator, 'crash-loop', /service loop/);
    assert.match(await get('/metrics'), /^tepui_services_by_state\{state="crash-looping"\} 1$/m);
    await client.remove('loop');
  });

  it('a drain that a service holds up says so', async () => {
    await client.apply({ name: 'web', ...SMALL, command: 'sleep 600', maxUnavailable: 0 });
    await client.healthy('web');
    await shows(
      ['agents', 'drain', 'a1', '--detach'],
      /service web: 1 instance stays on the draining agent a1: .*the replacement waits[^]*--deadline/,
    );
    await tepui('agents', 'reactivate', 'a1');
    await client.remove('web');
  });

  it('after a power loss an instance is unknown and keeps its traffic, until its agent is unreachable', async () => {
    await client.apply({
      name: 'db',
      ...SMALL,
      command: 'sleep 600',
      ports: ['sql'],
      volumes: [{ path: 'data', size: 1 }],
    });
    await client.healthy('db');
    cluster.signal('a1', 'SIGSTOP');
    try {
      const killed = cluster.signal('m1', 'SIGKILL');
      await eventually(() => cluster.pid('m1') !== killed, TIMEOUT_MS);
      assert.match(await tepui('services'), /db +unknown +0\/1 .*does not hear from agent a1/);
      const { services } = await client.operator.invoke(discoveryService.methods.list, {});
      assert.equal(services[0]!.instances[0]!.ready, true);
      assert.match(await get('/v2/apps/db'), /"tasksRunning":0.*"state":"TASK_RUNNING"/);
      await shows(
        ['explain', 'db'],
        /1 instance is unreachable, on agent a1\n.*which copy or backup[^]*State: down/,
      );
      assert.match(await tepui('volumes'), /^db:0\/data +a1 .* unreachable +db$/m);
      await found(client.operator, 'service-degraded', /db is down/);
      assert.match(await tepui('timeline', 'db'), /unreachable +the agent is unreachable\n/);
    } finally {
      cluster.signal('a1', 'SIGCONT');
    }
    await client.healthy('db');
  });
});
