import { createHash } from 'node:crypto';
import fs from 'node:fs/promises';
import path from 'node:path';
import { TepuiError } from '../../base/primitives/index.js';
import { filesService, type api } from '../wire/index.js';
import { archiveContent, unpackArchive } from './archive.js';
import { contentChecksum, handleContent } from './content.js';
import { explainFailure } from './failure.js';
import { listDirectoryInTurns } from './listing.js';
import { FILE_CALL_MS, FILE_PART_BYTES, type Transfer } from './transfer.js';

const PARTS_IN_FLIGHT = 4;

/** Writes the stored bytes, so for a directory its archive. `file` appears only once it is complete and verified. */
export function receiveFile(transfer: Transfer, reference: api.FileReference, file: string): Promise<void> {
  return besides(file, async (staging) => {
    const partial = path.join(staging, 'file');
    const mode = reference.executable ? 0o755 : 0o644;
    await fs.writeFile(partial, verifiedParts(transfer, reference), { mode, flush: true });
    await fs.rename(partial, file);
  });
}

/**
 * Writes a file or a directory, all or nothing. A file replaces a file. A directory that has other content is replaced
 * only with `replace`, since that deletes the user's files.
 */
export async function receivePath(
  transfer: Transfer,
  reference: api.FileReference,
  given: string,
  { replace = false }: { readonly replace?: boolean | undefined } = {},
): Promise<void> {
  try {
    if (given === '') throw new TepuiError('INVALID_ARGUMENT', 'the path is empty');
    const target = await fs.realpath(given).catch(() => path.resolve(given));
    const existing = await fs.stat(target).catch(() => null);
    if (existing !== null && !(reference.directory ? existing.isDirectory() : existing.isFile()))
      throw new TepuiError(
        'INVALID_ARGUMENT',
        `it exists and is not a ${reference.directory ? 'directory' : 'regular file'}. Give the path that the download itself should have`,
      );
    if (!reference.directory) return await receiveFile(transfer, reference, target);
    const isOccupied = existing !== null && (await fs.readdir(target)).length > 0;
    if (isOccupied && (await hasContent(target, reference))) return;
    if (isOccupied && `${process.cwd()}/`.startsWith(path.join(target, '/')))
      throw new TepuiError(
        'INVALID_ARGUMENT',
        'that would delete the working directory. Give the path that the downloaded directory itself should have',
      );
    if (isOccupied && !replace)
      throw new TepuiError(
        'INVALID_ARGUMENT',
        'the directory has other content. Delete it, give another path, or set the option `replace`',
      );
    await receiveDirectory(transfer, reference, target, isOccupied);
  } catch (error) {
    throw explainFailure(`cannot download to ${JSON.stringify(given)}`, given, error);
  }
}

function receiveDirectory(
  transfer: Transfer,
  reference: api.FileReference,
  target: string,
  isOccupied: boolean,
): Promise<void> {
  return besides(target, async (staging) => {
    const [unpacked, former] = [path.join(staging, 'new'), path.join(staging, 'old')];
    const archive = await fs.open(path.join(staging, 'archive'), 'w+');
    try {
      await fs.writeFile(archive, verifiedParts(transfer, reference));
      await fs.mkdir(unpacked, 0o755);
      await unpackArchive(handleContent(archive, reference.size), unpacked);
    } finally {
      await archive.close();
    }
    if (isOccupied) await fs.rename(target, former);
    await fs.rename(unpacked, target).catch(async (error: unknown) => {
      if (isOccupied) await fs.rename(former, target);
      throw error;
    });
  });
}

async function hasContent(directory: string, { sha256, size }: api.FileReference): Promise<boolean> {
  const listing = await listDirectoryInTurns(directory, { ignoring: false }).catch(() => null);
  const content = listing && archiveContent(directory, listing.entries);
  return content?.size === size && (await contentChecksum(content)) === sha256;
}

/** Runs `work` with a private directory on the file system of `target`, so that a rename puts the result in place. */
async function besides(target: string, work: (staging: string) => Promise<void>): Promise<void> {
  await fs.mkdir(path.dirname(target), { recursive: true });
  const staging = await fs.mkdtemp(path.join(path.dirname(target), '.tepui-download-'));
  try {
    await work(staging);
  } finally {
    await fs.rm(staging, { recursive: true, force: true });
  }
}

/** Throws after the last part unless the size and the checksum are those of the reference. */
export async function* verifiedParts(
  { call, attempt, signal, onProgress }: Transfer,
  { sha256, size }: api.FileReference,
): AsyncGenerator<Uint8Array> {
  const hash = createHash('sha256');
  const replies: Promise<api.ReadFileReply>[] = [];
  let [asked, done] = [0, 0];
  do {
    signal?.throwIfAborted();
    // The first part goes alone, because the master verifies its copy then. An empty file is asked for too.
    while (replies.length < (done === 0 ? 1 : PARTS_IN_FLIGHT) && asked < Math.max(size, 1)) {
      const reply = call(filesService.methods.readFile, { sha256, offset: asked, attempt }, FILE_CALL_MS);
      // An earlier part's failure ends the loop before this reply is awaited.
      reply.catch(() => undefined);
      replies.push(reply);
      asked += FILE_PART_BYTES;
    }
    const { data } = await replies.shift()!;
    if (data.length !== Math.min(FILE_PART_BYTES, size - done)) break;
    hash.update(data);
    yield data;
    done += data.length;
    onProgress?.(done, size);
  } while (done < size);
  if (done !== size || hash.digest('hex') !== sha256)
    throw new TepuiError(
      'FILE_MISSING',
      `the masters' file ${sha256.slice(0, 12)} does not have the reference's size and checksum. Check the reference; if it is right, a master's copy is damaged, so upload the file again`,
    );
}
