// Tags: slow
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { writePackage } from '../../platform/packages/support.js';
import { eventually } from '../../../support/eventually.js';
import { TIMEOUT_MS } from '../../../support/volume-cluster.js';
import { TeamCluster, type Actor } from './support/team-cluster.js';
import { TASK_USER } from './support/team.js';

const COMMON = { role: 'db', cpus: 0.01, mem: 32, drainDelay: 0, update: { stableFor: 0.1 } };
const ON_HOST = { ...COMMON, user: TASK_USER, command: 'exec sleep 600' };
/** It never starts, so nothing is pulled. */
const IMAGE = { ...COMMON, image: 'app', dependsOn: ['never'] };
const VOLUME = { kind: 'volume', role: 'db', size: 10 };
const DATA = { path: 'data', size: 10 };

describe('grants on a secure cluster', () => {
  let cluster: TeamCluster;
  let admin: Actor;
  let ci: Actor;
  let team: Actor;

  const authorOf = async (name: string) => (await cluster.operator.services.get(name)).restrictedAuthor;
  const detached = (...specs: object[]): string => `${cluster.applying(...specs)} --detach`;

  before(async () => {
    cluster = await TeamCluster.start();
    admin = await cluster.actor('root', 'admin');
    ci = await cluster.actor('ci', 'tepui:deploy');
    team = await cluster.actor('ann', 'team', [
      { actions: ['service.*', 'task.launch', 'task.read'], roles: ['db'], users: [TASK_USER] },
    ]);
    const constraints = [{ field: 'hostname', operator: 'IS', value: 'nowhere' }];
    await admin.succeeds(detached({ ...ON_HOST, name: 'never', constraints }));
  });
  after(() => cluster.stop());

  for (const verb of ['resize', 'import'])
    it(`keep a team's dump restricted through an admin's \`volumes ${verb}\``, async () => {
      await ci.succeeds(detached({ ...VOLUME, name: verb, awaitImport: true, backup: { dump: 'id' } }));
      await admin.succeeds(
        `volumes ${verb} ${verb} ${verb === 'resize' ? '--size 20' : `-f ${cluster.content}`}`,
      );
      const { version, restrictedAuthor } = await cluster.operator.services.get(verb);
      assert.deepEqual([version, restrictedAuthor], [2, 'ci']);
    });

  it('refuse a dump from CI while the old instance runs on the host', async () => {
    await team.succeeds(cluster.applying({ ...ON_HOST, name: 'old', volumes: [DATA] }));
    await ci.succeeds(detached({ ...IMAGE, name: 'old', volumes: [DATA] }));
    const { err } = await ci.tries(
      detached({ ...IMAGE, name: 'old', volumes: [{ ...DATA, backup: { dump: 'id' } }] }),
    );
    assert.match(err, /the dump of old would reach .* service old, which you could not launch/);
  });

  it('refuse an import from CI into the volume of a stopped host service', async () => {
    await admin.succeeds(cluster.applying({ ...ON_HOST, name: 'tool', volumes: [DATA] }));
    await ci.succeeds('services stop tool');
    const line = `volumes import tool:0/data -f ${cluster.content}`;
    assert.match((await ci.tries(line)).err, /would reach the service tool, which you could not launch/);
    await admin.succeeds(line);
  });

  it('let CI import into the volume of an image that an admin has applied', async () => {
    const sharedVolumes = [{ from: 'media', path: 'data' }];
    await admin.succeeds(cluster.applying({ ...VOLUME, name: 'media' }));
    await admin.succeeds(`volumes import media -f ${cluster.content}`);
    await admin.succeeds(detached({ ...IMAGE, name: 'site', sharedVolumes }));
    await ci.succeeds(`volumes import media -f ${cluster.content}`);
  });

  it('protect every package from CI', async () => {
    const server = { ...IMAGE, name: 'pg/server' };
    const job = { kind: 'job', name: 'pg/seed', role: 'db', image: 'app', manual: true };
    await admin.succeeds(`${detached(server, job, { ...VOLUME, name: 'pg/files' })} --manager package:pg`);
    for (const line of [
      'services stop pg/server',
      'services remove pg/server',
      'jobs pause pg/seed',
      `volumes import pg/files -f ${cluster.content}`,
      detached({ ...server, image: 'other' }),
      detached({
        ...IMAGE,
        name: 'spy',
        sharedVolumes: [{ from: 'pg/files', path: 'data', readOnly: true }],
      }),
      `${detached({ ...IMAGE, name: 'pg/more' })} --manager package:pg`,
    ])
      assert.match((await ci.tries(line)).err, /belongs to a package/, line);
  });

  it("keep CI from an uninstalled package's volumes, until an admin gives their name to another spec", async () => {
    const isGone = async () =>
      (await cluster.operator.services.list()).items.every(({ name }) => !name.startsWith('gone/'));
    const server = { name: 'gone/db', volumes: [DATA] };
    await admin.succeeds(
      `${cluster.applying({ ...ON_HOST, ...server }, { ...VOLUME, name: 'gone/files' })} --manager package:gone`,
    );
    await cluster.operator.services.apply([], { manager: 'package:gone', prune: true });
    await eventually(isGone, TIMEOUT_MS);
    const takeover = detached({ ...IMAGE, ...server });
    for (const line of [
      takeover,
      detached({ ...VOLUME, name: 'gone/files' }),
      `volumes import gone/db:0/data -f ${cluster.content}`,
      'volumes remove gone/db:0',
      'services remove gone/db --volumes',
    ])
      assert.match((await ci.tries(line)).err, /belongs to a package/, line);
    // A successor could restore the files from the trash.
    await admin.succeeds('volumes remove gone/db:0');
    assert.match((await ci.tries(takeover)).err, /belongs to a package/);
    await admin.succeeds(takeover);
    await ci.succeeds('services remove gone/db');
    await eventually(isGone, TIMEOUT_MS);
    await ci.succeeds(takeover);
  });

  it('keep CI, but no custom policy, from the secrets that a host service or a package reads', async () => {
    const set = (name: string): string => `secrets set ${name} --file ${cluster.content}/line`;
    for (const name of ['host', 'image', 'package']) await ci.succeeds(set(name));
    await admin.succeeds(cluster.applying({ ...ON_HOST, name: 'reader', secrets: { LINE: 'host' } }));
    await admin.succeeds(detached({ ...IMAGE, name: 'shop', secrets: { LINE: 'image' } }));
    await admin.succeeds(
      `${detached({ ...IMAGE, name: 'kit/a', secrets: { LINE: 'package' } })} --manager package:kit`,
    );
    await ci.succeeds(set('image'));
    assert.match((await ci.tries(set('package'))).err, /belongs to a package/);
    for (const line of [set('host'), 'secrets remove host --force'])
      assert.match((await ci.tries(line)).err, /would reach the service reader/, line);
    await ci.succeeds(detached({ ...IMAGE, name: 'reader' }));
    assert.match((await ci.tries(set('host'))).err, /a running task of the service reader/);
    const secretsAdmin = await cluster.actor('keeper', 'keeper', [{ actions: ['secret.*'] }]);
    await secretsAdmin.succeeds(set('host'));
  });

  it("keep CI from the passwords and certificates of a host service's routes", async () => {
    const file = path.join(cluster.dir, 'logins');
    fs.writeFileSync(file, 'ci:open-sesame\n');
    const routed = (name: string, lb: object) => ({
      name,
      instances: 0,
      ports: [{ name: 'http', lb: { hosts: [`${name}.test`], ...lb } }],
    });
    for (const [name, lb] of [
      ['login', { basicAuth: 'login' }],
      ['part', { routes: [{ path: '/admin', basicAuth: '/part' }] }],
      ['tls', { certificate: 'tls' }],
    ] as const) {
      await admin.succeeds(detached({ ...ON_HOST, ...routed(name, lb) }));
      const { err } = await ci.tries(`secrets set ${name} --file ${file}`);
      assert.match(err, new RegExp(`would reach the service ${name}`));
    }
    await ci.succeeds(detached({ ...IMAGE, ...routed('own', { basicAuth: 'own' }) }));
    await ci.succeeds(`secrets set own --file ${file}`);
  });

  it("show the access log only to those who may read the output of the service's tasks", async () => {
    const routed = (name: string) => ({ name, ports: [{ name: 'http', lb: { hosts: [`${name}.test`] } }] });
    await admin.succeeds(detached({ ...IMAGE, ...routed('intranet') }));
    await ci.succeeds(detached({ ...IMAGE, ...routed('store') }));
    for (const flags of ['--access', '--access --since 1h']) {
      assert.match((await ci.tries(`logs intranet ${flags}`)).err, /sandbox\.read/, flags);
      assert.doesNotMatch((await ci.tries(`logs store ${flags}`)).err, /sandbox\.read/, flags);
    }
    assert.match((await ci.tries('logs store --access')).err, /no load balancer is connected/);

    await admin.succeeds(cluster.applying({ ...ON_HOST, ...routed('taken'), ready: { command: 'true' } }));
    await ci.succeeds(detached({ ...IMAGE, ...routed('taken') }));
    for (const line of ['logs taken', 'logs taken --access'])
      assert.match((await ci.tries(line)).err, /sandbox\.read/, line);
  });

  it('refuse to go back to a host version whose volume CI could write since, until its spec is applied', async () => {
    const service = { name: 'cron', volumes: [DATA] };
    await admin.succeeds(cluster.applying({ ...ON_HOST, ...service }));
    await ci.succeeds(detached({ ...IMAGE, ...service }));
    const { err } = await admin.tries('rollout undo cron --detach');
    assert.match(err, /"ci" may have changed the volumes or secrets of version 1/);
    const { versions } = JSON.parse(await admin.http('GET', '/v2/apps/cron/versions')) as {
      versions: string[];
    };
    await assert.rejects(
      admin.http('PUT', '/v2/apps/cron?force=true', { version: versions.at(-1) }),
      /may have changed the volumes/,
    );

    const [, show, name, apply] = /`tepui (services show .*?) > (\S+)`.*`tepui (apply .*?)`/.exec(err)!;
    const file = path.join(cluster.dir, name!);
    fs.writeFileSync(file, (await admin.succeeds(show!)).out);
    await admin.succeeds(apply!.replace(name!, file));
    const { spec, ready } = await cluster.operator.services.get('cron');
    assert.deepEqual([spec!.command, ready], [ON_HOST.command, 1]);
    await admin.succeeds('rollout undo cron --to 1 --detach');
  });

  for (const [name, change] of [
    ['imported', () => `volumes import imported-files -f ${cluster.content}`],
    ['rotated', () => `secrets set rotated --file ${cluster.content}/line`],
  ] as const)
    it(`refuse to go back to a host version whose inputs CI has ${name} since`, async () => {
      await admin.succeeds(`secrets set ${name} --file ${cluster.content}/line`);
      await admin.succeeds(cluster.applying({ ...VOLUME, name: `${name}-files` }));
      await admin.succeeds(`volumes import ${name}-files -f ${cluster.content}`);
      const inputs = { secrets: { LINE: name }, sharedVolumes: [{ from: `${name}-files`, path: 'data' }] };
      await admin.succeeds(detached({ ...ON_HOST, name, instances: 0, ...inputs }));
      await admin.succeeds(`${detached({ ...IMAGE, name, instances: 0 })} --abandon-volumes`);
      await ci.succeeds(change());
      assert.match((await admin.tries(`rollout undo ${name} --to 1 --detach`)).err, /"ci" may have changed/);
    });

  it("let an operator restore a volume's own files from the trash, unless it could have chosen them", async () => {
    const operator = await cluster.actor('olga', 'operator');
    const fill = `volumes import vault -f ${cluster.content}`;
    await admin.succeeds(cluster.applying({ ...VOLUME, name: 'vault' }));
    for (let i = 0; i < 2; i++) await operator.succeeds(fill);
    await admin.succeeds(
      detached({ ...IMAGE, name: 'bank', sharedVolumes: [{ from: 'vault', path: 'data' }] }),
    );
    assert.match(
      (await operator.tries('volumes restore vault')).err,
      /older than .* would reach the service bank/,
    );
    await admin.succeeds(fill);
    await operator.succeeds('volumes restore vault');
    assert.match(
      (await operator.tries('volumes restore media --into vault')).err,
      /would reach the service bank/,
    );
  });

  it("keep an operator from restoring another volume's files, however recently they went to the trash", async () => {
    const operator = await cluster.actor('otto', 'operator');
    await admin.succeeds(cluster.applying({ ...VOLUME, name: 'safe' }, { ...VOLUME, name: 'drafts' }));
    await admin.succeeds(`volumes import safe -f ${cluster.content}`);
    await admin.succeeds(
      detached({ ...IMAGE, name: 'till', sharedVolumes: [{ from: 'safe', path: 'data' }] }),
    );
    for (let i = 0; i < 2; i++) await operator.succeeds(`volumes import drafts -f ${cluster.content}`);
    assert.match(
      (await operator.tries('volumes restore drafts --into safe')).err,
      /new files in the volume of safe would reach the service till/,
    );
  });

  it('let an author without task.exec use `run --like`, and enter nothing else', async () => {
    await team.succeeds(cluster.applying({ ...ON_HOST, name: 'app' }));
    const { exitCode, err } = await team.tries('run --like app -- true');
    assert.equal(exitCode, 0, err);
    assert.match((await team.tries('exec app -- true')).err, /task\.exec/);
    await admin.succeeds(`${cluster.applying({ ...ON_HOST, name: 'app-run-1' })} --manager run`);
    assert.match((await team.tries('exec app-run-1 -- true')).err, /task\.exec/);
  });

  it('are widened by an apply or an undo, which say so without failing --strict', async () => {
    const version = (n: number): string =>
      detached({ ...ON_HOST, name: 'wide', instances: 0, env: { N: `${n}` } });
    await team.succeeds(version(1));
    assert.match(
      (await admin.succeeds(`${version(2)} --strict`)).out,
      /widens its grant, so the limits of "ann"/,
    );
    assert.doesNotMatch((await team.succeeds(version(3))).out, /widens/);
    assert.match((await admin.succeeds('rollout undo wide --to 2 --detach')).err, /widens its grant/);
    assert.equal(await authorOf('wide'), undefined);
  });

  it("warn an admin whose host task gets CI's files, or ends CI's deploys", async () => {
    const sharedVolumes = [{ from: 'uploads', path: 'data' }];
    await ci.succeeds(detached({ ...VOLUME, name: 'uploads' }, { ...IMAGE, name: 'blog', sharedVolumes }));
    const reading = [{ ...sharedVolumes[0], readOnly: true }];
    const applies = async (spec: object) =>
      (await admin.succeeds(detached({ ...spec, sharedVolumes: reading, instances: 0 }))).out;
    assert.doesNotMatch(await applies({ ...IMAGE, name: 'thumbs' }), /only those/);
    assert.match(
      await applies({ ...ON_HOST, name: 'du' }),
      /only those .* can deploy or roll back the service blog/,
    );
    assert.match(await applies({ ...ON_HOST, name: 'blog' }), /the files that those of "ci" wrote/);
  });

  it("refuse CI's `uninstall` with the true reason", async () => {
    const demo = writePackage(
      cluster.dir,
      'services: [{name: server, cpus: 0.01, mem: 32, command: exec sleep 600, update: {stableFor: 0.1}}]',
    );
    await admin.succeeds(`install ${demo} --name demo`);
    assert.match((await ci.tries('uninstall demo')).err, /belongs to a package/);
  });
});
