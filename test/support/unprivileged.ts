import { chmodSync, chownSync, mkdirSync } from 'node:fs';
import path from 'node:path';

const NOBODY = 65_534;

/** Runs `work` while `directory` looks like the root of a file system, with a `lost+found` that the user may not read. */
export function withLostAndFound<T>(directory: string, work: () => T | Promise<T>): Promise<T> {
  return withUnreadableDirectory(directory, 'lost+found', work);
}

/**
 * Creates an unreadable subdirectory `name` in `directory`, runs `work`, and makes the subdirectory readable again.
 * Root may read everything, so a test that runs as root gives `directory` to `nobody`, and runs `work` as that user.
 */
export async function withUnreadableDirectory<T>(
  directory: string,
  name: string,
  work: () => T | Promise<T>,
): Promise<T> {
  const isRoot = process.geteuid?.() === 0;
  const lost = path.join(directory, name);
  mkdirSync(lost, { mode: 0 });
  if (isRoot) {
    chownSync(directory, NOBODY, NOBODY);
    process.seteuid!(NOBODY);
  }
  try {
    return await work();
  } finally {
    if (isRoot) process.seteuid!(0);
    chmodSync(lost, 0o700);
  }
}
