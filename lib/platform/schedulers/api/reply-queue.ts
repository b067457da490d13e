import type { StateMachine } from '../../../consensus/state/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { readTask, type SchedulerHead, type StoredTask, type TaskPhase } from '../records.js';
import { describeFailure, taskLabel } from '../task-info.js';
import { fencePath } from '../znodes.js';
import type { ApiContext } from './ports.js';
import { infoBytes, readResult } from './results.js';

/** The limits of one reply, which is made in one turn of the event loop. */
const ITEMS_PER_REPLY = 250;
const BYTES_PER_REPLY = 1 << 20;
const REASONS_REMEMBERED = 100;
/** What differs between two reports of one cause: a count of agents, or the local port in a network error. */
const VARYING_PARTS = /\(\d+ agents?\)|:\d+->/g;

type ReplyContent = Pick<api.AttachReply, 'tasks' | 'answers' | 'notices'>;

/**
 * What one client's stream has yet to send: the watched tasks that have changed, and the answers to its steps. It keeps
 * only the tasks' ids, and reads each task when it is sent, so a slow client costs little memory.
 */
export class ReplyQueue {
  /** Whether any of the scheduler's tasks has changed since the last reply, so that the client's counts are out of date. */
  isStale: boolean = false;
  private readonly context: ApiContext;
  /** Maps each watched task's id to its phase and attempt count when it was last checked, joined into one text. */
  private readonly watched: Map<string, string> = new Map();
  /** The ids of the watched tasks that have changed, ordered by their latest change, so that results are sent in commit order. */
  private readonly changed: Set<string> = new Set();
  private readonly answers: { readonly step: api.SchedulerStep; readonly answer: api.StepAnswer }[] = [];
  private readonly toldReasons: Set<string> = new Set();
  private readonly notices: api.AttachReplyNotice[] = [];
  private readonly toldNotices: Set<string> = new Set();

  constructor(context: ApiContext) {
    this.context = context;
  }

  get hasAnswers(): boolean {
    return this.answers.length > 0;
  }

  get isDue(): boolean {
    return this.answers.length + this.changed.size > 0;
  }

  addAnswers(steps: readonly api.SchedulerStep[], answers: readonly api.StepAnswer[]): void {
    for (const [i, step] of steps.entries()) this.answers.push({ step, answer: answers[i]! });
  }

  /** Queues the notices that this stream has not sent before. Returns whether any notice waits. */
  addNotices(notices: readonly api.AttachReplyNotice[]): boolean {
    for (const notice of notices) {
      const key = notice.message.replaceAll(VARYING_PARTS, '');
      if (this.toldNotices.has(key) || this.toldNotices.size === REASONS_REMEMBERED) continue;
      this.toldNotices.add(key);
      this.notices.push(notice);
    }
    return this.notices.length > 0;
  }

  /** Notes a change of a task's record. Returns whether the client watches the task, and should get a reply at once. */
  taskChanged(phase: TaskPhase, id: string): boolean {
    this.isStale = true;
    // Ignore RUNNING: the end of an attempt also writes the task's record in its next phase, which calls this again.
    if (phase === 'RUNNING' || !this.watched.has(id)) return false;
    this.changed.delete(id);
    this.changed.add(id);
    return true;
  }

