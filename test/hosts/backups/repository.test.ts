import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { getPriority } from 'node:os';
import path from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { pruneRepository } from '../../../lib/platform/backups/master-runs.js';
import { Repository, clusterAccess, type BackupKind } from '../../../lib/workloads/restic/index.js';
import type { api } from '../../../lib/protocol/wire/index.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { eventually } from '../../support/eventually.js';
import { processState } from '../../../chaos/cluster/process-state.js';
import { S3Server } from '../../../chaos/outside/s3.js';
import { startSftp } from './support/sftp.js';
import { installTools, laterResticDirectory } from './support/tools.js';

const NOBODY = 65_534;

for (const release of ['0.14', '0.18'])
  describe(`a repository of restic ${release}`, () => {
    const searchPath = process.env['PATH'];
    let directory: ReturnType<typeof tempDirectory>;
    let s3: S3Server;
    const below = (name: string): string => path.join(directory.path, name);
    const open = (storage: Partial<api.BackupStorage> = {}, password = 'right'): Repository =>
      new Repository(clusterAccess({ ...s3.storage, ...storage }, password), below('work'));
    const save = (name: string, kind: BackupKind, run: string, repository = open()) =>
      repository.save({ name, kind, run, from: below('files') });

    before(async () => {
      installTools();
      if (release === '0.18') process.env['PATH'] = `${laterResticDirectory()}:${searchPath}`;
      directory = tempDirectory();
      fs.mkdirSync(below('files'));
      fs.writeFileSync(below('files/row'), 'one');
      s3 = new S3Server(below('s3'));
      await s3.start();
      await open().createIfMissing();
    });

    after(async () => {
      process.env['PATH'] = searchPath;
      await s3.stop();
      directory.remove();
    });

    it('loses a backup only to a newer one of the same volume and kind', async () => {
      await save('removed', 'consistent', 'only');
      await save('db', 'consistent', 'old');
      await save('db', 'consistent', 'good');
      await save('db', 'inconsistent', 'torn');
      await pruneRepository(open(), { last: 1, daily: 0, weekly: 0, monthly: 0 });
      assert.deepEqual(
        (await open().list()).map(({ run }) => run),
        ['torn', 'good', 'only'],
      );
    });

    it('saves nothing of a stream that breaks off', async () => {
      function* broken() {
        for (let i = 0; i < 8; i++) yield Buffer.alloc(1 << 20);
        throw new Error('the dump has failed');
      }
      await assert.rejects(
        open().save({ name: 'dumped', kind: 'dump', run: 'r', from: Readable.from(broken()) }),
        /the dump has failed/,
      );
      assert.ok((await open().list()).every(({ name }) => name !== 'dumped'));
    });

    it('is written with less CPU priority than tasks have', async () => {
      const wrapper = ['sh', '-c', 'nice > "$0"; exec "$@"', below('nice')];
      await open().save({ name: 'polite', kind: 'consistent', run: 'r', from: below('files'), wrapper });
      assert.equal(Number(fs.readFileSync(below('nice'), 'utf8')), Math.min(19, getPriority() + 10));
    });

    it('is written with no more cores than its user allows', async () => {
      const wrapper = ['sh', '-c', 'printf "$GOMAXPROCS" > "$0"; exec "$@"', below('cores')];
      const repository = new Repository(clusterAccess(s3.storage, 'right'), below('work'), undefined, 3);
      await repository.save({ name: 'narrow', kind: 'consistent', run: 'r', from: below('files'), wrapper });
      assert.equal(fs.readFileSync(below('cores'), 'utf8'), '3');
    });

    it('is written in turns with other work if its user allows half a core', async () => {
      const wrapper = ['sh', '-c', 'printf "$GOMAXPROCS $$" > "$0"; exec "$@"', below('half')];
      const input = new PassThrough();
      const saving = open().run(['backup', '--stdin', '--host=paced'], { input, wrapper, cores: 0.5 });
      const recorded = (): string[] => fs.readFileSync(below('half'), 'utf8').split(' ');
      try {
        await eventually(() => fs.existsSync(below('half')) && recorded().length === 2, 30_000);
        for (const state of ['stopped', 'alive', 'stopped'])
          await eventually(() => processState(Number(recorded()[1])) === state, 30_000);
      } finally {
        input.end('row');
        await saving;
      }
      assert.equal(recorded()[0], '1');
      assert.equal((await open().query(['snapshots', '--host=paced'])).length, 1);
    });

    it('ends a cancelled backup whose process has to be killed', async () => {
      const cancel = new AbortController();
      const saving = new Repository(clusterAccess(s3.storage, 'right'), below('work'), cancel.signal).save({
        name: 'stuck',
        kind: 'consistent',
        run: 'r',
        from: below('files'),
        wrapper: ['sh', '-c', `trap '' INT; echo '{"message_type":"status"}'; kill -STOP $$`],
        progress: () => cancel.abort(new Error('cancelled')),
      });
      await assert.rejects(saving, /cancelled/);
    });

    if (release === '0.14')
      it('saves a backup although a listed lock is gone when restic reads it', async () => {
        const repository = open({ location: below('raced') });
        await repository.createIfMissing();
        fs.symlinkSync('released', below(`raced/cluster/locks/${'a'.repeat(64)}`));
        assert.equal((await save('db', 'consistent', 'r', repository)).bytes, 3);
      });

    it('leaves the holder of a lock alone, and removes the lock once that process is gone', async () => {
      const repository = open({ location: below('locked') });
      await repository.createIfMissing();
      const env = { PATH: process.env['PATH'], RESTIC_PASSWORD: 'right' };
      const holder = spawn('restic', ['--no-cache', '-r', below('locked/cluster'), 'backup', '--stdin'], {
        env,
      });
      try {
        await eventually(() => /^\w{64}$/.test(fs.readdirSync(below('locked/cluster/locks')).join()), 60_000);
        // A stopped process keeps its signals pending.
        holder.kill('SIGSTOP');
        await assert.rejects(repository.run(['prune']), /another process has locked the repository/);
        assert.match(fs.readFileSync(`/proc/${holder.pid}/status`, 'utf8'), /^ShdPnd:\s+0+$/m);
      } finally {
        holder.kill('SIGKILL');
        await once(holder, 'exit');
      }
      await assert.rejects(repository.run(['prune'], { keepsLocks: true }), /has locked the repository/);
      await repository.run(['prune']);
    });

    it('names a wrong password and wrong keys', async () => {
      await assert.rejects(open({}, 'wrong').exists(), /the password does not open the repository/);
      await assert.rejects(open({ s3_secret_key: 'wrong' }).exists(), /the storage refuses access/);
    });

    it('works over SFTP, only with the known host key, and leaves no key on disk', async () => {
      const sftp = await startSftp(directory.path);
      try {
        const repository = open(sftp.storage);
        await repository.createIfMissing();
        await repository.restore((await save('db', 'consistent', 'r', repository)).id, below('restored'));
        assert.equal(fs.readFileSync(below('restored/row'), 'utf8'), 'one');
        await assert.rejects(open({ ...sftp.storage, known_hosts: '# none' }).list(), /unknown host key/);
        const muted = ['sh', '-c', 'exec "$@" 2>/dev/null', 'sh'];
        await assert.rejects(
          open({ ...sftp.storage, known_hosts: '# none' }).run(['snapshots'], { wrapper: muted }),
          /unknown host key/,
          "the cause is known even if restic loses ssh's output",
        );
        assert.deepEqual(fs.readdirSync(below('work')), ['cache']);
      } finally {
        sftp.stop();
      }
    });

    it('in a path that is prepared as the manual says can be pruned by a master, after root has written to it', async () => {
      const location = below('mounted');
      const asMaster = (script: string): string =>
        execFileSync('sh', ['-ec', `alias restic='/usr/bin/restic --no-cache'\n${script}`], {
          uid: NOBODY,
          gid: NOBODY,
          encoding: 'utf8',
          env: { RESTIC_REPOSITORY: `${location}/cluster`, RESTIC_PASSWORD: 'right' },
        });
      fs.chmodSync(directory.path, 0o755);
      execFileSync('install', ['-d', '-g', String(NOBODY), '-m', '2770', location]);
      await open({ location }).createIfMissing();
      execFileSync('chown', ['-R', String(NOBODY), location]);
      const { id } = await save('db', 'consistent', 'r', open({ location }));
      assert.equal(asMaster(`restic dump ${id} row`), 'one');
      asMaster(`restic forget --prune ${id}`);
      assert.deepEqual(await open({ location }).list(), []);
    });

    it('does not take an unreachable server for a missing repository', async () => {
      await s3.stop();
      await assert.rejects(open().exists(), /the repository cannot be reached/);
    });
  });
