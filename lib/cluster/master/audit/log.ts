import { accountNamed } from '../../../protocol/auth/index.js';
import { TepuiError, randomHex, type TimerHandle } from '../../../base/primitives/index.js';
import { commit, currentState } from '../../../consensus/replica/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { MasterContext } from '../context.js';
import { AuditEntries, RINGS, type Capacities, type NewEntry, type Ring } from './entries.js';
import { RefusalTally } from './refusals.js';

export interface AuditSettings {
  readonly enabled: boolean;
  readonly maxChanges: number;
  /**
   * The number of refusals that are kept for authenticated principals. The same number is kept separately for callers
   * without valid credentials.
   */
  readonly maxRefusals: number;
}

/** The fields of an audit entry that come from the call. `AuditLog` fills in the rest. */
export type AuditFacts = Omit<api.AuditEntry, 'position' | 'time_ms' | 'master' | 'count'> & {
  readonly shareName?: string;
};

const LIMITS = {
  /** The interval at which refusals are written, and at which failed writes are retried. */
  intervalMs: 1000,
  /** The reply to an audited change waits at most this long for its audit entry to be committed. */
  replyMs: 1000,
  /**
   * The maximum number of uncommitted entries per ring, for example while there is no leader. Further entries appear
   * only in this master's log file.
   */
  waiting: 2000,
  perWrite: 200,
  pollMs: 3000,
  searchLength: 500,
} as const;

interface Waiting extends NewEntry {
  readonly written: () => void;
}

/** Writes this master's audit entries to the record store and to its log file, and lists those of all masters. */
export class AuditLog {
  private readonly context: MasterContext;
  private readonly enabled: boolean;
  private readonly capacities: Capacities;
  private readonly entries: AuditEntries;
  private readonly refusals: RefusalTally = new RefusalTally();
  private readonly waiting: Record<Ring, Waiting[]> = {
    'audit-changes': [],
    'audit-interventions': [],
    'audit-refusals': [],
    'audit-anonymous': [],
  };
  private readonly polls: Set<() => void> = new Set();
  private readonly keySuffix: string;
  private sequence = 0;
  private writing = false;
  private timer: TimerHandle | null = null;
  private forget: (() => void) | null = null;

  constructor(context: MasterContext, { enabled, maxChanges, maxRefusals }: AuditSettings) {
    this.context = context;
    this.enabled = enabled;
    this.capacities = {
      'audit-changes': maxChanges,
      'audit-interventions': maxChanges,
      'audit-refusals': maxRefusals,
      'audit-anonymous': maxRefusals,
    };
    this.entries = new AuditEntries(context.replica);
    this.keySuffix = randomHex(context.random, 8);
  }

  start(): void {
    this.forget = this.context.replica.listen({
      changed: (event) => {
        if (event.kind !== 'record-changed' || !RINGS.includes(event.namespace as Ring)) return;
        this.entries.changed(event.namespace, event.key);
        for (const wake of this.polls) wake();
      },
      reset: () => this.entries.reset(),
    });
  }

  stop(): void {
    this.forget?.();
    this.forget = null;
    this.timer?.cancel();
  }

  /**
   * Records an audited change. Resolves when the entry is committed, when the write fails (it is retried later), or
   * after `LIMITS.replyMs`.
   */
  change(facts: AuditFacts): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.context.timers.after(LIMITS.replyMs, resolve);
      this.add('audit-changes', this.entryOf(facts), () => {
        timer.cancel();
        resolve();
      });
      void this.write();
    });
  }

  /** Records a change to the tasks or znodes of another team's scheduler. */
  intervention(facts: AuditFacts): void {
    this.add('audit-interventions', this.entryOf(facts));
    void this.write();
  }

  refusal(facts: AuditFacts): void {
    this.refusals.add(this.entryOf(facts));
    this.schedule();
  }

  async list(request: api.AuditRequest, words: string = ''): Promise<api.AuditReply> {
    if (words.length > LIMITS.searchLength)
      throw new TepuiError('INVALID_ARGUMENT', `words must have at most ${LIMITS.searchLength} characters`);
    await currentState(this.context.replica);
    let page = this.entries.page(request, words);
    if (request.wait && page.entries.length === 0) {
      await this.nextEntry();
      page = this.entries.page(request, words);
    }
    return { ...page, enabled: this.enabled };
  }

  private nextEntry(): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        timer.cancel();
        this.polls.delete(wake);
        resolve();
      };
      const timer = this.context.timers.after(LIMITS.pollMs, wake);
      this.polls.add(wake);
    });
  }

  private entryOf(facts: AuditFacts): api.AuditEntry & AuditFacts {
    const { clock, replica } = this.context;
    return { ...facts, position: 0, time_ms: clock.wallMs(), master: replica.memberId, count: 1 };
  }

  private add(
    ring: Ring,
    { shareName = '', ...entry }: api.AuditEntry & AuditFacts,
    written: () => void = () => {},
  ): void {
    const { position: _, time_ms: __, master: ___, ...audit } = entry;
    this.context.logger.info({ audit }, 'audit');
    if (this.waiting[ring].length >= LIMITS.waiting) return written();
    const key = `${(++this.sequence).toString(36).padStart(8, '0')}-${this.keySuffix}/${accountNamed(shareName)}`;
    this.waiting[ring].push({ ring, key, entry, written });
  }

  private schedule(): void {
    if (this.forget === null) return;
    this.timer ??= this.context.timers.after(LIMITS.intervalMs, () => {
      this.timer = null;
      for (const entry of this.refusals.take())
        this.add(entry.principal === '' ? 'audit-anonymous' : 'audit-refusals', entry);
      void this.write();
    });
  }

  private async write(): Promise<void> {
    if (this.writing) return;
    this.writing = true;
    const { replica, logger } = this.context;
    try {
      for (let batch = this.batch(); batch.length > 0; batch = this.batch()) {
        const writes = this.entries.writesFor(batch, this.capacities);
        await commit(replica, { kind: 'records-write', term: 0, writes });
        for (const { ring } of batch) this.waiting[ring].shift()?.written();
      }
    } catch (error) {
      logger.debug({ err: error }, 'audit entries are not committed yet');
      for (const { written } of this.waiting['audit-changes']) written();
      this.schedule();
    } finally {
      this.writing = false;
    }
  }

  private batch(): Waiting[] {
    return RINGS.flatMap((ring) =>
      this.waiting[ring].slice(0, Math.min(LIMITS.perWrite, this.capacities[ring])),
    );
  }
}
