import { ChangeHistory } from '../../lib/cluster/coordination/history/change-history.js';
import { WATCH_LIMITS } from '../../lib/cluster/coordination/history/limits.js';
import { WatchTable } from '../../lib/cluster/coordination/watches/index.js';
import type { ApplyObserver, Command, AclIdentity } from '../../lib/consensus/state/index.js';
import { Driver } from '../../test/unit/consensus/state/support/driver.js';
import { Client } from '../../test/unit/consensus/state/zookeeper/client.js';
import { cpuTimeMs } from '../../test/support/cost.js';

export const USER: AclIdentity = { scheme: 'digest', id: 'service:3pFoSQ7Xl5t5nAMCbiqgGoaT0dM=' };
const ADDRESS: AclIdentity = { scheme: 'ip', id: '10.20.30.40' };
const WATCHER = 0;

/** A state machine with one client, and its member's watches and history of changes. */
export class Subject {
  private readonly driver: Driver = new Driver();
  readonly client: Client = new Client(this.driver, '1', [ADDRESS, USER]);
  private readonly watches: WatchTable = new WatchTable(() => undefined);
  private history: ChangeHistory | null = new ChangeHistory(WATCH_LIMITS);
  private readonly observer: ApplyObserver = {
    event: (event) => {
      if (event.kind === 'tree-changed' && !event.silent) this.watches.changed(event);
    },
    result: (_batch, _position, result) => {
      if (!result.ok) throw new Error(`a command was refused: ${result.message}`);
    },
  };

  dropHistory(): void {
    this.history = null;
  }

  watchBelow(path: string): void {
    this.watches.add(WATCHER, path, 'persistent-recursive');
  }

  /** Processor time of these as one entry, and of taking their events. */
  applyMs(commands: readonly Command[]): number {
    const { driver } = this;
    const entry = driver.entry(...commands);
    return cpuTimeMs(() => {
      const { events } = driver.stateMachine.apply(++driver.index, driver.term, entry, this.observer);
      for (const event of events) if (event.kind === 'tree-changed') this.history?.append(event);
      this.watches.take(WATCHER);
    });
  }
}
