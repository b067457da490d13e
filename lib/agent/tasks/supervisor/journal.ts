import { RecordLog } from '../checkpoint/record-log.js';
import type { Appended } from '../checkpoint/record-log.js';
import { taskKey, type TaskRef } from '../../common/types.js';
import type { Piping } from './output.js';
import type { CleanupHook, ProcessOutcome, Stop } from './port.js';
import type { Remains } from './teardown.js';

/** The first process of a task. */
export interface LeaderProcess {
  readonly pid: number;
  readonly startTime: string;
  /** Its start was never recorded, and it is the oldest of the task's processes that leads a group. */
  readonly guessed?: true;
}

/** What the next task supervisor must know about a task if this one dies. */
export interface JournalTask extends Remains {
  readonly ref: TaskRef;
  /** Drawn for this start. It marks the processes of the task and its `exit.json`. */
  readonly run: string;
  readonly sandbox: string;
  readonly bootId: string;
  readonly mark?: number;
  readonly afterStop?: readonly CleanupHook[];
  readonly piping?: Piping;
  readonly relaysSignals?: boolean;
  readonly stop?: Stop;
  readonly maxRunMs?: number;
  /** Unix time. Records of earlier releases have neither this nor the four fields above. */
  readonly orderedMs?: number;
  readonly started?: LeaderProcess;
  readonly outcome?: ProcessOutcome;
}

export type JournalRecord =
  { readonly op: 'task'; readonly task: JournalTask } | { readonly op: 'forgotten'; readonly ref: TaskRef };

const FORMAT = 1;

/**
 * The task supervisor's record of starts and exits. The intent to start is synced before the process is created. A
 * later record of the same task replaces the earlier one.
 */
export class Journal {
  /** Applied at once, also while the record is still on its way to the disk. */
  readonly tasks: Map<string, JournalTask> = new Map<string, JournalTask>();
  private readonly log: RecordLog;

  constructor(file: string) {
    const { log, records } = RecordLog.open({
      file,
      kind: 'holder',
      format: FORMAT,
      snapshot: () => [...this.tasks.values()].map((task): JournalRecord => ({ op: 'task', task })),
    });
    this.log = log;
    for (const record of records) this.apply(record as JournalRecord);
  }

  write(task: JournalTask, done: Appended): void {
    this.append({ op: 'task', task }, done);
  }

  /** Works like `write`, for a record that nothing waits for. It shares the next sync, if one comes soon. */
  note(task: JournalTask, done: Appended): void {
    this.append({ op: 'task', task }, done, 'with-next');
  }

  forget(ref: TaskRef): void {
    // Not waited for: a forgotten task that comes back is forgotten again by the agent.
    this.append({ op: 'forgotten', ref }, () => {}, 'with-next');
  }

  close(): Promise<void> {
    return this.log.close();
  }

  private append(record: JournalRecord, done: Appended, when?: 'with-next'): void {
    this.apply(record);
    this.log.append(record, done, when);
  }

  private apply(record: JournalRecord): void {
    if (record.op === 'task') this.tasks.set(taskKey(record.task.ref), record.task);
    else this.tasks.delete(taskKey(record.ref));
  }
}
