import { isUtf8 } from 'node:buffer';
import { withoutEscapes } from '../../../base/primitives/index.js';
import type { StoredLine } from '../lines.js';

/**
 * The longest text of a line as JSON. A store silently ignores an entry above 256 KiB, and a long line of control
 * characters would exceed that.
 */
const LONGEST_JSON = 140_000;
const ALWAYS_FITS_BYTES = 16 << 10;

const REASONS = {
  throttled: 'because this log exceeds its share of the history store',
  rotated: 'because the log was rotated before they were sent to the history store',
  deleted: 'because the sandbox was deleted before they were sent to the history store',
} as const;

/** Encodes the fields `_msg`, `plain` and `base64` of a line, as JSON without braces. */
export function encodeMessage(text: string, data: Buffer, start: number, end: number): string {
  const json = JSON.stringify(text);
  const plain =
    end - start <= ALWAYS_FITS_BYTES && text.includes('\u001b[')
      ? `,"plain":${JSON.stringify(withoutEscapes(text))}`
      : '';
  if (json.length <= LONGEST_JSON && (!text.includes('\ufffd') || isUtf8(data.subarray(start, end))))
    return `"_msg":${json}${plain}`;
  const shown =
    end - start <= ALWAYS_FITS_BYTES ? json : JSON.stringify(text.replaceAll(/[^\n\P{Cc}]|\ufffd/gu, '?'));
  return `"_msg":${shown}${plain},"base64":"${data.toString('base64', start, end)}"`;
}

export interface ShippingGap {
  readonly reason: NonNullable<StoredLine['reason']>;
  readonly dropped: number;
  readonly droppedBytes: number;
  readonly isEstimated: boolean;
  readonly sinceMs: number;
  readonly untilMs: number;
}

/** Returns the JSON line that marks a gap in a log. `fields` are those of the first missing line. */
export function dropMarker(fields: object, { isEstimated, ...gap }: ShippingGap): string {
  const count = `${isEstimated ? 'about ' : ''}${gap.dropped} ${gap.dropped === 1 ? 'line was' : 'lines were'}`;
  const line = { ...fields, ...gap, ...(isEstimated && { estimated: 'true' }) };
  return `${JSON.stringify({ ...line, _time: gap.untilMs, _msg: `${count} dropped ${REASONS[gap.reason]}\n` })}\n`;
}
