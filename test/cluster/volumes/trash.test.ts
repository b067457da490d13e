// Tags: slow
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { Operator, type TrashEntry } from '../../../lib/client/index.js';
import { authService } from '../../../lib/protocol/wire/index.js';
import { eventually } from '../../support/eventually.js';
import { TIMEOUT_MS, VolumeCluster } from '../../support/volume-cluster.js';

const BLOB = randomBytes(512 << 10);
/** Records what it finds at its start. */
const READER = 'cat data/note wal/note > seen; cp seen data/seen; exec sleep 600';

describe('the trash of volumes', function () {
  this.timeout(300_000);
  let cluster: VolumeCluster;

  before(async () => {
    cluster = await VolumeCluster.start({ masters: 1, agents: 2, secure: true, respawn: true });
  });
  after(() => cluster.stop());

  const write = async (service: string, text: string): Promise<void> =>
    fs.writeFileSync(await cluster.file(service, 'note'), text);
  const read = async (service: string, name = 'note'): Promise<string | null> =>
    cluster
      .file(service, name)
      .then((file) => fs.promises.readFile(file, 'utf8'))
      .catch(() => null);
  const startsWith = (service: string, text: string): Promise<unknown> =>
    eventually(async () => (await read(service, 'seen')) === text, TIMEOUT_MS);
  const trashed = async (name: string): Promise<TrashEntry[]> => {
    const { entries } = await eventually(async () => {
      const listing = await cluster.operator.volumeTrash.list();
      return listing.arriving + listing.unanswered.length === 0 ? listing : undefined;
    }, TIMEOUT_MS);
    return entries.filter((one) => one.name === name);
  };
  const instanceIds = async (service: string): Promise<string[]> =>
    (await cluster.operator.services.get(service)).instances.map(({ id }) => id);

  it('gives a removed service its volume back, also after its agent was killed', async () => {
    await cluster.deploy('db', READER);
    await write('db', 'first');
    assert.match((await cluster.succeeds('services remove db --volumes')).err, /go to the trash for 7 d/);
    const [entry] = await trashed('db:0/data');
    cluster.signal(entry!.agentName, 'SIGKILL');
    await trashed('db:0/data');
    assert.match(
      (await cluster.succeeds('volumes trash')).out,
      /db:0\/data +[0-9a-f]{12} +a\d +db .* [67] d/,
    );
    assert.match((await cluster.succeeds('volumes restore db:0')).out, /apply its spec again/);
    assert.deepEqual(await trashed('db:0/data'), []);
    assert.equal((await cluster.operator.volumeTrash.restore([entry!])).state, 'done');
    await cluster.deploy('db', READER);
    await startsWith('db', 'first');
  });

  it("undoes a script's replacement under a running instance, and keeps what the restore replaces", async () => {
    assert.match((await cluster.succeeds('services replace db 0')).err, /^warning: .*volumes restore/s);
    await startsWith('db', '');
    await cluster.healthy('db');
    await write('db', 'second');
    assert.match((await cluster.tepui('volumes restore db:0', 'no')).err, /of db .* restart.*not confirmed/s);
    assert.equal(await read('db'), 'second');
    await cluster.succeeds('volumes restore db:0');
    await startsWith('db', 'first');
    assert.match((await cluster.tepui('volumes restore db:0/data')).err, /would undo an earlier restore/);
    await cluster.succeeds(`volumes restore ${(await trashed('db:0/data'))[0]!.id}`, 'yes');
    await startsWith('db', 'second');
    assert.match((await cluster.succeeds('timeline db')).out, /db:0\/data got files from the trash/);
  });

  it("copies a move's original to the agent that has the volume now, and restarts only that instance", async () => {
    await cluster.deploy('db', READER, { instances: 2 });
    fs.writeFileSync(await cluster.file('db', 'blob'), BLOB);
    await write('db', 'before the move');
    await cluster.succeeds('services move db 0');
    await startsWith('db', 'before the move');
    await cluster.healthy('db');
    await write('db', 'after the move');
    const [[original], { agentId }, before] = [
      await trashed('db:0/data'),
      await cluster.volumeOf('db'),
      await instanceIds('db'),
    ];
    assert.notEqual(original!.agentId, agentId);
    await cluster.succeeds(`volumes restore ${original!.id}`);
    await startsWith('db', 'before the move');
    assert.ok(fs.readFileSync(await cluster.file('db', 'blob')).equals(BLOB));
    assert.equal((await cluster.volumeOf('db')).agentId, agentId);
    assert.equal((await instanceIds('db')).filter((id) => before.includes(id)).length, 1);
    assert.ok((await trashed('db:0/data')).every(({ id }) => id !== original!.id));
  });

  it('keeps the files that an import replaces, until they are purged', async () => {
    await cluster.stopService('db');
    await write('db', 'before the import');
    const archive = execFileSync('tar', ['-cC', await cluster.file('db', ''), 'blob']);
    await cluster.operator.volumeData.import(await cluster.volumeOf('db'), [archive], { replace: true });
    await cluster.succeeds('volumes restore db:0');
    assert.equal(await read('db'), 'before the import');
    assert.match((await cluster.tepui('volumes purge db:0', 'no')).err, /for good.*not confirmed/s);
    assert.match((await cluster.tepui('volumes purge db')).err, /no volume "db", but it has db:0\/data/);
    await cluster.succeeds('volumes purge db:0');
    assert.match((await cluster.tepui('volumes restore db:0')).err, /NOT_IN_TRASH/);
    const { items } = await cluster.operator.agents();
    const places = items.flatMap(({ id: agentId }) =>
      ['a1', 'a2'].map((one) => path.join(cluster.dir, one, 'volumes', agentId, '.trash')),
    );
    await eventually(
      () => places.filter(fs.existsSync).every((one) => fs.readdirSync(one).length === 0),
      TIMEOUT_MS,
    );
  });

  it('shows and gives nothing to another role that has taken over the name', async () => {
    const { operator } = cluster;
    await cluster.succeeds('services remove db --volumes');
    const [entry] = await trashed('db:0/data');
    await cluster.deploy('db', READER, { role: 'web' });
    const rules = [{ actions: ['operator'], roles: ['web'] }];
    await operator.invoke(authService.methods.putPolicies, { policies: [{ name: 'web', rules }] });
    const { token } = await operator.invoke(authService.methods.createToken, {
      principal: 'web',
      policies: ['web'],
    });
    const other = new Operator({ ...cluster.connection, token, timeoutMs: TIMEOUT_MS });
    try {
      assert.deepEqual((await other.volumeTrash.list()).entries, []);
      await assert.rejects(other.volumeTrash.restore([entry!]), { code: 'NOT_IN_TRASH' });
      assert.equal(await other.volumeTrash.purge(entry!), false);
    } finally {
      other.close();
    }
    assert.match((await cluster.tepui('volumes restore db:0')).err, /belongs to something else.*--into/);
    assert.match((await cluster.tepui('volumes restore db:0 --into db:0')).err, /UNKNOWN_VOLUME/);
    await cluster.deploy('rescue', READER);
    await cluster.succeeds('volumes restore db:0 --into rescue:0');
    await startsWith('rescue', 'before the import');
    assert.equal(await read('db'), null);
  });

  it("restores a pod's two volumes together", async () => {
    const volumes = ['data', 'wal'].map((one) => ({ path: one, size: 10 }));
    const sidecars = [{ name: 'side', command: 'exec sleep 600', cpus: 0.1, mem: 32 }];
    await cluster.deploy('two', READER, { volumes, sidecars });
    for (const one of cluster.directories('two')) fs.writeFileSync(`${one}/note`, 'x');
    const hasSeen = (text: string) => (): boolean =>
      cluster
        .directories('two')
        .some((one) => fs.existsSync(`${one}/seen`) && fs.readFileSync(`${one}/seen`, 'utf8') === text);
    await cluster.succeeds('services replace two 0');
    await trashed('two:0/data');
    await eventually(hasSeen(''), TIMEOUT_MS);
    await cluster.succeeds('volumes restore two:0/data two:0/wal');
    await eventually(hasSeen('xx'), TIMEOUT_MS);

    for (const one of cluster.directories('two')) fs.writeFileSync(`${one}/note`, 'y');
    await cluster.succeeds('services remove two --volumes');
    await cluster.succeeds('volumes restore two:0/data two:0/wal');
    await cluster.deploy('two', READER, { volumes });
    await eventually(hasSeen('yy'), TIMEOUT_MS);
  });

  it('brings back a removed shared volume, restarts its services, and leaves a job running', async () => {
    const { services } = cluster.operator;
    const sharing = { volumes: [], sharedVolumes: [{ from: 'files', path: 'data' }], instances: 2 };
    for (const text of ['older', 'newer']) {
      await services.apply([
        { name: 'files', role: 'db', shared: true, volumes: [{ path: 'data', size: 10 }] },
      ]);
      await cluster.deploy('web', READER, sharing);
      await write('files', text);
      await cluster.succeeds('services remove web');
      await cluster.succeeds('volumes remove files');
      await trashed('files');
    }
    await cluster.succeeds('volumes restore files');
    await cluster.deploy('web', READER, sharing);
    await startsWith('files', 'newer');

    const { sharedVolumes } = sharing;
    await services.apply([
      { kind: 'job', name: 'scan', role: 'db', cpus: 0.1, mem: 32, command: 'exec sleep 600', sharedVolumes },
    ]);
    const isRefused = async (): Promise<boolean> =>
      (await cluster.tepui('volumes restore files', 'no')).err.includes('the job scan uses');
    await eventually(isRefused, TIMEOUT_MS);
    await cluster.succeeds('jobs stop scan');
    await eventually(async () => !(await isRefused()), TIMEOUT_MS);
    await cluster.succeeds('volumes restore files');
    await startsWith('files', 'older');
  });

  it("creates a framework's volume again, with its reservation if that is gone too", async () => {
    await cluster.succeeds('reservations create a1 disk:20 --role spark');
    await cluster.succeeds('volumes create a1 own-data --role spark --size 20');
    const [volume] = await cluster.operator.volumeData.list({ id: 'own-data' });
    await cluster.operator.volumeData.import(volume!, [
      execFileSync('tar', ['-cC', await cluster.file('files', ''), 'note']),
    ]);
    for (const unreserves of [false, true]) {
      assert.match((await cluster.succeeds('volumes remove a1 own-data')).err, /^warning: /);
      if (unreserves) await cluster.succeeds('reservations remove a1 disk:20 --role spark');
      await cluster.succeeds('volumes restore own-data');
      assert.deepEqual(await cluster.operator.volumeData.list({ id: 'own-data' }), [volume]);
      assert.equal(fs.readFileSync(`${cluster.directories('own')[0]}/note`, 'utf8'), 'older');
    }
  });

  it('does not choose the newest entry while an agent is silent', async () => {
    await cluster.succeeds('volumes remove a1 own-data');
    await trashed('own-data');
    cluster.signal('a2', 'SIGSTOP');
    try {
      assert.match(
        (await cluster.tepui('volumes restore own-data')).err,
        /may have newer files.*name their entries/s,
      );
    } finally {
      cluster.signal('a2', 'SIGCONT');
    }
  });
});
