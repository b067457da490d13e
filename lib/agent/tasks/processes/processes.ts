import { must, type AgentId, type Clock, type Timing } from '../../../base/primitives/index.js';
import type { AgentCheckpoint } from '../checkpoint/checkpoint.js';
import type { HeldTask, Supervisor, Limitation, ProcessOutcome } from '../supervisor/port.js';
import { taskKey, type TaskRef, type Unrunnable } from '../../common/types.js';
import { keyWithoutRevision } from './names.js';
import type { StartOrder } from './order.js';
import { StartQueue } from './start-queue.js';

/** Why a process is gone, or never came to be. */
export type Ending =
  | ProcessOutcome
  | ({ readonly kind: 'unrunnable' } & Unrunnable)
  /** It ran, and the task supervisor has no record of it. */
  | { readonly kind: 'unrecorded' };

/** A command task or an executor. */
export interface ProcessOwner {
  /**
   * An exit before a reboot must not count as finished work: a server exits with 0 when its host shuts down, and a loss of
   * power may have truncated the outputs of a scheduler's task.
   */
  readonly mayFinish?: boolean | undefined;
  /** See `names.ts`. */
  readonly processName: TaskRef;
  /** Whether the agent's own records show that the process was started. */
  hasRun(): boolean;
  /** Called right before each attempt to start the process. */
  order(agentId: AgentId): StartOrder | Unrunnable;
  /** Called once per agent process and start. */
  onStarted(pid: number): void;
  /** The last call, unless the owner asks for a restart. */
  onEnded(ending: Ending): void;
}

export interface ProcessesOptions {
  readonly checkpoint: AgentCheckpoint;
  readonly supervisor: Supervisor;
  /** Starts asked of the supervisor and not yet answered. */
  readonly maxStarts: number;
  readonly clock: Clock;
  readonly startTiming?: Timing | undefined;
}

interface Process {
  readonly owner: ProcessOwner;
  /** `recovered`: recorded by an earlier agent process; only the supervisor knows whether it runs. */
  phase: 'recovered' | 'queued' | 'starting' | 'running' | 'ended';
  /** Null while it is to run. */
  killGraceMs: number | null;
  /** Absent for one that an earlier agent process started. */
  queuedMs?: number;
  /** A kill of the present process that a restart may follow. */
  interruption?: { readonly graceMs: number; readonly cause: Limitation };
}

/**
 * Starts each process once, through the task supervisor, and again only if its owner asks. Every step follows from what is recorded here and
 * what the supervisor reports, never from what was asked before, so a repeated or lost message is harmless.
 *
 *     queued ─► starting ─► running ─► ended ─► released
 */
export class Processes {
  private readonly options: ProcessesOptions;
  private readonly processes: Map<string, Process> = new Map();
  private readonly starts: StartQueue<Process>;
  /** Keys that the supervisor had and whose launch may have been cut off the agent's log. They never start again. */
  private readonly doubtful: Set<string> = new Set();
  /** Keys that the supervisor has and the agent has no record of, until their processes are gone. */
  private readonly unrecorded: Set<string> = new Set();
  private supervisorUp = false;
  private supervisorFault: string | null = null;
  private startsAllowed = false;
  private rebooted = false;

  constructor(options: ProcessesOptions) {
    this.options = options;
    this.starts = new StartQueue(options.maxStarts);
  }

  get hasUnrecorded(): boolean {
    return this.unrecorded.size > 0;
  }

  /** The host has restarted since the recovered processes were recorded. */
  hostRebooted(): void {
    this.rebooted = true;
  }

  /** To be called before the supervisor is connected. */
  recover(owner: ProcessOwner, ended: boolean): void {
    this.track(owner, ended ? 'ended' : 'recovered');
  }

  /** The owner's launch must be durable. */
  start(owner: ProcessOwner): void {
    const name = owner.processName;
    const process = this.track(owner, 'queued');
    process.queuedMs = this.options.clock.monotonicMs();
    if (this.doubtful.delete(taskKey(name)) || this.doubtful.delete(keyWithoutRevision(name))) {
      return this.end(process, { kind: 'lost', reason: 'start-unknown' });
    }
    this.starts.add(process);
    this.startNext();
  }

  /** A repeat can only shorten the grace period. */
  kill(name: TaskRef, graceMs: number): void {
    const process = this.processes.get(taskKey(name));
    if (process === undefined) return;
    process.killGraceMs = Math.min(graceMs, process.killGraceMs ?? Infinity);
    if (process.phase === 'queued') this.end(process, { kind: 'cancelled' });
    else if (process.phase === 'starting' || process.phase === 'running')
      this.options.supervisor.kill(name, graceMs);
  }

  /** Kills a process that runs, and has its end reported with this cause. */
  interrupt(name: TaskRef, graceMs: number, cause: Limitation): void {
    const process = this.processes.get(taskKey(name));
    if (process?.phase !== 'running') return;
    process.interruption = { graceMs, cause };
    this.options.supervisor.kill(name, graceMs, cause);
  }

  /** Starts a process that has ended again. Without a supervisor, its owner hears of the last end once more instead. */
  restart(name: TaskRef): void {
    const process = must(this.processes.get(taskKey(name)), 'a process is tracked until it is released');
    const next = this.track(process.owner, 'recovered');
    const { agentId } = this.options.checkpoint.model;
    if (!this.supervisorUp) return;
    const order = agentId === null ? { problem: 'the agent was removed' } : next.owner.order(agentId);
    if ('problem' in order) return this.end(next, { kind: 'unrunnable', ...order });
    next.phase = 'starting';
    const again: StartOrder = { ...order, again: true };
    this.options.supervisor.run(again);
  }

