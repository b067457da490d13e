import { eachInSlices, mapInSlices } from '../../../base/offload/index.js';
import { TepuiError, formatSize, type TimerHandle } from '../../../base/primitives/index.js';
import { FILES_NAMESPACE, findFile, type MasterContext } from '../../../cluster/master/index.js';
import { commit, essentialWrite } from '../../../consensus/replica/index.js';
import type { RecordWrite, StateEvent } from '../../../consensus/state/index.js';
import type { IncomingFile } from '../copies/disk.js';
import { fileWrite, isReferenced, markerNamespace } from './records.js';

export interface FilesConfig {
  readonly maxFileMb: number;
  readonly maxMb: number;
  readonly maxMbPerTeam: number;
  readonly minFreeMb: number;
  readonly leaseMs: number;
  readonly graceMs: number;
}

/**
 * A file counts as at least this much against the quotas, which also limits the number of records in the masters'
 * memory.
 */
const LEAST_CHARGED_BYTES = 64 << 10;
/**
 * A file that is marked for deletion stays this long, so that a reference which was checked before the mark can still
 * commit.
 */
const MARKED_MS = 120_000;
const WRITES_PER_COMMIT = 500;

interface LedgerEntry {
  readonly sha256: string;
  /** The bytes that the file counts against the quotas: 0 while it is marked for deletion. */
  readonly chargedBytes: number;
  readonly teams: readonly string[];
  /** When this master last saw the record or a reference change. A start or a restore counts as a change. */
  readonly changedMs: number;
  /** Whether the last change was to a reference. A task has then used the file, so it needs no grace period. */
  readonly wasUsed: boolean;
}

function chargedBytes(size: number): number {
  return Math.max(size, LEAST_CHARGED_BYTES);
}

/** Follows the records of tasks' files, to track each team's usage and to delete the files that nothing references. */
export class FileLedger {
  private readonly context: Pick<MasterContext, 'replica' | 'clock' | 'timers' | 'logger'>;
  private readonly config: FilesConfig;
  /** The entry of each file, keyed by the namespace that holds the file's references. */
  private readonly entries: Map<string, LedgerEntry> = new Map();
  /** The files that are unreferenced or marked for deletion. Garbage collection looks at no others. */
  private readonly candidates: Set<LedgerEntry> = new Set();
  private readonly teamBytes: Map<string, number> = new Map();
  private totalBytes = 0;
  private loaded: Promise<unknown> = Promise.resolve();
  private timer: TimerHandle | null = null;
  private isRunning = false;

  constructor(context: FileLedger['context'], config: FilesConfig) {
    this.context = context;
    this.config = config;
  }

  /** Starts to follow the records, and returns a function that stops it. */
  start(): () => void {
    this.isRunning = true;
    const stopListening = this.context.replica.listen({
      applied: (events) => events.forEach((event) => this.follow(event)),
      reset: () => this.load(),
    });
    this.load();
    return () => {
      this.isRunning = false;
      stopListening();
      this.timer?.cancel();
    };
  }

  /**
   * Whether a full store may delete the file at once: it is unreferenced or marked for deletion, and a task has used it
   * or its grace period is over. Writing the file's record again protects it.
   */
  isSpent(sha256: string): boolean {
    const entry = this.entries.get(markerNamespace(sha256));
    return entry !== undefined && this.candidates.has(entry) && this.isExpendable(entry);
  }

  /**
   * Throws FILES_FULL unless the file fits beside the stored files and those that are `arriving`. If space is short, it
   * first marks for deletion the files that only this team holds and that `isSpent` accepts, in spite of their leases.
   */
  async reserve(delivery: IncomingFile, arriving: () => readonly IncomingFile[]): Promise<void> {
    await this.loaded;
    if (this.quotaFault(delivery, arriving()) === null) return;
    const { stateMachine } = this.context.replica;
    const writes = await mapInSlices([...this.candidates], (entry) => {
      const file = this.isSpent(entry.sha256) ? findFile(stateMachine, entry.sha256) : null;
      if (file === null || file.collecting || file.teams.some((team) => team !== delivery.sender)) return [];
      return [fileWrite(stateMachine, entry.sha256, { ...file, collecting: true })];
    });
    await this.commitAll(writes.flat());
    const fault = this.quotaFault(delivery, arriving());
    if (fault !== null) throw fault;
  }

  private quotaFault({ size, sender }: IncomingFile, arriving: readonly IncomingFile[]): TepuiError | null {
    const check = (
      key: 'maxMb' | 'maxMbPerTeam',
      stored: number,
      others: readonly IncomingFile[],
      whose: string,
    ) => {
      const used = others.reduce((sum, one) => sum + chargedBytes(one.size), stored);
      const limit = this.config[key] * 2 ** 20;
      if (used + chargedBytes(size) <= limit) return null;
      return new TepuiError(
        'FILES_FULL',
        `the file has ${formatSize(size)}, the masters already keep ${formatSize(used)} of ${whose} files, and the limit is ${formatSize(limit)}. Forget tasks or remove schedulers whose files you no longer need, or raise files.${key} on the masters`,
      );
    };
    const own = arriving.filter((one) => one.sender === sender);
    const ofTeam = sender ? check('maxMbPerTeam', this.teamBytes.get(sender) ?? 0, own, "your team's") : null;
    return ofTeam ?? check('maxMb', this.totalBytes, arriving, "tasks'");
  }

