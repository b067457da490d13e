import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import {
  archiveContent,
  bytesContent,
  listDirectory,
  unpackArchive,
  type DirectoryEntry,
} from '../../../../lib/protocol/files/index.js';
import { tempDirectory } from '../../../support/temp-directory.js';

const LONG_NAME = 'é'.repeat(60);
const directory = (name: string): DirectoryEntry => ({ type: 'Directory', name });
const file = (name: string): DirectoryEntry => ({ type: 'File', name, mode: 0o644, bytes: 0 });
const link = (name: string, linkpath: string): DirectoryEntry => ({ type: 'SymbolicLink', name, linkpath });

describe("a directory's archive", () => {
  let temp: ReturnType<typeof tempDirectory>;
  let source: string, target: string;

  function pack(
    root: string,
    entries = listDirectory(root, { ignoring: false }).entries,
  ): Promise<Uint8Array> {
    return archiveContent(root, entries).read(0, Infinity);
  }

  beforeEach(() => {
    temp = tempDirectory();
    [source, target] = [path.join(temp.path, 'source'), path.join(temp.path, 'target')];
    fs.mkdirSync(path.join(source, 'a'), { recursive: true });
    fs.mkdirSync(target);
    fs.writeFileSync(path.join(source, 'a/run'), 'hi\n', { mode: 0o700 });
    fs.writeFileSync(path.join(source, 'a.txt'), '', { mode: 0o600 });
    fs.writeFileSync(path.join(source, LONG_NAME), 'x');
    fs.symlinkSync(path.join(source, LONG_NAME), path.join(source, 'link'));
  });
  afterEach(() => temp.remove());

  it("has the bytes that Python's tarfile writes for these entries, whatever the times and owners", async () => {
    assert.equal(
      createHash('sha256')
        .update(await pack(source))
        .digest('hex'),
      'ae3a3db909ce6be92195a85cbdc0cbbe483f00a86596de25b7f9a3cd5494d7a2',
    );
  });

  it('is the same when it is read in parts of any size', async () => {
    fs.writeFileSync(path.join(source, 'a/data'), randomBytes(3000));
    const content = archiveContent(source, listDirectory(source, { ignoring: false }).entries);
    for (const length of [100, 512, 777]) {
      const parts = [];
      for (let offset = 0; offset < content.size; offset += length)
        parts.push(await content.read(offset, length));
      assert.deepEqual(Buffer.concat(parts), await pack(source));
    }
  });

  it('is unpacked to the same content by Tepui and by tar', async () => {
    fs.writeFileSync(path.join(source, 'a/data'), randomBytes(2_500_000));
    const archive = await pack(source);
    await unpackArchive(bytesContent(archive), target);
    assert.ok(Buffer.from(archive).equals(await pack(target)));
    const other = path.join(temp.path, 'other');
    fs.mkdirSync(other);
    execFileSync('tar', ['-xf', '-', '-C', other], { input: archive });
    assert.ok(Buffer.from(archive).equals(await pack(other)));
  });

  it('leaves out links that lead out, and ignored files only on request', () => {
    fs.symlinkSync(target, path.join(source, 'out'));
    fs.writeFileSync(path.join(source, '.env'), '');
    const skipped = (ignoring: boolean): string[] =>
      [...listDirectory(source, { ignoring }).skipped.values()].flat();
    assert.deepEqual(skipped(false), ['out']);
    assert.deepEqual(skipped(true), ['.env', 'out']);
  });

  const REFUSED: Record<string, DirectoryEntry[]> = {
    'a path that climbs': [file('../beside')],
    'an absolute path': [file('/beside')],
    'a file below a link': [directory('a'), link('b', 'a'), file('b/c')],
    'a file in place of a link': [link('a', 'b'), file('a')],
    'an absolute link': [link('a', '/')],
    'a link that climbs too far': [directory('a'), link('a/b', '../..')],
    'a link that climbs through another': [
      directory('a'),
      directory('a/b'),
      link('a/b/up', '../..'),
      link('a/b/c', 'up/..'),
    ],
  };
  for (const [what, entries] of Object.entries(REFUSED))
    it(`is refused with ${what}`, async () => {
      await assert.rejects(
        unpackArchive(bytesContent(await pack(source, entries)), target),
        /not the archive of a directory/,
      );
      assert.deepEqual(fs.readdirSync(temp.path), ['source', 'target']);
    });

  it('is refused if it is cut short or no archive', async () => {
    for (const bytes of [(await pack(source)).subarray(0, 1025), randomBytes(2048), new Uint8Array(0)])
      await assert.rejects(
        unpackArchive(bytesContent(bytes), fs.mkdtempSync(`${target}/`)),
        /cut short or has another format/,
      );
  });
});
