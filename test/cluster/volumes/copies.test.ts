// Tags: slow
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { PassThrough } from 'node:stream';
import { Operator } from '../../../lib/client/index.js';
import { auditService, authService, volumesService } from '../../../lib/protocol/wire/index.js';
import { eventually } from '../../support/eventually.js';
import { TIMEOUT_MS, VolumeCluster } from '../../support/volume-cluster.js';

const BLOB = randomBytes(1_500_000);
const WRITER = 'cat data/note >> data/seen; echo started >> data/starts; exec sleep 600';

describe('the data of volumes, on a secure cluster', function () {
  this.timeout(300_000);
  let cluster: VolumeCluster;
  let archive: Buffer;
  const read = async (service: string, name: string): Promise<string> =>
    fs.readFileSync(await cluster.file(service, name), 'utf8');
  const onlyDirectory = (): Promise<unknown> =>
    eventually(() => cluster.directories('db').length === 1, TIMEOUT_MS);

  before(async () => {
    cluster = await VolumeCluster.start({ masters: 1, agents: 1, secure: true, respawn: true });
    await cluster.deploy('db', WRITER);
    fs.writeFileSync(await cluster.file('db', 'blob'), BLOB);
    fs.writeFileSync(await cluster.file('db', 'note'), 'saved\n');
    fs.writeFileSync(await cluster.file('db', 'sparse'), 'head');
    fs.truncateSync(await cluster.file('db', 'sparse'), 20 << 20);
  });
  after(() => cluster.stop());

  it('is exported to standard output for GNU tar, with a warning if it may be inconsistent', async () => {
    const { code, out, err } = await cluster.piped('volumes export db 0 --allow-inconsistent');
    assert.equal(code, 0, err);
    assert.match(err, /^warning: volume db:0\/data is in use/);
    assert.ok(execFileSync('tar', ['-xO', './blob'], { input: out, maxBuffer: 1 << 22 }).equals(BLOB));
    assert.ok(out.length < 2 * BLOB.length, 'the export has the hole of the sparse file');
    archive = out;
  });

  it('is not imported into a volume in use', async () => {
    const { exitCode, err } = await cluster.tepui('volumes import db 0 --yes');
    assert.deepEqual([exitCode, /VOLUME_IN_USE/.test(err)], [3, true]);
    await assert.rejects(
      cluster.operator.volumeData.import(await cluster.volumeOf('db'), [archive], { replace: true }),
      { code: 'VOLUME_IN_USE' },
    );
  });

  it('is replaced only after a confirmation, and only by a whole archive', async () => {
    await cluster.stopService('db');
    fs.writeFileSync(await cluster.file('db', 'note'), 'later\n');
    fs.writeFileSync(await cluster.file('db', 'extra'), '');
    const file = path.join(cluster.dir, 'db.tar');
    fs.writeFileSync(file, archive);
    assert.match(
      (await cluster.tepui(`volumes import db 0 -f ${file}`)).err,
      /replaces the data of this volume:\n {2}db-0.*Add --yes/s,
    );
    assert.match((await cluster.tepui(`volumes import db 0 -f ${file}`, 'no')).err, /not confirmed/);
    const truncated = await cluster.piped('volumes import db 0 --yes', archive.subarray(0, 1_000_000));
    assert.deepEqual([truncated.code, /truncated/.test(truncated.err)], [3, true]);
    const blank = await cluster.piped('volumes import db 0 --yes', Buffer.alloc(10_240));
    assert.deepEqual([blank.code, /has no entries/.test(blank.err)], [3, true]);
    assert.equal(await read('db', 'note'), 'later\n');
    await onlyDirectory();

    await cluster.succeeds(`volumes import db 0 -f ${file}`, 'yes');
    assert.equal(await read('db', 'note'), 'saved\n');
    assert.equal(fs.statSync(await cluster.file('db', 'sparse')).size, 20 << 20);
    assert.ok(!fs.existsSync(await cluster.file('db', 'extra')));
    assert.ok(fs.readFileSync(await cluster.file('db', 'blob')).equals(BLOB));
    await onlyDirectory();
  });

  it('stays as it was if the agent is killed during an import, and no file is left of an export', async () => {
    const volume = await cluster.volumeOf('db');
    const input = new PassThrough();
    const importing = cluster.operator.volumeData.import(volume, input, { replace: true });
    input.write(archive.subarray(0, 500_000));
    await eventually(() => cluster.directories('db').length === 2, TIMEOUT_MS);
    cluster.signal('a1', 'SIGKILL');
    input.end(archive.subarray(500_000));
    await assert.rejects(importing, { code: 'COPY_LOST' });
    await onlyDirectory();
    assert.ok(fs.readFileSync(await cluster.file('db', 'blob')).equals(BLOB));

    const deep = await cluster.file('db', 'd');
    fs.mkdirSync(deep + '/d'.repeat(200), { recursive: true });
    const failed = await cluster.tepui(`volumes export db 0 -f ${cluster.dir}/failed.tar`);
    assert.match(failed.err, /more than 200 directories deep/);
    assert.deepEqual(
      fs.readdirSync(cluster.dir).filter((name) => name.startsWith('failed')),
      [],
    );
    const earlier = path.join(cluster.dir, 'earlier.tar');
    fs.writeFileSync(earlier, archive);
    assert.notEqual((await cluster.tepui(`volumes export db 0 -f ${earlier}`)).exitCode, 0);
    assert.ok(fs.readFileSync(earlier).equals(archive));
    fs.rmSync(deep, { recursive: true });
  });

  it('is not given to an instance before the import that is under way has ended', async () => {
    const input = new PassThrough();
    const importing = cluster.operator.volumeData.import(await cluster.volumeOf('db'), input, {
      replace: true,
    });
    await eventually(() => cluster.directories('db').length === 2, TIMEOUT_MS);
    await cluster.operator.services.scale('db', 1);
    const tasks = path.join(cluster.dir, 'a1', 'tasks');
    await eventually(async () => {
      const [instance] = (await cluster.operator.services.get('db')).instances;
      return (
        instance !== undefined &&
        fs.readFileSync(path.join(tasks, '../meta/agent.log'), 'latin1').includes(instance.id)
      );
    }, TIMEOUT_MS);
    input.end(archive);
    await importing;
    await cluster.healthy('db');
    await eventually(async () => (await read('db', 'seen')) === 'saved\n', TIMEOUT_MS);
  });

  it('is kept when its volume grows, and the volume does not shrink', async () => {
    const { id } = await cluster.volumeOf('db');
    await cluster.deploy('db', WRITER, { volumes: [{ path: 'data', size: 150 }] });
    await eventually(async () => (await read('db', 'seen')) === 'saved\nsaved\n', TIMEOUT_MS);
    const grown = await cluster.volumeOf('db');
    assert.deepEqual([grown.id, grown.sizeMb], [id, 150]);
    await assert.rejects(cluster.deploy('db', WRITER), /the volume data has 150 MB, and cannot shrink/);
  });

  it('is read by a job only in its role, and for a caller with rights to the service', async () => {
    const { operator } = cluster;
    const job = {
      kind: 'job',
      name: 'backup',
      command: 'true',
      manual: true,
      user: 'nobody',
      volumesFrom: { service: 'db' },
    } as const;
    await assert.rejects(
      operator.services.apply([{ ...job, role: 'web' }]),
      /no service db in the job's role web/,
    );
    const rules = [{ actions: ['job.write', 'task.launch'], roles: ['db'] }];
    await operator.invoke(authService.methods.putPolicies, { policies: [{ name: 'jobs', rules }] });
    const { token } = await operator.invoke(authService.methods.createToken, {
      principal: 'jobs',
      policies: ['jobs'],
    });
    const limited = new Operator({ ...cluster.connection, token, timeoutMs: TIMEOUT_MS });
    await assert.rejects(
      limited.services.apply([{ ...job, role: 'db' }]).finally(() => limited.close()),
      /no policy that allows service.write for name "db"$/,
    );
  });

  it('is copied only by a caller with rights to its role, and the audit log has one entry for an export', async () => {
    const { operator } = cluster;
    const volume = await cluster.volumeOf('db');
    const as = async (role: string): Promise<Operator> => {
      const rules = [{ actions: ['volume.export', 'service.write'], roles: [role] }];
      await operator.invoke(authService.methods.putPolicies, { policies: [{ name: role, rules }] });
      const { token } = await operator.invoke(authService.methods.createToken, {
        principal: role,
        policies: [role],
      });
      return new Operator({ ...cluster.connection, token, timeoutMs: TIMEOUT_MS });
    };
    const [own, other] = [await as('db'), await as('web')];
    try {
      const named = { agent_id: volume.agentId, id: volume.id, role: volume.role, transfer: 'known' };
      await operator.invoke(volumesService.methods.startExport, named);
      for (const refused of [
        () => other.volumeData.export(volume, async () => {}),
        () => other.invoke(volumesService.methods.readExport, named),
        () => own.volumeData.import(volume, [archive], { replace: true }),
        () => own.invoke(volumesService.methods.writeImport, named),
      ])
        await assert.rejects(refused, { code: 'PERMISSION_DENIED' });
      await assert.rejects(other.volumeData.move('db', 0), { code: 'UNKNOWN_SERVICE' });
      await operator.invoke(volumesService.methods.closeTransfer, named);
      assert.deepEqual(await other.volumeData.list(), []);
      assert.ok(
        (await own.volumeData.export(volume, async () => {}, { allowInconsistent: true })).bytes >
          BLOB.length,
      );
    } finally {
      own.close();
      other.close();
    }
    const { entries } = await operator.invoke(auditService.methods.listEntries, {});
    const done = entries.filter(({ principal, result }) => principal === 'db' && result === 'done');
    assert.deepEqual(
      done.map(({ action, target }) => [action, target.includes(volume.id)]),
      [['volume.export', true]],
    );
  });

  it('is named by each command that would lose it, which asks on a terminal', async () => {
    await cluster.stopService('db');
    const { id, agentId } = await cluster.volumeOf('db');
    const lines = [
      'agents remove a1',
      `agents remove ${agentId}`,
      'agents drain a1 --mark-gone',
      'services replace db 0',
      `volumes remove a1 ${id}`,
    ];
    for (const line of lines) {
      const { exitCode, err } = await cluster.tepui(line, 'n');
      assert.deepEqual(
        [line, exitCode, err.includes(`${id} on agent a1 (data of db 0, 150 MB)`)],
        [line, 2, true],
      );
    }
    for (const line of [...lines, 'services remove db --volumes'])
      assert.match((await cluster.tepui(line, 'n')).err, /data of db 0.*not confirmed/s);
    assert.deepEqual(
      (await cluster.operator.agents()).items.map(({ mode }) => mode),
      ['active'],
    );
    assert.equal((await cluster.volumeOf('db')).id, id);
  });

  it('is not asked about if the volume is empty', async () => {
    await cluster.deploy('idle', 'exec sleep 600');
    await cluster.stopService('idle');
    await eventually(
      async () => (await cluster.operator.volumeData.list({ service: 'idle', inspect: true }))[0]!.empty,
      TIMEOUT_MS,
    );
    assert.equal((await cluster.succeeds('services replace idle 0')).err, '');
  });

  it('is given back to its instance after its agent was removed and has returned under a new id', async () => {
    const before = await cluster.volumeOf('db');
    assert.match(
      (await cluster.tepui('volumes adopt db 0')).err,
      /no agent has orphaned volumes of instance 0/,
    );
    assert.match((await cluster.succeeds('agents remove a1')).err, /^warning: .*stay on the agent's disk/s);
    await eventually(
      async () => (await cluster.operator.volumeData.orphans()).items.some(({ id }) => id === before.id),
      TIMEOUT_MS,
    );
    assert.match(
      (await cluster.succeeds('volumes orphans')).out,
      /db-0\.\S+ +a1 +db 0 +data .*`tepui volumes adopt db 0`/s,
    );
    await cluster.operator.services.scale('db', 1);
    await eventually(
      async () => (await cluster.succeeds('services show db')).out.includes('`tepui volumes adopt db:0`'),
      TIMEOUT_MS,
    );

    assert.match(
      (await cluster.succeeds('volumes adopt db 0')).out,
      /db 0: has its volumes back on agent a1\n$/,
    );
    await cluster.healthy('db');
    assert.notEqual((await cluster.volumeOf('db')).agentId, before.agentId);
    await eventually(async () => (await read('db', 'seen')) === 'saved\n'.repeat(3), TIMEOUT_MS);
    assert.equal(cluster.directories('db').length, 1);
  });

  it('is an orphan after a restore from before its creation, and replaces a new volume once that is confirmed', async () => {
    const { operator } = cluster;
    const orphans = async (): Promise<string[]> =>
      (await operator.volumeData.orphans()).items.map(({ id }) => id);
    const rules = [{ actions: ['service.write', 'volume.export'], roles: ['db'] }];
    await operator.invoke(authService.methods.putPolicies, { policies: [{ name: 'team', rules }] });
    const { token } = await operator.invoke(authService.methods.createToken, {
      principal: 'team',
      policies: ['team'],
    });
    const snapshot = path.join(cluster.dir, 'early.snapshot');
    assert.equal((await cluster.piped(`snapshot save ${snapshot}`)).code, 0);
    await cluster.deploy('late', 'exec sleep 600');
    fs.writeFileSync(await cluster.file('late', 'note'), 'first');
    const { id } = await cluster.volumeOf('late');
    assert.ok(!(await orphans()).includes(id));
    assert.equal((await cluster.piped(`snapshot restore ${snapshot} --online --yes`)).code, 0);
    await eventually(async () => (await orphans()).includes(id), TIMEOUT_MS);
    assert.match((await cluster.tepui('volumes adopt late 0')).err, /no service "late"; apply it first/);

    await cluster.deploy('late', 'exec sleep 600');
    fs.writeFileSync(await cluster.file('late', 'note'), 'second');
    const team = new Operator({ ...cluster.connection, token, timeoutMs: TIMEOUT_MS });
    await assert.rejects(
      team.volumeData.adopt('late', 0).finally(() => team.close()),
      /volume.export for all roles/,
    );
    assert.match((await cluster.tepui('volumes adopt late 0')).err, /data of late 0.*Add --yes/s);
    assert.equal(await read('late', 'note'), 'second');
    await cluster.succeeds('volumes adopt late 0', 'yes');
    await cluster.healthy('late');
    assert.equal(await read('late', 'note'), 'first');
    await eventually(() => cluster.directories('late').length === 1, TIMEOUT_MS);
  });

  it('is given back, path by path, to a service that was removed before its agent and applied again', async () => {
    const volumes = ['data', 'wal'].map((one) => ({ path: one, size: 10 }));
    const contents = (): string[] =>
      cluster.directories('two').flatMap((one) => (fs.existsSync(one) ? fs.readdirSync(one) : []));
    await cluster.deploy('two', 'touch data/a wal/b; exec sleep 600', { volumes });
    await eventually(() => contents().length === 2, TIMEOUT_MS);
    await cluster.succeeds('services remove two');
    await cluster.succeeds('agents remove a1 --yes');
    await eventually(
      async () => (await cluster.operator.volumeData.orphans()).items.some(({ id }) => id.startsWith('two-')),
      TIMEOUT_MS,
    );
    await cluster.deploy('two', 'test -e data/a -a -e wal/b && touch data/both; exec sleep 600', { volumes });
    await cluster.succeeds('volumes adopt two 0 --yes');
    await eventually(
      () => contents().includes('both') && cluster.directories('two').length === 2,
      TIMEOUT_MS,
    );
  });
});
