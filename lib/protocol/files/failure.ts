import { getSystemErrorMap } from 'node:util';
import { TepuiError } from '../../base/primitives/index.js';

/** Puts what failed in front of the reason, and turns the error of a system call into INVALID_ARGUMENT. */
export function explainFailure(what: string, given: string, cause: unknown): unknown {
  if (cause instanceof TepuiError)
    return new TepuiError(cause.code, `${what}: ${cause.message}`, { cause, fields: cause.fields });
  const { syscall, errno = 0, code, path = given } = (cause ?? {}) as NodeJS.ErrnoException;
  if (syscall === undefined) return cause;
  const where = path === given ? '' : ` at ${JSON.stringify(path)}`;
  const why = getSystemErrorMap().get(errno)?.[1] ?? code;
  return new TepuiError('INVALID_ARGUMENT', `${what}: ${why}${where}`, { cause });
}
