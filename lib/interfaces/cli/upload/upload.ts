import { randomBytes } from 'node:crypto';
import { repeat, type TimerHandle } from '../../../base/primitives/index.js';
import type { Operator } from '../../../client/index.js';
import {
  packDirectory,
  tryPackDirectory,
  type PackedUpload,
} from '../../../client/operator/uploads/index.js';
import { UPLOAD_LIMITS, storedUploadUri, uploadUri, uploadsService } from '../../../protocol/wire/index.js';
import type { ClientFlags, Context } from '../context.js';
import { EXIT } from '../exit.js';
import { describeUpload } from './describe.js';
import type { UploadFlags } from './flag.js';
import { withStoredUpload } from './stored.js';
import { untilInterrupted, withOperator } from '../commands/with-operator.js';

const { methods } = uploadsService;
const RENEW_MS = UPLOAD_LIMITS.leaseMs / 5;
/** An upload outlasts an election. */
const TIMEOUT_MS = 30_000;

/**
 * Sends a directory for tasks, and calls `use` with the URI that names it. Only a directory that is too large for the
 * replicated state goes to the store of files.
 */
export function withTaskUpload(
  context: Context<ClientFlags & UploadFlags>,
  directory: string,
  use: (uri: ReturnType<typeof uploadUri>) => Promise<number>,
): Promise<number> {
  const packed = tryPackDirectory(directory, context.flags.gitIgnored);
  return 'excess' in packed
    ? withStoredUpload(context, directory, (reference) => use(storedUploadUri(reference)))
    : withPackedUpload(context, directory, packed, (id) => use(uploadUri(id)));
}

/** Sends a directory for a job. Its spec names the upload, so the upload must be in the replicated state. */
export function withJobUpload(
  context: Context<ClientFlags & UploadFlags>,
  directory: string,
  use: (id: string) => Promise<number>,
  isStillNeeded: () => boolean,
): Promise<number> {
  const packed = packDirectory(directory, context.flags.gitIgnored);
  return withPackedUpload(context, directory, packed, use, isStillNeeded);
}

/**
 * Sends an archive to the masters, keeps it there while `use` runs, and deletes it then unless `isStillNeeded`. If this
 * process is killed, the masters delete it once no job names it.
 */
function withPackedUpload(
  context: Context,
  directory: string,
  packed: PackedUpload,
  use: (id: string) => Promise<number>,
  isStillNeeded: () => boolean = () => false,
): Promise<number> {
  if (!context.json) context.io.err(describeUpload({ ...packed, directory, bytes: packed.archive.length }));
  const id = randomBytes(16).toString('hex');
  const size = packed.archive.length;
  return withOperator(context, async (operator) => {
    const sent = await untilInterrupted(context, (signal) =>
      sendUpload(context, operator, id, packed.archive, signal),
    );
    const renewal = renewUploads(context, operator, [{ id, size }]);
    try {
      return sent === EXIT.done ? await use(id) : sent;
    } finally {
      renewal.cancel();
      if (!isStillNeeded()) await operator.invoke(methods.deleteUpload, { id }).catch(() => undefined);
    }
  });
}

/** Keeps complete uploads that no spec names yet. The lease outlasts several renewals that fail. */
export function renewUploads(
  context: Context,
  operator: Operator,
  uploads: readonly { readonly id: string; readonly size: number }[],
): TimerHandle {
  return repeat(context.io.ports(context.connection).world.timers, RENEW_MS, () => {
    for (const { id, size } of uploads)
      operator.invoke(methods.writeUpload, { id, size, offset: size }).catch(() => undefined);
  });
}

export async function sendUpload(
  { timeoutMs }: Context,
  operator: Operator,
  id: string,
  archive: Buffer,
  signal?: AbortSignal,
): Promise<number> {
  const size = archive.length;
  for (let offset = 0; offset < size; offset += UPLOAD_LIMITS.partBytes) {
    if (signal?.aborted === true) break;
    const data = archive.subarray(offset, offset + UPLOAD_LIMITS.partBytes);
    const waitLimitMs = offset === 0 ? timeoutMs : Math.max(timeoutMs, TIMEOUT_MS);
    await operator.invoke(methods.writeUpload, { id, size, offset, data }, waitLimitMs, waitLimitMs / 2);
  }
  return EXIT.done;
}
