import { TepuiError } from '../../../../base/primitives/index.js';
import { parserThread } from '../../../../base/offload/index.js';
import { jobsService, orchestratorService } from '../../../../protocol/wire/index.js';
import type { LocalCall } from '../../local-calls.js';
import { CHRONOS_UPDATE, type TranslatedJob } from './translate.js';

const { apply } = orchestratorService.methods;
const MANAGER = 'chronos';
/** An attempt fails only if another change of the same job succeeds meanwhile. */
const ATTEMPTS = 20;
const NO_JOB = { stored: '', version: 0 } as const;

/** Adds or updates a job. An update keeps the keys that Chronos lacks, and the role unless it names one. */
export async function storeJob(call: LocalCall, principal: string, job: TranslatedJob): Promise<void> {
  if (job.trigger === null) await refuseLostTrigger(call, job.name);
  for (let attempt = 1; ; attempt++) {
    const { stored, version } = await storedJob(call, job);
    const client = { principal, sizeBytes: stored.length + job.json.length };
    const json =
      stored === ''
        ? job.json
        : (await parserThread.map(client, CHRONOS_UPDATE, [{ stored, sent: job.json }]))[0]!;
    try {
      await call(apply, {
        specs: [{ json, expected_version: version, keep_manager: true }],
        manager: MANAGER,
      });
      return;
    } catch (error) {
      if (!(error instanceof TepuiError && error.code === 'BAD_VERSION') || attempt === ATTEMPTS) throw error;
    }
  }
}

/** A client that sends only the fields that it changes would end the job's runs, and start one now. */
async function refuseLostTrigger(call: LocalCall, name: string): Promise<void> {
  const stored = await call(jobsService.methods.getJob, { name }).catch((error: unknown) => {
    if (error instanceof TepuiError && ['UNKNOWN_SERVICE', 'PERMISSION_DENIED'].includes(error.code))
      return null;
    throw error;
  });
  if (stored === null || stored.state === 'deleting') return;
  const lost = stored.parents.length > 0 ? 'parents' : /^(?!R0\/)./.test(stored.schedule) ? 'schedule' : null;
  if (lost !== null)
    throw new TepuiError(
      'INVALID_ARGUMENT',
      `${lost}: is missing, so the job would lose that and run at once. Send the whole job, or delete it first`,
    );
}

/** The JSON of the job's spec. It is empty, and the version is 0, if there is no such job. */
async function storedJob(
  call: LocalCall,
  { name, json }: TranslatedJob,
): Promise<{ readonly stored: string; readonly version: number }> {
  try {
    const { state, spec_json, version } = await call(jobsService.methods.getJob, { name });
    return state === 'deleting' ? NO_JOB : { stored: spec_json, version };
  } catch (error) {
    if (!(error instanceof TepuiError)) throw error;
    if (error.code === 'UNKNOWN_SERVICE') return NO_JOB;
    if (error.code !== 'PERMISSION_DENIED') throw error;
  }
  // Writing a job does not need job.read, and a plan shows its writer the stored spec.
  const { changes } = await call(apply, {
    specs: [{ json, keep_manager: true }],
    manager: MANAGER,
    dry_run: true,
  });
  const { action, version, before_json } = changes[0]!;
  if (before_json === '') return NO_JOB;
  return { stored: before_json, version: action === 'none' ? version : version - 1 };
}
