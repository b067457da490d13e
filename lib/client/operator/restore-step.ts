import { TepuiError, type ErrorCode } from '../../base/primitives/index.js';
import { asTepuiError } from '../../protocol/net/index.js';
import { operatorService } from '../../protocol/wire/index.js';
import type { MasterRequests } from '../connection/requests.js';
import type { RestoreReply } from './replies.js';
import { restoreRequest, type RestoreStep } from './requests.js';

/** The error codes that prove that the `commit` step of a restore had no effect. */
const REFUSED_RESTORE: ReadonlySet<ErrorCode> = new Set(['RESTORE_LOST', 'INVALID_ARGUMENT', 'UNSUPPORTED']);

/** Carries out `Operator.restoreStep`. A `commit` that fails without a definite refusal rejects with OUTCOME_UNKNOWN. */
export async function sendRestoreStep(
  requests: MasterRequests,
  restore: string,
  step: RestoreStep,
): Promise<RestoreReply> {
  try {
    return await requests.send(operatorService.methods.restore, restoreRequest(restore, step), true);
  } catch (cause) {
    const error = asTepuiError(cause);
    if (step.kind !== 'commit' || REFUSED_RESTORE.has(error.code)) throw error;
    throw new TepuiError('OUTCOME_UNKNOWN', `restore ${restore}: ${error.message}`, { cause: error });
  }
}
