import { TepuiError } from '../../../../base/primitives/index.js';
import type { OffloadTask } from '../../../../base/offload/index.js';
import { translateChronos, mergeChronosUpdate } from '../../../../workloads/spec/chronos/index.js';
import { decodeSpec, keyed, type JobInput, type JobSpec } from '../../../../workloads/spec/index.js';

export interface TranslatedJob {
  readonly name: string;
  readonly trigger: 'schedule' | 'parents' | null;
  readonly paused: boolean;
  /** The spec. */
  readonly json: string;
  readonly warnings: readonly string[];
}

/** From Chronos's JSON of a job. Throws INVALID_ARGUMENT. */
export const CHRONOS_JOB: OffloadTask<string, TranslatedJob> = {
  name: 'chronos-job',
  run(text) {
    const { input: job, warnings } = translateChronos(parseBody(text));
    const { name, schedule, parents, paused } = job;
    return {
      name,
      trigger: schedule !== undefined ? 'schedule' : parents !== undefined ? 'parents' : null,
      paused: paused === true,
      json: JSON.stringify(job),
      warnings: warnings.map(keyed),
    };
  },
};

/** From the JSON of a stored spec and of the translated job that replaces it, to the JSON of the spec to store. */
export const CHRONOS_UPDATE: OffloadTask<{ readonly stored: string; readonly sent: string }, string> = {
  name: 'chronos-update',
  run: ({ stored, sent }) =>
    JSON.stringify(mergeChronosUpdate(decodeSpec(stored) as JobSpec, JSON.parse(sent) as JobInput)),
};

function parseBody(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new TepuiError('INVALID_ARGUMENT', `the body is not JSON: ${(cause as Error).message}`, { cause });
  }
}
