import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { Readable } from 'node:stream';
import { gzipSync } from 'node:zlib';
import { TreeReader, TreeWriter, type TreeEntry } from '../../../../lib/agent/common/confined/index.js';
import { packTar, unpackTar } from '../../../../lib/agent/data/volumes/tar.js';
import { markedDirectory } from '../../../support/agent/markers.js';
import { tempDirectory } from '../../../support/temp-directory.js';

const CHUNK_BYTES = 128 << 10;
const IS_ROOT = process.getuid!() === 0;
const ATTRIBUTES = { mode: 0o644, uid: 0, gid: 0, mtimeNs: 0n };

function sh(directory: string, script: string): string {
  return execFileSync('sh', ['-ec', script], { cwd: directory, encoding: 'latin1' });
}

/** Every name with its type, mode, owner, links, time to the given digits, target and content. */
function listing(directory: string, digits: number): string[] {
  const names = sh(directory, String.raw`find . -printf '%p|%y|%m|%U:%G|%n|%T@|%l\0'`).split('\0');
  const sums = sh(directory, 'find . -type f -print0')
    .split('\0')
    .slice(0, -1)
    .map((name) => {
      const content = fs.readFileSync(
        Buffer.concat([Buffer.from(`${directory}/`), Buffer.from(name, 'latin1')]),
      );
      return `${createHash('sha256').update(content).digest('hex')} ${name}`;
    });
  return [
    ...names.map((line) => line.replace(new RegExp(`(\\|-?\\d+\\.\\d{${digits}})\\d*`), '$1')),
    ...sums,
  ].sort();
}

async function chunksOf(entries: AsyncIterable<TreeEntry> | readonly TreeEntry[]): Promise<Buffer[]> {
  const source = Array.isArray(entries) ? Readable.from(entries) : (entries as AsyncIterable<TreeEntry>);
  return (await Readable.from(packTar(source, CHUNK_BYTES)).toArray()) as Buffer[];
}

function file(name: string, mode = 0o644): TreeEntry {
  return {
    ...ATTRIBUTES,
    mode,
    path: name,
    type: 'file',
    size: 3,
    data: Readable.from([Buffer.from('new')]),
  };
}

