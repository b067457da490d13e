import {
  TepuiError,
  exactBackoffMs,
  type ErrorCode,
  type FrameworkId,
  type TimerHandle,
} from '../../../base/primitives/index.js';
import type { Assignment } from '../../../client/placement/index.js';
import {
  UidMissing,
  type DemandAmounts,
  type HeldOffers,
  type HostedDemand,
} from '../../../cluster/master/hosted/index.js';
import type { AcceptTask } from '../../../consensus/state/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { idsIn, type StoredTask } from '../records.js';
import type { RunningAttempts } from './attempts.js';
import { describeMisfit, hasUntriedAgent } from './capacity.js';
import type { CommitDraft } from './draft.js';
import type { ImageTags } from './image-tags.js';
import { errorOfOutcome } from './inbox.js';
import { attemptId, attemptInfos, checkInputs, withRights } from './launch-info.js';
import { placeWaiting, type RoundResult, type TaskRequest } from './placement.js';
import { timeLimit, type SchedulerPorts } from './ports.js';
import { secretsUsed } from './reuse.js';
import type { TagAnswer } from './tag-lookup.js';
import { WaitingIndex, type TaskKind } from './waiting.js';

const SLICE_MS = 4;
/** How long an offer that no waiting task can use stays declined, unless new tasks or other changes revive offers first. */
const DECLINE_MS = 30_000;
const RETRY_BACKOFF = { firstMs: 100, maxMs: 30_000 };
const REFUSAL_BACKOFF = { firstMs: 10, maxMs: 5_000 };

/** The refusals that a task would get from every agent and at every time. */
const PERMANENT: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'INVALID_ARGUMENT',
  'MALFORMED',
  'TOO_LARGE',
  'UNSUPPORTED',
  'TASK_EXISTS',
]);

export interface LauncherHost {
  wake(): void;
  /** Makes the scheduler's queue read the task's record again. */
  reread(id: string): void;
}

interface Launch {
  readonly task: StoredTask;
  readonly accepted: AcceptTask;
  readonly build: TagAnswer;
}

/** Keeps one scheduler's waiting tasks, asks for offers while there are any, and launches them. */
export class Launcher implements HostedDemand {
  readonly waiting: WaitingIndex = new WaitingIndex();
  /** A message on why the latest launch was refused, or empty if it was not. */
  trouble: string = '';
  hasOffers: boolean = false;
  private readonly ports: SchedulerPorts;
  private readonly host: LauncherHost;
  private readonly attempts: RunningAttempts;
  private readonly images: ImageTags;
  /** Maps the id of each task that waits to be retried to the timer that ends its back-off. */
  private readonly delayed: Map<string, TimerHandle> = new Map();
  /** The ids of the tasks of a joint launch that was refused without naming the task at fault. Each is next launched alone. */
  private readonly suspects: Set<string> = new Set();
  /** Maps the id of each task whose launch the state machine has refused permanently to the reason. */
  private readonly refused: Map<string, string> = new Map();
  /** The groups of similar tasks that fit on no agent. They are left out of placement until an agent changes. */
  private misfits: WeakSet<TaskKind> = new WeakSet();
  private frameworkId: FrameworkId | null = null;
  private needsRevive = false;
  private failures = 0;
  private pause: TimerHandle | null = null;

  constructor(ports: SchedulerPorts, host: LauncherHost, attempts: RunningAttempts, images: ImageTags) {
    this.ports = ports;
    this.host = host;
    this.attempts = attempts;
    this.images = images;
  }

  wants({ cpus, mem, disk }: DemandAmounts): boolean {
    return this.waiting.mayFit((needs) => needs[0] <= cpus && needs[1] <= mem && needs[2] <= disk);
  }

  offered(): void {
    this.hasOffers = true;
    this.host.wake();
  }

  add(task: StoredTask, nowMs: number): void {
    const { attempts, ended_ms: endedMs } = task.record;
    const backoffMs = attempts === 0 ? 0 : exactBackoffMs(RETRY_BACKOFF, attempts - 1);
    const leftMs = Math.min(endedMs + backoffMs - nowMs, backoffMs);
    const enter = (): void => {
      this.waiting.add(task, nowMs + Math.max(0, leftMs));
      this.needsRevive = true;
    };
    if (leftMs <= 0) return enter();
    const timer = this.ports.timers.after(leftMs, () => {
      this.delayed.delete(task.id);
      enter();
      this.host.wake();
    });
    this.delayed.set(task.id, timer);
  }

