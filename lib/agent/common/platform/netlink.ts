// Netlink sockets to the Linux kernel. No call blocks.
import fs from 'node:fs';
import { libc } from './libc.js';

export const NETLINK = { route: 0, sockDiag: 4, netfilter: 12 } as const;

export interface NetlinkMessage {
  readonly type: number;
  readonly body: Buffer;
}

const AF_NETLINK = 16;
/** The socket type: SOCK_DGRAM, with the flags SOCK_NONBLOCK and SOCK_CLOEXEC. */
const DATAGRAMS = 2 | 0o4000 | 0o2000000;
const CLONE_NEWNET = 0x40000000;
const SIOCGIFINDEX = 0x8933;
const [F_SETFL, F_SETOWN, O_ASYNC] = [4, 8, 0o20000];
const HEADER_BYTES = 16;
const [REQUEST, DUMP_REQUEST] = [0x1, 0x301];
const [ERROR, DONE] = [2, 3];
const received = Buffer.allocUnsafeSlow(32_768);

/** Opens a non-blocking socket, in the network namespace file `netns` if given. The socket keeps that namespace alive. */
export function openDatagramSocket(family: number, protocol: number, netns?: string): number {
  if (netns === undefined) return libc('socket', family, DATAGRAMS, protocol);
  const fds: number[] = [];
  try {
    for (const file of ['/proc/thread-self/ns/net', netns]) fds.push(fs.openSync(file, 'r'));
    // `setns` moves only this thread. It enters its own namespace first, which proves that it is allowed to return.
    for (const fd of fds) libc('setns', fd, CLONE_NEWNET);
    try {
      return openDatagramSocket(family, protocol);
    } finally {
      libc('setns', fds[0], CLONE_NEWNET);
    }
  } finally {
    for (const fd of fds) fs.closeSync(fd);
  }
}

/** Opens a socket on which the kernel queues the events of the multicast groups in the bit mask `groups`. */
export function subscribe(protocol: number, groups: number, netns?: string): number {
  const fd = openDatagramSocket(AF_NETLINK, protocol, netns);
  const address = Buffer.from(Uint32Array.of(AF_NETLINK, 0, groups).buffer);
  try {
    libc('bind', fd, address, address.length);
    return fd;
  } catch (error) {
    fs.closeSync(fd);
    throw error;
  }
}

/** Yields the queued messages. A body is valid until the next message. Throws ENOBUFS if the kernel has dropped some. */
export function* queuedMessages(fd: number): Generator<NetlinkMessage> {
  const readable = Buffer.from(Uint32Array.of(fd, 1).buffer);
  while (libc('poll', readable, 1, 0) > 0) {
    const bytes = fs.readSync(fd, received);
    for (let at = 0; at + HEADER_BYTES <= bytes;) {
      const length = Math.max(HEADER_BYTES, received.readUInt32LE(at));
      yield { type: received.readUInt16LE(at + 4), body: received.subarray(at + HEADER_BYTES, at + length) };
      at += (length + 3) & ~3;
    }
  }
}

/** Calls `onMatch` when a matching message arrives, or messages were dropped. It uses SIGIO, as Node cannot poll netlink. */
export function watchMessages(
  fd: number,
  matches: (message: NetlinkMessage) => boolean,
  onMatch: () => void,
): void {
  const drain = (): void => {
    let hasMatch = false;
    try {
      for (const message of queuedMessages(fd)) hasMatch ||= matches(message);
    } catch (error) {
      hasMatch = true;
      // After an overflow, the kernel sends nothing until the queue is empty.
      if (['ENOBUFS', 'EINTR'].includes((error as NodeJS.ErrnoException).code ?? '')) setImmediate(drain);
    }
    if (hasMatch) onMatch();
  };
  process.on('SIGIO', drain);
  libc('fcntl', fd, F_SETOWN, 'int', process.pid);
  libc('fcntl', fd, F_SETFL, 'int', fs.constants.O_NONBLOCK | O_ASYNC);
}

export function dump<T>(protocol: number, request: NetlinkMessage, parse: (body: Buffer) => T): T[] {
  const fd = openDatagramSocket(AF_NETLINK, protocol);
  try {
    send(fd, request, DUMP_REQUEST);
    const found: T[] = [];
    for (const { type, body } of queuedMessages(fd)) {
      if (type !== DONE && type !== ERROR) found.push(parse(body));
      else if (body.readInt32LE() === 0) return found;
    }
    throw new Error('the kernel has refused a netlink request');
  } finally {
    fs.closeSync(fd);
  }
}

/** Sends a request, and returns the body of the one reply, or undefined for an error. The next call overwrites the body. */
export function ask(protocol: number, request: NetlinkMessage): Buffer | undefined {
  const fd = openDatagramSocket(AF_NETLINK, protocol);
  try {
    send(fd, request, REQUEST);
    const [reply] = queuedMessages(fd);
    return reply?.type === request.type ? reply.body : undefined;
  } finally {
    fs.closeSync(fd);
  }
}

function send(fd: number, { type, body }: NetlinkMessage, flags: number): void {
  const header = Uint32Array.of(HEADER_BYTES + body.length, type | (flags << 16), 0, 0);
  fs.writeSync(fd, Buffer.concat([Buffer.from(header.buffer), body]));
}

/** Returns a network device's index in the socket's namespace. Throws ENODEV if there is no such device. */
export function deviceIndex(fd: number, name: string): number {
  const request = Buffer.alloc(40);
  request.write(name);
  libc('ioctl', fd, SIOCGIFINDEX, 'void *', request);
  return request.readInt32LE(16);
}
