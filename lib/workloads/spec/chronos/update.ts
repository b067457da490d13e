// An update in Chronos's format changes only what that format can express.
import { TepuiError } from '../../../base/primitives/index.js';
import type { JobInput, JobSpec } from '../job.js';
import { checkSpec, parseSpec } from '../parse.js';
import { threeWayMerge } from '../three-way-merge.js';
import { fromChronos, toChronos } from './convert.js';

/** Merges a Chronos update into `stored`, unvalidated. Throws INVALID_ARGUMENT if Chronos cannot express `stored`. */
export function mergeChronosUpdate(stored: JobSpec, input: JobInput): unknown {
  const withRole = { role: stored.role, ...input };
  const sent = checkSpec(withRole).spec as JobSpec | undefined;
  if (sent === undefined) return withRole;
  const shown = asListed(stored);
  // A manual job is listed with a schedule that has no repetitions, and stays manual if that comes back unchanged.
  const staysManual = stored.manual && sent.schedule === shown.schedule;
  if (staysManual) return threeWayMerge(stored, shown, sent);
  const schedule = stored.schedule ?? shown.schedule;
  return threeWayMerge(
    { ...stored, manual: false, ...(schedule !== undefined && { schedule }) },
    shown,
    sent,
  );
}

function asListed(stored: JobSpec): JobSpec {
  try {
    return parseSpec({ ...fromChronos(toChronos(stored)), role: stored.role }) as JobSpec;
  } catch (cause) {
    if (!(cause instanceof TepuiError)) throw cause;
    throw new TepuiError(
      'INVALID_ARGUMENT',
      `job ${stored.name} does not fit Chronos's format (${cause.message}); change it with \`tepui apply\`, or delete it first`,
      { cause },
    );
  }
}
