import { TepuiError, type ErrorCode } from '../../../../lib/base/primitives/index.js';
import { isRepeatable } from '../../../../lib/client/connection/refusals.js';
import type { TreeHistory } from './tree-history.js';

const AFTER_FAULTS: readonly ErrorCode[] = ['SESSION_EXPIRED', 'GROWTH_REFUSED'];
/** Here only a restore deletes the contender of a live znode session. */
const AFTER_RESTORE: readonly ErrorCode[] = ['RESTORED', 'LOCK_LOST'];

/** Returns the error if faults explain it, or if it has one of the codes. Throws any other error, which ends the run. */
export function expectedError(
  history: TreeHistory,
  error: unknown,
  ...codes: readonly ErrorCode[]
): TepuiError {
  if (!(error instanceof TepuiError)) throw error;
  const expected = [...codes, ...AFTER_FAULTS, ...(history.restoredAt > 0 ? AFTER_RESTORE : [])];
  if (isRepeatable(error) || expected.includes(error.code)) return error;
  throw error;
}
