// Tags: slow, ci
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { gzipSync } from 'node:zlib';
import { createFetcher } from '../../../../../lib/agent/tasks/fetcher/index.js';
import { packEntries, type ArchiveEntry } from '../../../../../lib/workloads/spec/archive/index.js';
import { uploadUri } from '../../../../../lib/protocol/wire/index.js';
import { quiet } from '../../../../support/quiet.js';
import { tar } from './archives.js';
import { fetcherHarness } from './harness.js';

const MIB = 2 ** 20;

function zeros(path: string, bytes: number): ArchiveEntry {
  return { path, type: 'File', mode: 0o644, content: Buffer.alloc(bytes) };
}

describe('bundles and uploads that the CLI did not pack', () => {
  const harness = fetcherHarness();

  function unpack(kind: 'bundle' | 'upload', archive: Buffer, sha256?: string): Promise<void> {
    const digest = sha256 === undefined ? '' : `;tar-sha256=${sha256}`;
    const bundle = {
      value: `data:${digest};base64,${archive.toString('base64')}`,
      output_file: 'bundle.tar.gz',
    };
    const fetcher = createFetcher({
      cacheDir: harness.path('uploads'),
      logger: quiet,
      readUpload: async (_, offset) => archive.subarray(offset),
    });
    const uris = [kind === 'bundle' ? bundle : uploadUri('0'.repeat(32))];
    return fetcher.fetch({ uris, sandbox: harness.path('sandbox'), signal: new AbortController().signal });
  }

  for (const [kind, limitMib, entries] of [
    ['bundle', 16, 2000],
    ['upload', 128, 20_000],
  ] as const) {
    const tooLarge = new RegExp(`the ${kind} holds more than ${limitMib} MiB or ${entries} entries`);
    const refuses = async (archive: Buffer, why: RegExp): Promise<void> => {
      await assert.rejects(unpack(kind, archive), why);
      assert.equal(fs.existsSync(harness.path('sandbox', kind)), false);
    };

    it(`unpacks nothing of the ${kind} that is compressed twice`, () =>
      refuses(gzipSync(packEntries([zeros(`${kind}/a`, 1000)]).gzip), /compressed twice/));

    it(`unpacks nothing of the ${kind} with one byte too many`, () =>
      refuses(packEntries([zeros(`${kind}/a`, 1), zeros(`${kind}/b`, limitMib * MIB)]).gzip, tooLarge));

    it(`unpacks nothing of the ${kind} with one entry too many`, () =>
      refuses(packEntries(Array.from({ length: entries + 1 }, () => zeros(`${kind}/a`, 0))).gzip, tooLarge));
  }

  it('counts the directories that paths imply', async () => {
    const deep = Array.from({ length: 30 }, (_, i) => zeros(`bundle/${i}/${'d/'.repeat(100)}file`, 0));
    await assert.rejects(unpack('bundle', packEntries(deep).gzip), /2000 entries/);
  });

  it('counts what follows the end of the archive', async () => {
    const padded = Buffer.concat([tar({ name: 'bundle/a' }), Buffer.alloc(40 * MIB)]);
    await assert.rejects(unpack('bundle', gzipSync(padded)), /more than 16 MiB/);
  });

  it('refuses a false digest, and names the true one', async () => {
    const { gzip, sha256 } = packEntries([zeros('bundle/a', 1)]);
    await assert.rejects(unpack('bundle', gzip, '0'.repeat(64)), new RegExp(`has the digest ${sha256}`));
  });

  it('unpacks a bundle that is at both limits', async () => {
    const files = Array.from({ length: 2000 }, (_, i) => zeros(`bundle/${i}`, i === 0 ? 16 * MIB : 0));
    const { gzip, sha256 } = packEntries(files);
    await unpack('bundle', gzip, sha256);
    assert.equal(fs.readdirSync(harness.path('sandbox', 'bundle')).length, 2000);
  });
});