  /** The agent's own record is gone, so the supervisor may drop its record too. */
  release(name: TaskRef): void {
    this.processes.delete(taskKey(name));
    this.forget(name);
  }

  /** The process waits for its image, which may take hours and must not hold up other starts. */
  yieldStart(name: TaskRef): void {
    const process = this.processes.get(taskKey(name));
    if (process?.phase !== 'starting') return;
    this.starts.remove(process);
    this.startNext();
  }

  /** Nothing starts until the masters have confirmed what they still want. */
  allowStarts(allowed: boolean): void {
    this.startsAllowed = allowed;
    this.startNext();
  }

  supervisorDown(): void {
    this.supervisorUp = false;
  }

  /** While there is no supervisor to be had, what it has not been asked for fails. */
  supervisorFaultChanged(fault: string | null): void {
    this.supervisorFault = fault;
    this.startNext();
  }

  /** A supervisor is connected, and this is all it knows. */
  supervisorTasks(held: readonly HeldTask[]): void {
    this.starts.clear();
    this.unrecorded.clear();
    const known = new Map(held.map((one) => [taskKey(one), one]));
    for (const [key, one] of known) if (!this.processes.has(key)) this.dropUnrecorded(one);
    for (const [key, process] of this.processes) this.align(process, known.get(key));
    this.rebooted = false;
    this.supervisorUp = true;
    this.startNext();
  }

  started(name: TaskRef, pid: number): void {
    const process = this.processes.get(taskKey(name));
    if (process === undefined || process.phase === 'ended' || process.phase === 'running') return;
    this.starts.remove(process);
    process.phase = 'running';
    if (process.queuedMs !== undefined)
      this.options.startTiming?.observe(this.options.clock.monotonicMs() - process.queuedMs);
    process.owner.onStarted(pid);
    this.startNext();
  }

  ended(name: TaskRef, outcome: ProcessOutcome): void {
    this.unrecorded.delete(taskKey(name));
    const process = this.processes.get(taskKey(name));
    if (process === undefined) return this.forget(name);
    if (process.phase === 'ended') return;
    this.end(process, outcome);
    this.startNext();
  }

  /** While the agent's log takes no writes, only the supervisor's record says that the process has run. */
  private forget(name: TaskRef): void {
    this.options.checkpoint.afterOutage(() => this.options.supervisor.forget(name));
  }

  private track(owner: ProcessOwner, phase: Process['phase']): Process {
    const process: Process = { owner, phase, killGraceMs: null };
    this.processes.set(taskKey(owner.processName), process);
    return process;
  }

  private align(process: Process, held: HeldTask | undefined): void {
    if (process.phase === 'ended') return;
    if (held === undefined || (this.rebooted && process.owner.mayFinish === true))
      return this.alignUnheld(process);
    const name = process.owner.processName;
    if (held.state.kind === 'ended') return this.end(process, held.state.outcome);
    if (held.state.kind === 'running') this.started(name, held.state.pid);
    else process.phase = 'starting';
    if (process.killGraceMs !== null) this.options.supervisor.kill(name, process.killGraceMs);
    else if (process.interruption !== undefined)
      this.options.supervisor.kill(name, process.interruption.graceMs, process.interruption.cause);
  }

  private alignUnheld(process: Process): void {
    if (this.rebooted) return this.end(process, { kind: 'lost', reason: 'rebooted' });
    if (process.phase === 'running' || process.owner.hasRun())
      return this.end(process, { kind: 'unrecorded' });
    if (process.killGraceMs !== null) return this.end(process, { kind: 'cancelled' });
    process.phase = 'queued';
    this.starts.add(process);
  }

  /** The agent dropped its record first, so the end was committed; unless damage to its log looked like a torn write. */
  private dropUnrecorded(held: HeldTask): void {
    if (this.options.checkpoint.tornBytes > 0) this.doubtful.add(taskKey(held));
    if (held.state.kind === 'ended') this.forget(held);
    else {
      this.unrecorded.add(taskKey(held));
      this.options.supervisor.kill(held, 0);
    }
  }

  private startNext(): void {
    const { checkpoint, supervisor } = this.options;
    const { agentId } = checkpoint.model;
    const message = this.supervisorFault;
    if (message !== null)
      for (const process of this.starts.drain())
        this.end(process, { kind: 'not-started', code: 'SUPERVISOR', message });
    if (agentId === null || !this.supervisorUp || !this.startsAllowed) return;
    for (let process = this.starts.next(); process !== undefined; process = this.starts.next()) {
      const order = process.owner.order(agentId);
      if ('problem' in order) {
        this.end(process, { kind: 'unrunnable', ...order });
        continue;
      }
      process.phase = 'starting';
      // A fetch may take minutes and must not hold up other starts. The fetcher has a limit of its own.
      if (order.uris === undefined) this.starts.asked(process);
      supervisor.run(order);
    }
  }

  private end(process: Process, ending: Ending): void {
    process.phase = 'ended';
    this.starts.remove(process);
    // The supervisor reports a start before it has recorded it, so the agent may know more than its successor.
    const ran = ending.kind === 'lost' && ending.reason === 'start-unknown' && process.owner.hasRun();
    const known: Ending = ran ? { kind: 'lost', reason: 'holder-died' } : ending;
    // A supervisor's kills die with it.
    const killed = known.kind === 'lost' && known.reason === 'holder-died' && process.killGraceMs !== null;
    process.owner.onEnded(killed ? { ...known, killed } : known);
  }
}
