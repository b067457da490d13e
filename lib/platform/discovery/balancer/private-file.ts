import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { swapFile } from '../../../base/tools/index.js';

/** Replaces a file atomically with a file that only its owner can read. */
export async function writePrivateFile(file: string, text: string): Promise<void> {
  await mkdir(path.dirname(file), { recursive: true, mode: 0o700 });
  await swapFile(file, text, { mode: 0o600, flush: true });
}
