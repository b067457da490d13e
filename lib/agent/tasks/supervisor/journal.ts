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
  /** Set if the start was never recorded, so the leader is a guess: the task's oldest process that leads a process group. */
  readonly guessed?: true;
}

/** What the next task supervisor must know about a task if this one dies. */
export interface JournalTask extends Remains {
  readonly ref: TaskRef;
  /** A random id for this start. It marks the task's processes and its `exit.json`. */
  readonly run: string;
  readonly sandbox: string;
  readonly bootId: string;
  readonly mark?: number;
  readonly afterStop?: readonly CleanupHook[];
  readonly piping?: Piping;
  readonly relaysSignals?: boolean;
  readonly stop?: Stop;
  readonly maxRunMs?: number;
  /** The Unix time of the order. Records of earlier releases lack this field and the four above. */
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
  /** The tasks' records. A change shows here at once, before it is durable. */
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

  /** Writes a record that nothing waits for. It is delayed briefly, so that it can share the sync of another record. */
  note(task: JournalTask, done: Appended): void {
    this.append({ op: 'task', task }, done, 'with-next');
  }

  forget(ref: TaskRef): void {
    // Do not wait for the write. If a crash brings the record back, the agent tells the supervisor to forget it again.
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
