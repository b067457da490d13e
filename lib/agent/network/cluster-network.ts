import { setTimeout as pause } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { ORCHESTRATOR_ID, type Logger } from '../../base/primitives/index.js';
import { NETWORK_PLAN, type NetworkProbe, type api } from '../../protocol/wire/index.js';
import { addressesOf, type CniAttachment } from './containers/cni.js';
import type { Container, Isolator } from '../tasks/isolation/types.js';
import type { Questions } from '../common/questions.js';
import { NetworkDriver } from './driver.js';
import type { HostEncryption } from './encryption/host-encryption.js';
import { droppingChains, trustInFirewalld } from './firewall/other-tables.js';
import { RESOLVER_PORT, deviceName, layoutOf, type NetworkLayout } from './layout.js';
import { addressObstacle, overlapObstacle, toolObstacle } from './obstacles.js';
import { cniNetwork } from './plugins.js';
import { probePeers, probeResolver } from './probe.js';
import { keepReturnPath } from './return-path.js';
import { tasksTable } from './rules.js';
import { NO_PLAN, readPlan, withEncryption, writePlan, type SavedPlan } from './saved-plan.js';
import type { AgentNetworkSettings } from './settings.js';
import type { NetworkUser, Router } from './types.js';

export interface ClusterNetworkOptions extends AgentNetworkSettings {
  readonly dataDir: string;
  readonly file: string;
  readonly pluginDirs: readonly string[];
  readonly questions: Pick<Questions, 'ask'>;
  readonly onReport: (report: api.NetworkReport | undefined) => void;
  readonly encryption: HostEncryption;
  readonly logger: Logger;
}

/** How often the host is compared with the masters' network plan, since a firewall's reload may remove rules. */
const REVIEW_MS = 10_000;
const RETRY_MS = 2000;
/** The pause between requests for the plan, so that changes in quick succession arrive in one plan. */
const GATHER_MS = 100;

/**
 * Builds this agent's part of the cluster network, and keeps it while the masters want the network or a container uses
 * it. It is the first isolator of the chain, so that it is the last to clean up after a container.
 */
export class ClusterNetwork implements Isolator {
  private readonly options: ClusterNetworkOptions;
  private readonly driver: NetworkDriver;
  private readonly users: NetworkUser[] = [];
  /** The containers that are attached to the network or about to be, by container id. */
  private readonly containers: Map<
    string,
    { readonly container: Container; address?: string; netns?: string }
  > = new Map();
  /**
   * `offered` is the masters' latest plan, `saved` the plan in force, and `written` the plan on disk. `saved` lags
   * while containers use a subnet that `offered` lacks.
   */
  private offered: Omit<SavedPlan, 'released'>;
  private saved: SavedPlan;
  private written: SavedPlan;
  /** The devices and routes that were last set up. Undefined while the agent has no router. */
  private layout: NetworkLayout | undefined;
  /** The inode of the router's namespace for which `up` was last called on the `users`. */
  private servedRouter: number | undefined;
  private report: api.NetworkReport | undefined;
  private phase: 'recovering' | 'running' | 'closed' = 'recovering';
  private stream: AbortController | undefined;
  private timer: NodeJS.Timeout | undefined;
  private work: Promise<void> = Promise.resolve();
  private queued: Promise<void> | undefined;
  private tools = { areInstalled: false, validUntilMs: -Infinity };
  private returnPathFault: string | undefined;
  private probing: Promise<NetworkProbe> | undefined;

  constructor(options: ClusterNetworkOptions) {
    this.options = options;
    this.driver = new NetworkDriver(deviceName(options.dataDir));
    this.offered = this.written = this.saved = readPlan(options.file) ?? NO_PLAN;
  }

  /** Whether the cluster network is configured. If not, `cluster` is the name of an ordinary CNI network. */
  get isOn(): boolean {
    return this.saved.plan.settings !== undefined;
  }

  /** Whether the agent is in the network, or will try to join once a spec uses it. */
  get mayJoin(): boolean {
    const { enabled, pluginDirs } = this.options;
    if (this.layout !== undefined) return true;
    if (!enabled || this.offered.plan.settings === undefined) return false;
    // Cache the result: each launch asks, and the search for the tools takes dozens of system calls.
    const nowMs = performance.now();
    if (nowMs >= this.tools.validUntilMs)
      this.tools = { areInstalled: toolObstacle(pluginDirs) === undefined, validUntilMs: nowMs + RETRY_MS };
    return this.tools.areInstalled;
  }

