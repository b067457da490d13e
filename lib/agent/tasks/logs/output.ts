import { createHash } from 'node:crypto';
import fs from 'node:fs';
import { TepuiError } from '../../../base/primitives/index.js';
import { RELAY_CHUNK_BYTES, type api } from '../../../protocol/wire/index.js';
import { openConfined, readAt, statEntry, type OpenFile, type Sandbox } from '../../common/confined/index.js';
import { MAX_LOG_FILES } from './settings.js';
import { OutputTimes } from './times.js';

/** Limits the bytes that a tail searches for its lines. The search blocks the agent, and one progress bar can fill a file. */
const TAIL_BYTES = { least: 1 << 20, perLine: 16 << 10, most: 32 << 20 } as const;
const SEARCH_BYTES = 256 << 10;
const FINGERPRINT_BYTES = 64;
const LINE_FEED = 0x0a;

/** A position in a stream's files. `age` indexes the open files: 0 is the one being written. */
interface Position {
  readonly age: number;
  readonly offset: number;
  readonly skipped: boolean;
  /** Set if a tail starts here because of its byte limit. */
  readonly isTruncated?: true;
}

type Request = Omit<api.AgentRequestReadOutput, 'wait'>;
type Piece = Omit<api.AgentReplyOutput, 'ended'>;

/** Reads the next piece of a task's stdout or stderr. `isDown` says that the last process that wrote to it has exited. */
export function readOutput(sandbox: Sandbox, request: Request, isDown: boolean = false): Piece {
  const { cursor, timed } = request;
  const parsed = /^\d{1,20}:(\d{1,15}):\w{8}$/.exec(cursor);
  if (cursor !== '' && parsed === null)
    throw new TepuiError('INVALID_ARGUMENT', 'the cursor is not from an earlier reply');
  const name = request.stderr ? 'stderr' : 'stdout';
  const files: OpenFile[] = [];
  const times = new OutputTimes(sandbox);
  try {
    const settled = openNewestFirst(
      sandbox,
      name,
      (file) => parsed !== null && cursorOf(file, Number(parsed[1])) === cursor,
      files,
    );
    if (!settled || files.length === 0) return { ...noOutput(request), more: !settled };
    const resumed = parsed === null ? null : resume(files, cursor, Number(parsed[1]));
    if (timed === undefined) return pieceAt(files, resumed ?? startOf(files, request));
    const range = timed.previous ? previousProcess(files, times, resumed, isDown) : { from: oldest(files) };
    if (range === null) return noOutput(request);
    const visible = range.to === undefined ? files : endingAt(files, range.to);
    const newest = range.to?.age ?? 0;
    const start =
      resumed ??
      latest(
        range.from,
        startOf(visible, request, newest),
        firstSince(visible, times, timed.since_ms, newest),
      );
    return pieceAt(visible, start, times, newest);
  } finally {
    times.close();
    for (const { fd } of files) fs.closeSync(fd);
  }
}

/** Returns the last `bytes` of a task's stderr. It may return less if a surviving process keeps renaming the files. */
export function readStderrEnd(sandbox: Sandbox, bytes: number): Buffer {
  const parts: Uint8Array[] = [];
  for (let [cursor, more, length] = ['', true, 0]; more && length < bytes && parts.length < MAX_LOG_FILES;) {
    const piece = readOutput(sandbox, { stderr: true, cursor, tail_bytes: bytes });
    parts.push(piece.data);
    [cursor, more, length] = [piece.cursor, piece.more, length + piece.data.length];
  }
  return Buffer.concat(parts).subarray(-bytes);
}

export function noOutput({ cursor, timed }: Request): Piece {
  return {
    data: Buffer.alloc(0),
    cursor,
    more: false,
    skipped: false,
    ...(timed && { times: { marks: [] } }),
  };
}

/** Reads one piece of output from `start`. `newest` is the age of the newest file to read. */
function pieceAt(files: readonly OpenFile[], start: Position, times?: OutputTimes, newest = 0): Piece {
  let { age, offset } = start;
  for (; age > newest && offset >= files[age]!.stats.size; age--) offset = 0;
  const file = files[age]!;
  const span = times?.span(file, offset, RELAY_CHUNK_BYTES);
  const data = readAt(file, offset, span?.length ?? RELAY_CHUNK_BYTES);
  const end = offset + data.length;
  return {
    data,
    cursor: cursorOf(file, end),
    more: end < file.stats.size || age > newest,
    skipped: start.skipped,
    ...(start.isTruncated && { tail_cut: true }),
    ...(span && { times: { marks: span.marks } }),
  };
}

