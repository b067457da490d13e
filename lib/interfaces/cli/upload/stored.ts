// Sends a directory of `tepui run --upload` to the masters' store of files.
import { TepuiError, repeat } from '../../../base/primitives/index.js';
import type { FileReference } from '../../../client/index.js';
import { FileClient } from '../../../client/internal/index.js';
import { formatSize, shrinkingAdvice } from '../../../client/operator/uploads/index.js';
import type { DirectoryEntry, DirectoryListing } from '../../../protocol/files/index.js';
import { filesService } from '../../../protocol/wire/index.js';
import { untilInterrupted, withOperator } from '../commands/with-operator.js';
import type { ClientFlags, Context } from '../context.js';
import { EXIT } from '../exit.js';
import { printable } from '../table.js';
import { describeUpload } from './describe.js';
import type { UploadFlags } from './flag.js';

/** Far below the default of `files.leaseMs`. A renewal may make the masters verify the whole file. */
const RENEW_MS = 900_000;
/** No `files.maxFileMb` allows this much, so the directory is refused before its checksum is computed. */
const NEVER_STORED_BYTES = 2 ** 33;

/** Renews the file's lease while `use` runs. The masters delete the file when the lease ends. */
export function withStoredUpload(
  context: Context<ClientFlags & UploadFlags>,
  directory: string,
  use: (reference: FileReference) => Promise<number>,
): Promise<number> {
  return withOperator(context, async (operator) => {
    let reference: FileReference | undefined;
    const sent = await untilInterrupted(context, async (signal) => {
      reference = await storeDirectory(context, directory, signal);
      return EXIT.done;
    });
    if (reference === undefined || sent !== EXIT.done) return sent;
    const { sha256, size } = reference;
    const renewal = repeat(context.io.ports(context.connection).world.timers, RENEW_MS, () => {
      operator.invoke(filesService.methods.writeFile, { sha256, size }).catch(() => undefined);
    });
    return use(reference).finally(() => renewal.cancel());
  });
}

async function storeDirectory(
  context: Context<ClientFlags & UploadFlags>,
  directory: string,
  signal: AbortSignal,
): Promise<FileReference> {
  let listed: readonly DirectoryEntry[] | undefined;
  const onListed = ({ entries, ...left }: DirectoryListing): void => {
    listed = entries;
    const files = entries.filter((one) => one.type === 'File');
    const bytes = files.reduce((sum, file) => sum + file.bytes, 0);
    if (bytes >= NEVER_STORED_BYTES)
      throw new TepuiError('TOO_LARGE', `it has ${formatSize(bytes)}, which is more than files.maxFileMb`);
    if (!context.json)
      context.io.err(describeUpload({ ...left, directory, bytes, files: files.length }, false));
  };
  const client = new FileClient(context.connection, context.io.ports(context.connection));
  try {
    return await client.upload(directory, { signal, onListed, gitIgnored: context.flags.gitIgnored });
  } catch (cause) {
    const isTooLarge = cause instanceof TepuiError && ['TOO_LARGE', 'FILES_FULL'].includes(cause.code);
    if (!isTooLarge || listed === undefined) throw cause;
    throw new TepuiError(cause.code, printable(`${cause.message}. ${shrinkingAdvice(listed)}`), {
      cause,
    });
  } finally {
    client.close();
  }
}
