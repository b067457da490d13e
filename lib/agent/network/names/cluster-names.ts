import { once } from 'node:events';
import type { Logger } from '../../../base/primitives/index.js';
import { SYSTEM } from '../../../base/tools/system/index.js';
import { probeHttp } from '../../tasks/checks/probes.js';
import type { AgentCatalogue } from '../dns/catalogue.js';
import type { Resolver } from '../dns/resolver/resolver.js';
import type { ResolverSettings } from '../dns/settings.js';
import type { Container } from '../../tasks/isolation/types.js';
import type { AttachedContainer, NetworkUser, Router } from '../types.js';
import { HostTable } from './host-table.js';
import { HostTasks, type HostTasksOptions } from './host-tasks.js';
import { localTask } from './local-task.js';
import { PeerHosts } from './peer-hosts.js';
import { resetConnections } from './resets.js';
import { SubsetChecks } from './subset-checks.js';
import { NamesTable, type TableInput } from './table.js';
import { clusterServices, isOfService, otherGroups, supersededAddresses, type LocalTask } from './view.js';

const RETRY_MS = 1000;
/** How long an instance's start waits for a catalogue that lists it. */
const LISTING_WAIT_MS = 2000;
const TASKS_SHOWN = 5;

interface Joined {
  readonly router: Router;
  readonly table: NamesTable;
  readonly hostTable: HostTable;
  /** Why the host's nftables table for tasks in the host's network could not be set up, if it could not. */
  hostFault: string | undefined;
  readonly stops: (() => void)[];
}

/**
 * Provides DNS names, virtual addresses and access rules on this agent. They follow its copy of the catalogue, and need
 * no master.
 */
export class AgentClusterNames implements NetworkUser {
  /** The isolator that tracks the tasks in the host's network. */
  readonly hostTasks: HostTasks;
  private readonly catalogue: AgentCatalogue;
  private readonly resolver: Resolver;
  private readonly settings: ResolverSettings;
  private readonly logger: Logger;
  /** This agent's tasks in the cluster network, by address. */
  private readonly tasks: Map<string, LocalTask> = new Map();
  private joined: Joined | null = null;
  private view: TableInput | null = null;
  private superseded: readonly string[] = [];
  private retry: NodeJS.Timeout | undefined;

  constructor(
    catalogue: AgentCatalogue,
    resolver: Resolver,
    settings: ResolverSettings,
    logger: Logger,
    host: Pick<HostTasksOptions, 'mayJoin' | 'podExecutorOf'>,
  ) {
    this.hostTasks = new HostTasks({
      ...host,
      onStart: () => this.updateHost(),
      onEnd: () => this.changed(),
    });
    this.catalogue = catalogue;
    this.resolver = resolver;
    this.settings = settings;
    this.logger = logger;
  }

  async up(router: Router, members: readonly AttachedContainer[]): Promise<void> {
    await this.down();
    for (const { container, address } of members) this.tasks.set(address, localTask(container, address));
    await this.catalogue.load();
    const peers = new PeerHosts(
      router,
      { onChange: () => this.changed(), onLost: (subnet) => this.reset(subnet) },
      this.logger,
    );
    const subsets = new SubsetChecks(
      SYSTEM.timers,
      async (url, signal) => (await probeHttp(url, signal)).code,
      () => this.changed(),
    );
    // Wait for the first results of the `subsets` checks. Until then, the previous agent process's rules apply.
    await subsets.follow(this.viewFor(router).services);
    this.view = null;
    const steered = (view: TableInput): TableInput => {
      void subsets.follow(view.services);
      return { ...view, services: subsets.steer(peers.steer(view.services)) };
    };
    const table = new NamesTable(router, () => steered(this.viewFor(router)), this.logger);
    peers.follow(this.catalogue);
    const stops = [
      this.catalogue.watch(() => this.changed()),
      this.catalogue.watch(() => peers.follow(this.catalogue)),
      this.catalogue.watch(() => this.resetSuperseded(router)),
      () => peers.close(),
      () => subsets.close(),
    ];
    const hostTable = new HostTable(
      router,
      () => this.viewFor(router),
      () => this.hostTasks.list(),
    );
    this.joined = { router, table, hostTable, hostFault: this.hostTasks.obstacle, stops };
    try {
      await this.review();
      await table.start();
      await this.serveNames(router);
    } catch (error) {
      await this.down();
      throw error;
    }
  }

  /** Stops updating the rules and the resolver. The rules stay in place, and the resolver keeps answering. */
  async down(): Promise<void> {
    const { joined } = this;
    for (const stop of joined?.stops ?? []) stop();
    this.resolver.leave();
    clearTimeout(this.retry);
    this.joined = null;
    this.view = null;
    this.tasks.clear();
    await Promise.all([joined?.table.close(), joined?.hostTable.close()]);
  }

