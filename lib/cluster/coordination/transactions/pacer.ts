/** A caller's further transactions wait while its proposed ones cause this much work beyond their size. */
const WORK_BYTES = 4 << 20;
/** The limit on the size of one caller's waiting transactions. */
const WAITING_BYTES = 32 << 20;

/** Proposes a transaction, and returns its extra work in bytes. It must call `finished` later if that is not 0. */
type Start = (finished: (workBytes: number) => void) => number;

interface Account {
  workBytes: number;
  waitingBytes: number;
  readonly waiting: { readonly sizeBytes: number; readonly start: Start }[];
}

/**
 * Spreads a caller's costly transactions over log entries, and keeps their order. A small request can cause much work
 * on every master, and an entry with a thousand such requests is applied in one turn of the event loop.
 */
export class TransactionPacer {
  /** The accounts of the callers whose proposed transactions cause extra work. Other callers have none. */
  private readonly accounts = new Map<string, Account>();

  /** Calls `start` now, or after the caller's earlier transactions. Returns false if too many of them wait. */
  submit(caller: string, sizeBytes: () => number, start: Start): boolean {
    const account = this.accounts.get(caller);
    if (account === undefined || (account.workBytes < WORK_BYTES && account.waiting.length === 0)) {
      this.start(caller, start);
      return true;
    }
    if (account.waitingBytes >= WAITING_BYTES) return false;
    const entry = { sizeBytes: sizeBytes(), start };
    account.waitingBytes += entry.sizeBytes;
    account.waiting.push(entry);
    return true;
  }

  private start(caller: string, start: Start): void {
    const workBytes = start((bytes) => this.finished(caller, bytes));
    if (workBytes === 0) return;
    const account = this.accounts.get(caller) ?? { workBytes: 0, waitingBytes: 0, waiting: [] };
    account.workBytes += workBytes;
    this.accounts.set(caller, account);
  }

  private finished(caller: string, workBytes: number): void {
    if (workBytes === 0) return;
    const account = this.accounts.get(caller)!;
    account.workBytes -= workBytes;
    while (account.workBytes < WORK_BYTES && account.waiting.length > 0) {
      const next = account.waiting.shift()!;
      account.waitingBytes -= next.sizeBytes;
      this.start(caller, next.start);
    }
    if (account.workBytes === 0) this.accounts.delete(caller);
  }
}
