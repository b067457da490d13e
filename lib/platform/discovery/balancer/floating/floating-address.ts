import { existsSync } from 'node:fs';
import type { Haproxy } from '../haproxy.js';
import { HeldAddress, findPlacement, type AddressPlacement } from './host-address.js';
import { Keepalived } from './keepalived.js';
import { Majority } from './majority.js';
import { MoveCommand, type MoveSettings } from './move-command.js';

export interface FloatingStatus {
  readonly state: 'starting' | 'active' | 'standby' | 'failed';
  readonly reason?: string;
}

export interface FloatingOptions {
  /** The floating addresses, which move between hosts together. */
  readonly addresses: readonly [string, ...string[]];
  readonly device: string | undefined;
  readonly password: string;
  /**
   * The command that asks a hosting provider to route the addresses to the elected host. With such a command, every host
   * has the addresses on `lo`.
   */
  readonly move: MoveSettings | undefined;
  readonly haproxy: Haproxy;
  /** Returns the addresses of all load balancers' hosts, including this host. */
  readonly members: () => readonly string[];
  readonly askLeader: () => Promise<unknown>;
  readonly onStatus: (status: FloatingStatus) => void;
}

/** tepui-handover.service creates this file when the host begins to shut down. */
const SHUTDOWN_MARK = '/run/tepui-handover/stopping';
const TICK_MS = 500;
const RENEW_TICKS = 4;
const HAPROXY_CHECK_TICKS = 3;
const HAPROXY_SILENCE_TICKS = 10;
/** A host whose move command keeps failing stays out of the election for this many ticks. */
const REST_TICKS = 40;
/** A host that is no longer elected keeps reporting its move command's failure for this many ticks, which is ten minutes. */
const FAILURE_TICKS = 1200;
/**
 * The most hosts that stay VRRP peers after their load balancers have left the catalogue. Such a load balancer may still
 * run, and would elect itself if it heard no peer.
 */
const MOST_FORMER_PEERS = 32;

/** Keeps this host in the election for the floating address while its load balancer can serve. No master is needed. */
export class FloatingAddress {
  private readonly options: FloatingOptions;
  private readonly keepalived: Keepalived;
  private readonly majority: Majority;
  private timer: NodeJS.Timeout | undefined;
  private work: Promise<void> | null = null;
  private peers: readonly string[] = [];
  private readonly held: Map<string, HeldAddress> = new Map();
  private renewedTick = 0;
  private move: MoveCommand | null = null;
  private moveFailureTick = 0;
  private moveFailure: string | null = null;
  private isResigned = false;
  private ticks = 0;
  private haproxyTick = 0;
  private restUntilTick = 0;
  private reported = '';

  constructor(options: FloatingOptions) {
    this.options = options;
    this.keepalived = new Keepalived(options.haproxy.directory, () => this.tick());
    this.majority = new Majority(options.askLeader);
  }

  /** Whether this host is elected and uses a move command. The provider then needs time to route the address elsewhere. */
  get isRoutedHere(): boolean {
    return this.move !== null;
  }

  start(): void {
    this.timer = setInterval(() => this.tick(), TICK_MS);
  }

  /** Leaves the election permanently. */
  resign(): void {
    this.isResigned = true;
    void this.keepalived.stop();
  }

  async close(): Promise<void> {
    clearInterval(this.timer);
    this.timer = undefined;
    await this.work;
    this.move?.stop();
    this.majority.close();
    await this.keepalived.stop();
    await this.hold([]);
  }

  private tick(): void {
    if (this.timer === undefined) return;
    this.work ??= this.reconcile()
      .catch((error: Error): FloatingStatus => ({ state: 'failed', reason: error.message }))
      .then((status) => {
        if (JSON.stringify(status) !== this.reported && !this.isResigned) this.options.onStatus(status);
        this.reported = JSON.stringify(status);
        this.work = null;
      });
  }

