import assert from 'node:assert/strict';
import type { ServiceInput } from '../../lib/orchestrator/spec/index.js';
import { DevCluster } from '../support/dev-cluster.js';
import { ServiceClient, WEB_SERVER, bodyOf } from './support/service-client.js';

const SMALL = { cpus: 0.01, mem: 16 };

function web(name: string, more: Partial<ServiceInput> = {}): ServiceInput {
  return {
    name,
    ...SMALL,
    command: WEB_SERVER,
    ports: ['http'],
    health: { path: '/health', interval: 0.1 },
    ...more,
  };
}

describe('services on a real cluster', () => {
  let dev: DevCluster;
  let client: ServiceClient;

  before(async () => {
    dev = await DevCluster.start({ masters: 1, agents: 2 });
    client = new ServiceClient(dev.grpcAddresses);
  });

  after(async () => {
    client.operator.close();
    await dev.stop();
  });

  it('the orchestrator subscribes only once a service exists', async () => {
    const names = async (): Promise<string[]> =>
      (await client.operator.frameworks()).items.map(({ name }) => name);
    assert.deepEqual(await names(), []);
    await client.apply({ name: 'first', ...SMALL, command: 'exec sleep 600' });
    await client.healthy('first');
    assert.deepEqual(await names(), ['orchestrator']);
    await client.remove('first');
  });

  it('a service runs on its ports, is updated, and returns to its last version by undo', async () => {
    await client.apply(web('shop/web', { instances: 2, env: { BODY: 'one' } }));
    const first = await client.healthy('shop/web');
    assert.deepEqual(await Promise.all(first.instances.map(bodyOf)), ['one', 'one']);
    await client.apply(web('shop/web', { instances: 2, env: { BODY: 'two' } }));
    assert.deepEqual(await Promise.all((await client.healthy('shop/web')).instances.map(bodyOf)), [
      'two',
      'two',
    ]);
    assert.equal((await client.call('undoService', { name: 'shop/web' })).version, 3);
    assert.deepEqual(await Promise.all((await client.healthy('shop/web')).instances.map(bodyOf)), [
      'one',
      'one',
    ]);
    await client.remove('shop/web');
  });
});
