import assert from 'node:assert/strict';
import type { SystemdHost } from '../servers/host.js';
import type { Clients } from './clients/clients.js';
import type { ProductionCluster } from './cluster.js';
import { JOB } from './shop.js';
import type { Terminal } from './terminal.js';

const STORES = 'history/store';
const STORE_ORDINALS = [0, 1];

/**
 * Returns the oldest run of the job that some store of `history` must have. A store that replaces a dead disk copies
 * nothing from the other store, so `firstRunsOfNewStores` has its first run by its ordinal. Runs are ISO times.
 */
export function oldestStoredRun(firstRun: string, firstRunsOfNewStores: ReadonlyMap<number, string>): string {
  return STORE_ORDINALS.map((ordinal) => firstRunsOfNewStores.get(ordinal) ?? firstRun).toSorted()[0]!;
}

/** Checks that `history` keeps the job's output for as long as either store has had its disk. */
export class JobOutputCheck {
  private readonly cluster: ProductionCluster;
  private readonly clients: Clients;
  private readonly terminal: Terminal;
  private readonly firstRunsOfNewStores: Map<number, string> = new Map();
  private readonly lostOrdinals: Set<number> = new Set();

  constructor(cluster: ProductionCluster, clients: Clients, terminal: Terminal) {
    this.cluster = cluster;
    this.clients = clients;
    this.terminal = terminal;
  }

  /** Records which history stores the host has. Call it before the host's disk dies, while they are still listed there. */
  async noteDeadDisk({ name, address }: SystemdHost): Promise<void> {
    const { instances } = await this.cluster.operator.services.get(STORES);
    for (const { host, ordinal } of instances)
      if (host === name || host === address) this.lostOrdinals.add(ordinal!);
  }

  /** Records the job's latest run as the oldest that each replaced store must have. Call it after each recovery. */
  noteRecovery(): void {
    for (const ordinal of this.lostOrdinals) this.firstRunsOfNewStores.set(ordinal, this.runs().at(-1)!);
    this.lostOrdinals.clear();
  }

  async assertOldestKept(): Promise<void> {
    const { terminal } = this;
    const firstRun = this.runs()[0]!;
    const run = oldestStoredRun(firstRun, this.firstRunsOfNewStores);
    if (run !== firstRun)
      terminal.note(`chaos: the disks of both stores have died, so history begins with the run of ${run}`);
    const time = run.slice(0, 19);
    const found = await terminal.sh(`tepui logs ${JOB} --since 1d --grep ${time}`);
    assert.ok(found.includes(time), `history has lost the output of the job's run of ${time}`);
  }

  /** The job's successful runs, oldest first. */
  private runs(): string[] {
    return this.clients
      .runs()
      .find(({ of }) => of === 'job')!
      .succeeded.toSorted();
  }
}
