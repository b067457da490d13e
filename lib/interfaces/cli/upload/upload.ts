import { randomBytes } from 'node:crypto';
import { repeat, type TimerHandle } from '../../../base/primitives/index.js';
import type { Operator } from '../../../client/index.js';
import { packDirectory } from '../../../client/uploads/index.js';
import { UPLOAD_LIMITS, uploadsService } from '../../../protocol/wire/index.js';
import type { Context } from '../context.js';
import { EXIT } from '../exit.js';
import { describeUpload } from './describe.js';
import { untilInterrupted, withOperator } from '../commands/with-operator.js';

const { methods } = uploadsService;
const RENEW_MS = UPLOAD_LIMITS.leaseMs / 5;
/** An upload outlasts an election. */
const TIMEOUT_MS = 30_000;

/**
 * Sends a directory to the masters, keeps it there while `use` runs, and deletes it then unless `isStillNeeded`. If this
 * process is killed, the masters delete it once no job names it.
 */
export function withUpload(
  context: Context,
  directory: string,
  use: (id: string) => Promise<number>,
  isStillNeeded: () => boolean = () => false,
): Promise<number> {
  const packed = packDirectory(directory);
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
