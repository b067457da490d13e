// The sockets that listen on this host, as `ss` lists them.
import { readFileSync } from 'node:fs';

export interface Socket {
  readonly protocol: 'tcp' | 'udp';
  readonly port: number;
  /** Null for every address. */
  readonly address: string | null;
  /** Empty if unknown. */
  readonly program: string;
  /** It belongs to the HAProxy of a `tepui lb`. */
  readonly isBalancer: boolean;
  /** Its process is in the cgroup of a task, or of one of Tepui's units. */
  readonly isOfCluster: boolean;
}

export const SS_FLAGS: readonly string[] = ['--no-header', '--listening', '--numeric', '--tcp', '--udp'];
const CLUSTER_CGROUP = /\/tepui-(?:[\da-f]{32}|(?:agent|master)\.service|agent-tasks\.scope)(?:\/|$)/m;

/** `listing` is the output of `ss` with `SS_FLAGS` and `--processes`. */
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
  try {
    return pid === undefined ? '' : readFileSync(`/proc/${pid}/${name}`, 'utf8');
  } catch {
    return '';
  }
}