  delete(id: string): void {
    this.waiting.delete(id);
    this.delayed.get(id)?.cancel();
    this.delayed.delete(id);
  }

  /** Notes that the running tasks have changed. A constraint such as UNIQUE may now allow an offer that was declined. */
  runningChanged(): void {
    this.needsRevive ||= this.waiting.hasCountingConstraints;
  }

  /** Lets placement try the parked groups of tasks again. Those that fit on no agent need a change of the agents. */
  unpark(haveAgentsChanged: boolean): void {
    if (haveAgentsChanged) this.misfits = new WeakSet();
    this.needsRevive ||= haveAgentsChanged;
    for (const kind of this.waiting.parked) {
      if (this.misfits.has(kind)) continue;
      this.waiting.unpark(kind);
      this.needsRevive = true;
    }
  }

  /** Asks for this framework's offers while a task could use them. Null withdraws the request. */
  request(frameworkId: FrameworkId | null): void {
    const { hosted } = this.ports.master;
    const wanted = this.waiting.hasCandidates && this.pause === null ? frameworkId : null;
    if (this.frameworkId !== null && this.frameworkId !== wanted) {
      hosted.setDemand(this.frameworkId, null);
      this.hasOffers = false;
    }
    this.frameworkId = wanted;
    if (wanted === null) return;
    hosted.setDemand(wanted, this);
    if (!this.needsRevive) return;
    hosted.revive(wanted);
    this.needsRevive = false;
  }

  /** Plans the launches that the present offers allow, of at most `capacity` tasks. */
  plan(draft: CommitDraft, capacity: number): void {
    for (const [id, reason] of this.refused) {
      if (draft.isFull) return;
      const task = draft.touched.has(id) ? null : draft.read(id, ['WAITING']);
      this.refused.delete(id);
      if (task !== null) failLaunch(draft, task, reason);
    }
    const { frameworkId, waiting } = this;
    if (frameworkId === null || !this.hasOffers || draft.isFull) return;
    const { hosted } = this.ports.master;
    const held = hosted.holdOffers(frameworkId, draft.term);
    this.hasOffers = false;
    if (capacity <= 0) return held.release(0);
    const { offers } = held;
    const agentIds = waiting.hasCountingConstraints
      ? undefined
      : new Set(offers.map(({ agent_id: id }) => id.value));
    const round = placeWaiting({
      draft,
      waiting,
      offers,
      running: this.attempts.running(agentIds),
      capacity,
      hasTime: timeLimit(this.ports, SLICE_MS),
      hasUntriedAgent: ({ record }) => hasUntriedAgent(hosted.agents(frameworkId, record.spec.role), record),
    });
    for (const assignment of round.assignments) this.launch(draft, held, assignment);
    this.park(draft, round);
    // Decline the rest only if tasks have refused it. Offers too small for every task need no filter, since `wants`
    // prevents them.
    const declines =
      !round.isIncomplete &&
      waiting.hasCandidates &&
      (round.failed.length > 0 || round.assignments.length === 0);
    held.release(declines ? DECLINE_MS : 0);
  }

  /** Returns why no agent could ever take the task, or null. */
  misfitOf({ head }: CommitDraft, { record }: StoredTask): string | null {
    return describeMisfit(
      this.ports.master.hosted.agents(head.framework_id as FrameworkId, record.spec.role),
      record,
    );
  }

  stop(): void {
    for (const timer of this.delayed.values()) timer.cancel();
    this.pause?.cancel();
    this.request(null);
  }

  /** Sets aside the groups of tasks whose failures used up a round, so that the next one reaches the tasks behind them. */
  private park(draft: CommitDraft, { failed, assignments, isIncomplete }: RoundResult): void {
    if (!isIncomplete || assignments.length > failed.length) return;
    const hasTime = timeLimit(this.ports, SLICE_MS);
    for (const kind of failed) {
      this.waiting.park(kind);
      const task = kind.size === 1 && hasTime() ? draft.read(kind.tasks.first!.id, ['WAITING']) : null;
      if (task !== null && this.misfitOf(draft, task) !== null) this.misfits.add(kind);
    }
  }

