import assert from 'node:assert/strict';
import { until } from '../../../support/network-site.js';
import { DataSite } from './data-site.js';

const idle = { image: '${REGISTRY}/keeping:1', command: 'sleep 1000', stop_grace_period: '0s' };

describe("an image's VOLUME", () => {
  const site = new DataSite();
  const service = (name: string) => site.operator.services.get(name);
  const refused = (name: string) =>
    until(`${name} is refused`, async () =>
      /declares a volume at \/srv\/seed, but none/.test((await service(name)).lastFailure?.message ?? ''),
    );

  before(async () => {
    await site.start();
    site.registry.push('keeping', '--config.volume=/srv/seed');
  });

  after(() => site.close());

  it('keeps a service from starting without a mount, if no agent could read the image at apply', async () => {
    const { services } = site.operator;
    const image = `${site.env['REGISTRY']}/keeping:1`;
    const spec = { name: 'unread', image, command: 'sleep 1000', stopGrace: 0, update: { stableFor: 0.2 } };
    site.isRegistryDown = true;
    try {
      await services.apply([{ ...spec, instances: 0 }]);
    } finally {
      site.isRegistryDown = false;
    }
    await services.scale('unread', 1);
    await refused('unread');
    assert.equal((await service('unread')).ready, 0);
    await services.apply([{ ...spec, tmpfs: ['/srv/seed'] }]);
    await until('it runs', async () => (await service('unread')).state === 'healthy');
    await services.remove('unread');
  });

  it('that a moved tag adds keeps the new build from starting, until the file is applied again', async () => {
    site.registry.push('moving');
    const app = { ...idle, image: '${REGISTRY}/moving:1', pull_policy: 'always' };
    const project = site.writeProject('moved', { services: { app } });
    await site.succeed('apply', '-f', project);
    site.registry.push('moving', '--config.volume=/srv/seed');
    await site.succeed('services', 'restart', 'moved/app', '--detach');
    await refused('moved/app');
    assert.match(
      await site.succeed('apply', '-f', project),
      /kept in the volume moved\/volumes\/app\/srv-seed/,
    );
    assert.equal(await site.inside('moved/app', 'cat /srv/seed/sub/file'), 'seed');
    await site.succeed('delete', '-f', project);
  });

  it('is kept for each replica through a change, also while the registry is down, and for one replica', async () => {
    const command = ['sh', '-c', 'printf $$STEP >> /srv/seed/steps; exec sleep 1000'];
    const apply = (STEP: string, scale: number): Promise<string> => {
      const services = { app: { ...idle, command, scale, environment: { STEP } } };
      return site.succeed('apply', '-f', site.writeProject('many', { services }));
    };
    const contents = async (): Promise<string[]> =>
      Promise.all(
        (await service('many/app')).instances.map(({ taskIds }) =>
          site.succeed('exec', taskIds[0]!, '--', 'cat', '/srv/seed/sub/file', '/srv/seed/steps'),
        ),
      );
    await apply('a', 2);
    site.isRegistryDown = true;
    try {
      await apply('b', 2);
    } finally {
      site.isRegistryDown = false;
    }
    assert.deepEqual(await contents(), ['seed\nab', 'seed\nab']);
    assert.match(
      await site.succeed('run', '--like', 'many/app', '--', 'ls', '/srv/seed'),
      /^(?!.*steps).*sub/s,
    );
    await apply('c', 1);
    assert.deepEqual(await contents(), ['seed\nabc']);
    await site.succeed('delete', '--volumes', '--yes', '-f', site.at('many'));
  });

  describe('in a service that becomes a job', () => {
    const script = 'printf $$STEP >> /srv/seed/steps; echo steps=$$(cat /srv/seed/steps)';

    function apply(name: string, STEP: string, keys: object = {}): Promise<string> {
      const once = { ...idle, command: ['sh', '-c', script], restart: 'no', environment: { STEP }, ...keys };
      return site.succeed('apply', '-f', site.writeProject(name, { services: { once } }));
    }

    const steps = async (name: string): Promise<string | undefined> =>
      [...(await site.succeed('logs', `${name}/once`)).matchAll(/steps=(\w*)/g)].at(-1)?.[1];

    it('is kept through a change', async () => {
      await apply('batch', 'a');
      await apply('batch', 'b');
      assert.equal(await steps('batch'), 'ab');
    });

    it('runs no deployed job again, and gets its volume with the next change', async () => {
      await apply('old', 'a', { 'x-tepui': { stateful: false } });
      assert.match(await apply('old', 'a'), /job old\/once: unchanged/);
      await apply('old', 'b');
      await apply('old', 'c');
      assert.equal(await steps('old'), 'bc');
    });
  });
});
