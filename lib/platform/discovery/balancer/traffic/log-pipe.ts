import { constants, existsSync, openSync } from 'node:fs';
import { Socket } from 'node:net';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { runTool } from '../../../../base/tools/index.js';
import { LONGEST_LINE } from './log-format.js';

/**
 * The pipe in HAProxy's private directory that is its stdout. It is a named pipe, so that a later `tepui lb` can go on
 * reading.
 */
const LOG_PIPE = 'access';
const READ_BYTES = 65_536;
/** A Perl script that enlarges the pipe, since Node has no fcntl. 1031 is F_SETPIPE_SZ, and 1 MiB is an ordinary user's limit. */
const ENLARGE = 'open(my $pipe, "+<", $ARGV[0]) or exit 1; fcntl($pipe, 1031, 1048576) or exit 1';
const PAUSE_MS = { large: 20, small: 2 };

/**
 * Opens the directory's pipe, if it has one. The descriptor is also open for reading, so that no write fails for lack
 * of a reader.
 */
export function openLogPipe(directory: string): number | undefined {
  const file = path.join(directory, LOG_PIPE);
  return existsSync(file) ? openSync(file, constants.O_RDWR | constants.O_NONBLOCK) : undefined;
}

/**
 * Calls `onLines` with batches of whole lines, and resolves with a function that stops. It pauses after each batch,
 * since a wake-up for each line would cost as much as the request. HAProxy never waits, but drops the lines that do not
 * fit into the pipe.
 */
export async function readLogPipe(
  directory: string,
  onLines: (text: string) => void,
): Promise<() => Promise<void>> {
  const file = path.resolve(directory, LOG_PIPE);
  if (!existsSync(file)) await runTool('mkfifo', ['-m', '600', file]);
  const fd = openLogPipe(directory)!;
  const pauseMs = await runTool('perl', ['-e', ENLARGE, file]).then(
    () => PAUSE_MS.large,
    () => PAUSE_MS.small,
  );
  const buffer = Buffer.allocUnsafeSlow(READ_BYTES);
  let rest = '';
  const callback = (length: number): boolean => {
    const text = rest + buffer.toString('latin1', 0, length);
    const end = text.lastIndexOf('\n') + 1;
    rest = text.slice(end, end + LONGEST_LINE);
    onLines(text.slice(0, end));
    if (length === READ_BYTES) return true;
    setTimeout(() => socket.resume(), pauseMs).unref();
    return false;
  };
  const options = { fd, readable: true, writable: false, onread: { buffer, callback } };
  const socket: Socket = new Socket(options);
  return async () => {
    // Wait for the lines that came during the last pause.
    await delay(2 * pauseMs);
    socket.destroy();
  };
}
