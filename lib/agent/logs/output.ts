import { createHash } from 'node:crypto';
import fs from 'node:fs';
import { TepuiError } from '../../base/index.js';
import { RELAY_CHUNK_BYTES, type ReadOutput, type TaskOutput } from '../../wire/index.js';
import { openConfined, readAt, statEntry, type OpenFile, type Sandbox } from '../confined/index.js';
import { MAX_LOG_FILES } from './settings.js';

const TAIL_LIMIT_BYTES = 1 << 20;
const FINGERPRINT_BYTES = 64;
const LINE_FEED = 0x0a;

/** `age` indexes the open files: 0 is the one being written. */
interface Position {
  readonly age: number;
  readonly offset: number;
  readonly skipped: boolean;
}

/** The next piece of a task's stdout or stderr. */
export function readOutput(sandbox: Sandbox, request: Omit<ReadOutput, 'wait'>): Omit<TaskOutput, 'ended'> {
  const { cursor, tailLines } = request;
  const parsed = /^\d{1,20}:(\d{1,15}):\w{8}$/.exec(cursor);
  if (cursor !== '' && parsed === null)
    throw new TepuiError('INVALID_ARGUMENT', 'the cursor is not from an earlier reply');
  const name = request.stderr ? 'stderr' : 'stdout';
  const files: OpenFile[] = [];
  try {
    const settled = openNewestFirst(
      sandbox,
      name,
      (file) => parsed !== null && cursorOf(file, Number(parsed[1])) === cursor,
      files,
    );
    if (!settled || files.length === 0)
      return { data: Buffer.alloc(0), cursor, more: !settled, skipped: false };
    const start = parsed === null ? startOf(files, tailLines) : resume(files, cursor, Number(parsed[1]));
    let { age, offset } = start;
    for (; age > 0 && offset >= files[age]!.stats.size; age--) offset = 0;
    const file = files[age]!;
    const data = readAt(file, offset, RELAY_CHUNK_BYTES);
    const end = offset + data.length;
    return {
      data,
      cursor: cursorOf(file, end),
      more: age > 0 || end < file.stats.size,
      skipped: start.skipped,
    };
  } finally {
    for (const { fd } of files) fs.closeSync(fd);
  }
}

/** Opens the files back to the one for which `isLast` holds. False if a rotation came between, so that their order is in doubt. */
function openNewestFirst(
  sandbox: Sandbox,
  name: string,
  isLast: (file: OpenFile) => boolean,
  files: OpenFile[],
): boolean {
  const current = (): number | undefined => statEntry(sandbox.directory, name)?.ino;
  const before = current();
  // A rotation that is under way leaves one name without a file.
  for (let age = 0, missing = 0; age < MAX_LOG_FILES && missing < 2; age++) {
    const file = openConfined(sandbox, age === 0 ? name : `${name}.${age}`);
    missing = file === null ? missing + 1 : 0;
    if (file === null) continue;
    if (!file.stats.isFile() || files.some(({ stats }) => stats.ino === file.stats.ino)) {
      fs.closeSync(file.fd);
      continue;
    }
    files.push(file);
    if (isLast(file)) break;
  }
  return current() === before;
}

/** The inode survives a rename. A digest of the bytes before the offset shows if it was truncated, or reused for a newer file. */
function cursorOf(file: OpenFile, offset: number): string {
  const length = Math.min(offset, FINGERPRINT_BYTES);
  const digest = createHash('sha256')
    .update(readAt(file, offset - length, length))
    .digest('hex');
  return `${file.stats.ino}:${offset}:${digest.slice(0, 8)}`;
}

function resume(files: readonly OpenFile[], cursor: string, offset: number): Position {
  const age = files.findIndex((file) => cursorOf(file, offset) === cursor);
  return age < 0 ? { age: files.length - 1, offset: 0, skipped: true } : { age, offset, skipped: false };
}

function startOf(files: readonly OpenFile[], tailLines: number | null): Position {
  if (tailLines === 0) return { age: 0, offset: files[0]!.stats.size, skipped: false };
  let [lines, seenBytes] = [0, 0];
  for (const [age, file] of tailLines === null ? [] : files.entries()) {
    const from = Math.max(0, file.stats.size - (TAIL_LIMIT_BYTES - seenBytes));
    const data = readAt(file, from, TAIL_LIMIT_BYTES);
    for (let i = data.length - 1; i >= 0; i--, seenBytes++) {
      // The very last line feed ends the last line and starts none.
      if (data[i] === LINE_FEED && seenBytes > 0 && ++lines === tailLines)
        return { age, offset: from + i + 1, skipped: false };
    }
    if (from > 0) return { age, offset: from, skipped: false };
  }
  return { age: files.length - 1, offset: 0, skipped: false };
}
