import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { authService } from '../../../../lib/protocol/wire/index.js';
import { until } from '../../../support/network-site.js';
import { DataSite } from './data-site.js';

const idle = { image: '${REGISTRY}/base:1', command: 'sleep 1000', stop_grace_period: '0s' };

describe("a Compose project's data", () => {
  const site = new DataSite();
  const album = site.at('album');

  /** A PATH whose `tar` is this script. It can call the real one. */
  function withTar(script: string): Record<string, string> {
    site.write('bin/tar', `#!/bin/sh\nPATH=\${PATH#*:}\n[ "$1" = --version ] && exec tar "$@"\n${script}\n`);
    fs.chmodSync(site.at('bin/tar'), 0o755);
    return { PATH: `${site.at('bin')}:${process.env['PATH']}` };
  }

  before(async () => {
    await site.start();
    site.registry.push('base');
    site.write('album/photos/2020/cat', 'cat');
    fs.chownSync(site.at('album/photos/2020/cat'), 1234, 2345);
    site.write('album/index.db', 'index');
    site.write('album/conf/theme', 'light');
    site.writeProject('album', {
      services: {
        web: {
          ...idle,
          volumes: ['./photos:/photos', './index.db:/index.db', './conf:/etc/album', './queue:/queue'],
        },
        thumbs: { ...idle, volumes: ['./photos/2020:/in:ro'] },
        scan: {
          ...idle,
          command: 'test -e /in/2020/cat',
          volumes: ['./photos:/in:ro'],
          'x-tepui': { kind: 'job' },
        },
      },
    });
  });

  after(() => site.close());

  it('is described by a dry run, which stores nothing', async () => {
    const output = await site.succeed('apply', '--dry-run', '-f', album);
    assert.match(output, /album\/web: .\/conf at \/etc\/album follows your edits/);
    assert.match(output, /volume album\/volumes\/photos: fill from .\/photos/);
    assert.deepEqual(await site.operator.namedVolumes.list(), []);
  });

  it('keeps its users waiting after a copy that was interrupted, or whose source changed', async () => {
    const apply = ['apply', '-f', album];
    assert.match(
      await site.fail(apply, withTar('tar "$@" | head -c 1024; kill -INT $PPID; exit 1')),
      /Services wait until/,
    );
    assert.match(
      await site.fail(apply, withTar(`tar "$@"; touch ${album}/photos/late`)),
      /photos changed during the copy/,
    );
    fs.renameSync(`${album}/photos/2020`, site.at('away'));
    fs.rmSync(`${album}/photos/late`);
    assert.match(await site.fail(apply), /album\/volumes\/photos still waits for its files/);
    fs.renameSync(site.at('away'), `${album}/photos/2020`);
    for (const name of ['album/web', 'album/thumbs'])
      assert.deepEqual((await site.operator.services.get(name)).instances, []);
  });

  it('is there at the first start, with its owners, and is shared', async () => {
    await site.succeed('apply', '-f', album);
    const { successes, failures } = (await site.operator.jobs.list('album/')).items[0]!;
    assert.deepEqual([successes, failures], [1, 0]);
    await site.inside('album/web', 'printf dog > /photos/2020/dog; printf 2 >> /index.db; sync');
    assert.equal(await site.inside('album/thumbs', 'stat -c %u:%g /in/cat; cat /in/*'), '1234:2345\ncatdog');
    assert.doesNotMatch(await site.succeed('diff', '-f', album), /has changed|not copied/);
  });

  const everything = (): Promise<string> =>
    site.inside('album/web', 'ls /queue; cat /photos/2020/* /index.db /etc/album/theme');

  it('is kept when local files change, while configuration follows them', async () => {
    site.write('album/photos/2020/cat', 'cow');
    site.write('album/queue/new', '');
    site.write('album/conf/theme', 'dark');
    const output = await site.succeed('apply', '-f', album);
    assert.match(output, /.\/photos has changed since it was copied/);
    assert.match(output, /.\/queue is not copied/);
    assert.equal(await everything(), 'catdogindex2dark');
  });

  it('survives a reboot, and a deletion of the project', async () => {
    await site.reboot('album/web', 'album/thumbs');
    await site.succeed('delete', '-f', album);
    await site.succeed('apply', '-f', album);
    assert.equal(await everything(), 'catdogindex2dark');
  });

  it('replaces a deployed copy only on request, and can be imported by hand', async () => {
    site.write('wiki/pages/home', 'draft');
    const bind = { type: 'bind', source: './pages', target: '/pages' };
    const write = (volume: object): string =>
      site.writeProject('wiki', { services: { web: { ...idle, volumes: [volume] } } });
    await site.succeed('apply', '-f', write({ ...bind, 'x-tepui': { kind: 'config' } }));
    site.write('wiki/pages/home', 'home');
    assert.match(await site.succeed('apply', '-f', write(bind)), /is deployed as a copy of your files/);
    assert.match(
      await site.fail(['apply', '-f', write({ ...bind, 'x-tepui': { kind: 'data' } })], withTar('exit 1')),
      /has had a temporary copy of local files at \/pages/,
    );
    assert.equal(await site.inside('wiki/web', 'cat /pages/home'), 'home');
    await site.succeed('volumes', 'import', 'wiki/volumes/pages', '-f', site.at('wiki/pages'));
    assert.doesNotMatch(
      await site.succeed('apply', '-f', site.at('wiki')),
      /fill from|not copied|has changed/,
    );
    assert.equal(await site.inside('wiki/web', 'cat /pages/home'), 'home');
  });

  it('is copied by a token without volume.import', async () => {
    const rules = [{ actions: ['service.*', 'task.launch'], roles: ['team'], users: ['*'] }];
    await site.operator.invoke(authService.methods.putPolicies, { policies: [{ name: 'team', rules }] });
    const { token } = await site.operator.invoke(authService.methods.createToken, {
      principal: 'ci',
      policies: ['team'],
    });
    site.write('blog/posts/first', 'first');
    const project = site.writeProject('blog', {
      services: { web: { ...idle, volumes: ['./posts:/posts'] } },
    });
    await site.succeed('apply', '-f', project, '--token', token);
    assert.equal(await site.inside('blog/web', 'cat /posts/first'), 'first');
  });

  it("stays in a container that started without its image's volume, and moves as advised", async () => {
    const db = { ...idle, image: '${REGISTRY}/late:1' };
    const write = (keys: object): string =>
      site.writeProject('late', { services: { db: { ...db, ...keys } } });
    for (const name of ['late', 'later']) site.registry.push(name, '--config.volume=/www');
    await site.succeed('apply', '-f', write({ 'x-tepui': { stateful: false } }));
    await site.inside('late/db', 'echo row > /www/table');
    const output = await site.succeed('apply', '-f', write({}));
    assert.equal(await site.inside('late/db', 'cat /www/table'), 'row');
    assert.match(
      await site.succeed('apply', '--dry-run', '--strict', '-f', write({ image: '${REGISTRY}/later:1' })),
      /warning: late\/db gets the volume late\/volumes\/db\/www/,
    );

    const archive = await site.succeed(.../`tepui (exec .*?) \|/.exec(output)![1]!.split(' '));
    fs.mkdirSync(site.at('late/saved'));
    execFileSync('tar', ['--numeric-owner', '-xC', site.at('late/saved')], { input: archive });
    const bind = { type: 'bind', source: './saved', target: '/www', 'x-tepui': { kind: 'data' } };
    assert.doesNotMatch(await site.succeed('apply', '-f', write({ volumes: [bind] })), /has no volume/);
    assert.equal(await site.inside('late/db', 'cat /www/table'), 'row');
  });

  it('includes large read-only files, which are sent once for each change', async () => {
    const web = { ...idle, volumes: ['./assets:/assets:ro'] };
    const project = site.writeProject('large', { services: { web, twin: web } });
    for (const size of [1_000_000, 2_000_000]) {
      site.write('large/assets/blob', randomBytes(size));
      assert.equal((await site.succeed('apply', '-f', project)).match(/: upload /g)?.length, 1);
      assert.equal(
        await site.inside('large/web', 'wc -c < /assets/blob; readlink /proc/1/cwd'),
        `${size}\n/`,
      );
    }
    await site.succeed('diff', '-f', project);
    assert.match(await site.fail(['convert', '-f', project]), /do not fit into a spec/);
  });

  it("includes an image's VOLUME, through a crash, a restart and a reboot", async () => {
    site.registry.push('keeping', '--config.volume=/srv/seed/');
    const command = ['sh', '-c', 'printf . >> /srv/seed/starts; until rm /crash; do sleep 1; done; exit 1'];
    const app = { ...idle, image: '${REGISTRY}/keeping:1', command, restart: 'always' };
    const project = site.writeProject('tally', { services: { app } });
    const hasStarted = (dots: string) =>
      until(
        `the starts are ${dots}`,
        async () => (await site.inside('tally/app', 'cd /srv/seed; cat starts sub/file')) === `${dots}seed`,
      );
    await site.succeed('apply', '-f', project);
    await site
      .inside('tally/app', 'touch /crash')
      .catch(() => 'the container may end before the command does');
    await hasStarted('..');
    await site.succeed('services', 'restart', 'tally/app');
    await hasStarted('...');
    await site.reboot('tally/app');
    await hasStarted('....');
    assert.match(
      await site.succeed('services', 'scale', 'tally/app', '2', '--detach'),
      /run on one agent, and share/,
    );

    site.writeProject('tally', { services: { app: { ...app, image: '${REGISTRY}/absent:1' } } });
    const output = await site.succeed('apply', '--dry-run', '-f', project);
    assert.match(output, /cannot read the image's VOLUME lines/);
    assert.match(output, /volume tally\/volumes\/app\/srv-seed: unchanged/);

    await site.succeed('delete', '--volumes', '--yes', '-f', project);
    await until('the volume is gone', async () =>
      (await site.operator.namedVolumes.list()).every(({ name }) => !name.startsWith('tally/')),
    );
  });
});