describe('a volume as a tar file', () => {
  let temporary: ReturnType<typeof tempDirectory>;
  let source: string;
  let made = 0;

  before(() => {
    temporary = tempDirectory();
    source = fresh();
    fs.writeFileSync(`${source}/large`, randomBytes(400_001));
    sh(
      source,
      String.raw`
      long=$(printf 'n%.0s' $(seq 200)); mkdir -p empty $long/$long sealed
      echo deep > $long/$long/$long; ln -s $long/$long/$long far; ln $long/$long/$long hard
      echo bytes > "$(printf 'caf\351')"; echo break > "$(printf 'two\nlines')"; echo ü > grüße; : > nothing
      ln -s /etc/passwd absolute; echo inside > sealed/file; chmod 555 sealed; chmod 2750 empty; chmod 600 large
      touch -d '1969-07-20 20:17:40' nothing; touch -h -d '2001-02-03 04:05:06.789012' far empty
      ${IS_ROOT ? 'chown 3000000:7 large empty; chown -h 12:13 far' : ''}`,
    );
  });
  after(() => {
    sh(temporary.path, 'chmod -R u+w .');
    temporary.remove();
  });

  function fresh(): string {
    const directory = path.join(temporary.path, String(made++));
    fs.mkdirSync(directory, 0o700);
    return directory;
  }

  async function unpack(chunks: readonly Buffer[], maxBytes = Infinity) {
    const directory = fresh();
    const writer = new TreeWriter(directory, { keepsPrivileges: () => false, maxBytes });
    await writer.write(unpackTar(Readable.from(chunks), (text) => assert.fail(text)));
    return { directory, warnings: writer.notes.lines() };
  }

  async function digestOf(directory: string): Promise<string> {
    const reader = new TreeReader(directory);
    await chunksOf(reader.entries());
    return reader.digest;
  }

  it('is unpacked by GNU tar with its owners, modes, times, links and names', async () => {
    const chunks = await chunksOf(new TreeReader(source).entries());
    assert.ok(chunks.every(({ length }) => length <= CHUNK_BYTES));
    const copy = fresh();
    execFileSync('tar', ['-xp', '--numeric-owner', '--warning=no-timestamp'], {
      cwd: copy,
      input: Buffer.concat(chunks),
    });
    assert.deepEqual(listing(copy, 9), listing(source, 9));
  });

  for (const [format, digits] of [
    ['gnu', 0],
    ['posix', 6],
  ] as const)
    it(`is read from GNU tar's format ${format}`, async () => {
      const { directory } = await unpack([
        execFileSync('tar', ['-c', `--format=${format}`, '.'], { cwd: source }),
      ]);
      assert.deepEqual(listing(directory, digits), listing(source, digits));
    });

  it('has the same digest after a round trip, and another after one byte is changed', async () => {
    const { directory } = await unpack(await chunksOf(new TreeReader(source).entries()));
    assert.deepEqual(listing(directory, 6), listing(source, 6));
    assert.equal(await digestOf(directory), await digestOf(source));
    fs.writeFileSync(`${directory}/hard`, 'Deep\n');
    assert.notEqual(await digestOf(directory), await digestOf(source));
  });

  it('is refused by GNU tar and by an import if it ends after any chunk but the last', async () => {
    const many = fresh();
    for (let i = 0; i < 200; i++) fs.writeFileSync(`${many}/${i}`, Buffer.alloc((i % 3) * 512, 1));
    const chunks = await chunksOf(new TreeReader(many).entries());
    assert.ok(chunks.length > 3);
    for (let count = 1; count < chunks.length; count++) {
      assert.equal(spawnSync('tar', ['-t'], { input: Buffer.concat(chunks.slice(0, count)) }).status, 2);
      await assert.rejects(unpack(chunks.slice(0, count)), /truncated/);
    }
    await assert.rejects(unpack([Buffer.concat(chunks).subarray(0, -1024)]), /truncated/);
  });

  it('changes nothing outside, whatever its names and links say', async () => {
    const outside = path.join(temporary.path, 'outside');
    const describeOutside = markedDirectory(outside, ['marker']);
    const before = describeOutside();
    const link = (name: string, target: string, type: 'symlink' | 'hardlink' = 'symlink'): TreeEntry => ({
      ...ATTRIBUTES,
      path: name,
      type,
      target,
    });
    const refusals: [TreeEntry[], RegExp][] = [
      [[file('../outside/marker')], /not a path inside the volume/],
      [[link('out', outside), file('out/marker')], /leads through a link/],
      [[link('out', outside), { ...ATTRIBUTES, path: 'out', type: 'directory' }], /leads through a link/],
      [[link('hard', '../outside/marker', 'hardlink')], /not a path inside the volume/],
      [[link('out', outside), link('hard', 'out/marker', 'hardlink')], /leads through a link/],
    ];
    for (const [entries, message] of refusals) await assert.rejects(unpack(await chunksOf(entries)), message);
    await assert.rejects(unpack([execFileSync('tar', ['-cP', `${outside}/marker`])]), /not a path inside/);
    const { directory } = await unpack(await chunksOf([link('name', `${outside}/marker`), file('name')]));
    assert.equal(fs.readFileSync(`${directory}/name`, 'utf8'), 'new');
    assert.deepEqual(describeOutside(), before);
  });

  it('loses its named pipes and set-uid bits, with a warning', async () => {
    const odd = fresh();
    sh(odd, 'mkfifo pipe; echo x > tool; chmod 6755 tool');
    const { directory, warnings } = await unpack([execFileSync('tar', ['-c', 'pipe', 'tool'], { cwd: odd })]);
    assert.deepEqual(warnings, [
      'left out a named pipe or device: "pipe"',
      'removed a set-uid or set-gid bit: "tool"',
    ]);
    assert.equal(sh(directory, 'stat -c "%n %a" *'), 'tool 755\n');
    const reader = new TreeReader(odd);
    await chunksOf(reader.entries());
    assert.deepEqual(reader.notes.lines(), ['left out a socket, named pipe or device: "pipe"']);
  });

  it('is refused with the cause if it is compressed, doubled or too large', async () => {
    const whole = Buffer.concat(await chunksOf(new TreeReader(source).entries()));
    await assert.rejects(unpack([gzipSync(whole)]), /decompress it first/);
    await assert.rejects(unpack([whole, whole]), /data after its end mark/);
    await assert.rejects(unpack([whole], 2 ** 18), /more than the volume's size of 0.25 MB/);
  });

  describe('with sparse files', () => {
    let sparse: string;
    const pack = (directory: string): Promise<Buffer[]> =>
      chunksOf(new TreeReader(directory, { sparse: true }).entries());
    const gnuTar = (cwd: string, ...flags: string[]): Buffer[] => [
      execFileSync('tar', ['-cS', ...flags, '.'], { cwd }),
    ];

    function writeSparse(name: string, size: number, offsets: readonly number[]): void {
      const fd = fs.openSync(name, 'w');
      for (const offset of offsets) fs.writeSync(fd, `at ${offset}`, offset);
      fs.ftruncateSync(fd, size);
      fs.closeSync(fd);
    }

    function assertSparseCopy(directory: string): void {
      assert.deepEqual(listing(directory, 0), listing(sparse, 0));
      assert.ok(Number.parseInt(sh(directory, 'du -sk')) < 512);
    }

    before(() => {
      sparse = fresh();
      writeSparse(`${sparse}/only-hole`, 2 << 20, []);
      writeSparse(`${sparse}/${'ü'.repeat(100)}`, 1_000_005, [1_000_000]);
      writeSparse(
        `${sparse}/striped`,
        3_000_001,
        Array.from({ length: 60 }, (_, i) => i * 20_000),
      );
      sh(sparse, 'ln striped linked; echo dense > dense');
    });

    it('leaves out the holes, which GNU tar and an import put back', async () => {
      const chunks = await pack(sparse);
      assert.ok(Buffer.concat(chunks).length < 300_000);
      const copy = fresh();
      execFileSync('tar', ['-xp'], { cwd: copy, input: Buffer.concat(chunks) });
      assertSparseCopy(copy);
      assertSparseCopy((await unpack(chunks, 300_000)).directory);
    });

    it('has the digest that a reader of every byte computes', async () => {
      const reader = new TreeReader(sparse, { sparse: true });
      await chunksOf(reader.entries());
      assert.equal(reader.digest, await digestOf(sparse));
    });

    it("is read from GNU tar's formats", async () => {
      for (const format of ['gnu', 'posix'])
        assertSparseCopy((await unpack(gnuTar(sparse, `--format=${format}`))).directory);
    });

    it('keeps data that follows a hole of 500 GiB', async () => {
      const [huge, offset] = [fresh(), 500 * 2 ** 30];
      writeSparse(`${huge}/disk`, offset + 15, [offset]);
      for (const chunks of [gnuTar(huge, '--format=posix'), gnuTar(huge, '--format=gnu')])
        assert.equal(
          sh((await unpack(chunks)).directory, 'stat -c %s disk; tail -c 15 disk'),
          `${offset + 15}\nat ${offset}`,
        );
    });

    it('gets holes for the zeros that earlier releases exported', async () => {
      const chunks = await chunksOf(new TreeReader(sparse).entries());
      assert.ok(!Buffer.concat(chunks).includes('GNU.sparse'));
      assert.deepEqual(listing((await unpack(chunks, 2 << 20)).directory, 6), listing(sparse, 6));
    });

    it('counts a whole block for each extent against the size of the volume', async () => {
      const extents = [0, 8192, 16_384].map((offset) => ({ offset, length: 1 }));
      const chunks = await chunksOf([{ ...file('bits'), size: 20_000, extents } as TreeEntry]);
      await assert.rejects(unpack(chunks, 10_000), /more than the volume's size/);
    });

    it('is refused if a map is damaged, too long or in an obsolete format', async () => {
      const whole = Buffer.concat(await pack(sparse)).toString('latin1');
      for (const [from, to, message] of [
        ['61\n0\n4096\n', '61\n0\n4097\n', /damaged map/],
        ['61\n0\n4096\n', '61\nx\n4096\n', /damaged map/],
        ['61\n0\n4096\n', '99\n0\n4096\n', /damaged map/],
        ['\n16384\n', '\n00001\n', /damaged map/],
        ['realsize=3', 'realsize=1', /damaged map/],
        ['61\n0\n4096\n', '999999999\n', /more than 250000 holes/],
      ] as const)
        await assert.rejects(unpack([Buffer.from(whole.replace(from, to), 'latin1')]), message);
      await assert.rejects(
        unpack(gnuTar(sparse, '--format=posix', '--sparse-version=0.1')),
        /--sparse-version=1.0/,
      );
    });
  });
});
