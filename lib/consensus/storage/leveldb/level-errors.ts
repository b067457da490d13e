import { messageOf } from '../directory/failure-latch.js';

/**
 * The exit code of `level-probe.ts` for corruption that LevelDB reports as an error. The master treats it like a crash
 * of that program, because its own reads might abort before they get that error.
 */
export const EXIT_DAMAGED = 3;

/** Returns the `code` of the innermost error in the chain of causes that has one, or an empty string. */
export function codeOf(error: unknown): string {
  let code = '';
  for (let e = error; e instanceof Error; e = e.cause) {
    const own = (e as { code?: unknown }).code;
    if (typeof own === 'string') code = own;
  }
  return code;
}

/**
 * Returns whether a LevelDB error means that its files are damaged. LevelDB reports some damage as an I/O error. For
 * example, a read beyond the end of a truncated table gives "Invalid argument".
 */
export function isCorruption(error: unknown): boolean {
  if (codeOf(error) === 'LEVEL_CORRUPTION') return true;
  return /corruption|missing files|\.ldb: (invalid argument|no such file)/i.test(messageOf(error));
}
