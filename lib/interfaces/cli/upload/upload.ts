import { randomBytes } from 'node:crypto';
import { repeat, type TimerHandle } from '../../../base/primitives/index.js';
import type { Operator } from '../../../client/index.js';
import { UPLOAD_LIMITS, uploadsService } from '../../../protocol/wire/index.js';
import type { Context } from '../context.js';
import { EXIT } from '../exit.js';
import { printable } from '../table.js';
import { OWN_IGNORE_FILE } from '../../../protocol/files/index.js';
import { formatSize, packDirectory, type PackedUpload } from './pack.js';
import { untilInterrupted, withOperator } from '../commands/with-operator.js';

const { methods } = uploadsService;
const SKIPPED_SHOWN = 10;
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
  if (!context.json) context.io.err(describePacked(directory, packed));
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

function describePacked(directory: string, { archive, files, skipped, hasIgnored }: PackedUpload): string {
  const lines = [
    `uploading ${files} ${files === 1 ? 'file' : 'files'} of ${directory} (${formatSize(archive.length)} compressed)`,
  ];
  for (const [reason, names] of skipped) {
    const shallowFirst = names.toSorted((a, b) => depth(a) - depth(b));
    const more = names.length > SKIPPED_SHOWN ? ` and ${names.length - SKIPPED_SHOWN} more` : '';
    lines.push(`skipped ${reason}: ${shallowFirst.slice(0, SKIPPED_SHOWN).join(', ')}${more}`);
  }
  if (hasIgnored) lines.push(`to send an ignored file, write !NAME in ${OWN_IGNORE_FILE}`);
  return lines.map((line) => `tepui: ${printable(line)}\n`).join('');
}

function depth(name: string): number {
  return name.slice(0, -1).split('/').length;
}
