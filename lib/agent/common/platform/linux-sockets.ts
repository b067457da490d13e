import fs from 'node:fs';
import { endianness } from 'node:os';
import { SocketAddress, isIPv6 } from 'node:net';
import type { AcceptedConnection } from './types.js';

/** One end of a TCP connection on this host. */
export interface LocalSocket {
  readonly inode: string;
  /** The user who created it. */
  readonly uid: number;
}

/** A JVM connects to an IPv4 address with an IPv6 socket. A kernel without IPv6 has no second table. */
const TABLES = ['/proc/net/tcp', '/proc/net/tcp6'];

/** Reads the lines for `clientSocket` outside the event loop. Resolves with null if the system has no such tables. */
export async function readSocketTables(): Promise<string[] | null> {
  const tables = await Promise.all(
    TABLES.map((file) => fs.promises.readFile(file, 'latin1').catch(() => '')),
  );
  return tables[0] === '' ? null : tables.join('').split('\n');
}

/** The client's socket of a connection that this process accepted; undefined if it is closed or not on this host. */
export function clientSocket(
  connection: AcceptedConnection,
  lines: readonly string[] = TABLES.flatMap(readTable),
): LocalSocket | undefined {
  const { remoteAddress = '', remotePort = 0, localAddress = '', localPort = 0 } = connection;
  const client = `:${portText(remotePort)} `;
  for (const line of lines) {
    if (!line.includes(client)) continue;
    // proc_net(5): sl, local_address, rem_address, st, queues, timer, retransmits, uid, timeout, inode.
    const [, from = '', to = '', , , , , uid, , inode = '0'] = line.trim().split(/\s+/);
    const matches = isEnd(from, remoteAddress, remotePort) && isEnd(to, localAddress, localPort);
    if (matches && inode !== '0') return { inode, uid: Number(uid) };
  }
  return undefined;
}

/**
 * Whether the process has the socket open. A root without CAP_SYS_PTRACE, as in most containers, may not look at the
 * descriptors of another user's process. It then accepts any socket of that user, who can read the token anyway.
 */
export function holdsSocket(pid: number, { inode, uid }: LocalSocket): boolean {
  const directory = `/proc/${pid}/fd`;
  try {
    return fs.readdirSync(directory).some((fd) => linkTarget(`${directory}/${fd}`) === `socket:[${inode}]`);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EACCES') return false;
    return fs.statSync(`/proc/${pid}`, { throwIfNoEntry: false })?.uid === uid;
  }
}

function linkTarget(link: string): string | undefined {
  try {
    return fs.readlinkSync(link);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

function readTable(file: string): string[] {
  try {
    return fs.readFileSync(file, 'latin1').split('\n');
  } catch {
    return [];
  }
}

function portText(port: number): string {
  return port.toString(16).toUpperCase().padStart(4, '0');
}

/** `field` is `ADDRESS:PORT` in hexadecimal, the address as 32-bit words in the host's byte order. */
function isEnd(field: string, address: string, port: number): boolean {
  const [words = '', hexPort] = field.split(':');
  if (hexPort !== portText(port)) return false;
  const bytes = Buffer.from(words, 'hex');
  if (endianness() === 'LE') bytes.swap32();
  const text = bytes.length === 4 ? bytes.join('.') : bytes.toString('hex').replace(/(.{4})(?!$)/g, '$1:');
  return canonical(text) === canonical(address);
}

function canonical(address: string): string {
  if (!isIPv6(address)) return address;
  return new SocketAddress({ address, family: 'ipv6' }).address.replace(/^::ffff:(?=\d+\.)/, '');
}
