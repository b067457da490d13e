import { shareNameOf } from '../../../protocol/auth/index.js';
import {
  KeyedQueue,
  TEAM_SHARES,
  TeamTally,
  type FrameworkId,
  type Timers,
} from '../../../base/primitives/index.js';
import type { mesos } from '../../../protocol/wire/index.js';
import type { SchedulerCallJob } from './job.js';
import { refused } from './replies.js';
import type { SchedulerLimits } from './types.js';

type IntakeLimits = Pick<SchedulerLimits, 'workInFlight' | 'waitingCalls'>;

/**
 * Returns how much a call counts towards `workInFlight`. An ACCEPT counts once for each task or other operation, and
 * any other call counts once.
 */
function weightOf(call: mesos.Call): number {
  if (call.type !== 'ACCEPT') return 1;
  const counts = (call.accept.operations ?? []).map(
    ({ launch, launch_group }) => (launch?.task_infos ?? launch_group?.task_group.tasks)?.length ?? 1,
  );
  return Math.max(
    1,
    counts.reduce((sum, count) => sum + count, 0),
  );
}

/**
 * Limits the total work that frameworks have in flight at this master. Without the limit, hundreds of frameworks could
 * commit more than the masters can apply, and the masters would fall behind until they disconnected their clients.
 * Waiting frameworks are served round-robin, and each framework's calls keep their order.
 */
export class CallQueue {
  private readonly limits: IntakeLimits;
  private readonly timers: Timers;
  private readonly run: (job: SchedulerCallJob) => void;
  /** The waiting calls of each framework, each with its team. */
  private readonly queues: Map<FrameworkId, KeyedQueue<SchedulerCallJob, string>> = new Map();
  private readonly waitingOfTeams = new TeamTally();
  private waiting = 0;
  private inFlight = 0;
  private scheduled = false;

  constructor(limits: IntakeLimits, timers: Timers, run: (job: SchedulerCallJob) => void) {
    this.limits = limits;
    this.timers = timers;
    this.run = run;
  }

  add(job: SchedulerCallJob): void {
    if (this.waiting === 0 && this.inFlight < this.limits.workInFlight) return this.start(job);
    if (this.waiting >= this.limits.waitingCalls)
      return job.answered(refused('OVERLOADED', `${this.waiting} calls of frameworks wait at this master`));
    const team = shareNameOf(job.access);
    const refusal = this.waitingOfTeams.refusal(team, TEAM_SHARES.waitingFrameworkCalls);
    if (refusal !== null) return job.answered(refused('OVERLOADED', refusal.message));
    this.waitingOfTeams.add(team, 1);
    const queue = this.queues.get(job.frameworkId) ?? new KeyedQueue<SchedulerCallJob, string>();
    this.queues.set(job.frameworkId, queue);
    queue.set(job, team);
    this.waiting++;
  }

  private start(job: SchedulerCallJob): void {
    const weight = weightOf(job.call) + job.conditions.weight;
    this.inFlight += weight;
    const answered: SchedulerCallJob['answered'] = (answer) => {
      this.inFlight -= weight;
      this.schedule();
      job.answered(answer);
    };
    const { call, frameworkId, stamp, instance, conditions, stream, isCallerCurrent, access } = job;
    this.run({ call, frameworkId, stamp, instance, conditions, stream, isCallerCurrent, access, answered });
  }

  private schedule(): void {
    if (this.scheduled || this.waiting === 0) return;
    this.scheduled = true;
    this.timers.soon(() => this.turn());
  }

  /**
   * Starts waiting calls round-robin. It also limits the calls per event loop turn, because calls that are answered
   * synchronously never fill up `workInFlight`.
   */
  private turn(): void {
    this.scheduled = false;
    let started = 0;
    for (const [frameworkId, queue] of this.queues) {
      if (this.inFlight >= this.limits.workInFlight) return;
      if (started++ >= this.limits.workInFlight) return this.schedule();
      const [job, team] = queue.shift()!;
      this.waitingOfTeams.add(team, -1);
      this.queues.delete(frameworkId);
      if (queue.size > 0) this.queues.set(frameworkId, queue);
      this.waiting--;
      this.start(job);
    }
  }
}