  get isEncrypted(): boolean {
    return this.offered.plan.encryption !== undefined;
  }

  /**
   * Restores the WireGuard tunnel from the saved plan. Call it before `start`, so that after a reboot no task runs
   * unencrypted.
   */
  restoreEncryption(): Promise<void> {
    return (this.work = this.reviewEncryption());
  }

  encryptionObstacle(connectedFrom: string): Promise<string | undefined> {
    return this.options.encryption.obstacle(this.offered.plan.address || connectedFrom);
  }

  use(user: NetworkUser): void {
    this.users.push(user);
  }

  /** Records a container that survived the agent's restart. */
  found(container: Container, attachment: CniAttachment): void {
    this.containers.set(container.id, {
      container,
      address: addressesOf(attachment)[0]!,
      netns: attachment.netns,
    });
  }

  /** Starts the periodic reviews of the network. Call it once `found` has recorded all containers. Never rejects. */
  start(): Promise<void> {
    this.phase = 'running';
    this.publish('');
    return this.review();
  }

  connected(clusterId: string): void {
    this.disconnected();
    this.stream = new AbortController();
    void this.follow(clusterId, this.stream.signal);
  }

  disconnected(): void {
    this.stream?.abort();
  }

  /** Leaves the network after the agent's removal. Its devices are deleted after the last container. Encryption stays. */
  withdraw(): Promise<void> {
    this.disconnected();
    this.offered = withEncryption({ ...this.offered, plan: NO_PLAN.plan }, this.offered.plan);
    return this.review();
  }

  /** Removes the WireGuard tunnel. Call it after `withdraw`, once no task is left that could send plain text. */
  leaveEncryption(): Promise<void> {
    this.offered = { ...NO_PLAN };
    return this.review();
  }

  /** Stops managing the network. With `leave-tasks`, devices and rules stay, so that traffic continues. Never rejects. */
  async stop(mode: 'leave-tasks' | 'end-tasks'): Promise<void> {
    this.phase = 'closed';
    this.disconnected();
    clearTimeout(this.timer);
    await this.work;
    await (mode === 'end-tasks' ? this.remove() : this.usersDown()).catch((error: Error) =>
      this.options.logger.warn({ error: error.message }, 'cannot leave the cluster network'),
    );
    this.driver.release();
    if (mode === 'end-tasks') await this.options.encryption.review(undefined, '');
  }

  /**
   * Registers the container, and returns the settings for attaching it. Throws if the agent has not joined the network.
   */
  async admit(
    container: Container,
    publishesPorts: boolean,
  ): Promise<Pick<CniAttachment, 'network' | 'router' | 'nameserver' | 'hostAddress'>> {
    this.containers.set(container.id, { container });
    // A review that is under way may be removing the router.
    await (this.report?.joined === true ? this.work : undefined);
    if (this.report?.joined !== true) await this.review();
    const { layout, report, driver } = this;
    if (layout === undefined || report?.joined !== true)
      throw new Error(`this agent is not in the cluster network: ${report?.fault || 'it has no subnet yet'}`);
    return {
      network: cniNetwork(layout, driver.directory, publishesPorts),
      router: driver.routerFile,
      hostAddress: layout.own.hostAddress,
      nameserver: this.users.length > 0 ? layout.own.gateway : undefined,
    };
  }

  /** Returns the container (task or pod) of a service's instance, if it has an address on this agent. */
  findInstance(id: string): Container | undefined {
    return [...this.containers.values()].find(
      ({ container: { frameworkId, executorId }, address }) =>
        frameworkId === ORCHESTRATOR_ID && executorId === id && address !== undefined,
    )?.container;
  }

  async attached(container: Container, attachment: CniAttachment): Promise<void> {
    const entry = this.containers.get(container.id);
    if (entry === undefined) return;
    const address = (entry.address = addressesOf(attachment)[0]!);
    entry.netns = attachment.netns;
    for (const user of this.users) await user.attached?.(container, address);
  }

  async destroy({ id }: Container): Promise<void> {
    const entry = this.containers.get(id);
    if (entry === undefined) return;
    this.containers.delete(id);
    if (this.containers.size === 0) void this.review();
    if (entry.address !== undefined) for (const user of this.users) await user.detached?.(entry.address);
  }

