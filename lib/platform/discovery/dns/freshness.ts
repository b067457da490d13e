import { TepuiError, repeat, type Timers } from '../../../base/primitives/index.js';
import { currentState, type Replica } from '../../../consensus/replica/index.js';

const CHECK_MS = 200;
/** The timeout of a linearizable read. DNS clients ask another server after a second or two anyway. */
const READ_LIMIT_MS = 1000;

/** Tracks how stale this master's state may be. It sends no messages while the cluster is idle. */
export class DnsFreshness {
  private readonly replica: Replica;
  /** The term in which a linearizable read last succeeded. Null if none has, or if this master has lost its leader since. */
  private confirmedTerm: number | null = null;
  private currentAtMs = -Infinity;
  private reading: Promise<unknown> | null = null;
  private nextRead: Promise<void> | null = null;

  constructor(replica: Replica) {
    this.replica = replica;
  }

  /** How stale the state may be. Infinite until this master has caught up for the first time. */
  get ageMs(): number {
    return this.confirmedTerm === null ? performance.now() - this.currentAtMs : 0;
  }

  /** Starts to keep `ageMs` current, and returns a function that stops it. */
  start(timers: Timers): () => void {
    const timer = repeat(timers, CHECK_MS, () => this.check());
    const unlisten = this.replica.listen({ reset: () => (this.confirmedTerm = null) });
    return () => {
      timer.cancel();
      unlisten();
    };
  }

  /**
   * Resolves once this master has applied all that was committed before the call, or rejects with NO_LEADER. Calls
   * share their reads.
   */
  async catchUp(): Promise<void> {
    if (!this.hasLeader) throw noLeader();
    this.nextRead ??= this.read();
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<never>(
      (_, reject) => (timer = setTimeout(() => reject(noLeader()), READ_LIMIT_MS)),
    );
    await Promise.race([this.nextRead, late]).finally(() => clearTimeout(timer));
  }

  private get hasLeader(): boolean {
    return this.replica.leadership().kind !== 'none' && !this.replica.stale;
  }

  private async read(): Promise<void> {
    await this.reading;
    this.nextRead = null;
    const { term } = this.replica.leadership();
    const done = currentState(this.replica);
    this.reading = done.catch(() => {});
    await done;
    this.confirmedTerm = term;
    this.currentAtMs = performance.now();
  }

  private check(): void {
    if (this.hasLeader && this.confirmedTerm === this.replica.leadership().term) {
      this.currentAtMs = performance.now();
      return;
    }
    this.confirmedTerm = null;
    if (this.hasLeader) this.catchUp().catch(() => {});
  }
}

function noLeader(): TepuiError {
  return new TepuiError('NO_LEADER', 'this master cannot reach a leader, so its state may be old');
}
