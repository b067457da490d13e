import { spawn, type ChildProcess } from 'node:child_process';
import { createHash } from 'node:crypto';
import { rmSync } from 'node:fs';
import { isIPv6 } from 'node:net';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { FLOATING_LABELS, vrrpRouterId } from '../../../../base/primitives/index.js';
import { raiseSession, swapFileSync, toolPath } from '../../../../base/tools/index.js';
import { signalIfAlive } from '../haproxy.js';
import { LIFETIME_SECONDS, addressWords, type AddressPlacement } from './host-address.js';

export interface Election {
  /** The addresses that the elected host holds. The first address determines the VRRP router id. */
  readonly placements: readonly AddressPlacement[];
  readonly peers: readonly string[];
  readonly password: string;
}

/**
 * A script that runs keepalived, and sends it the signal named on each line of input. It stops keepalived when the
 * lines cease, as they do if this process dies or hangs.
 */
const WATCHDOG = `keepalived "$@" & while read -r -t ${LIFETIME_SECONDS} signal && kill -"$signal" $!; do :; done 2>&-; kill $! 2>&-; wait`;

/**
 * Returns keepalived's configuration. It uses unicast, which crosses routers and keeps two clusters on one link apart.
 * Priorities are equal, so a host that returns does not take the address back. Addresses on `lo` are left out, since every
 * host has them, and keepalived then only holds the election.
 */
function renderConfig({ placements, peers, password }: Election): string {
  const { address, source, sourceDevice } = placements[0]!;
  const block = (name: string, lines: readonly string[]): string[] =>
    lines.length === 0 ? [] : [`${name} {`, ...lines.map((line) => `  ${line}`), '}'];
  const held = (ipv6: boolean): string[] =>
    placements
      .filter((one) => one.device !== 'lo' && isIPv6(one.address) === ipv6)
      .map((one) => addressWords(one.address, one.device).join(' '));
  // A VRRP password has at most eight characters.
  const digest = createHash('sha256').update(`${address} ${password}`).digest('base64url').slice(0, 8);
  const lines = block('vrrp_instance entry', [
    'state BACKUP',
    'nopreempt',
    `interface ${sourceDevice}`,
    `virtual_router_id ${vrrpRouterId(address)}`,
    'advert_int 1',
    'garp_master_refresh 10',
    `unicast_src_ip ${source}`,
    // Without any peer, keepalived would use multicast, and would drop the address when the first peer joins.
    ...block('unicast_peer', peers.length > 0 ? peers : ['127.0.0.1']),
    ...block('authentication', ['auth_type PASS', `auth_pass ${digest}`]),
    ...block(
      'virtual_ipaddress',
      held(false).map((line) => `${line} label ${FLOATING_LABELS.link}`),
    ),
    // VRRP runs over IPv4, so its packets cannot list an IPv6 address. keepalived still adds and announces that
    // address.
    ...block('virtual_ipaddress_excluded', held(true)),
  ]);
  return `${lines.join('\n')}\n`;
}

/** Runs keepalived, through which this host takes part in the election for the floating address. */
export class Keepalived {
  state: 'stopped' | 'starting' | 'backup' | 'master' | 'fault' = 'stopped';
  /** Why keepalived exited without being stopped, or null. It is cleared when keepalived rejoins the election. */
  failure: string | null = null;
  private readonly directory: string;
  private readonly onChange: () => void;
  private child: ChildProcess | null = null;
  private closed: Promise<void> = Promise.resolve();
  private config = '';

  constructor(directory: string, onChange: () => void) {
    this.directory = directory;
    this.onChange = onChange;
  }

  /** Starts or reloads keepalived as needed. keepalived stops unless this is called every few seconds. */
  keepRunning(election: Election): void {
    const config = renderConfig(election);
    const file = path.join(this.directory, 'keepalived.conf');
    // Postpone the reload while keepalived starts, since SIGHUP would kill it then.
    const isChanged = config !== this.config && this.state !== 'starting';
    if (isChanged) {
      swapFileSync(file, config, { mode: 0o600 });
      this.config = config;
    }
    if (this.child === null) this.start(file);
    else this.child.stdin!.write(isChanged ? 'HUP\n' : '0\n');
  }

  /**
   * Stops keepalived. If this host has the address, keepalived announces that it leaves, and another host takes over
   * within a second.
   */
  stop(): Promise<void> {
    this.child?.stdin!.end();
    return this.closed;
  }

  private start(file: string): void {
    const pidFiles = ['pid', 'vrrp_pid'].map((flag) => {
      rmSync(`${file}.${flag}`, { force: true });
      return `--${flag}=${file}.${flag}`;
    });
    const flags = [
      '--vrrp',
      '--dont-fork',
      '--dont-respawn',
      '--log-console',
      '--no-syslog',
      `--use-file=${file}`,
    ];
    const child = spawn('bash', ['--norc', '-c', WATCHDOG, 'watchdog', ...flags, ...pidFiles], {
      env: { PATH: toolPath() },
      stdio: ['pipe', 'ignore', 'pipe'],
      detached: true,
    });
    [this.child, this.state] = [child, 'starting'];
    if (child.pid !== undefined) raiseSession(child.pid);
    let lastLines: string[] = [];
    child.stdin.on('error', () => {});
    child.on('error', ({ message }) => lastLines.push(message));
    child.on('exit', (_, signal) => signal !== null && signalIfAlive(-child.pid!, 'SIGTERM'));
    createInterface(child.stderr).on('line', (line) => {
      if (!/Stopped|Start|CPU usage|[pP]id \d/.test(line))
        lastLines = [...lastLines.slice(-2), line.replace(/^.*? \d{4}: /, '')];
      const [, state] = /Entering (BACKUP|MASTER|FAULT) STATE/i.exec(line) ?? [];
      if (state === undefined) return;
      [this.state, this.failure] = [state.toLowerCase() as Keepalived['state'], null];
      this.onChange();
    });
    this.closed = new Promise((resolve) =>
      child.once('close', () => {
        if (!child.stdin.writableEnded) this.failure = `keepalived exited: ${lastLines.join('; ')}`;
        [this.child, this.state] = [null, 'stopped'];
        resolve();
      }),
    );
  }
}
