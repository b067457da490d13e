// The stdout and stderr of tasks: plain files, or named pipes that the supervisor copies into rotating files.
import fs from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import { continueFile, createFile, makeRoot, removeFile } from '../../common/confined/index.js';
import { markRestart } from '../logs/times.js';
import { libc } from '../../common/platform/libc.js';
import type { ProcessUser, Rotation, SpawnOrder } from './port.js';
import { RotatingFile } from './rotating-file.js';

/** The named pipes and the rotation of a task's output. The journal keeps this, so the next supervisor can go on copying. */
export interface Piping {
  /** The prefix of the pipes' paths. A dot and `stdout` or `stderr` complete it. */
  readonly pipes: string;
  readonly rotation: Rotation;
  readonly owner?: ProcessUser | undefined;
}

/** The descriptors of a task's output, which the caller closes after the spawn. */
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
/** The most bytes that a pipe can hold, unless root has enlarged it. */
const PIPE_BYTES = 1 << 20;

/** The buffer for draining a pipe, which all pipes share. A new one for each would cause frequent full garbage collections. */
const rest = Buffer.allocUnsafe(PIPE_BYTES);
/** For each pipe's path, a function that copies what is left in the pipe and closes it. */
const finishers = new Map<string, () => void>();

/** Opens the files or pipes for a task's stdout and stderr, and adds their descriptors to `files`. */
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
    // Give the pipe to the task's user, or `> /dev/stdout` could not open it.
    if (owner !== undefined) fs.fchownSync(spare, owner.uid, owner.gid);
    copyPipe(pipe, new RotatingFile(sandbox, name, open(), owner, piping.rotation));
  }
}

/** Returns the owner of the sandbox and the output files. */
export function ownerOf({ owner, uid, gid }: SpawnOrder): ProcessUser | undefined {
  return owner ?? (uid === undefined || gid === undefined ? undefined : { uid, gid });
}

/** Resumes copying the output that a dead supervisor was copying. */
export function resumeOutput(sandbox: string, { pipes, rotation, owner }: Piping): void {
  for (const name of NAMES) {
    const fd = continueFile(sandbox, name, owner);
    copyPipe(`${pipes}.${name}`, new RotatingFile(sandbox, name, fd, owner, rotation));
  }
}

/** Copies the rest of the output and removes the pipes, once no process of the task is left. May be repeated. */
export function closeOutput({ pipes }: Piping): void {
  for (const name of NAMES) {
    finishers.get(`${pipes}.${name}`)?.();
    try {
      removeFile(path.dirname(pipes), `${path.basename(pipes)}.${name}`);
    } catch {
      // The file system is read-only. The pipe can stay, since it takes no space.
    }
  }
}

/** Copies what arrives in a pipe to the file, until the pipe's last writer closes it. */
function copyPipe(pipe: string, file: RotatingFile): void {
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

/** Reads what is left in a pipe. The result is valid until the next call. */
function readRest(fd: number): Buffer {
  try {
    return rest.subarray(0, fs.readSync(fd, rest));
  } catch {
    // The pipe is empty, and a process that survived SIGKILL has it open.
    return rest.subarray(0, 0);
  }
}
