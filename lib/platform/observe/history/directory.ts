import type { TimerHandle } from '../../../base/primitives/index.js';
import { HISTORY_SERVERS_SECRET } from '../../../protocol/auth/index.js';
import { StoreSet } from '../../../workloads/history/index.js';
import type { MasterContext } from '../../../cluster/master/index.js';
import { hasSecret, type SecretStore } from '../../../cluster/master/secrets/index.js';
import { ServiceRecords, splitOwner, type OrchestratorView } from '../../orchestrator/index.js';
import { installedStores, isStoreService, type LocatedStore } from './installed.js';
import { parseOutsideServers } from './outside-servers.js';
import { StoreProbe } from './probe.js';

/** The interval of probes. All masters probe at the same instants, since a store caches its costly answer for a second. */
const PROBE_MS = 10_000;
/** While all stores are well, a store of metrics is probed only after this long, since it fills slowly. */
const METRICS_FRESH_MS = 25_000;
/** The interval of probes while a store does not answer. It is short, so that agents soon hear of the store's restart. */
const RETRY_MS = 2000;

/** Finds the history stores in this master's state, and probes them. No timer runs while history is off. */
export class StoreDirectory extends StoreSet {
  /** The names of the installed services that run history stores. */
  readonly services: Set<string> = new Set();
  /** Why the secrets with the stores' credentials or addresses cannot be read, or undefined if they can. */
  problem: string | undefined;
  private readonly context: MasterContext;
  private readonly view: OrchestratorView;
  private readonly secrets: SecretStore;
  private readonly probe: StoreProbe = new StoreProbe();
  private located: readonly LocatedStore[] = [];
  private timer: TimerHandle | undefined;
  private state: 'idle' | 'reviewing' | 'outdated' | 'stopped' = 'idle';

  constructor(context: MasterContext, view: OrchestratorView, secrets: SecretStore) {
    super();
    this.context = context;
    this.view = view;
    this.secrets = secrets;
  }

  /** Starts to follow the stores, and returns a function that stops it. */
  start(): () => void {
    const stops = [
      this.view.listen((owners) => this.noteServices([...owners].map(splitOwner))),
      this.context.replica.listen({
        changed: (event) => {
          if (event.kind === 'record-changed' && event.key === HISTORY_SERVERS_SECRET) this.reviewAfter(0);
        },
        reset: () => this.reviewAfter(0),
      }),
    ];
    this.noteServices(this.view.world().owners().map(splitOwner));
    this.reviewAfter(0);
    return () => {
      this.state = 'stopped';
      this.timer?.cancel();
      for (const stop of stops) stop();
      this.setAddresses([]);
    };
  }

  private noteServices(changed: readonly { readonly kind: string; readonly name: string }[]): void {
    for (const { kind, name } of changed) {
      if (kind !== 'service') continue;
      if (isStoreService(new ServiceRecords(this.view.world(), name))) this.services.add(name);
      else if (!this.services.delete(name)) continue;
      this.reviewAfter(0);
    }
  }

  private reviewAfter(delayMs: number): void {
    if (this.state === 'reviewing') this.state = 'outdated';
    if (this.state !== 'idle') return;
    this.timer?.cancel();
    this.timer = this.context.timers.after(delayMs, () => {
      this.state = 'reviewing';
      void this.review();
    });
  }

  private async review(): Promise<void> {
    const wasOn = this.all.length > 0;
    try {
      this.located = await this.locate();
      this.problem = undefined;
    } catch (error) {
      this.problem = (error as Error).message;
    }
    await this.probeAll();
    if (this.state === 'stopped') return;
    const isOutdated = this.state === 'outdated';
    this.state = 'idle';
    if (isOutdated) this.reviewAfter(0);
    else if (this.problem ?? this.all.some(({ state }) => state.problem)) this.reviewAfter(RETRY_MS);
    else if (this.all.length > 0) this.reviewAfter(PROBE_MS - (this.context.clock.wallMs() % PROBE_MS));
    if (wasOn || this.all.length > 0) this.notify();
  }

  private async probeAll(): Promise<void> {
    const { replica, clock } = this.context;
    if (this.state === 'stopped') return;
    this.setAddresses(this.located.map(({ address }) => address));
    const isWell = this.all.every(({ state }) => !state.problem && !state.isFull && !state.sampleEveryMs);
    await Promise.all(
      this.all.map(async (store, i) => {
        const ageMs = clock.monotonicMs() - (store.state.seenMs ?? -Infinity);
        if (store.kind === 'metrics' && isWell && ageMs < METRICS_FRESH_MS) return;
        const agents = replica.stateMachine.agents.size;
        store.state = await this.probe.stateOf(store, this.located[i]!.capacity, agents, clock.monotonicMs());
      }),
    );
  }

  private async locate(): Promise<LocatedStore[]> {
    const found: LocatedStore[] = [];
    for (const name of this.services) {
      const records = new ServiceRecords(this.view.world(), name);
      if (isStoreService(records)) found.push(...(await installedStores(records, this.secrets)));
    }
    if (!hasSecret(this.context.replica.stateMachine, HISTORY_SERVERS_SECRET)) return found;
    const outside = parseOutsideServers(await this.secrets.valueOf(HISTORY_SERVERS_SECRET));
    return [...found, ...outside.map((address) => ({ address }))];
  }
}
