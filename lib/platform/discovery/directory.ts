import { isDeepStrictEqual } from 'node:util';
import { nextSlice } from '../../base/offload/index.js';
import {
  ownerOf,
  serviceNames,
  splitOwner,
  type OrchestratorView,
  type Owner,
} from '../orchestrator/index.js';
import type { api } from '../../protocol/wire/index.js';
import { describeService, hasRoute } from './describe.js';

type Service = api.DiscoveredService;

export interface DirectoryChange {
  readonly changed: readonly Service[];
  /** The removed services, in their last state. */
  readonly removed: readonly Service[];
}

/** Changes are batched for this long before the watchers are called. */
const GATHER_MS = 20;
/** How many services are read in one slice of the event loop. */
const SERVICES_PER_STEP = 50;

/**
 * The service catalogue on one master. It costs nothing until its first use, and then rereads only the services that
 * changed.
 */
export class ServiceDirectory {
  /** The state's revision at the catalogue's last change. Blocking queries wait for it to grow. */
  index = 0;
  readonly services: Map<string, Service> = new Map();
  private readonly view: OrchestratorView;
  private readonly acmeThumbprint: () => string;
  private readonly watchers: Set<(change: DirectoryChange) => void> = new Set();
  private readonly routedWatchers: Set<() => void> = new Set();
  private readonly stale: Set<string> = new Set();

  private following = false;
  private timer: NodeJS.Timeout | null = null;
  private refreshing: Promise<void> | null = null;

  constructor(view: OrchestratorView, acmeThumbprint: () => string = () => '') {
    this.view = view;
    this.acmeThumbprint = acmeThumbprint;
  }

  /** Resolves when `services` has the changes reported to it so far. Unlike `refreshFully`, it may lag the log. */
  async refresh(): Promise<void> {
    if (!this.following) this.follow();
    await this.refreshing;
    if (this.stale.size > 0) this.refreshing ??= this.readStale().finally(() => (this.refreshing = null));
    await this.refreshing;
  }

  /** Resolves when `services` reflects every log entry that this master had applied at the time of the call. */
  refreshFully(): Promise<void> {
    if (this.following) this.markStale(this.view.pendingOwners());
    return this.refresh();
  }

  /** Calls `watcher` after each change. Returns a function that ends the watch. */
  watch(watcher: (change: DirectoryChange) => void): () => void {
    this.watchers.add(watcher);
    return () => void this.watchers.delete(watcher);
  }

  /** Calls `watcher` after any change of a service that has routes, even if its entry in the catalogue stays the same. */
  watchRouted(watcher: () => void): () => void {
    this.routedWatchers.add(watcher);
    return () => void this.routedWatchers.delete(watcher);
  }

  private follow(): void {
    this.following = true;
    for (const name of serviceNames(this.view.world())) this.stale.add(name);
    this.index = this.view.changedAt();
    const gathered = new Set<Owner>();
    this.view.listen((owners) => {
      this.markStale(owners);
      for (const owner of owners) gathered.add(owner);
      this.timer ??= setTimeout(() => {
        this.timer = null;
        const changed = [...gathered];
        gathered.clear();
        void this.refresh().then(() => this.reportRouted(changed));
      }, GATHER_MS).unref();
    });
  }

  private reportRouted(changed: readonly Owner[]): void {
    const isRouted = (owner: Owner): boolean =>
      this.services.get(splitOwner(owner).name)?.ports.some(hasRoute) === true;
    if (changed.some(isRouted)) for (const watcher of this.routedWatchers) watcher();
  }

  private markStale(owners: ReadonlySet<Owner>): void {
    for (const { kind, name } of [...owners].map(splitOwner)) if (kind === 'service') this.stale.add(name);
  }

  private async readStale(): Promise<void> {
    const due = [...this.stale];
    this.stale.clear();
    const read = new Map<string, Service | null>();
    const thumbprint = this.acmeThumbprint();
    for (const name of due) {
      read.set(name, describeService(this.view.world(), name, thumbprint));
      if (read.size % SERVICES_PER_STEP === 0) await nextSlice();
    }
    this.publish(read);
  }

  private publish(read: ReadonlyMap<string, Service | null>): void {
    const change = { changed: [] as Service[], removed: [] as Service[] };
    let { index } = this;
    for (const [name, service] of read) {
      const before = this.services.get(name) ?? null;
      if (isDeepStrictEqual(before, service)) continue;
      // Always raise the index, since a blocking query must wake even if this change has an older revision than the last
      // one read.
      index = Math.max(index, this.index + 1, this.view.changedAt(ownerOf('service', name)));
      if (service === null) this.services.delete(name);
      else this.services.set(name, service);
      (service === null ? change.removed : change.changed).push(service ?? before!);
    }
    if (index === this.index) return;
    this.index = index;
    for (const watcher of this.watchers) watcher(change);
  }
}
