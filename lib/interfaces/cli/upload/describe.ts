import type { SpecUpload } from '../../../client/index.js';
import { formatSize } from '../../../client/operator/uploads/index.js';
import { OWN_IGNORE_FILE } from '../../../protocol/files/index.js';
import { printable } from '../table.js';

const SKIPPED_SHOWN = 10;

/** Says what is sent, and what is left out. */
export function describeUpload(
  { directory, bytes, files, skipped, hasIgnored }: SpecUpload,
  isCompressed = true,
): string {
  const lines = [
    `uploading ${files} ${files === 1 ? 'file' : 'files'} of ${directory} (${formatSize(bytes)}${isCompressed ? ' compressed' : ''})`,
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
