// Finds the client's socket of a loopback connection. The socket has the uid of the process that created it.
import { isIPv4 } from 'node:net';
import { mapInSlices } from '../../../base/offload/index.js';
import { runTool } from '../../../base/tools/index.js';
import { lsofAddress } from '../../common/platform/generic.js';
import { clientSocket, readSocketTables, type LocalSocket } from '../../common/platform/linux-sockets.js';
import { NETLINK, ask } from '../../common/platform/netlink.js';
import type { AcceptedConnection } from '../../common/platform/types.js';

const [AF_INET, AF_INET6, TCP, SOCK_DIAG_BY_FAMILY] = [2, 10, 6, 20];
/** Offsets in `inet_diag_req_v2` and `inet_diag_msg`; see sock_diag(7). */
const REQUEST = { bytes: 56, states: 4, port: 8, peerPort: 10, address: 12, peer: 28, cookie: 48 } as const;
const REPLY = { peerPort: 6, uid: 64, inode: 68 } as const;
const IPV6_LOOPBACK = Buffer.from('1'.padStart(32, '0'), 'hex');

/**
 * Asks Linux for exactly this socket, which takes microseconds however many sockets the host has. Returns undefined if
 * the client has closed it, or if the system cannot answer.
 */
export function askKernel(connection: AcceptedConnection): LocalSocket | undefined {
  const { remoteAddress, remotePort = 0, localAddress, localPort = 0 } = connection;
  const [client, server] = [addressBytes(remoteAddress), addressBytes(localAddress)];
  if (process.platform !== 'linux' || client === undefined || server === undefined) return undefined;
  const body = Buffer.alloc(REQUEST.bytes)
    .fill(0xff, REQUEST.states, REQUEST.port)
    .fill(0xff, REQUEST.cookie);
  body.set([client === IPV6_LOOPBACK ? AF_INET6 : AF_INET, TCP]);
  body.writeUInt16BE(remotePort, REQUEST.port);
  body.writeUInt16BE(localPort, REQUEST.peerPort);
  body.set(client, REQUEST.address);
  body.set(server, REQUEST.peer);
  try {
    const reply = ask(NETLINK.sockDiag, { type: SOCK_DIAG_BY_FAMILY, body });
    // Without such a connection, the kernel answers with whatever listens on the client's port.
    if (reply?.readUInt16BE(REPLY.peerPort) !== localPort) return undefined;
    const inode = reply.readUInt32LE(REPLY.inode);
    // A socket that its process has closed has no inode, and may have the uid 0.
    return inode === 0 ? undefined : { inode: String(inode), uid: reply.readUInt32LE(REPLY.uid) };
  } catch {
    return undefined;
  }
}

function addressBytes(address = ''): Buffer | undefined {
  if (isIPv4(address)) return Buffer.from(address.split('.').map(Number));
  return address === '::1' ? IPV6_LOOPBACK : undefined;
}

/** Reads the list of all sockets, once for all `connections`: from /proc, or else from `lsof`. */
export async function searchSockets(
  connections: readonly AcceptedConnection[],
  hasProc: boolean = process.platform === 'linux',
): Promise<Map<AcceptedConnection, LocalSocket | undefined>> {
  if (connections.length === 0) return new Map();
  const tables = hasProc ? await readSocketTables() : null;
  const find =
    tables === null ? await listWithLsof() : (one: AcceptedConnection) => clientSocket(one, tables);
  return new Map(await mapInSlices(connections, (one) => [one, find(one)] as const));
}

/** Unless this process is root, `lsof` lists only the sockets of its user. */
async function listWithLsof(): Promise<(connection: AcceptedConnection) => LocalSocket | undefined> {
  const sockets = new Map<string, LocalSocket>();
  let uid = NaN;
  // Each process has a line `uUID`, which a line `nFROM->TO` follows for each of its connections.
  for (const line of String(await runTool('lsof', ['-nPw', '-iTCP', '-Fun'])).split('\n')) {
    if (line.startsWith('u')) uid = Number(line.slice(1));
    else if (line.startsWith('n')) sockets.set(line.slice(1), { inode: '', uid });
  }
  return ({ remoteAddress, remotePort, localAddress, localPort }) =>
    sockets.get(`${lsofAddress(remoteAddress, remotePort)}->${lsofAddress(localAddress, localPort)}`);
}
