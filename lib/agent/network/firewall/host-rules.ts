// Keeps the rules of `tepui firewall` in force.
import fs from 'node:fs';
import type { Logger, Timers } from '../../../base/primitives/index.js';
import { isLoopbackAddress } from '../../../protocol/net/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { SS_FLAGS, isSshServer, listeningInodes, parseSockets, type Socket } from './listeners.js';
import { cachedToolOutput, toolOutput } from './tools.js';

export const RULES_FILE = '/etc/tepui/firewall.nft';
export const RULES_TABLE = 'inet tepui-firewall';
/** The nftables set of the cluster's listening ports, which are closed to outsiders unless declared public. */
export const LISTENING_SET = 'listening';
export const WEB_PORTS: readonly number[] = [80, 443];

const HEADER = '# made for: ';
const REVIEW_MS = 5000;
const FAULT_LENGTH = 500;

/** The cluster's hosts and the `--allow` addresses that the rules were made for, as their file's header records them. */
export interface RulesOrigin extends Omit<api.HostRulesReport, 'fault'> {
  /** The data directory of the agent that maintains the rules, or null if none does. */
  readonly agent: string | null;
}

export interface HostRulesOptions {
  readonly dataDir: string;
  readonly onReport: (report: api.HostRulesReport | undefined) => void;
  readonly timers: Timers;
  readonly logger: Logger;
}

export function rulesHeader(origin: RulesOrigin): string {
  return `${HEADER}${JSON.stringify(origin)}\n`;
}

/** Returns the cluster's listening ports as elements of `LISTENING_SET`, except web ports and those of other programs. */
export function portsToClose(sockets: readonly Socket[]): string[] {
  const element = ({ protocol, port }: Socket): string => `${protocol} . ${port}`;
  const isPrivate = (one: Socket): boolean =>
    (one.isBalancer || one.isOfCluster) && !isSshServer(one) && !WEB_PORTS.includes(one.port);
  const exposed = sockets.filter(({ address }) => !isLoopbackAddress(address ?? ''));
  const open = new Set(exposed.filter((one) => !isPrivate(one)).map(element));
  return [...new Set(exposed.map(element))].filter((one) => !open.has(one));
}

/**
 * Reloads the rules of `tepui firewall` if they were flushed, and closes ports that the cluster has begun to listen on
 * since.
 */
export class HostRules {
  private readonly options: HostRulesOptions;
  private applied: { readonly sockets: string; readonly set: string } | null = null;

  constructor(options: HostRulesOptions) {
    this.options = options;
  }

  /** Starts the periodic review, which runs until the process exits. */
  start(): void {
    void this.review().then((report) => {
      this.options.onReport(report);
      this.options.timers.after(REVIEW_MS, () => this.start());
    });
  }

  private async review(): Promise<api.HostRulesReport | undefined> {
    const origin = readOrigin();
    if (origin?.agent !== this.options.dataDir) return undefined;
    const fault = await this.repair().then(
      () => '',
      (error: Error) => error.message.slice(0, FAULT_LENGTH),
    );
    return { hosts: origin.hosts, allowed: origin.allowed, fault };
  }

  private async repair(): Promise<void> {
    const setName = `${RULES_TABLE} ${LISTENING_SET}`;
    const listSet = (): Promise<string> => cachedToolOutput('nft', `list set ${setName}`);
    const set = await listSet().catch(() => null);
    if (set === null) {
      await toolOutput('nft', ['-f', RULES_FILE]);
      this.options.logger.warn({}, 'the rules of `tepui firewall` were missing, and are loaded again');
    }
    // Run `ss` only if the sockets' inodes or the set have changed, since it reads every open descriptor of the host.
    const sockets = String(await listeningInodes());
    if (this.applied?.sockets === sockets && this.applied.set === set) return;
    const ports = portsToClose(parseSockets(await toolOutput('ss', [...SS_FLAGS, '--processes'])));
    const additions = ports.map((one) => `add element ${setName} { ${one} }\n`);
    await toolOutput('nft', ['-f', '-'], `flush set ${setName}\n${additions.join('')}`);
    const filled = await listSet();
    // The rules may have been loaded anew in between, with an empty set.
    this.applied = ports.length === 0 || filled.includes('elements') ? { sockets, set: filled } : null;
  }
}

/** Reads the header of the rules' file. Returns null if there is no file, or it is being written. */
function readOrigin(): RulesOrigin | null {
  try {
    const line = fs
      .readFileSync(RULES_FILE, 'utf8')
      .split('\n')
      .find((one) => one.startsWith(HEADER));
    return line === undefined ? null : (JSON.parse(line.slice(HEADER.length)) as RulesOrigin);
  } catch {
    return null;
  }
}