  removed(): Promise<void> {
    return this.resolver.stop();
  }

  /** Restores the host's nftables table if it is missing. A failure does not throw, but is reported by `gaps`. */
  async review(): Promise<void> {
    const { joined } = this;
    if (joined === null || this.hostTasks.obstacle !== undefined) return;
    joined.hostFault = await joined.hostTable.review().then(
      () => undefined,
      (error: Error) =>
        `its host needs Linux 5.13 and nftables 0.9.9, with the module nft_socket (${error.message})`,
    );
  }

  gaps(): string[] {
    const fault = this.joined?.hostFault;
    if (fault !== undefined) return [`it cannot tell its tasks from the host: ${fault}`];
    const unknown = this.hostTasks.unknown();
    const shown = `${unknown.slice(0, TASKS_SHOWN).join(', ')}${unknown.length > TASKS_SHOWN ? ', …' : ''}`;
    return unknown.length === 0
      ? []
      : [`these tasks started before the agent could join the network: ${shown}`];
  }

  async attached(container: Container, address: string): Promise<void> {
    if (this.joined === null) throw new Error('the cluster network went down during the start');
    const { table } = this.joined;
    const task = localTask(container, address);
    this.tasks.set(address, task);
    this.view = null;
    await this.untilListed(task);
    await Promise.all([table.update(), this.updateHost(), this.resolver.update()]);
    await table.flows.endAllOf(address);
  }

  detached(address: string): void {
    if (!this.tasks.delete(address)) return;
    this.changed();
    this.resolver.changed();
  }

  /**
   * Waits briefly until the catalogue lists the instance. An instance is recorded before its launch, so the catalogue
   * then also has every service that was applied before it.
   */
  private async untilListed(task: LocalTask): Promise<void> {
    if (!isOfService(task)) return;
    const { id, name } = task;
    const isListed = (): boolean =>
      this.catalogue.services.get(name)?.instances.some((one) => one.id === id) === true;
    if (isListed()) return;
    const listed = new AbortController();
    const timer = setTimeout(() => listed.abort(), LISTING_WAIT_MS);
    const unwatch = this.catalogue.watch(() => isListed() && listed.abort());
    await once(listed.signal, 'abort');
    clearTimeout(timer);
    unwatch();
  }

  private async reset(subnet: string): Promise<void> {
    if (this.joined === null) return;
    const { router, table } = this.joined;
    await table.update();
    await resetConnections(router, table.flows, [...this.tasks.keys()], subnet);
  }

  /**
   * Resets connections to tasks whose volumes have failed over, so that clients reach the new instance without a
   * timeout.
   */
  private resetSuperseded(router: Router): void {
    const { superseded = [] } = this.viewFor(router);
    for (const address of superseded.filter((one) => !this.superseded.includes(one)))
      this.reset(`${address}/32`).catch((error: Error) =>
        this.logger.warn(
          { address, error: error.message },
          'cannot reset the connections with a task whose volumes have failed over',
        ),
      );
    this.superseded = superseded;
  }

  private async updateHost(): Promise<void> {
    const { joined } = this;
    if (joined === null || joined.hostFault !== undefined) return;
    await joined.hostTable.update().catch((error: unknown) => {
      if (this.joined === joined) throw error;
    });
  }

  private changed(): void {
    this.view = null;
    const { joined } = this;
    if (joined === null) return;
    Promise.all([joined.table.update(), this.updateHost()]).catch((error: Error) => {
      if (this.joined !== joined) return;
      this.logger.error({ error: error.message }, 'cannot update the rules of the cluster network');
      clearTimeout(this.retry);
      this.retry = setTimeout(() => this.changed(), RETRY_MS).unref();
    });
  }

  private viewFor({ settings, subnet }: Router): TableInput {
    if (this.view !== null) return this.view;
    const tasks = [...this.tasks.values()];
    const ranges = { virtualRange: settings.virtual_range, subnet };
    const services = clusterServices(this.catalogue.services.values(), tasks, ranges);
    return (this.view = {
      tasks,
      services,
      others: otherGroups(this.catalogue.tasks.values(), tasks, services, ranges),
      superseded: supersededAddresses(this.catalogue.tasks.values(), ranges),
    });
  }

  private serveNames({ resolver, settings, subnet, device }: Router): Promise<void> {
    const listen = `${resolver.host}:${resolver.port}`;
    const ranges = { range: settings.range, virtualRange: settings.virtual_range, subnet };
    return this.resolver.serve({ ...this.settings, kind: 'cluster', listen, ranges, device }, () => [
      ...this.tasks.values(),
    ]);
  }
}
