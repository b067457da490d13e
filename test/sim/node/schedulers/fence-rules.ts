import { isDeepStrictEqual } from 'node:util';
import { utf8Decode } from '../../../../lib/base/primitives/index.js';
import type { StateEvent, TreeView } from '../../../../lib/consensus/state/index.js';
import { check } from '../../violation.js';
import { ruleOfStale, type CallLog, type ProgramCall, type ProgramRun } from './call-log.js';
import type { CountCase } from './counts.js';
import { tasksIn, type CommandEffects, type HeadChange, type SchedulerHistory } from './history.js';
import type { KnownScheduler, TaskChange } from './history.js';

const CONTENDER = /^(.*)\/lock\/[^/]+$/;
const OWN_ZNODE = /^(.*)\/data\/[^/]+$/;

export const PLAIN_TEXT = 'a plain write';

export function launchText(label: string): string {
  return `${label} is submitted`;
}

export function resultText(label: string, state: string, attempts: number): string {
  return `${label} ends as ${state} after ${attempts} attempts`;
}

/** Returns the data of a program's znode. It names its writer, so that no rule relies on the fence in the command. */
export function signed({ name }: ProgramRun, text: string): string {
  return `${name}: ${text}`;
}

/**
 * Traces each change that only a program may cause to a call, which must be neither over (`scheduler-stale`) nor a
 * deposed replica's (`scheduler-fence`). It also checks the writes of `withLaunch` and `withResult` (`scheduler-writes`).
 */
export class FenceRules {
  private readonly history: SchedulerHistory;
  private readonly log: CallLog;
  private readonly count: CountCase;
  /** The name of each contender's replica by the contender's path, oldest first. */
  private readonly contenders = new Map<string, string>();

  constructor(history: SchedulerHistory, log: CallLog, count: CountCase) {
    this.history = history;
    this.log = log;
    this.count = count;
  }

  applied({ revision, events, heads, tasks }: CommandEffects): void {
    for (const change of heads) this.headChanged(change, revision);
    for (const change of tasks) this.taskChanged(change, revision);
    const written = events.flatMap((event) => this.znodeChanged(event));
    const due = tasks.flatMap((change) => this.dueWrites(change));
    check(
      isDeepStrictEqual(written, due),
      'scheduler-writes',
      () => `the program's writes at ${revision} are [${written.join(', ')}], expected [${due.join(', ')}]`,
    );
  }

  restored(revision: number, tree: TreeView): void {
    for (const run of this.log.runs)
      if (run.scheduler !== null) run.staleAt = Math.min(run.staleAt, revision);
    this.contenders.clear();
    for (const lock of this.history.all.map(({ head }) => `${head.path}/lock`)) {
      const paths = (tree.children(lock) ?? []).map((name) => `${lock}/${name}`);
      for (const path of paths.toSorted((a, b) => tree.exists(a)!.czxid - tree.exists(b)!.czxid))
        this.contenders.set(path, utf8Decode(tree.get(path)!.data));
    }
  }

  private headChanged({ scheduler, before }: HeadChange, revision: number): void {
    const { head } = scheduler;
    if (before === null) return;
    if (head.replica_id !== before.replica_id) this.activated(scheduler, before.replica_id, revision);
    if (head.finished_ms > 0 && before.finished_ms === 0)
      this.expectCall(this.log.find(scheduler, ['finish']), `${head.name} finishes at ${revision}`);
    if (!head.removing || before.removing) return;
    const removals = this.log.find(scheduler, ['remove']);
    if (removals.length > 0 || before.retention_ms === 0)
      this.expectCall(removals, `${head.name} is removed at ${revision}`);
  }

