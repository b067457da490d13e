import { TepuiError } from '../../../base/index.js';
import { identityOf } from '../../../spec/index.js';
import { jobsService, orchestratorService } from '../../../wire/index.js';
import type { LocalCall } from '../../local-calls.js';
import type { TranslatedJob } from './translate.js';

const { apply } = orchestratorService.methods;
const MANAGER = 'chronos';
/** An attempt fails only if another change of the same job succeeds meanwhile. */
const ATTEMPTS = 20;

/** Adds or replaces a job. One that names no role keeps the role of the job that it replaces. */
export async function storeJob(call: LocalCall, job: TranslatedJob): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    const { role, version } = job.hasRole ? {} : await storedJob(call, job);
    // The spec may be large, so it is not parsed again.
    const json = role === undefined ? job.json : `{"role":${JSON.stringify(role)},${job.json.slice(1)}`;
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

/** The version is 0 if there is no such job. */
async function storedJob(
  call: LocalCall,
  { name, json }: TranslatedJob,
): Promise<{ readonly role?: string | undefined; readonly version?: number }> {
  try {
    const { state, role, version } = await call(jobsService.methods.getJob, { name });
    return state === 'deleting' ? { version: 0 } : { role, version };
  } catch (error) {
    if (!(error instanceof TepuiError)) throw error;
    if (error.code === 'UNKNOWN_SERVICE') return { version: 0 };
    if (error.code !== 'PERMISSION_DENIED') throw error;
  }
  // Writing a job does not need job.read, and a plan shows its writer the stored spec.
  const { changes } = await call(apply, {
    specs: [{ json, keep_manager: true }],
    manager: MANAGER,
    dry_run: true,
  });
  const { action, version, before_json } = changes[0]!;
  if (before_json === '') return { version: 0 };
  return { role: identityOf(before_json)?.role, version: action === 'none' ? version : version - 1 };
}