  private async reconcile(): Promise<FloatingStatus> {
    const { addresses, password, move, device } = this.options;
    this.ticks++;
    const members = this.options.members();
    const found = addresses.map((one) => findPlacement(one, members, move === undefined ? device : 'lo'));
    const fault = found.find((one) => typeof one === 'string');
    if (fault !== undefined) {
      this.followElection(null);
      await this.keepalived.stop();
      await this.hold([]);
      return { state: 'failed', reason: fault };
    }
    const placements = found.filter((one) => typeof one !== 'string');
    const placement = placements[0]!;
    const others = members.filter((one) => one !== placement.source);
    this.peers = [...new Set([...others, ...this.peers])].slice(0, others.length + MOST_FORMER_PEERS);
    if (others.length > 0 && existsSync(SHUTDOWN_MARK)) this.resign();
    const obstacle = this.checkFitness(others);
    if (obstacle === null)
      this.keepalived.keepRunning({ placements, password, peers: this.peers.toSorted() });
    const isElected = obstacle === null && this.keepalived.state === 'master';
    this.followElection(isElected ? placement : null);
    if (obstacle !== null) await this.keepalived.stop();
    await this.hold(isElected || move !== undefined ? placements : []);
    return this.status(obstacle);
  }

  /** Probes HAProxy and the other hosts, and returns why this host must stay out of the election, or null. */
  private checkFitness(others: readonly string[]): string | null {
    const { haproxy, move } = this.options;
    if (this.isResigned) return 'the load balancer stops';
    if (this.ticks - this.haproxyTick >= HAPROXY_CHECK_TICKS)
      haproxy.command('show version').then(
        (answer) => /^\d/.test(answer) && (this.haproxyTick = this.ticks),
        () => {},
      );
    const isCutOff = move !== undefined && !this.majority.tick(others);
    if (!haproxy.running || this.ticks - this.haproxyTick > HAPROXY_SILENCE_TICKS)
      return 'HAProxy does not answer';
    if (isCutOff) return 'this host reaches neither the leader nor most load balancers (on TCP port 9)';
    return this.ticks < this.restUntilTick ? this.moveFailure : null;
  }

  /** Starts or stops the move command, and tracks its failures. `elected` is null unless this host has won the election. */
  private followElection(elected: AddressPlacement | null): void {
    const { addresses, move } = this.options;
    if (this.move?.failure)
      [this.moveFailure, this.moveFailureTick] = [`the move command ${this.move.failure}`, this.ticks];
    else if (this.move?.hasSucceeded === true || this.ticks - this.moveFailureTick > FAILURE_TICKS)
      this.moveFailure = null;
    if (this.move?.hasGivenUp === true) this.restUntilTick = this.ticks + REST_TICKS;
    if (elected === null) {
      this.move?.stop();
      this.move = null;
    } else if (move !== undefined && this.move === null) {
      const env = { ...move.env, TEPUI_HOST_IP: elected.source };
      this.move = new MoveCommand({ ...move, env }, addresses);
      void this.move.repeat();
    }
  }

  private async hold(placements: readonly AddressPlacement[]): Promise<void> {
    for (const [address, held] of this.held) {
      if (placements.some((one) => one.address === address && one.device === held.device)) continue;
      await held.remove();
      this.held.delete(address);
    }
    if (this.held.size === placements.length && this.ticks - this.renewedTick < RENEW_TICKS) return;
    for (const { address, device } of placements) {
      const held = this.held.get(address) ?? new HeldAddress(address, device);
      await held.renew();
      this.held.set(address, held);
    }
    this.renewedTick = this.ticks;
  }

  private status(obstacle: string | null): FloatingStatus {
    const { state, failure } = this.keepalived;
    // Report no failure at the first tick, since the first probes have not been answered yet.
    if (this.ticks === 1) return { state: 'starting' };
    const reason =
      obstacle ?? failure ?? this.moveFailure ?? (state === 'fault' ? 'its interface is down' : null);
    if (reason !== null) return { state: 'failed', reason };
    if (state === 'master' && this.move?.hasSucceeded !== false) return { state: 'active' };
    return { state: state === 'backup' || state === 'master' ? 'standby' : 'starting' };
  }
}
