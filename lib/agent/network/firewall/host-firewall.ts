import { isDeepStrictEqual } from 'node:util';
import type { Logger, TimerHandle, Timers } from '../../../base/primitives/index.js';
import { Semaphore } from '../../../base/tools/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { isAttached, type CniAttachment } from '../containers/cni.js';
import { BRIDGE_DEVICE, isOnBridge } from '../containers/networks.js';
import { ruleGroupsOf, type RuleGroup } from './container-rules.js';
import { closesBridgePorts, setBridgePortsOpen } from './forward-chain.js';
import { droppingChains, trustInFirewalld } from './other-tables.js';
import { cachedToolOutput, turnOnForwarding } from './tools.js';

export interface HostFirewallOptions {
  /** Whether the agent may open the host's firewall for containers (`network.openFirewall`). */
  readonly mayOpen: boolean;
  /** Called when the report changes, with undefined if nothing blocks containers. */
  readonly onReport: (report: api.FirewallReport | undefined) => void;
  readonly timers: Timers;
  readonly logger: Logger;
}

interface Watched {
  readonly attachment: CniAttachment;
  readonly groups: readonly RuleGroup[];
  isRestored: boolean;
}

const REVIEW_MS = 10_000;
const CHAINS_REPORTED = 5;
const FAULT_LENGTH = 500;
const NOTHING: api.FirewallReport = { closes_ports: false, dropping_chains: [], fault: '' };

/** Restores containers' iptables rules after a reload of the host's firewall, and reports what it cannot repair. */
export class HostFirewall {
  private readonly options: HostFirewallOptions;
  /** The containers whose rules are watched, by id. */
  private readonly watched: Map<string, Watched> = new Map();
  private readonly turns: Semaphore = new Semaphore(1);
  private timer: TimerHandle | undefined;
  private report: api.FirewallReport = NOTHING;

  constructor(options: HostFirewallOptions) {
    this.options = options;
  }

  watch(attachment: CniAttachment): void {
    const groups = ruleGroupsOf(attachment);
    if (groups.length === 0) return;
    this.watched.set(attachment.containerId, { attachment, groups, isRestored: false });
    if (this.timer === undefined) this.schedule();
  }

  /**
   * Opens the firewall for the bridge, if allowed, before a container starts. Never rejects: the next review reports a
   * failure.
   */
  async admit(attachment: CniAttachment): Promise<void> {
    if (this.options.mayOpen && isOnBridge(attachment))
      await this.turns.run(() => this.openBridge(attachment.ports.length > 0)).catch(() => {});
  }

  /** Stops watching a container. If its rules were ever restored, deletes them, as that may have undone their removal. */
  async forget(containerId: string): Promise<void> {
    const one = this.watched.get(containerId);
    this.watched.delete(containerId);
    if (one?.isRestored === true) for (const group of one.groups) await this.turns.run(() => group.remove());
  }

  /** Stops the reviews, and leaves the rules in place. */
  close(): void {
    this.timer?.cancel();
    this.watched.clear();
  }

  /** Restores missing rules, and reports what still blocks containers. Never rejects. */
  async review(): Promise<void> {
    const report = await this.turns
      .run(() => this.repair())
      .catch((error: Error) => ({
        ...NOTHING,
        fault: error.message.slice(0, FAULT_LENGTH),
      }));
    if (isDeepStrictEqual(report, this.report)) return;
    this.report = report;
    const isClear = isDeepStrictEqual(report, NOTHING);
    if (!isClear)
      this.options.logger.warn(report, "the host's firewall may block containers; run `tepui doctor`");
    this.options.onReport(isClear ? undefined : report);
  }

  private schedule(): void {
    this.timer = this.options.timers.after(REVIEW_MS, () => {
      void this.review().then(() => {
        this.timer = undefined;
        if (this.watched.size > 0 || !isDeepStrictEqual(this.report, NOTHING)) this.schedule();
      });
    });
  }

  private async repair(): Promise<api.FirewallReport> {
    const all = [...this.watched.values()];
    if (all.length === 0) return NOTHING;
    turnOnForwarding();
    const listed =
      (await cachedToolOutput('iptables', '-w', '-S')) +
      (await cachedToolOutput('iptables', '-w', '-t', 'nat', '-S'));
    const failures: Error[] = [];
    for (const one of all) await this.restore(one, listed).catch((error: Error) => failures.push(error));
    const bridged = all.filter(({ attachment }) => isOnBridge(attachment));
    const publishes = bridged.some(({ attachment }) => attachment.ports.length > 0);
    if (bridged.length > 0) await this.openBridge(publishes);
    if (failures.length > 0) throw failures[0]!;
    if (bridged.length === 0) return NOTHING;
    const chains = await droppingChains(BRIDGE_DEVICE, publishes ? ['outgoing', 'published'] : ['outgoing']);
    return {
      closes_ports: publishes && !this.options.mayOpen && closesBridgePorts(listed),
      dropping_chains: chains.slice(0, CHAINS_REPORTED),
      fault: '',
    };
  }

  private async restore(one: Watched, listed: string): Promise<void> {
    const { containerId } = one.attachment;
    const lost = one.groups.filter((group) => !group.isIn(listed));
    if (lost.length === 0 || this.watched.get(containerId) !== one || !isAttached(one.attachment)) return;
    one.isRestored = true;
    for (const group of lost) await group.restore();
    this.options.logger.info({ containerId }, "restored a container's firewall rules");
  }

  private async openBridge(publishes: boolean): Promise<void> {
    const { mayOpen } = this.options;
    if (publishes) await setBridgePortsOpen(mayOpen);
    if (mayOpen) await trustInFirewalld(BRIDGE_DEVICE);
  }
}
