// Any client can send a bundle or an upload, so the agent enforces the same size limits as the CLI that packs them.
import { createHash } from 'node:crypto';
import { Parser, type ReadEntry } from 'tar';
import { ARCHIVE_LIMITS, MEGABYTE, type ArchiveLimits } from '../../../../base/primitives/index.js';
import type { PackedArchive } from '../item.js';
import { decompress } from './decompress.js';
import { partsOf } from './sandbox-writer.js';

const GZIP_MAGIC = '\x1f\x8b';
/** The most tar bytes per entry besides its data: headers and padding, with the longest path and link target. */
const MOST_BYTES_AROUND_ENTRY = 10 * 1024;

/** Reads the archive without writing anything. Throws as soon as it is over a limit, or at the end if its digest is wrong. */
export async function checkPacked(fd: number, { kind, sha256 }: PackedArchive): Promise<void> {
  const limits = ARCHIVE_LIMITS[kind];
  const refuseSize = (): never => {
    throw new Error(
      `the ${kind} holds more than ${limits.bytes / MEGABYTE} MiB or ${limits.entries} entries; put the files into an image or a volume`,
    );
  };
  // Parse errors are ignored here, since the extraction reports a damaged archive.
  const parser = new Parser({ zstd: false, onReadEntry: entryCounter(limits, refuseSize) });
  const hash = createHash('sha256');
  let start = '';
  let tarBytes = 0;
  let hasEnded = false;
  parser.on('eof', () => (hasEnded = true));
  await decompress(fd, (chunk) => {
    // Refuse nested gzip, which the tar parser would decompress again, without a limit.
    start += chunk.toString('latin1', 0, GZIP_MAGIC.length - start.length);
    if (start === GZIP_MAGIC) throw new Error(`the ${kind} is compressed twice; compress it once, with gzip`);
    tarBytes += chunk.length;
    if (tarBytes > limits.bytes + limits.entries * MOST_BYTES_AROUND_ENTRY) refuseSize();
    hash.update(chunk);
    if (!hasEnded) parser.write(chunk);
  });
  const actual = hash.digest('hex');
  if (sha256 !== undefined && actual !== sha256)
    throw new Error(`the ${kind} has the digest ${actual} before compression; correct its sha256`);
}

/** Returns a listener that enforces the limits. Parent directories count too, since one entry can imply thousands. */
function entryCounter(limits: ArchiveLimits, refuse: () => never): (entry: ReadEntry) => void {
  const parents = new Set<string>();
  let entries = 0;
  let bytes = 0;
  return (entry) => {
    const parts = partsOf(entry.path).slice(0, -1);
    for (; parts.length > 0 && !parents.has(parts.join('/')); parts.pop()) parents.add(parts.join('/'));
    entries += 1;
    if (Math.max(entries, parents.size) > limits.entries) refuse();
    entry.on('data', (chunk) => {
      bytes += chunk.length;
      if (bytes > limits.bytes) refuse();
    });
  };
}
