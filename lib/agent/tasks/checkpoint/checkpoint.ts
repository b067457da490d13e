import fs from 'node:fs';
import path from 'node:path';
import type { Logger, TepuiError, TimerHandle, Timers } from '../../../base/primitives/index.js';
import { SteadyWork } from '../../../base/tools/index.js';
import { markBalancers } from '../../compat/agent-log.js';
import type { FileIo } from './file-io.js';
import { applyChange, changesOf, emptyModel, type AgentModel, type CheckpointChange } from './model.js';
import { RecordLog, type Appended } from './record-log.js';

export interface AgentCheckpointOptions {
  readonly file: string;
  readonly timers: Timers;
  readonly logger: Logger;
  /**
   * Called when a write fails for another cause than a full or read-only disk. The process must exit, and not act on the
   * change.
   */
  readonly onFatal: (error: TepuiError) => void;
  readonly io?: FileIo;
}

const FORMAT = 2;
const RETRY_MS = 1000;
/** A disk that completes no write for this long is treated like one that refuses writes. */
const STALL_MS = 30_000;

/** The changes that need no sync of their own, because nothing outside the agent waits for them. */
const CAN_WAIT: ReadonlySet<CheckpointChange['op']> = new Set(['committed', 'removed']);

/** A period in which the disk is full, read-only or hanging. */
interface Outage {
  readonly message: string;
  /** The callbacks of the changes that the disk refused, in order. Each task has a few at most. */
  readonly waiting: (() => void)[];
  retry: TimerHandle | null;
}

/**
 * The agent's state that survives its restart. A change shows in `model` at once, and its callback runs once it is
 * durable; a task's start waits for that. Changes become durable in order. A full or read-only disk is treated as slow
 * instead of fatal: any task can fill the disk, and exiting would cut off all the other tasks too.
 */
export class AgentCheckpoint {
  readonly model: AgentModel = emptyModel();
  /** The size of the half-written last batch that was truncated when the log was opened. */
  readonly tornBytes: number;
  private readonly log: RecordLog;
  private readonly options: AgentCheckpointOptions;
  private outage: Outage | null = null;
  /** The callbacks that were passed to `attempt()` and have not been called yet, in order. */
  private readonly attempts: Set<{ readonly onOutcome: (durable: boolean) => void }> = new Set();
  private readonly workload: SteadyWork = new SteadyWork();
  private unanswered = 0;
  private stall: TimerHandle | null = null;

  /** Opens the log and rebuilds the model. Throws NEWER_FORMAT, DAMAGED or STORAGE. */
  constructor(options: AgentCheckpointOptions) {
    this.options = options;
    const { log, records, tornBytes } = RecordLog.open({
      file: options.file,
      kind: 'agent',
      format: FORMAT,
      snapshot: () => changesOf(this.model),
      ...(options.io === undefined ? {} : { io: options.io }),
    });
    this.log = log;
    this.tornBytes = tornBytes;
    for (const change of records) applyChange(this.model, change as CheckpointChange);
    markBalancers(this.model);
  }

  /** Why changes cannot be made durable now; null if they can. */
  get fault(): string | null {
    return this.outage?.message ?? null;
  }

  write(change: CheckpointChange, onDurable?: () => void): void {
    this.append(change, (durable) => {
      if (durable) onDurable?.();
      else if (onDurable !== undefined) this.outage?.waiting.push(onDurable);
    });
  }

  /**
   * Like `write`, but calls back with false instead of waiting while the disk refuses writes. The change still becomes
   * durable when the disk recovers.
   */
  attempt(change: CheckpointChange, onOutcome: (durable: boolean) => void): void {
    const attempt = { onOutcome };
    this.attempts.add(attempt);
    this.append(change, (durable) => {
      if (this.attempts.delete(attempt)) onOutcome(durable);
    });
  }

  /** Calls back at once or, during an outage, when the refused changes are durable. */
  afterOutage(callback: () => void): void {
    if (this.outage === null) callback();
    else this.barrier(callback);
  }

  /** Calls back when every change made so far is durable. */
  barrier(onDurable?: () => void): void {
    // Write a change that has no effect. Changes become durable in order, so its callback follows all earlier ones.
    this.write({ op: 'known', revision: 0 }, onDurable);
  }

  /** Calls back when every change made so far is durable, or has failed. */
  flushed(callback: () => void): void {
    this.log.flushed(callback);
  }

  close(): Promise<void> {
    this.log.flushed(() => this.outage?.retry?.cancel());
    return this.log.close();
  }

  private append(change: CheckpointChange, onAnswer: (durable: boolean) => void): void {
    applyChange(this.model, change);
    this.unanswered++;
    this.watchForStall(STALL_MS);
    this.workload.count();
    const answer: Appended = (error) => {
      this.answered();
      const trouble = error && troubleOf(error, this.options.file);
      if (error === null) this.written();
      else if (trouble === null) return this.options.onFatal(error);
      else this.refused(trouble);
      onAnswer(error === null);
    };
    this.log.append(change, answer, CAN_WAIT.has(change.op) ? 'with-next' : 'now');
  }

  private answered(): void {
    this.stall?.cancel();
    this.stall = null;
    if (--this.unanswered > 0) this.watchForStall(STALL_MS);
  }

  /**
   * Starts an outage if no write completes within `afterMs`. It counts in steps, so that a stalled event loop is not
   * mistaken for a stalled disk.
   */
  private watchForStall(afterMs: number): void {
    this.stall ??= this.options.timers.after(RETRY_MS, () => {
      this.stall = null;
      if (afterMs > RETRY_MS) return this.watchForStall(afterMs - RETRY_MS);
      this.watchForStall(RETRY_MS);
      this.beginOutage('does not respond');
      for (const attempt of Array.from(this.attempts)) {
        this.attempts.delete(attempt);
        attempt.onOutcome(false);
      }
    });
  }

  /** Ends an outage. After a failure the log rewrites the whole model, so the refused changes are now durable too. */
  private written(): void {
    const { outage } = this;
    if (outage === null) return;
    this.outage = null;
    outage.retry?.cancel();
    this.options.logger.info({}, "the agent's log can be written again");
    for (const callback of outage.waiting) callback();
  }

  private refused(trouble: string): void {
    const outage = this.beginOutage(trouble);
    outage.retry?.cancel();
    // Any change makes the log try the disk again.
    outage.retry = this.options.timers.after(RETRY_MS, () => this.barrier());
  }

  private beginOutage(trouble: string): Outage {
    const { file, logger } = this.options;
    const message = `the file system of ${path.dirname(file)} ${trouble}`;
    if (this.outage === null) logger.warn({ why: message }, "the agent's log cannot be written");
    return (this.outage ??= { message, waiting: [], retry: null });
  }
}

/**
 * Describes a write error that may be temporary, or returns null for a fatal one. EIO counts as temporary if the file
 * system has become read-only, which one I/O error often causes.
 */
function troubleOf({ cause }: TepuiError, file: string): string | null {
  const code = (cause as NodeJS.ErrnoException | undefined)?.code;
  if (code === 'ENOSPC' || code === 'EDQUOT') return 'is full';
  return code === 'EROFS' || (code === 'EIO' && isReadOnly(file)) ? 'is read-only' : null;
}

function isReadOnly(file: string): boolean {
  try {
    fs.closeSync(fs.openSync(file, 'r+'));
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EROFS';
  }
}