  private isExpendable({ wasUsed, changedMs }: LedgerEntry): boolean {
    return wasUsed || this.context.clock.monotonicMs() - changedMs >= this.config.graceMs;
  }

  private follow(event: StateEvent): void {
    if (event.kind === 'restored') this.load();
    if (event.kind !== 'record-changed') return;
    if (event.namespace === FILES_NAMESPACE) return this.refresh(event.key, false);
    const entry = this.entries.get(event.namespace);
    if (entry !== undefined) this.refresh(entry.sha256, true);
  }

  private load(): void {
    for (const collection of [this.entries, this.candidates, this.teamBytes]) collection.clear();
    this.totalBytes = 0;
    const keys = [...this.context.replica.stateMachine.store.keysOf(FILES_NAMESPACE)];
    this.loaded = eachInSlices(keys, (sha256) => this.refresh(sha256, false));
  }

  private refresh(sha256: string, wasUsed: boolean): void {
    const { replica, clock } = this.context;
    const key = markerNamespace(sha256);
    const former = this.entries.get(key);
    if (former !== undefined) {
      this.charge(former, -1);
      this.entries.delete(key);
      this.candidates.delete(former);
    }
    const file = findFile(replica.stateMachine, sha256);
    if (file === null) return;
    const entry = {
      sha256,
      chargedBytes: file.collecting ? 0 : chargedBytes(file.size),
      teams: file.teams,
      changedMs: clock.monotonicMs(),
      wasUsed,
    };
    this.charge(entry, 1);
    this.entries.set(key, entry);
    if (file.collecting || !isReferenced(replica.stateMachine, sha256)) this.candidates.add(entry);
    this.schedule();
  }

  private charge(entry: LedgerEntry, sign: 1 | -1): void {
    const bytes = sign * entry.chargedBytes;
    this.totalBytes += bytes;
    for (const team of entry.teams) this.teamBytes.set(team, (this.teamBytes.get(team) ?? 0) + bytes);
  }

  private get markedMs(): number {
    return Math.min(MARKED_MS, this.config.graceMs);
  }

  private schedule(): void {
    if (!this.isRunning || this.timer !== null || this.candidates.size === 0) return;
    const { replica, timers, logger } = this.context;
    this.timer = timers.after(this.markedMs / 2, () => {
      const collected = replica.leadership().kind === 'leading' ? this.collect() : Promise.resolve();
      void collected
        .catch((err: unknown) => logger.debug({ err }, 'unused files are not deleted yet'))
        .then(() => {
          this.timer = null;
          this.schedule();
        });
    });
  }

  /**
   * Runs one pass of garbage collection. Each batch is decided right before its commit, so that it sees the newest
   * references.
   */
  private async collect(): Promise<void> {
    const entries = [...this.candidates];
    for (let first = 0; first < entries.length; first += WRITES_PER_COMMIT) {
      const batch = entries.slice(first, first + WRITES_PER_COMMIT);
      await this.commitAll((await mapInSlices(batch, (entry) => this.nextStep(entry))).flat());
    }
  }

  /**
   * Returns a file's next write: marks an unused file, deletes a file that has stayed marked and unused, or unmarks a
   * referenced file.
   */
  private nextStep(entry: LedgerEntry): RecordWrite[] {
    const { replica, clock } = this.context;
    const { stateMachine } = replica;
    const { sha256, changedMs } = entry;
    const file = this.candidates.has(entry) ? findFile(stateMachine, sha256) : null;
    if (file === null) return [];
    if (isReferenced(stateMachine, sha256))
      return [fileWrite(stateMachine, sha256, { ...file, collecting: false })];
    const quietMs = clock.monotonicMs() - changedMs;
    if (file.collecting) return quietMs >= this.markedMs ? [fileWrite(stateMachine, sha256, null)] : [];
    const isDue = quietMs >= this.config.graceMs && clock.wallMs() >= file.lease_until_ms;
    return isDue ? [fileWrite(stateMachine, sha256, { ...file, collecting: true })] : [];
  }

  /**
   * Commits the writes in batches, even in a full cluster, since they free space. A batch with a changed record is
   * skipped.
   */
  private async commitAll(writes: readonly RecordWrite[]): Promise<void> {
    for (let first = 0; first < writes.length; first += WRITES_PER_COMMIT) {
      const command = essentialWrite(writes.slice(first, first + WRITES_PER_COMMIT));
      await commit(this.context.replica, command).catch((error: unknown) => {
        if (!(error instanceof TepuiError && error.code === 'BAD_VERSION')) throw error;
      });
    }
  }
}
