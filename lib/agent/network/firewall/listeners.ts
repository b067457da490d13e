// The sockets that listen on this host, as `ss` lists them.
import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { orElse } from '../../../base/primitives/index.js';
import { NETLINK, dump } from '../../common/platform/netlink.js';

export interface Socket {
  readonly protocol: 'tcp' | 'udp';
  readonly port: number;
  /** The listening address, or null for all addresses. */
  readonly address: string | null;
  /** The name of the listening program, or '' if it is unknown. */
  readonly program: string;
  /** Whether the socket belongs to the HAProxy of a `tepui lb`. */
  readonly isBalancer: boolean;
  /** Whether the socket's process is in the cgroup of a task, or of one of Tepui's systemd units. */
  readonly isOfCluster: boolean;
}

export const SS_FLAGS: readonly string[] = ['--no-header', '--listening', '--numeric', '--tcp', '--udp'];
const CLUSTER_CGROUP = /\/tepui-(?:[\da-f]{32}|(?:agent|master)\.service|agent-tasks\.scope)(?:\/|$)/m;
/** The kinds of listening sockets, by their file in /proc/net. A UDP socket without a peer is in the state TCP_CLOSE. */
const KINDS = {
  tcp: { family: 2, protocol: 6, state: 10 },
  tcp6: { family: 10, protocol: 6, state: 10 },
  udp: { family: 2, protocol: 17, state: 7 },
  udp6: { family: 10, protocol: 17, state: 7 },
} as const;
/** The netlink request SOCK_DIAG_BY_FAMILY: its type, its size, and the offset of the inode in a reply. */
const DIAG = { type: 20, requestBytes: 56, inodeAt: 68 } as const;

/** Returns the inodes of the sockets that `ss` would list with `SS_FLAGS`. */
export async function listeningInodes(): Promise<number[]> {
  const lists = Object.entries(KINDS).map(async ([file, { family, protocol, state }]) => {
    const body = Buffer.alloc(DIAG.requestBytes);
    body.set([family, protocol]);
    body.writeUInt32LE(1 << state, 4);
    try {
      return dump(NETLINK.sockDiag, { type: DIAG.type, body }, (one) => one.readUInt32LE(DIAG.inodeAt));
    } catch {
      // The kernel lacks the sock_diag module. Fall back to /proc/net, which is slower since it lists every connection
      // too.
      const lines = (await readFile(`/proc/net/${file}`, 'utf8').catch(() => '')).split('\n');
      const rows = lines.map((line) => line.trim().split(/ +/));
      return rows.filter((row) => parseInt(row[3] ?? '', 16) === state).map((row) => Number(row[9]));
    }
  });
  return (await Promise.all(lists)).flat();
}

/** Parses the output of `ss` with `SS_FLAGS` and `--processes`. */
export function parseSockets(listing: string): Socket[] {
  const lines = listing.matchAll(
    /^(tcp|udp) +\S+ +\d+ +\d+ +(\S+):(\d+) +\S+(?: +users:\(\("(.*?)",pid=(\d+))?/gm,
  );
  return [...lines].map(([, protocol, host, port, program = '', pid]) => {
    const address = host!.replaceAll(/%.*|[[\]]|::ffff:/g, '');
    return {
      protocol: protocol as Socket['protocol'],
      port: Number(port),
      address: /^[*0.:]+$/.test(address) ? null : address,
      program,
      isBalancer: /\/tepui-lb-\w+\/haproxy\.cfg/.test(processFile(pid, 'cmdline')),
      isOfCluster: CLUSTER_CGROUP.test(processFile(pid, 'cgroup')),
    };
  });
}

export function isSshServer({ program }: Socket): boolean {
  return /^(?:sshd|dropbear)/.test(program);
}

function processFile(pid: string | undefined, name: string): string {
  return orElse('', () => (pid === undefined ? '' : readFileSync(`/proc/${pid}/${name}`, 'utf8')));
}
