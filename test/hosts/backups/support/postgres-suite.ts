import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { BRIDGE_ADDRESS, createBridge } from '../../../../chaos/hosts/host.js';
import { Site } from '../../../../chaos/hosts/site.js';
import { Repository, clusterAccess, roleAccess } from '../../../../lib/workloads/restic/index.js';
import { registriesService } from '../../../../lib/protocol/wire/index.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { PASSWORD } from './backup-cluster.js';
import { S3Server, S3_KEYS } from '../../../../chaos/outside/s3.js';

const BACKUPS = 10;
const RESTORED = '127.0.0.1';
/** Returns the distinct sums of four tables. Each pgbench transaction adds one amount to all four, so there must be one. */
const DISTINCT_SUMS = `select sum(abalance) from pgbench_accounts union select sum(tbalance) from pgbench_tellers
  union select sum(bbalance) from pgbench_branches union select sum(delta) from pgbench_history`;

const run = promisify(execFile);

describe('PostgreSQL under pgbench', () => {
  const directory = tempDirectory();
  const file = (name: string): string => path.join(directory.path, name);
  const s3 = new S3Server(file('s3'), BRIDGE_ADDRESS);
  const site = new Site(directory.path, new AbortController().signal);
  let repository: Repository;
  let live: string;
  let load: ReturnType<typeof inImage> | undefined;

  /** Runs a PostgreSQL program from the unpacked image, outside the cluster. */
  function inImage(program: string, ...args: string[]) {
    return run(
      'chroot',
      ['--userspec=102:102', file('image'), `/usr/lib/postgresql/15/bin/${program}`, ...args],
      { maxBuffer: Infinity },
    );
  }

  async function query(host: string, sql: string): Promise<string[]> {
    return (await inImage('psql', '-h', host, '-Atc', sql)).stdout.split('\n').slice(0, -1);
  }

  const isUp = (host: string): Promise<boolean> =>
    inImage('pg_isready', '-h', host).then(
      () => true,
      () => false,
    );
  const rowIds = (host: string): Promise<string[]> => query(host, 'select id from pgbench_history');

  async function pushImage(): Promise<string> {
    const source = `${process.env['IMAGES']}:postgres`;
    await run('umoci', ['raw', 'unpack', '--image', source, file('image')]);
    await site.tepui('install', 'registry', '--set', 'disk=1G');
    const { listRegistries, getRegistryLogin } = registriesService.methods;
    const { address } = (await site.operator.invoke(listRegistries, {})).registries[0]!;
    const { username, password } = await site.operator.invoke(getRegistryLogin, { address });
    const image = `${address}/postgres:15`;
    await run('skopeo', [
      'copy',
      '--dest-tls-verify=false',
      `--dest-creds=${username}:${password}`,
      `oci:${source}`,
      `docker://${image}`,
    ]);
    return image;
  }

  before(async () => {
    createBridge();
    await Promise.all([s3.start(), site.start()]);
    fs.writeFileSync(
      file('env'),
      Object.entries({ ...S3_KEYS, RESTIC_PASSWORD: PASSWORD })
        .map((pair) => pair.join('='))
        .join('\n'),
    );
    await site.tepui('backups', 'configure', '--repository', s3.location, '--env-file', file('env'));
    repository = new Repository(
      await roleAccess(clusterAccess(s3.storage, PASSWORD), 'services'),
      file('restic'),
    );
    await site.apply({
      name: 'db',
      image: await pushImage(),
      network: 'host',
      cpus: 1,
      mem: 512,
      constraints: ['hostname:IS:host2'],
      volumes: [{ path: 'data', size: 2000 }],
      mounts: ['data:/data'],
    });
    live = site.hosts[1]!.address;
    await site.until('PostgreSQL answers', () => isUp(live));
    await inImage('pgbench', '-h', live, '--initialize', '--scale=3');
    await query(live, 'alter table pgbench_history add id bigserial primary key; create extension amcheck');
    // Force frequent checkpoints, since between them a replay of the log would repair even a copy made without a pause.
    // Without fsync, checkpoints are quick enough to fall into the backup's final pass.
    for (const sql of ['alter system set fsync = off', 'select pg_reload_conf()']) await query(live, sql);
    fs.writeFileSync(file('image/checkpoint.sql'), 'checkpoint', { mode: 0o644 });
    load = inImage(
      'pgbench',
      '-h',
      live,
      '--client=4',
      '--rate=200',
      '--time=3600',
      '--builtin=tpcb-like@4',
      '--file=/checkpoint.sql@1',
    );
    load.catch(() => {});
  });

  after(async () => {
    load?.child.kill();
    await Promise.all([site.stop(), s3.stop()]);
    directory.remove();
  });

  for (let number = 1; number <= BACKUPS; number++)
    it(`restores from backup ${number}, passes pg_amcheck, and has every row from before it`, async () => {
      const earlier = (await rowIds(live)).length;
      await site.until('pgbench commits', async () => (await rowIds(live)).length > earlier);
      const committed = await rowIds(live);
      await site.tepui('backups', 'run', 'db');
      assert.equal(load!.child.exitCode, null);
      const { id, kind } = (await repository.list()).find(({ name }) => name === 'db:0/data')!;
      assert.equal(kind, 'consistent');
      fs.mkdirSync(file('image/data'), { mode: 0o755 });
      await repository.restore(id, file('image/data'));
      // Remove the pid file, which names a process and shared memory in the container's namespaces.
      fs.rmSync(file('image/data/pg/postmaster.pid'));
      const server = inImage(
        'postgres',
        '-D',
        '/data/pg',
        '-h',
        RESTORED,
        '-k',
        '/tmp',
        '-F',
        '--jit=off',
        '--dynamic_shared_memory_type=mmap',
      );
      try {
        await Promise.race([server, site.until('the copy has recovered', () => isUp(RESTORED))]);
        await inImage('pg_amcheck', '-h', RESTORED, '--heapallindexed', '--parent-check');
        const found = new Set(await rowIds(RESTORED));
        assert.deepEqual(
          committed.filter((one) => !found.has(one)),
          [],
        );
        assert.equal((await query(RESTORED, DISTINCT_SUMS)).length, 1, 'the balances differ');
      } finally {
        server.child.kill('SIGQUIT');
        await server;
        fs.rmSync(file('image/data'), { recursive: true });
      }
    });
});