  private activated(scheduler: KnownScheduler, formerId: string, revision: number): void {
    const { name, path, replica_id: replicaId } = scheduler.head;
    const replicas = this.log.runs.filter(({ isReplica }) => isReplica);
    const run = replicas.find((one) => one.replicaId === replicaId)!;
    const holder = [...this.contenders].find(([contender]) => contender.startsWith(`${path}/lock/`))?.[1];
    const expect = (holds: boolean, fault: string): void =>
      check(
        holds,
        ruleOfStale(run, this.history),
        () => `${run.name} takes ${name} over at ${revision}, but ${fault}`,
      );
    expect(holder === run.name, `${holder ?? 'nobody'} has the lock`);
    expect(run.staleAt === Infinity, `what it has read is stale since ${run.staleAt}`);
    const former = formerId === '' ? undefined : replicas.find((one) => one.replicaId === formerId);
    if (former === undefined) return;
    former.wasDeposed = true;
    if (former.scheduler !== null) former.staleAt = Math.min(former.staleAt, revision);
    if (tasksIn(scheduler, 'RUNNING').length > 0) this.count('takeovers with running tasks');
  }

  private taskChanged({ scheduler, task, before }: TaskChange, revision: number): void {
    const { label } = task;
    const forgottenAt = scheduler.everyTask.findLast((one) => one !== task && one.id === task.id)?.deletedAt;
    // A dead program's request may still arrive, but must not reach a task from after a later `forget`.
    const callsOf = (...kinds: ProgramCall['kind'][]): ProgramCall[] =>
      this.log
        .find(scheduler, kinds, label)
        .filter(({ settledAt, run }) => Math.min(settledAt, run.exitedAt) >= (forgottenAt ?? 0))
        .filter(({ answeredAt }) => answeredAt >= task.createdAt);
    const what = (verb: string): string => `${label} of ${scheduler.head.name} is ${verb} at ${revision}`;
    if (before === null) {
      this.expectCall(callsOf('run', 'submit'), what('submitted'));
      if (forgottenAt !== undefined) this.count('tasks submitted again');
    } else if (task.deletedAt === revision && !scheduler.head.removing && task.phase === 'WAITING') {
      this.expectCall(this.log.find(scheduler, ['finish']), what('deleted while it is held back'));
      this.count('held tasks deleted');
    } else if (task.deletedAt === revision && !scheduler.head.removing) {
      this.expectCall(callsOf('forget'), what('forgotten'));
      this.count('tasks forgotten');
    } else if (task.record.cancelled && !before.record.cancelled)
      this.expectCall(callsOf('cancel'), what('cancelled'));
  }

  private expectCall(calls: readonly ProgramCall[], what: string): void {
    check(calls.length > 0, 'scheduler-stale', () => `${what}, but no program has an open call for that`);
    check(
      calls.some(({ run, isFenced }) => !isFenced || this.isCurrent(run)),
      ruleOfStale(calls.at(-1)!.run, this.history),
      () => `${what}, but only for ${calls.map(({ run }) => run.name).join(', ')}, stale before`,
    );
  }

  private isCurrent({ isReplica, replicaId, scheduler, staleAt }: ProgramRun): boolean {
    return staleAt === Infinity && (!isReplica || scheduler!.head.replica_id === replicaId);
  }

  /** Returns the text of a write of `withLaunch` or `withResult`, if the event is one. */
  private znodeChanged(event: StateEvent): string[] {
    if (event.kind !== 'tree-changed') return [];
    const { path, data, revision } = event;
    if (CONTENDER.test(path)) {
      if (data === null) this.contenders.delete(path);
      else this.contenders.set(path, utf8Decode(data));
    }
    if (!OWN_ZNODE.test(path) || data === null) return [];
    const [writer, text] = utf8Decode(data).split(': ');
    const run = this.log.runs.find(({ name }) => name === writer)!;
    check(
      this.isCurrent(run) && !run.scheduler!.isGone,
      ruleOfStale(run, this.history),
      () => `${writer} commits "${text}" at ${revision}, but is stale since ${run.staleAt}`,
    );
    if (text !== PLAIN_TEXT) return [text!];
    this.count('plain writes');
    return [];
  }

  private dueWrites({ scheduler, task: { label, result }, before }: TaskChange): string[] {
    const { withLaunch, withResult } = this.log.planOf(scheduler, label);
    if (before === null && withLaunch) {
      this.count('writes with a launch');
      return [launchText(label)];
    }
    if (!withResult || result === null || before?.result !== null) return [];
    this.count('writes with a result');
    return [resultText(label, result.outcome!.state, result.attempts)];
  }
}
