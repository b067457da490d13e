import type { Logger, TepuiError, TimerHandle, Timers } from '../../base/index.js';
import type { FileIo } from './file-io.js';
import { applyChange, changesOf, emptyModel, type AgentModel, type Change } from './model.js';
import { RecordLog } from './record-log.js';

export interface CheckpointOptions {
  readonly file: string;
  readonly timers: Timers;
  readonly logger: Logger;
  /** A change cannot be made durable, and not for want of room. Nothing that depends on it may happen: the process ends. */
  readonly onFatal: (error: TepuiError) => void;
  readonly io?: FileIo;
}

/** 2 added executors, launch revisions and more task states. A log of format 1 is a valid log of format 2. */
const FORMAT = 2;
const RETRY_MS = 1000;

/** The disk is full. */
interface Shortage {
  /** Of changes that it refused, in order: a few for each task at most. */
  readonly waiting: (() => void)[];
  readonly retry: TimerHandle;
}

/**
 * The agent's memory across its own death. Changes show in `model` at once and are durable when they are called
 * back: whatever leaves the process (an update, a start) waits for that. They become durable in the order made.
 *
 * A full disk is a slow one: any task can fill it, and an agent that ended for that would be lost with all the others.
 */
export class Checkpoint {
  readonly model: AgentModel = emptyModel();
  /** Bytes of a last, half-written batch that were cut off on opening. */
  readonly tornBytes: number;
  private readonly log: RecordLog;
  private readonly options: CheckpointOptions;
  private shortage: Shortage | null = null;

  /** Errors: NEWER_FORMAT, DAMAGED, STORAGE. */
  constructor(options: CheckpointOptions) {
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
    for (const change of records) applyChange(this.model, change as Change);
  }

  write(change: Change, onDurable?: () => void): void {
    applyChange(this.model, change);
    this.log.append(change, (error) => {
      if (error === null) this.written(onDurable);
      else if (isNoSpace(error)) this.refused(error, onDurable);
      else this.options.onFatal(error);
    });
  }

  /** Calls back when every change made so far is durable. */
  barrier(onDurable?: () => void): void {
    // This change has no effect.
    this.write({ op: 'known', revision: 0 }, onDurable);
  }

  /** Calls back when every change made so far is durable, or has failed. */
  flushed(callback: () => void): void {
    this.log.flushed(callback);
  }

  close(): Promise<void> {
    this.log.flushed(() => this.shortage?.retry.cancel());
    return this.log.close();
  }

  /** After a failure the log writes the whole model, so what was refused before is durable too. */
  private written(onDurable?: () => void): void {
    const { shortage } = this;
    if (shortage !== null) {
      this.shortage = null;
      shortage.retry.cancel();
      this.options.logger.info({}, 'the disk has free space again');
      for (const callback of shortage.waiting) callback();
    }
    onDurable?.();
  }

  private refused(error: TepuiError, onDurable?: () => void): void {
    const { timers, logger } = this.options;
    if (this.shortage === null)
      logger.warn(
        { error: error.message },
        'the disk is full: task launches and status updates wait for free space',
      );
    this.shortage?.retry.cancel();
    const waiting = this.shortage?.waiting ?? [];
    if (onDurable !== undefined) waiting.push(onDurable);
    // Any change will do for another attempt.
    const retry = timers.after(RETRY_MS, () => this.barrier());
    this.shortage = { waiting, retry };
  }
}

function isNoSpace({ cause }: TepuiError): boolean {
  const code = (cause as NodeJS.ErrnoException | undefined)?.code;
  return code === 'ENOSPC' || code === 'EDQUOT';
}
