import { randomUUID } from 'node:crypto';
import { Readable } from 'node:stream';
import { TepuiError, type Clock, type Logger } from '../../../../base/primitives/index.js';
import {
  Repository,
  archiveName,
  idleTag,
  resticCause,
  type IdleMark,
} from '../../../../workloads/restic/index.js';
import type { Given, api } from '../../../../protocol/wire/index.js';
import type { VolumeStore } from '../../volumes/store.js';
import { SpoolBatch } from './batch.js';
import { Spool, type SpooledFile } from './spool.js';

/**
 * The archiver's time limits. An unsent log file is reported as a failure after `failingMs` if an upload has failed,
 * and otherwise after `slowMs`.
 */
const LIMITS = {
  lockedRetryMs: 2_000,
  finishMs: 2_500,
  retryMs: 10_000,
  failingMs: 60_000,
  slowMs: 300_000,
  uploadMs: 900_000,
} as const;

export interface ArchiverParts {
  readonly store: Pick<VolumeStore, 'pathOf'>;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly resticDir: string;
  readonly batchesDir: string;
}

/** Uploads one volume's spool, the directory in which a task leaves its database log, to the backup repository. */
export class Archiver {
  private readonly parts: ArchiverParts;
  private readonly source: api.ArchiveCallSource;
  private readonly stopped: AbortController = new AbortController();
  private readonly interrupted: AbortController = new AbortController();
  private batch: SpoolBatch | undefined;
  private idle: IdleMark | undefined;
  private work: Promise<void> | undefined;
  private notBeforeMs = 0;
  private savedAtMs = 0;
  private waitingSinceMs: number | undefined;
  private failure: Error | undefined;

  constructor(parts: ArchiverParts, source: api.ArchiveCallSource) {
    this.parts = parts;
    this.source = source;
  }

  /** The directory with the volume's log files. It is looked up each time, since a volume moves when it gets copies. */
  get spool(): Spool {
    return new Spool(this.parts.store.pathOf(this.source.volume!), this.source.directory);
  }

  /** Starts to upload the spool's files, unless an upload is running or paused. `inTurn` limits how many run at once. */
  look(inTurn: (upload: () => Promise<void>) => Promise<void>): void {
    if (this.work !== undefined || this.parts.clock.monotonicMs() < this.notBeforeMs) return;
    this.work = this.saveSpool(inTurn)
      .catch((error: Error) => this.noteFailure(error))
      .finally(() => (this.work = undefined));
  }

  pause(ms: number): void {
    this.notBeforeMs = Math.max(this.notBeforeMs, this.parts.clock.monotonicMs() + ms);
  }

  async report(): Promise<Given<api.ArchiveReport>> {
    const { spool } = this;
    const [oldest] = await spool.list().catch(() => []);
    const nowMs = this.parts.clock.wallMs();
    const isLate = nowMs - (this.waitingSinceMs ?? nowMs) > (this.failure ? LIMITS.failingMs : LIMITS.slowMs);
    const cause =
      this.failure?.message ?? 'files have waited for five minutes. Check the speed of the storage';
    const state = spool.readState();
    return {
      name: this.source.name,
      state: state && { ...state, until_ms: Math.min(state.until_ms, nowMs) },
      saved_at_ms: this.savedAtMs,
      failure: isLate ? cause : '',
      lacks_repository: resticCause(this.failure) === 'missing',
      waiting_ms: oldest && Math.max(0, Math.ceil(nowMs - (spool.writtenMs(oldest) ?? 0))),
    };
  }

  /**
   * Stops the archiver. An upload gets a moment to finish, since restic leaves its lock if interrupted while taking it.
   * Never rejects.
   */
  async stop(): Promise<void> {
    this.stopped.abort();
    const timer = setTimeout(() => this.interrupted.abort(), LIMITS.finishMs);
    await this.work;
    clearTimeout(timer);
    await this.endBatch();
  }

  private async saveSpool(inTurn: (upload: () => Promise<void>) => Promise<void>): Promise<void> {
    const { spool } = this;
    const files = await spool.list();
    this.waitingSinceMs = files[0] && spool.writtenMs(files[0]);
    if (this.batch?.isOver(this.parts.clock.wallMs())) await this.endBatch();
    if (files.length > 0) await inTurn(() => this.upload(spool, files));
    const state = spool.readState();
    if (state && this.idle && state.stream !== this.idle.stream)
      await inTurn(() => this.saveIdleMark(this.idle!));
    if (state?.until_ms)
      this.idle = { ...state, untilMs: Math.min(state.until_ms, this.parts.clock.wallMs()) };
    this.stopped.signal.throwIfAborted();
    spool.announce(true);
    this.failure = this.waitingSinceMs = undefined;
  }

  private async upload(spool: Spool, files: readonly SpooledFile[]): Promise<void> {
    const { clock, batchesDir } = this.parts;
    const batch = (this.batch ??= new SpoolBatch(batchesDir, clock.wallMs()));
    const taken: SpooledFile[] = [];
    for (const file of files) {
      this.stopped.signal.throwIfAborted();
      if (await batch.add(spool, file, clock.wallMs())) taken.push(file);
    }
    await batch.save(this.repository(), archiveName(this.source.name));
    this.savedAtMs = clock.wallMs();
    for (const file of taken) spool.remove(file);
  }

  /** Records in the archive until when a database that has been replaced was idle. No log file will cover that time. */
  private async saveIdleMark(mark: IdleMark): Promise<void> {
    await this.repository().save({
      name: archiveName(this.source.name),
      kind: 'consistent',
      run: randomUUID(),
      from: Readable.from([idleTag(mark)]),
      flags: [`--tag=${idleTag(mark)}`],
    });
    this.idle = undefined;
  }

  private repository(): Repository {
    this.stopped.signal.throwIfAborted();
    const signal = AbortSignal.any([this.interrupted.signal, AbortSignal.timeout(LIMITS.uploadMs)]);
    return new Repository(this.source.repository!, this.parts.resticDir, signal);
  }

  private async noteFailure(error: Error): Promise<void> {
    if (this.stopped.signal.aborted) return;
    const isLocked = resticCause(error) === 'locked';
    // Keep the first error of each cause: restic's messages differ in every attempt, and the leader records each new
    // one.
    if (this.failure === undefined || resticCause(this.failure) !== resticCause(error)) {
      this.failure = error;
      if (!isLocked)
        this.parts.logger.warn({ volume: this.source.name, why: error.message }, 'cannot archive a spool');
    }
    this.waitingSinceMs ??= this.parts.clock.wallMs();
    this.pause(isLocked ? LIMITS.lockedRetryMs : LIMITS.retryMs);
    // An error that is not restic's is a fault of this host, so discard the batch, whose files may be damaged.
    if (!(error instanceof TepuiError)) await this.endBatch();
  }

  private async endBatch(): Promise<void> {
    await this.batch?.discard().catch(() => {});
    this.batch = undefined;
  }
}
