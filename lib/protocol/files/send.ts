import fs from 'node:fs/promises';
import { TepuiError } from '../../base/primitives/index.js';
import { filesService, type api } from '../wire/index.js';
import { archiveContent } from './archive.js';
import { contentChecksum, handleContent, type FileContent } from './content.js';
import { explainFailure } from './failure.js';
import { listDirectoryInTurns, type DirectoryListing, type ListingOptions } from './listing.js';
import { FILE_CALL_MS, FILE_PART_BYTES, type Transfer } from './transfer.js';

const MOST_SETBACKS = 20;

/** Sends the part at each reply's offset, until a reply has `complete`. Masters copy to each other in the same way. */
export async function sendParts(
  content: FileContent,
  write: (offset: number, data: Uint8Array) => Promise<api.WriteFileReply>,
): Promise<void> {
  const fitsOnePart = content.size <= FILE_PART_BYTES;
  let reply = await write(0, fitsOnePart ? await content.read(0, content.size) : new Uint8Array(0));
  for (let setbacks = 0; !reply.complete;) {
    const { offset } = reply;
    reply = await write(offset, await content.read(offset, FILE_PART_BYTES));
    if (reply.offset < content.size && reply.offset <= offset && ++setbacks > MOST_SETBACKS)
      throw new TepuiError(
        'UNREACHABLE',
        `the transfer had to go back ${setbacks} times, because different masters answered. Give the masters' own addresses, not a load balancer's`,
      );
  }
}

/** Resolves once a majority of the masters has the content, and the caller's team holds it. */
export async function sendContent(
  { call, attempt, signal, onProgress }: Transfer,
  content: FileContent,
): Promise<{ sha256: string; size: number }> {
  const file = { sha256: await contentChecksum(content, signal), size: content.size };
  await sendParts(content, async (offset, data) => {
    signal?.throwIfAborted();
    const reply = await call(
      filesService.methods.writeFile,
      { ...file, offset, data, attempt },
      FILE_CALL_MS,
    );
    onProgress?.(reply.offset, file.size);
    return reply;
  });
  return file;
}

/** Stores a file or a directory. If `given` itself is a link, it is followed. */
export async function sendPath(
  transfer: Transfer,
  given: string,
  { onListed, ...options }: ListingOptions & { onListed?: ((listing: DirectoryListing) => void) | undefined },
): Promise<api.FileReference> {
  try {
    // Without O_NONBLOCK, opening a pipe would wait for its writer.
    const handle = await fs.open(given, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK);
    try {
      const stat = await handle.stat();
      if (stat.isFile()) {
        const stored = await sendContent(transfer, handleContent(handle, stat.size));
        return { ...stored, directory: false, executable: (stat.mode & 0o100) !== 0 };
      }
      if (!stat.isDirectory()) throw new TepuiError('INVALID_ARGUMENT', 'it is not a file or directory');
    } finally {
      await handle.close();
    }
    const root = await fs.realpath(given);
    const listing = await listDirectoryInTurns(root, options);
    if (listing.hasIgnored && listing.entries.every(({ type }) => type === 'Directory'))
      throw new TepuiError(
        'INVALID_ARGUMENT',
        'ignore rules leave out all of its files. To send an ignored file, write !NAME in .tepuiignore',
      );
    onListed?.(listing);
    const stored = await sendContent(transfer, archiveContent(root, listing.entries));
    return { ...stored, directory: true, executable: false };
  } catch (error) {
    throw explainFailure(`cannot upload ${JSON.stringify(given)}`, given, error);
  }
}
