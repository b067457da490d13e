// Tags: slow, ci
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { Operator, type NamedVolume } from '../../../lib/client/index.js';
import { authService } from '../../../lib/protocol/wire/index.js';
import { eventually } from '../../support/eventually.js';
import { TIMEOUT_MS, VolumeCluster } from '../../support/volume-cluster.js';

const SPECS = `kind: volume
name: shop/uploads
size: 20M
---
name: db
instances: 0
cpus: 0.1
mem: 32
update: { stableFor: 0.1 }
volumes: [{ path: data, size: 10M }]
sharedVolumes: [{ from: shop/uploads, path: uploads }]
command: cat data/hello uploads/hello >> data/log; exec sleep 600
`;

describe('volumes by name', function () {
  this.timeout(300_000);
  let cluster: VolumeCluster;
  let local: string;

  const show = async (name: string) =>
    JSON.parse((await cluster.succeeds(`volumes show ${name} --json`)).out) as NamedVolume;
  const refusal = async (line: string): Promise<string> => {
    const { exitCode, err } = await cluster.tepui(line);
    assert.notEqual(exitCode, 0, line);
    return err;
  };
  const hasStarted = (times: number) =>
    eventually(
      async () => fs.readFileSync(await cluster.file('db', 'log'), 'utf8') === 'hihi'.repeat(times),
      TIMEOUT_MS,
    );

  before(async () => {
    cluster = await VolumeCluster.start({ masters: 1, agents: 2, secure: true });
    local = fs.mkdtempSync(path.join(os.tmpdir(), 'tepui-named-'));
    fs.mkdirSync(`${local}/files`);
    fs.writeFileSync(`${local}/files/hello`, 'hi');
    fs.writeFileSync(`${local}/files/.large`, randomBytes(2 << 20));
    fs.writeFileSync(`${local}/specs.yaml`, SPECS);
    execFileSync('tar', ['-czf', `${local}/files.tgz`, '-C', `${local}/files`, '.']);
  });
  after(async () => {
    await cluster.stop();
    fs.rmSync(local, { recursive: true });
  });

  it('are created and filled from a directory and a compressed archive before their first user starts', async () => {
    assert.match(
      (await cluster.succeeds('volumes create shop/uploads --size 20M')).out,
      /is created on agent a\d/,
    );
    await cluster.succeeds(`volumes import shop/uploads -f ${local}/files`);
    assert.match(
      (await cluster.succeeds(`apply -f ${local}/specs.yaml`)).out,
      /volume shop\/uploads: .*the volume is ready/s,
    );
    await cluster.succeeds(`volumes import db:0/data -f ${local}/files.tgz`);
    await cluster.succeeds('services scale db 1');
    await hasStarted(1);
  });

  it('show their users, size and use', async () => {
    for (const [name, size] of [
      ['shop/uploads', 20],
      ['db:0', 10],
    ] as const) {
      await eventually(async () => Math.floor((await show(name)).usedMb!) === 2, TIMEOUT_MS);
      const { state, sizeMb, users } = await show(name);
      assert.deepEqual(
        [state, sizeMb, users],
        ['in-use', size, [{ kind: 'service', name: 'db', readOnly: false, running: 1 }]],
      );
    }
  });

  it('name the remedy for a mistake', async () => {
    assert.match(await refusal('volumes show db'), /no volume "db"; db has db:0\/data/);
    assert.match(await refusal('volumes create db'), /it is that of a service/);
    assert.match(await refusal('volumes create shop/uploads --size 1G'), /exists, with 20 MB/);
    assert.match(
      await refusal('volumes resize shop/uploads --size 5M'),
      /volume shop\/uploads: size: .*cannot shrink/,
    );
    assert.match(await refusal('volumes remove shop/uploads --yes'), /is used by db/);
    assert.match(await refusal(`volumes import db:0 -f ${local}/files --yes`), /tepui services stop db/);
  });

  it('are unknown to another team, which can create its own without a right to launch', async () => {
    const { operator } = cluster;
    const rules = [
      { actions: ['state.read'] },
      { actions: ['service.read', 'service.write', 'volume.export'], roles: ['blog'] },
    ];
    await operator.invoke(authService.methods.putPolicies, { policies: [{ name: 'blog', rules }] });
    const { token } = await operator.invoke(authService.methods.createToken, {
      principal: 'blog',
      policies: ['blog'],
    });
    const other = new Operator({ ...cluster.connection, token, timeoutMs: TIMEOUT_MS });
    try {
      assert.deepEqual(await other.namedVolumes.list(), []);
      await assert.rejects(other.namedVolumes.find('db'), /no volume "db"$/);
      await assert.rejects(other.namedVolumes.remove('shop/uploads'), { code: 'UNKNOWN_VOLUME' });
      await assert.rejects(other.namedVolumes.place('db:1'), { code: 'UNKNOWN_VOLUME' });
      await other.namedVolumes.create({ name: 'blog/media', role: 'blog' });
      assert.equal((await operator.services.get('blog/media')).restrictedAuthor, 'blog');
      await eventually(
        async () => (await other.namedVolumes.find('blog/media'))[0].state === 'idle',
        TIMEOUT_MS,
      );
      await other.namedVolumes.remove('blog/media');
    } finally {
      other.close();
    }
  });

  it('move with those that are mounted beside them', async () => {
    const to = (await show('db:0')).agentName === 'a1' ? 'a2' : 'a1';
    assert.match((await cluster.succeeds(`volumes move shop/uploads --to ${to}`)).out, /db 0: is on agent/);
    await hasStarted(2);
    assert.deepEqual([(await show('db:0')).agentName, (await show('shop/uploads')).agentName], [to, to]);
  });

  it('keep their files if the checksum at the end of an archive is missing', async () => {
    await cluster.succeeds('services stop db');
    fs.writeFileSync(`${local}/cut.tgz`, fs.readFileSync(`${local}/files.tgz`).subarray(0, -6));
    assert.match(await refusal(`volumes import db:0 -f ${local}/cut.tgz --yes`), /cannot decompress/);
    await cluster.succeeds(`volumes export db:0/data -f ${local}/out.tar`);
    assert.match(execFileSync('tar', ['-tf', `${local}/out.tar`], { encoding: 'utf8' }), /log$/m);
  });

  it('are kept without their specs, until they are removed', async () => {
    await cluster.succeeds(`delete -f ${local}/specs.yaml`);
    for (const name of ['shop/uploads', 'db:0/data']) {
      assert.equal((await show(name)).state, 'kept');
      assert.doesNotMatch((await cluster.succeeds(`volumes remove ${name}`)).err, /uploads 0/);
    }
    await eventually(async () => (await cluster.operator.volumeData.list()).length === 0, TIMEOUT_MS);
  });

  it('come back from the trash together by the name of their instance', async () => {
    const volumes = ['data', 'wal'].map((one) => ({ path: one, size: 5 }));
    await cluster.operator.services.apply([
      { name: 'two', command: 'true', cpus: 0.1, mem: 32, instances: 0, volumes },
    ]);
    for (const one of volumes) await cluster.succeeds(`volumes import two:0/${one.path} -f ${local}/files`);
    await cluster.succeeds('volumes remove two:0');
    await cluster.succeeds('volumes restore two:0');
    const restored = await cluster.operator.volumeData.list({ service: 'two', inspect: true });
    assert.deepEqual(
      restored
        .filter(({ empty }) => !empty)
        .map(({ name }) => name!)
        .sort(),
      ['two:0/data', 'two:0/wal'],
    );
  });

  it('say that a resize to their present size changes something only if it sets a limit', async () => {
    fs.writeFileSync(`${local}/logs.yaml`, '{ kind: volume, name: logs, size: 5M, unlimited: true }');
    await cluster.succeeds(`apply -f ${local}/logs.yaml`);
    assert.match((await cluster.succeeds('volumes resize logs --size 5M')).out, /gets 5 MB/);
    assert.match((await cluster.succeeds('volumes resize logs --size 5M')).out, /has 5 MB already/);
  });
});
