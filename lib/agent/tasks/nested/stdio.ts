import fs from 'node:fs';
import net from 'node:net';
import { Writable, type Readable } from 'node:stream';
import tty from 'node:tty';
import type { mesos } from '../../../protocol/wire/index.js';
import type { ProcessCommand } from '../supervisor/port.js';
import { closeOnExec, libc } from '../../common/platform/libc.js';

export interface NestedOutput {
  readonly type: 'STDOUT' | 'STDERR';
  readonly stream: Readable;
  /** The stream's descriptor. It is non-blocking, and is closed with the stream. */
  readonly fd: number;
}

/** The standard streams of a nested container: three pipes, or a terminal. */
export interface Stdio {
  /** The command to spawn, in a new session, instead of the given one. */
  wrap(command: ProcessCommand): ProcessCommand;
  readonly childFds: readonly number[];
  readonly input: Writable;
  readonly outputs: readonly NestedOutput[];
  /** Call this after the spawn, even if it failed. */
  spawned(): void;
  resize(size: mesos.TTYInfoWindowSize): void;
  close(): void;
}

type Owner = Pick<fs.Stats, 'uid' | 'gid'>;

const TIOCSWINSZ = process.platform === 'linux' ? 0x5414 : 0x80087467;
const END_OF_FILE = Buffer.from([0x04]);
const RETRY_MS = 20;

/** Opens real pipes that belong to the task's user. Node's own pipes are sockets, which `> /dev/stderr` cannot open. */
export function openPipes(owner: Owner): Stdio {
  const [stdin, stdout, stderr] = [openPipe(owner), openPipe(owner), openPipe(owner)];
  const childFds = [stdin.read, stdout.write, stderr.write];
  const input = new net.Socket({ fd: stdin.write, readable: false, writable: true });
  const output = (type: NestedOutput['type'], fd: number): NestedOutput => ({
    type,
    fd,
    stream: new net.Socket({ fd, readable: true, writable: false }),
  });
  const outputs = [output('STDOUT', stdout.read), output('STDERR', stderr.read)];
  return {
    wrap: (command) => command,
    childFds,
    input,
    outputs,
    spawned: () => {
      for (const fd of childFds) fs.closeSync(fd);
    },
    resize: () => {},
    close: () => {
      input.destroy();
      for (const { stream } of outputs) stream.destroy();
    },
  };
}

/** Opens a pseudo-terminal. With `isRelayed`, a container runtime copies between it and the container's own terminal. */
export function openTerminal(owner: Owner, isRelayed: boolean): Stdio {
  const { O_RDWR, O_NOCTTY, O_NONBLOCK } = fs.constants;
  const fd = fs.openSync('/dev/ptmx', O_RDWR | O_NOCTTY | O_NONBLOCK);
  const name = Buffer.alloc(128);
  libc('grantpt', fd);
  libc('unlockpt', fd);
  libc('ptsname_r', fd, name, name.length);
  const device = name.toString('latin1', 0, name.indexOf(0));
  // Keep the child's end open until `close`, because after a hang-up libuv drops unread output.
  const child = fs.openSync(device, O_RDWR | O_NOCTTY);
  giveTo(owner, child);
  const stream = new tty.ReadStream(fd);
  // The runtime sets raw mode only once the command runs. Until then, input would be echoed twice, and end-of-file would be lost.
  if (isRelayed) stream.setRawMode(true);
  const input = terminalInput(fd, stream);
  return {
    // A session leader gets its controlling terminal by opening it.
    wrap: ({ file, argv, env }) => ({
      file: '/bin/sh',
      argv: ['sh', '-c', 'exec "$@" <>"$0"', device, file, ...argv.slice(1)],
      env,
    }),
    childFds: [child, child, child],
    input,
    outputs: [{ type: 'STDOUT', fd, stream }],
    spawned: () => {},
    resize: ({ rows, columns }) => {
      if (!stream.destroyed) libc('ioctl', fd, TIOCSWINSZ, 'void *', new Uint16Array([rows, columns, 0, 0]));
    },
    close: () => {
      input.destroy();
      stream.destroy();
      fs.closeSync(child);
    },
  };
}

export function openPipe(owner?: Owner): { read: number; write: number } {
  const ends = new Int32Array(2);
  libc('pipe', ends);
  for (const fd of ends) closeOnExec(fd, true);
  if (process.platform === 'linux' && owner !== undefined) giveTo(owner, ends[0]!);
  return { read: ends[0]!, write: ends[1]! };
}

function giveTo({ uid, gid }: Owner, fd: number): void {
  if (process.getuid!() === 0) fs.fchownSync(fd, uid, gid);
}

/**
 * Returns a non-blocking writer. libuv's writes to a terminal block, and would stall the agent if the process does not
 * read.
 */
function terminalInput(fd: number, reader: Readable): Writable {
  const write = (data: Buffer, done: (error?: Error) => void): void => {
    if (reader.destroyed) return done();
    let written = 0;
    try {
      written = fs.writeSync(fd, data);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') return done(error as Error);
    }
    if (written === data.length) done();
    else setTimeout(() => write(data.subarray(written), done), RETRY_MS);
  };
  return new Writable({
    write: (data: Buffer, _, done) => write(data, done),
    final: (done) => write(END_OF_FILE, done),
  });
}

/**
 * Reads what an exited process left in its pipe or terminal. It does not wait for end-of-file, since a descendant may
 * keep that open.
 */
export function drain({ stream, fd }: NestedOutput): Buffer[] {
  const chunks: Buffer[] = [];
  if (stream.destroyed) return chunks;
  stream.pause().removeAllListeners('data');
  if (stream.readableLength > 0) chunks.push(stream.read(stream.readableLength) as Buffer);
  try {
    while (chunks.length < 256) {
      const buffer = Buffer.allocUnsafe(4096);
      const length = fs.readSync(fd, buffer);
      if (length === 0) break;
      chunks.push(buffer.subarray(0, length));
    }
  } catch {
    // EAGAIN: nothing is left.
  }
  return chunks;
}
