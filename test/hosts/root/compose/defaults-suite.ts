import assert from 'node:assert/strict';
import { until } from '../../../support/network-site.js';
import { DataSite } from './data-site.js';

const idle = { image: '${REGISTRY}/base:1', command: 'sleep 1000', stop_grace_period: '0s' };

describe('a Compose project with no settings for Tepui', () => {
  const site = new DataSite();
  const service = (name: string) => site.operator.services.get(name);

  before(async () => {
    await site.start();
    site.registry.push('base');
  });

  after(() => site.close());

  it("is not stored while the registry cannot say what its image's volumes are", async () => {
    site.registry.push('keeping', '--config.volume=/srv/seed');
    const db = { ...idle, image: '${REGISTRY}/keeping:1' };
    const project = site.writeProject('outage', { services: { db } });
    site.isRegistryDown = true;
    try {
      assert.match(await site.fail(['apply', '--detach', '-f', project]), /outage\/db: cannot read .* 503/);
    } finally {
      site.isRegistryDown = false;
    }
    assert.deepEqual((await site.operator.services.list({ prefix: 'outage/' })).items, []);
    await site.succeed('apply', '-f', project);
    assert.equal((await service('outage/db')).spec!.sharedVolumes.length, 1);
  });

  describe('with writable binds of a file and of a directory under /etc', () => {
    const project = site.at('panel');
    const content = () => site.inside('panel/web', 'cat /users.json /etc/app/*');

    it('keeps what its container writes there', async () => {
      site.write('panel/users.json', 'ann');
      site.write('panel/site/a.conf', 'light');
      const web = { ...idle, volumes: ['./users.json:/users.json', './site:/etc/app'] };
      await site.succeed('apply', '-f', site.writeProject('panel', { services: { web } }));
      await site.inside('panel/web', 'printf ,bob >> /users.json; printf ,state > /etc/app/b.state');
      await site.succeed('services', 'restart', 'panel/web');
      assert.equal(await content(), 'ann,boblight,state');
    });

    it('delivers a local edit beside the files that the container has added', async () => {
      site.write('panel/site/a.conf', 'dark');
      assert.match(await site.succeed('apply', '--dry-run', '-f', project), /site: update from .\/site/);
      await site.succeed('apply', '-f', project);
      assert.equal(await content(), 'ann,bobdark,state');
      await site.succeed('diff', '-f', project);
    });

    it('refuses a local edit of a file that the container has changed', async () => {
      const { instances } = await service('panel/web');
      site.write('panel/users.json', 'ann,cy');
      assert.match(await site.fail(['apply', '-f', project]), /users.json has changed both here and in/);
      assert.equal(await content(), 'ann,bobdark,state');
      site.write('panel/users.json', 'ann,bob');
      await site.succeed('apply', '-f', project);
      assert.equal((await service('panel/web')).instances[0]!.id, instances[0]!.id);
    });
  });

  it("keeps a container's own files through its crashes, and restarts it as often as the file says", async () => {
    const command = ['sh', '-c', 'printf . >> /starts; cp /starts /out/$$NAME; exit 1'];
    const crashing = (NAME: string, restart: string) => ({
      ...idle,
      command,
      restart,
      environment: { NAME },
      volumes: ['out:/out'],
      expose: [80],
      'x-tepui': { restart: { maxDelay: 0.2 } },
    });
    const project = site.writeProject('crash', {
      services: {
        never: crashing('never', 'no'),
        often: crashing('often', 'on-failure:4'),
        reader: { ...idle, volumes: ['out:/out:ro'] },
      },
      volumes: { out: {} },
    });
    await site.fail(['apply', '-f', project]);
    for (const name of ['crash/never', 'crash/often'])
      await until(`${name} has exited`, async () =>
        (await service(name)).problems.some(({ kind }) => kind === 'exited'),
      );
    await until('the reader runs', async () => (await service('crash/reader')).ready === 1);
    assert.equal(await site.inside('crash/reader', 'cat /out/never; echo; cat /out/often'), '.\n.....');
  });

  it('rolls back an update that listens on only one of its two published ports', async () => {
    const write = (second: number): string =>
      site.writeProject('ports', {
        services: {
          web: {
            ...idle,
            command: ['sh', '-c', `httpd -p ${second} -h /www; exec httpd -f -p 80 -h /www`],
            ports: ['8443:443', '8080:80', '8081:81'],
            'x-tepui': { update: { deadline: 15 } },
          },
        },
      });
    const deploy = async (second: number): Promise<void> => {
      await site.succeed('apply', '--detach', '-f', write(second));
      await until('it is deployed', async () => (await service('ports/web')).state === 'healthy');
    };
    await deploy(81);
    await deploy(82);
    assert.match((await service('ports/web')).deployment!.rollbackReason, /does not listen on port 81\b/);
  });
});