/** Returns the range of output of the process that exited last. A resumed read ends at the next restart. */
function previousProcess(
  files: readonly OpenFile[],
  times: OutputTimes,
  resumed: Position | null,
  isDown: boolean,
): { readonly from: Position; readonly to?: Position | undefined } | null {
  const restarts = files.flatMap((file, age) =>
    times.restarts(file).map((offset) => ({ age, offset, skipped: false })),
  );
  if (resumed !== null)
    return { from: resumed, to: restarts.findLast((one) => latest(one, resumed) === one) };
  if (isDown) return { from: restarts[0] ?? oldest(files) };
  return restarts.length === 0 ? null : { from: restarts[1] ?? oldest(files), to: restarts[0] };
}

function endingAt(files: readonly OpenFile[], { age, offset }: Position): OpenFile[] {
  const file = files[age]!;
  return files.with(age, {
    ...file,
    stats: Object.create(file.stats, { size: { value: offset } }) as fs.Stats,
  });
}

function firstSince(
  files: readonly OpenFile[],
  times: OutputTimes,
  sinceMs: number,
  newest: number,
): Position {
  for (let age = files.length - 1; age >= newest; age--) {
    const offset = times.offsetSince(files[age]!, sinceMs);
    if (offset < files[age]!.stats.size) return { age, offset, skipped: false };
  }
  return { age: newest, offset: files[newest]!.stats.size, skipped: false };
}

function oldest(files: readonly OpenFile[]): Position {
  return { age: files.length - 1, offset: 0, skipped: false };
}

/** Returns the latest position, or the first of several equal ones. */
function latest(...positions: readonly Position[]): Position {
  return positions.reduce((a, b) => (b.age < a.age || (b.age === a.age && b.offset > a.offset) ? b : a));
}

/** Opens a stream's files, newest first, until `isLast` holds. Returns false if a rotation has put their order in doubt. */
export function openNewestFirst(
  sandbox: Sandbox,
  name: string,
  isLast: (file: OpenFile) => boolean,
  files: OpenFile[],
): boolean {
  const current = (): number | undefined => statEntry(sandbox.directory, name)?.ino;
  const before = current();
  // Stop only at two missing names in a row, since a rotation that is under way leaves one name without a file.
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

/**
 * Builds a cursor from the inode, which survives renames, the offset, and a digest of the preceding bytes. The digest
 * reveals a truncated file or a reused inode.
 */
export function cursorOf(file: OpenFile, offset: number): string {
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

function startOfLastBytes(files: readonly OpenFile[], bytes: number, newest: number): Position {
  for (let [age, left] = [newest, bytes]; age < files.length; left -= files[age++]!.stats.size) {
    const offset = files[age]!.stats.size - left;
    if (offset > 0) return { age, offset, skipped: false, isTruncated: true };
  }
  return oldest(files);
}

function startOf(files: readonly OpenFile[], request: Request, newest = 0): Position {
  const { tail_lines: tailLines = null, tail_bytes: tailBytes } = request;
  if (tailBytes !== undefined) return startOfLastBytes(files, tailBytes, newest);
  if (tailLines === 0) return { age: newest, offset: files[newest]!.stats.size, skipped: false };
  if (tailLines === null) return oldest(files);
  const limitBytes = Math.min(Math.max(tailLines * TAIL_BYTES.perLine, TAIL_BYTES.least), TAIL_BYTES.most);
  let [lines, seenBytes] = [0, 0];
  let lineStart: Position | undefined;
  for (const [age, file] of files.entries()) {
    if (age < newest) continue;
    for (let end = file.stats.size; end > 0;) {
      if (seenBytes >= limitBytes)
        return { age, offset: end, skipped: false, ...lineStart, isTruncated: true };
      const from = Math.max(0, end - SEARCH_BYTES);
      // The very last line feed ends the last line and starts none.
      const data = readAt(file, from, end - from - (seenBytes === 0 ? 1 : 0));
      for (let i = data.length - 1; i >= 0; i--)
        if (data[i] === LINE_FEED && ++lines === tailLines)
          return { age, offset: from + i + 1, skipped: false };
      const first = data.indexOf(LINE_FEED);
      if (first >= 0) lineStart = { age, offset: from + first + 1, skipped: false };
      seenBytes += end - from;
      end = from;
    }
  }
  return oldest(files);
}
