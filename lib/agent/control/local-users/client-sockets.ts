import { isIPv4 } from 'node:net';
import type { AcceptedConnection, LocalSocket } from '../../../base/tools/index.js';
import { NETLINK, ask } from '../../common/platform/netlink.js';

const [AF_INET, AF_INET6, TCP, SOCK_DIAG_BY_FAMILY] = [2, 10, 6, 20];
/** Offsets in `inet_diag_req_v2` and `inet_diag_msg`; see sock_diag(7). */
const REQUEST = { bytes: 56, states: 4, port: 8, peerPort: 10, address: 12, peer: 28, cookie: 48 } as const;
const REPLY = { peerPort: 6, uid: 64, inode: 68 } as const;
const IPV6_LOOPBACK = Buffer.from('1'.padStart(32, '0'), 'hex');

/**
 * Asks Linux for the client's socket of a connection, which takes microseconds however many sockets the host has.
 * Returns undefined if the client has closed the socket, or if the system cannot answer.
 */
export function lookUpClientSocket(connection: AcceptedConnection): LocalSocket | undefined {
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
    // A socket that its process has closed has no inode, and may show uid 0, which must not count as root.
    return inode === 0 ? undefined : { inode: String(inode), uid: reply.readUInt32LE(REPLY.uid) };
  } catch {
    return undefined;
  }
}

function addressBytes(address = ''): Buffer | undefined {
  if (isIPv4(address)) return Buffer.from(address.split('.').map(Number));
  return address === '::1' ? IPV6_LOOPBACK : undefined;
}