  /** Returns the content of the next reply, all of it as of the present state. */
  async take(
    state: StateMachine,
    head: SchedulerHead | null,
    summary: api.SchedulerSummary,
    seesContent: boolean,
  ): Promise<ReplyContent> {
    this.isStale = false;
    if (head === null)
      return { tasks: [], answers: this.answers.splice(0).map(({ answer }) => answer), notices: [] };
    const tasks: Promise<api.ScheduledTaskInfo>[] = [];
    const answers: Promise<api.StepAnswer>[] = [];
    const notices = this.notices.splice(0);
    let [items, bytes] = [0, 0];
    const hasSpace = (): boolean => items++ < ITEMS_PER_REPLY && bytes < BYTES_PER_REPLY;
    const describe = (
      id: string,
      task: StoredTask | null,
      isStored: boolean,
    ): Promise<api.ScheduledTaskInfo> => {
      bytes += infoBytes(task);
      return readResult(this.context, head, id, task, { seesContent, isStored });
    };
    for (const id of this.changed) {
      if (!hasSpace()) break;
      this.changed.delete(id);
      const task = readTask(state, head.id, id);
      const told = this.watched.get(id);
      if (this.watch(id, task) === told) continue;
      if (hasEnded(task)) tasks.push(describe(id, task, false));
      else if (task!.phase === 'WAITING' && task!.record.attempts > 0) notices.push(retryNotice(task!));
    }
    // Send answers only after all changed tasks, since an answer may carry a later result than those tasks have.
    while (this.changed.size === 0 && this.answers.length > 0 && hasSpace()) {
      const { step, answer } = this.answers.shift()!;
      const { id } = answer;
      const watches =
        answer.refusal === undefined && (step.watch !== undefined || step.submit?.watch === true);
      const task = watches ? readTask(state, head.id, id) : null;
      if (watches) this.watch(id, task);
      if (watches && hasEnded(task))
        answers.push(
          describe(id, task, answer.joined === true || step.watch !== undefined).then((info) => ({
            ...answer,
            task: info,
          })),
        );
      else
        answers.push(
          Promise.resolve(
            step.activate && answer.refusal === undefined ? withFence(state, head, answer) : answer,
          ),
        );
    }
    notices.push(...this.waitNotices(summary.progress!));
    const [described, answered] = await Promise.all([Promise.all(tasks), Promise.all(answers)]);
    return { tasks: described, answers: answered, notices };
  }

  /**
   * Keeps a task in `watched` until its result is committed, and then removes it. Returns its phase and attempt count as
   * one text, which shows whether the client needs an update.
   */
  private watch(id: string, task: StoredTask | null): string {
    const told = `${task?.phase} ${task?.record.attempts}`;
    if (hasEnded(task) && task?.phase !== 'UNCOMMITTED') this.watched.delete(id);
    else this.watched.set(id, told);
    return told;
  }

  /**
   * Yields a notice for each reason why tasks wait. A program gets each reason once, and only while it waits for
   * results.
   */
  private *waitNotices({ waiting, waits }: api.SchedulerProgress): Generator<api.AttachReplyNotice> {
    const { toldReasons } = this;
    if (waiting === 0) toldReasons.clear();
    for (const { id, tasks, reason } of this.watched.size === 0 ? [] : waits) {
      const kind = reason.replaceAll(VARYING_PARTS, '');
      if (toldReasons.has(kind) || toldReasons.size === REASONS_REMEMBERED) continue;
      toldReasons.add(kind);
      const who = tasks === 1 ? 'waits' : `and ${tasks - 1} like it wait`;
      yield { kind: 'waiting', id, message: `task ${JSON.stringify(id)} ${who}: ${reason}` };
    }
  }
}

function hasEnded(task: StoredTask | null): boolean {
  return task?.phase !== 'WAITING' && task?.phase !== 'RUNNING';
}

function retryNotice({ id, record }: StoredTask): api.AttachReplyNotice {
  const message = `${taskLabel(record.spec)} will run again after attempt ${record.attempts}: ${describeFailure(record)}`;
  return { kind: 'retry', id, message };
}

/**
 * Adds to an activation's answer the fence: a check on a znode that fails once another replica becomes active. The stream
 * has just checked that its replica is active, so the present znode is that replica's.
 */
function withFence({ tree }: StateMachine, head: SchedulerHead, answer: api.StepAnswer): api.StepAnswer {
  const path = fencePath(head.path);
  return {
    ...answer,
    fence: { path, check: { absent: false, czxid: tree.exists(path)?.czxid ?? 0, unrestored: true } },
  };
}
