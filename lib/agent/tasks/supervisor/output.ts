// The stdout and stderr of tasks: plain files, or named pipes that the supervisor copies into rotating files.
import fs from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import { continueFile, createFile, makeRoot, removeFile } from '../../common/confined/index.js';
import { markRestart } from '../logs/times.js';
import { libc } from '../../common/platform/libc.js';
import type { ProcessUser, Rotation, SpawnOrder } from './port.js';
import { RotatingFile } from './rotating-file.js';

/** What the next supervisor needs to go on copying. */
export interface Piping {
  /** The path of each pipe is this, a dot, and the name of its file. */
  readonly pipes: string;
  readonly rotation: Rotation;
  readonly owner?: ProcessUser | undefined;
}

/** The caller closes them after the spawn. */
export interface OutputFiles {
  readonly written: number[];
  /**
   * Reading ends for the task to inherit. While it holds them, no write raises SIGPIPE. One descriptor for both ends would not do:
   * older versions of `tail -f` take a readable stdout for a broken pipe.
   */
  readonly spare: number[];
}

const NAMES = ['stdout', 'stderr'] as const;
const { O_NONBLOCK, O_RDONLY, O_WRONLY } = fs.constants;
/** The most that a task can make a pipe hold, unless it is root. */
const PIPE_BYTES = 1 << 20;

/** One for all pipes: a new one for each made V8 collect the whole heap every few tasks. */
const rest = Buffer.allocUnsafe(PIPE_BYTES);
/** By the path of each pipe: copies what is left in it, and closes it. */
const finishers = new Map<string, () => void>();

/** Adds what a task gets as its stdout and stderr to `files`. */
export function openOutput(order: SpawnOrder, piping: Piping | undefined, files: OutputFiles): void {
  const { sandbox, appendsOutput } = order;
  const owner = ownerOf(order);
  if (piping !== undefined) makeRoot(path.dirname(piping.pipes));
  for (const name of NAMES) {
    const open = (): number => {
      const fd = (appendsOutput === true ? continueFile : createFile)(sandbox, name, owner);
      if (appendsOutput === true) markRestart(sandbox, fd, owner, Date.now());
      return fd;
    };
    if (piping === undefined) {
      files.written.push(open());
      continue;
    }
    const pipe = `${piping.pipes}.${name}`;
    libc('mkfifo', pipe, 0o600);
    const spare = fs.openSync(pipe, O_RDONLY | O_NONBLOCK);
    files.spare.push(spare);
    files.written.push(fs.openSync(pipe, O_WRONLY));
    // Otherwise `> /dev/stdout` could not open it.
    if (owner !== undefined) fs.fchownSync(spare, owner.uid, owner.gid);
    copyPipe(pipe, new RotatingFile(sandbox, name, open(), owner, piping.rotation));
  }
}

/** Of the sandbox and the output. */
export function ownerOf({ owner, uid, gid }: SpawnOrder): ProcessUser | undefined {
  return owner ?? (uid === undefined || gid === undefined ? undefined : { uid, gid });
}

/** Goes on where a supervisor that died has stopped. */
export function resumeOutput(sandbox: string, { pipes, rotation, owner }: Piping): void {
  for (const name of NAMES) {
    const fd = continueFile(sandbox, name, owner);
    copyPipe(`${pipes}.${name}`, new RotatingFile(sandbox, name, fd, owner, rotation));
  }
}

/** No process of the task is left. May be repeated. */
export function closeOutput({ pipes }: Piping): void {
  for (const name of NAMES) {
    finishers.get(`${pipes}.${name}`)?.();
    try {
      removeFile(path.dirname(pipes), `${path.basename(pipes)}.${name}`);
    } catch {
      // The file system is read-only. A pipe takes no space.
    }
  }
}

/** Copies what arrives in a pipe to the file, until the pipe's last writer closes it. */
export function copyPipe(pipe: string, file: RotatingFile): void {
  let fd: number;
  try {
    fd = fs.openSync(pipe, O_RDONLY | O_NONBLOCK);
  } catch (error) {
    file.close();
    throw error;
  }
  const socket = new net.Socket({ fd, readable: true, writable: false })
    .on('data', (chunk) => file.write(chunk))
    .on('error', () => {})
    .on('close', () => {
      finishers.delete(pipe);
      file.close();
    });
  finishers.set(pipe, () => {
    if (!socket.destroyed) file.write(readRest(fd));
    socket.destroy();
  });
}

/** Valid until the next call. */
function readRest(fd: number): Buffer {
  try {
    return rest.subarray(0, fs.readSync(fd, rest));
  } catch {
    // It is empty, and a process that survived SIGKILL has it open.
    return rest.subarray(0, 0);
  }
}
