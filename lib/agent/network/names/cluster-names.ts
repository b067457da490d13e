import { once } from 'node:events';
import type { Logger } from '../../../base/index.js';
import { Forwarder, listenForDns, subnetMatcher, upstreamsOf } from '../../../dns/index.js';
import type { AgentCatalogue } from '../../dns/catalogue.js';
import type { ResolverSettings } from '../../dns/settings.js';
import type { Container } from '../../isolation/types.js';
import type { Attached, NetworkUser, Router } from '../types.js';
import { localTask } from './local-task.js';
import { ShortNames } from './short-names.js';
import { NamesTable, type TableInput } from './table.js';
import { clusterServices, type LocalTask } from './view.js';

const RETRY_MS = 1000;
/** How long an instance's start waits for a catalogue that lists it. */
const LISTING_WAIT_MS = 2000;
const LONG_FORM = '.virtual';

interface Joined {
  readonly router: Router;
  readonly table: NamesTable;
  readonly stops: (() => void)[];
}

/** Names, virtual addresses and access rules in this agent's router. They follow its copy of the catalogue, and need no master. */
export class ClusterNames implements NetworkUser {
  private readonly catalogue: AgentCatalogue;
  private readonly settings: ResolverSettings;
  private readonly logger: Logger;
  /** By address. */
  private readonly tasks: Map<string, LocalTask> = new Map();
  private joined: Joined | null = null;
  private view: (TableInput & { names?: ShortNames }) | null = null;
  private retry: NodeJS.Timeout | undefined;

  constructor(catalogue: AgentCatalogue, settings: ResolverSettings, logger: Logger) {
    this.catalogue = catalogue;
    this.settings = settings;
    this.logger = logger;
  }

  async up(router: Router, members: readonly Attached[]): Promise<void> {
    this.down();
    for (const { container, address } of members) this.tasks.set(address, localTask(container, address));
    await this.catalogue.load();
    const table = new NamesTable(router, () => this.viewFor(router), this.logger);
    const stops = [this.catalogue.watch(() => this.changed())];
    this.joined = { router, table, stops };
    try {
      await table.start();
      stops.push(await this.listen(router));
    } catch (error) {
      this.down();
      throw error;
    }
  }

  /** The rules stay as they are. */
  down(): void {
    for (const stop of this.joined?.stops ?? []) stop();
    this.joined?.table.close();
    clearTimeout(this.retry);
    this.joined = null;
    this.view = null;
    this.tasks.clear();
  }

  async attached(container: Container, address: string): Promise<void> {
    if (this.joined === null) throw new Error('the cluster network went down during the start');
    const { table } = this.joined;
    const task = localTask(container, address);
    this.tasks.set(address, task);
    this.view = null;
    await this.untilListed(task);
    await table.update();
    await table.flows.endAllOf(address);
  }

  detached(address: string): void {
    if (this.tasks.delete(address)) this.changed();
  }

  /** An instance is recorded before its launch, so a catalogue that lists it has every service that was applied before. */
  private async untilListed({ id, name }: LocalTask): Promise<void> {
    if (name === '' || name.startsWith('job:')) return;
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

  private changed(): void {
    this.view = null;
    const { joined } = this;
    joined?.table.update().catch((error: Error) => {
      if (this.joined !== joined) return;
      this.logger.error({ error: error.message }, 'cannot update the rules of the cluster network');
      clearTimeout(this.retry);
      this.retry = setTimeout(() => this.changed(), RETRY_MS).unref();
    });
  }

  private viewFor({ settings, subnet }: Router): NonNullable<ClusterNames['view']> {
    if (this.view !== null) return this.view;
    const tasks = [...this.tasks.values()];
    const ranges = { virtualRange: settings.virtual_range, subnet };
    return (this.view = {
      tasks,
      services: clusterServices(this.catalogue.services.values(), tasks, ranges),
    });
  }

  private listen(router: Router): Promise<() => void> {
    const { domains, ttlSeconds, forwarders } = this.settings;
    const listen = `${router.resolver.host}:${router.resolver.port}`;
    const forwarder = forwarders?.length === 0 ? undefined : new Forwarder(upstreamsOf(listen, forwarders));
    const names = (): ShortNames => {
      const view = this.viewFor(router);
      return (view.names ??= new ShortNames(view.services));
    };
    return listenForDns({
      listen,
      domains,
      ttlSeconds,
      logger: this.logger,
      admits: subnetMatcher([router.subnet]),
      forward: forwarder?.forward.bind(forwarder),
      lookupShort: (name, client) => names().lookup(name, this.tasks.get(client)),
      lookup: (name) =>
        (name.endsWith(LONG_FORM) ? names().lookupInFull(name.slice(0, -LONG_FORM.length)) : null) ??
        this.catalogue.lookup(name),
    });
  }
}
