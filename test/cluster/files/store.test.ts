// Tags: slow, ci
import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { FileClient, type FileReference } from '../../../lib/client/files/index.js';
import { filesService, type api } from '../../../lib/protocol/wire/index.js';
import { SecuredCluster } from '../../unit/protocol/auth/support/secured-cluster.js';

const MIB = 2 ** 20;
const MASTERS = ['m1', 'm2', 'm3'];
const MISSING = { code: 'FILE_MISSING' };
const { writeFile, readFile } = filesService.methods;
const checksumOf = (data: Uint8Array): string => createHash('sha256').update(data).digest('hex');

describe("the masters' store of tasks' files", function () {
  this.timeout(200_000);
  this.bail(true);
  let cluster: SecuredCluster;
  const tokens: Record<string, string> = {};
  const clients: FileClient[] = [];
  let ann: FileClient;
  let count = 0;

  function clientOf(principal: string, addresses = cluster.grpc): FileClient {
    clients.push(new FileClient(cluster.connection(tokens[principal], addresses)));
    return clients.at(-1)!;
  }

  function writerAt(
    principal: string,
    i: number,
  ): (part: Partial<api.WriteFileRequest>) => Promise<api.WriteFileReply> {
    const operator = cluster.operator(tokens[principal], { addresses: [cluster.grpc[i]!] });
    return (part) => operator.invoke(writeFile, part, 60_000, 60_000);
  }

  const freshPath = (): string => path.join(cluster.dir, `local-${count++}`);
  const copyOn = (id: string, sha256: string): string => path.join(cluster.dataDir(id), 'files', sha256);
  const holders = (sha256: string): string[] => MASTERS.filter((id) => fs.existsSync(copyOn(id, sha256)));
  const everywhere = (sha256: string) =>
    cluster.waitFor('three copies', () => Promise.resolve(holders(sha256).length === 3));
  const doctor = async (): Promise<string> =>
    (await cluster.cli(cluster.bootstrap.token, 'doctor', '--json')).stdout;

  function upload(data: Uint8Array, client = ann): Promise<FileReference> {
    const file = freshPath();
    fs.writeFileSync(file, data);
    return client.upload(file);
  }

  async function downloadedChecksum(reference: FileReference, client = ann): Promise<string> {
    const file = freshPath();
    await client.download(reference, file);
    return checksumOf(fs.readFileSync(file));
  }

  before(async () => {
    cluster = await SecuredCluster.create(3);
    await cluster.startMasters();
    await cluster.put(
      ...['a', 'b'].map((team) => ({ name: team, team, rules: [{ actions: ['framework'], roles: [team] }] })),
    );
    const policies = {
      ann: ['a'],
      amy: ['b', 'a'],
      bob: ['b'],
      fay: ['framework'],
      otto: ['operator'],
      rita: ['read-only'],
    };
    for (const [name, list] of Object.entries(policies)) tokens[name] = await cluster.token(name, list);
    ann = clientOf('ann');
  });
  after(async () => {
    for (const client of clients) client.close();
    await cluster.stop();
  });

  it('returns files of any size from any master, and has each on a majority of the disks first', async () => {
    const third = clientOf('ann', [cluster.grpc[2]!]);
    for (const size of [0, 1, 1024, 1025, MIB, 2 * MIB, 5 * MIB + 1]) {
      const data = randomBytes(size);
      const reference = await upload(data);
      assert.ok(
        size <= 1024 ? holders(reference.sha256).length === 0 : holders(reference.sha256).length >= 2,
      );
      assert.deepEqual(reference, { sha256: checksumOf(data), size, directory: false, executable: false });
      assert.equal(await downloadedChecksum(reference, third), reference.sha256);
    }
  });

  it('takes many small files at once, and equal ones', async () => {
    const equal = randomBytes(2000);
    const references = await Promise.all(
      Array.from({ length: 100 }, (_, i) => upload(i % 2 ? equal : randomBytes(1 + 40 * i))),
    );
    for (const reference of references) assert.equal(await downloadedChecksum(reference), reference.sha256);
  });

  it('never replaces the working directory or one above it, and refuses to upload only ignored files', async () => {
    const [source, project, former] = [freshPath(), freshPath(), process.cwd()];
    for (const directory of [source, path.join(project, 'src')]) fs.mkdirSync(directory, { recursive: true });
    fs.writeFileSync(path.join(source, 'a'), '');
    fs.writeFileSync(path.join(project, 'src/mine'), '');
    const reference = await ann.upload(source);
    process.chdir(path.join(project, 'src'));
    try {
      for (const target of ['.', '..'])
        await assert.rejects(ann.download(reference, target, { replace: true }), /the working directory/);
    } finally {
      process.chdir(former);
    }
    assert.deepEqual(fs.readdirSync(project, { recursive: true }), ['src', 'src/mine']);
    fs.writeFileSync(path.join(source, '.gitignore'), '*');
    await assert.rejects(
      ann.upload(source, { gitIgnored: 'skip' }),
      /ignore rules leave out all of its files/,
    );
  });

  it('returns a directory without its ignored files, and replaces other content only on request', async () => {
    const [source, target] = [freshPath(), path.join(freshPath(), 'below')];
    fs.mkdirSync(source);
    fs.writeFileSync(path.join(source, 'run'), 'true', { mode: 0o755 });
    fs.writeFileSync(path.join(source, '.env'), 'secret');
    const reference = await ann.upload(source);
    for (let repeat = 0; repeat < 2; repeat++) await ann.download(reference, target);
    assert.deepEqual(fs.readdirSync(target), ['run']);
    assert.ok((await ann.upload(path.join(target, 'run'))).executable);
    fs.writeFileSync(path.join(target, 'mine'), '');
    await assert.rejects(ann.download(reference, target), /the directory has other content/);
    await assert.rejects(
      ann.download({ ...reference, size: 512 }, target, { replace: true }),
      /size and checksum/,
    );
    assert.deepEqual(fs.readdirSync(target), ['mine', 'run']);
    await ann.download(reference, target, { replace: true });
    assert.deepEqual(fs.readdirSync(path.dirname(target), { recursive: true }), ['below', 'below/run']);
    await assert.rejects(
      ann.upload(freshPath()),
      /^TepuiError.*cannot upload ".*": no such file or directory$/,
    );
  });

  it('gives a file to its team and to operators, and to another team only after all its bytes', async () => {
    for (const data of [randomBytes(10), randomBytes(2 * MIB)]) {
      const reference = await upload(data);
      const head = { sha256: reference.sha256, size: data.length };
      for (const name of ['amy', 'otto']) await downloadedChecksum(reference, clientOf(name));
      await assert.rejects(downloadedChecksum(reference, clientOf('rita')), { code: 'PERMISSION_DENIED' });
      for (const i of [0, 1, 2]) {
        const write = writerAt('bob', i);
        assert.deepEqual(await write(head), { offset: 0, complete: false });
        assert.deepEqual(await write({ ...head, offset: data.length }), { offset: 0, complete: false });
      }
      for (const name of ['bob', 'fay'])
        await assert.rejects(downloadedChecksum(reference, clientOf(name)), MISSING);
      const attempt = { agent_id: 'a', framework_id: 'f', task_id: 't' };
      await assert.rejects(
        cluster.operator(tokens['bob']).invoke(readFile, { sha256: head.sha256, attempt }),
        { code: 'PERMISSION_DENIED' },
      );
      const bob = clientOf('bob');
      assert.equal(await downloadedChecksum(await upload(data, bob), bob), reference.sha256);
    }
    await assert.rejects(upload(randomBytes(1), clientOf('rita')), { code: 'PERMISSION_DENIED' });
  });

  it('refuses bytes with another checksum, and a file above the limit', async () => {
    const write = writerAt('ann', 0);
    for (const size of [10, 2000])
      await assert.rejects(write({ sha256: 'a'.repeat(64), size, data: randomBytes(size) }), /checksum is/);
    await assert.rejects(write({ sha256: 'a'.repeat(64), size: 2 ** 33 }), /raise files.maxFileMb/);
    await assert.rejects(write({ sha256: '../name', size: 2000 }), /64 hexadecimal digits/);
  });

  it('continues an upload at another master, and a wiped master gets the file', async () => {
    const data = randomBytes(2 * MIB);
    const head = { sha256: checksumOf(data), size: data.length };
    await writerAt('ann', 0)({ ...head, data: data.subarray(0, MIB) });
    const write = writerAt('ann', 1);
    await cluster.waitFor('the forwarded part', async () => (await write(head)).offset === MIB);
    await cluster.kill('m1');
    await write({ ...head, offset: MIB, data: data.subarray(MIB) });
    await cluster.waitFor('the end', async () => (await write({ ...head, offset: head.size })).complete);
    assert.deepEqual(holders(head.sha256), ['m2', 'm3']);
    fs.rmSync(cluster.dataDir('m1'), { recursive: true });
    await cluster.restart(0);
    await everywhere(head.sha256);
  });

  it('replaces a damaged copy', async () => {
    const reference = await upload(randomBytes(2 * MIB));
    await everywhere(reference.sha256);
    const copy = copyOn('m2', reference.sha256);
    fs.writeFileSync(copy, 'damage', { flag: 'r+' });
    await downloadedChecksum(reference, clientOf('ann', [cluster.grpc[1]!]));
    await cluster.waitFor('the repair', () =>
      Promise.resolve(checksumOf(fs.readFileSync(copy)) === reference.sha256),
    );
  });

  it('names the remedy for a file that no master has, and an upload heals it', async () => {
    const data = randomBytes(5000);
    const reference = await upload(data);
    await everywhere(reference.sha256);
    for (const id of MASTERS) fs.rmSync(copyOn(id, reference.sha256));
    await assert.rejects(
      downloadedChecksum(reference),
      /Snapshot files do not contain.*Upload the file again/,
    );
    await cluster.waitFor('the finding', async () =>
      (await doctor()).includes('No master has all the files'),
    );
    await upload(data);
    assert.equal(await downloadedChecksum(reference), reference.sha256);
    await cluster.waitFor('no finding', async () => !(await doctor()).includes('files-missing'));
  });

  it('refuses a file that only a minority has the disk for, and still commits', async () => {
    for (const i of [1, 2]) await cluster.restart(i, { files: { minFreeMb: 2 ** 32 } });
    const data = randomBytes(5000);
    const first = clientOf('ann', [cluster.grpc[0]!]);
    await assert.rejects(upload(data, first), { code: 'FILES_FULL', message: /files.minFreeMb/ });
    await assert.rejects(cluster.admin.invoke(readFile, { sha256: checksumOf(data) }), MISSING);
    await upload(randomBytes(10), first);
  });

  it('deletes a file from all disks after its lease, and keeps a team within its quota', async () => {
    await cluster.startMasters({ files: { leaseMs: 1000, graceMs: 2000, maxMbPerTeam: 3 } });
    const fay = clientOf('fay');
    const reference = await upload(randomBytes(2 * MIB), fay);
    await assert.rejects(upload(randomBytes(4 * MIB), fay), /raise files.maxMbPerTeam/);
    await cluster.waitFor('no copy', () => Promise.resolve(holders(reference.sha256).length === 0));
    await assert.rejects(downloadedChecksum(reference, fay), MISSING);
  });
});
