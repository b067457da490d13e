// What listens on this host.
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { TepuiError } from '../../base/index.js';
import type { CliIo } from '../../cli/index.js';
import type { Socket } from './exposure.js';

/** Null if the program is missing or fails. */
function output(program: string, ...args: string[]): string | null {
  const env = { PATH: `${process.env['PATH']}:/usr/sbin:/sbin` };
  const { status, stdout } = spawnSync(program, args, { env, encoding: 'utf8', maxBuffer: 2 ** 26 });
  return status === 0 ? stdout : null;
}

/** Throws CONFIG. */
export function listSockets(): Socket[] {
  const listing = output('ss', '--no-header', '--listening', '--numeric', '--tcp', '--udp', '--processes');
  if (listing === null)
    throw new TepuiError('CONFIG', "cannot list this host's sockets with `ss`; install iproute2");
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
      isBalancer: pid !== undefined && /\/tepui-lb-\w+\/haproxy\.cfg/.test(commandLine(pid)),
    };
  });
}

function commandLine(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8');
  } catch {
    return '';
  }
}

/** Where an SSH server listens, is configured to listen, or has accepted the caller's connection. */
export function findSshPorts(sockets: readonly Socket[], env: CliIo['env']): number[] {
  const listening = sockets
    .filter(({ program }) => /^(?:sshd|dropbear)/.test(program))
    .map(({ port }) => port);
  const configured = (output('sshd', '-T') ?? '').match(/(?<=^listenaddress \S+:)\d+\b(?![\w:\]])/gm) ?? [];
  return [22, ...listening, ...configured.map(Number), Number(env['SSH_CONNECTION']?.split(' ')[3] ?? 22)];
}