  private launch(
    draft: CommitDraft,
    held: HeldOffers,
    { offer, agent, tasks }: Assignment<TaskRequest>,
  ): void {
    const { state, head } = draft;
    const planned = tasks.flatMap(({ request: { task }, ports }) => {
      // The build is unknown again if its pin was released, or the run has changed, since the task was indexed.
      const build = this.images.resolve(draft, task.record);
      if (build === null) this.host.reread(task.id);
      const taskId = attemptId(state, head, task.record);
      return build === null
        ? []
        : { ...withRights(this.ports, head, task.record), taskId, ports, task, build };
    });
    const infos = attemptInfos(offer, planned);
    const launches: Launch[] = [];
    for (const [i, attempt] of planned.entries()) {
      const { task, access, roles, build } = attempt;
      try {
        checkInputs(state, attempt);
        launches.push({
          task,
          build,
          accepted: this.ports.master.hosted.prepare(access, head.framework_id, roles, infos[i]!),
        });
      } catch (error) {
        this.notPrepared(draft, task, error);
      }
    }
    const alone = launches.filter(({ task }) => this.suspects.delete(task.id));
    const together = launches.filter((one) => !alone.includes(one));
    for (const group of [together, ...alone.map((one) => [one])])
      if (group.length > 0) this.commit(draft, held, offer.id.value, agent as api.TaskRecordAgent, group);
  }

  private notPrepared(draft: CommitDraft, task: StoredTask, error: unknown): void {
    if (error instanceof TepuiError) return failLaunch(draft, task, error.message);
    if (!(error instanceof UidMissing)) throw error;
    this.host.reread(task.id);
    if (this.pause !== null) return;
    this.backOff();
    this.ports.master.hosted.assignUid(error.owner).catch((cause: Error) => (this.trouble = cause.message));
  }

  private commit(
    draft: CommitDraft,
    held: HeldOffers,
    offerId: string,
    agent: api.TaskRecordAgent,
    launches: readonly Launch[],
  ): void {
    const { command, settle } = held.launch(
      offerId,
      launches.map(({ accepted }) => accepted),
    );
    draft.withCommand(command, () => {
      for (const { task, accepted, build } of launches) {
        const { outcome: _outcome, produced: _produced, ...record } = task.record;
        const attempt = { task_id: accepted.taskId, framework_id: draft.head.framework_id, agent };
        const times = { started_ms: draft.nowMs, ended_ms: 0 };
        // The agent gets these values of the secrets or later ones, so a result never seems newer than it is.
        const used = {
          ...record.used,
          ...secretsUsed(draft.state, record.spec),
          ...(build.kind === 'digest' && { image_digest: build.digest }),
        };
        draft.put(task, 'RUNNING', { ...record, ...attempt, ...times, used, attempts: record.attempts + 1 });
      }
      draft.whenDecided((outcome) => {
        settle(outcome);
        this.launched(launches, errorOfOutcome(outcome));
      });
    });
  }

  private launched(launches: readonly Launch[], error: TepuiError | null): void {
    this.trouble = error === null ? '' : `a launch was refused, and will be tried again: ${error.message}`;
    if (error === null) this.failures = 0;
    else if (!PERMANENT.has(error.code)) this.backOff();
    else if (launches.length === 1) this.refused.set(launches[0]!.task.id, error.message);
    else for (const { task } of launches) this.suspects.add(task.id);
  }

  private backOff(): void {
    this.pause ??= this.ports.timers.after(exactBackoffMs(REFUSAL_BACKOFF, this.failures++), () => {
      this.pause = null;
      this.host.wake();
    });
  }
}

/** Returns how many more tasks the scheduler may launch in this commit. */
export function launchCapacity({ state, head, endedAttempts }: CommitDraft): number {
  const { max_running: most } = head.settings;
  return most === 0 ? Infinity : most - idsIn(state, head.id, 'RUNNING').size + endedAttempts;
}

function failLaunch(draft: CommitDraft, task: StoredTask, reason: string): void {
  const { produced: _ofEarlierAttempt, ...record } = task.record;
  draft.end(task, { ...record, outcome: { state: 'TASK_ERROR', reason: '', message: reason.slice(0, 500) } });
}