  /**
   * Tests the network for `tepui doctor`. Returns null if the agent has not joined. Concurrent callers share one probe.
   */
  probe(): Promise<NetworkProbe | null> {
    const { layout } = this;
    if (layout === undefined) return Promise.resolve(null);
    return (this.probing ??= Promise.all([
      probePeers(layout),
      droppingChains(this.driver.name, ['outgoing', 'published']),
      probeResolver(layout, this.driver.routerFile),
    ])
      .then(([peers, chains, isResolverBlocked]) => ({
        mtu: layout.mtu,
        linkMtu: layout.linkMtu,
        peers,
        droppingChains: chains,
        ...(isResolverBlocked && { blockedResolverPort: RESOLVER_PORT }),
        gaps: this.users.flatMap((user) => user.gaps?.() ?? []),
      }))
      .finally(() => (this.probing = undefined)));
  }

  private async follow(clusterId: string, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        const question = { kind: 'network', digest: this.offered.plan.digest } as const;
        const { network = new Uint8Array(0) } = await this.options.questions.ask(question, signal);
        signal.throwIfAborted();
        this.offered = { plan: NETWORK_PLAN.decode(network), clusterId };
        await this.review();
        await pause(GATHER_MS, undefined, { ref: false });
      } catch {
        await pause(RETRY_MS, undefined, { ref: false });
      }
    }
  }

  /**
   * Queues a review, which brings the host in line with the plan. Resolves after one that began after the call. Reviews
   * never overlap.
   */
  private review(): Promise<void> {
    return (this.queued ??= this.work.then(() => {
      this.queued = undefined;
      if (this.phase === 'running') this.work = this.reviewNow();
      return this.work;
    }));
  }

  private async reviewNow(): Promise<void> {
    clearTimeout(this.timer);
    await this.reviewEncryption();
    const fault = await this.reconcile().catch((error: Error) => error.message);
    this.publish(fault ?? '');
    const isIdle = fault === undefined && this.layout === undefined && this.written === this.saved;
    const { state } = this.options.encryption;
    if ((isIdle && state === 'off') || this.phase === 'closed') return;
    const delayMs = fault === undefined && state !== 'failing' ? REVIEW_MS : RETRY_MS;
    this.timer = setTimeout(() => void this.review(), delayMs).unref();
  }

  /** Applies the plan's encryption. While no plan is known, as when its file is lost, an existing tunnel stays. */
  private async reviewEncryption(): Promise<void> {
    const { offered } = this;
    if (offered !== NO_PLAN) await this.options.encryption.review(offered.plan.encryption, offered.clusterId);
  }

  /** Builds or removes devices, routes and rules to match the plan. Returns why the agent cannot join, if it cannot. */
  private async reconcile(): Promise<string | undefined> {
    const isCurrent = await this.adopt();
    const { plan, clusterId } = this.saved;
    const { settings, members } = plan;
    const { enabled, pluginDirs, mtu, logger } = this.options;
    const isUsed = this.containers.size > 0;
    if (!isUsed && (!plan.wanted || !enabled)) await this.remove();
    if (settings === undefined || (!plan.wanted && !isUsed)) return undefined;
    const disabled = enabled ? undefined : '`network.enabled` is false in its configuration';
    const lack = (isUsed ? undefined : disabled) ?? toolObstacle(pluginDirs);
    if (lack !== undefined) return lack;
    const { address, isEncrypted } = this;
    const { name } = this.driver;
    const host = await this.driver.read('host');
    const overlap = overlapObstacle(settings, { address, name, clusterId }, host);
    // An overlap does not stop the updates while instances run, since they must keep learning of their peers.
    const obstacle = addressObstacle(address, plan, host) ?? (isUsed ? undefined : overlap);
    if (obstacle !== undefined && !isUsed) await this.remove();
    const own = members.find(({ agent_id }) => agent_id === plan.agent_id);
    if (obstacle !== undefined || own === undefined) return obstacle;
    const layout = layoutOf(
      { name, clusterId, settings, own: { ...own, address }, members, mtu, isEncrypted },
      host,
    );
    const changes = await this.driver.apply(layout, host);
    if (changes > 0) logger.debug({ changes, peers: layout.peers.length }, 'changed the cluster network');
    this.layout = layout;
    await this.reviewReturnPath(layout);
    await this.usersUp(layout);
    if (this.options.openFirewall === true)
      await trustInFirewalld(name).catch((error: Error) =>
        logger.warn({ error: error.message }, 'cannot add the cluster network to a zone of firewalld'),
      );
    return isCurrent
      ? (disabled ?? overlap)
      : `its instances still use ${own.subnet}, which the masters have changed; stop them`;
  }

  private async reviewReturnPath(layout: NetworkLayout): Promise<void> {
    const error = await keepReturnPath(this.driver, layout).then(
      () => undefined,
      ({ message }: Error) => message,
    );
    if (error !== undefined && error !== this.returnPathFault)
      this.options.logger.warn(
        { error },
        "published ports cannot keep their clients' addresses; the host needs Linux 5.10 with the module nft_socket",
      );
    this.returnPathFault = error;
  }

  /**
   * Puts the masters' latest plan in force, or returns false if containers still need the old one. Encryption never
   * waits.
   */
  private async adopt(): Promise<boolean> {
    const { plan, clusterId } = this.offered;
    const before = this.saved;
    const isCompatible =
      subnetIn(before.plan) === '' || isDeepStrictEqual(basisOf(plan), basisOf(before.plan));
    const isHeldBack = plan.digest !== before.plan.digest && !isCompatible && this.containers.size > 0;
    if (plan.digest !== before.plan.digest && !isHeldBack) {
      if (!isCompatible) await this.remove();
      const former = [before.plan.agent_id, before.released].find((id) => id !== '' && id !== plan.agent_id);
      this.saved = { plan, clusterId, released: former ?? '' };
    }
    const saved = (this.saved = withEncryption(this.saved, plan));
    if (this.written !== saved)
      await writePlan(this.options.file, saved).then(
        () => (this.written = saved),
        (error: Error) =>
          this.options.logger.warn({ error: error.message }, "cannot save the cluster network's plan"),
      );
    return !isHeldBack;
  }

  private get address(): string {
    return this.options.address ?? (this.offered.plan.address || this.saved.plan.address);
  }

  private async remove(): Promise<void> {
    this.layout = undefined;
    await this.usersDown();
    for (const user of this.users) await user.removed?.();
    await this.driver.remove();
  }

  private async usersUp({ settings, own }: NetworkLayout): Promise<void> {
    const { driver } = this;
    if (this.servedRouter === driver.routerId) {
      for (const user of this.users) await user.review?.();
      return;
    }
    await this.usersDown();
    const router: Router = {
      settings,
      device: driver.name,
      subnet: own.subnet,
      gateway: own.gateway,
      hostAddress: own.hostAddress,
      resolver: { host: own.hostAddress, port: RESOLVER_PORT },
      nft: async (script) => void (await driver.run('router', 'nft', ['-f', '-'], script)),
      run: (tool, args) => driver.run('router', tool, args),
      runAt: async (address, tool, args) => {
        const netns = [...this.containers.values()].find((one) => one.address === address)?.netns;
        if (address === own.hostAddress) await driver.run('host', tool, args);
        else if (netns !== undefined) await driver.run('host', 'nsenter', [`--net=${netns}`, tool, ...args]);
      },
      host: {
        table: tasksTable(driver.name),
        nft: (args, input) =>
          input === undefined ? driver.show('host', 'nft', args) : driver.run('host', 'nft', args, input),
      },
    };
    const attached = [...this.containers.values()].flatMap(({ container, address }) =>
      address === undefined ? [] : { container, address },
    );
    // -1 matches no namespace, so if an `up` fails, the next review calls `down` on all users and tries again.
    this.servedRouter = -1;
    for (const user of this.users) await user.up(router, attached);
    this.servedRouter = driver.routerId;
  }

  private async usersDown(): Promise<void> {
    if (this.servedRouter === undefined) return;
    this.servedRouter = undefined;
    for (const user of this.users) await user.down();
  }

  private publish(fault: string): void {
    const { plan, released } = this.saved;
    const subnet = this.driver.exists ? subnetIn(plan) : '';
    const joined = fault === '' && this.layout !== undefined;
    const isSilent = !plan.wanted && subnet === '' && released === '' && fault === '';
    const report = isSilent ? undefined : { address: this.address, subnet, joined, fault, released };
    if (isDeepStrictEqual(report, this.report)) return;
    const { logger, onReport } = this.options;
    if (fault !== '' && fault !== this.report?.fault)
      logger.warn({}, `cannot join the cluster network: ${fault}`);
    if (joined && this.report?.joined !== true) logger.info({ subnet }, 'joined the cluster network');
    this.report = report;
    onReport(report);
  }
}

/** Returns this agent's subnet in the plan, or '' if it has none. */
function subnetIn({ members, agent_id: own }: api.NetworkPlan): string {
  return members.find(({ agent_id }) => agent_id === own)?.subnet ?? '';
}

/** Returns the parts of a plan that must not change while a container is attached. */
function basisOf(plan: api.NetworkPlan): unknown[] {
  return [plan.agent_id, subnetIn(plan), plan.settings];
}
