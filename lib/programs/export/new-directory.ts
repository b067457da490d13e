import { lstatSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import path from 'node:path';
import { TepuiError } from '../../base/primitives/index.js';
import { syncDirectory } from '../../base/tools/index.js';

/**
 * Creates the directory `target`, which must not exist. `fill` writes into a draft beside it that only the owner can
 * enter, and the draft gets its name when `fill` has succeeded. A failure leaves nothing.
 */
export async function createDirectory<T>(target: string, fill: (draft: string) => Promise<T>): Promise<T> {
  const whole = path.resolve(target);
  let draft: string | null = null;
  try {
    refuseExisting(whole);
    if (lstatSync(path.dirname(whole), { throwIfNoEntry: false }) === undefined)
      throw new TepuiError(
        'USAGE',
        `${path.dirname(whole)} does not exist: create it, or choose another --out`,
      );
    draft = mkdtempSync(`${whole}.partial-`);
    const result = await fill(draft);
    await syncDirectory(draft);
    refuseExisting(whole);
    renameSync(draft, whole);
    await syncDirectory(path.dirname(whole));
    return result;
  } catch (cause) {
    if (draft !== null) rmSync(draft, { recursive: true, force: true });
    if (!(cause instanceof Error && 'syscall' in cause)) throw cause;
    throw new TepuiError('STORAGE', `${target} cannot be written: ${cause.message}`, { cause });
  }
}

function refuseExisting(whole: string): void {
  if (lstatSync(whole, { throwIfNoEntry: false }) !== undefined)
    throw new TepuiError('USAGE', `${whole} exists, and an export replaces nothing: choose a new directory`);
}
