import { must, type AgentId, type Clock, type Timing } from '../../../base/primitives/index.js';
import type { AgentCheckpoint } from '../checkpoint/checkpoint.js';
import type { HeldTask, Supervisor, Limitation, ProcessOutcome } from '../supervisor/port.js';
import { taskKey, type TaskRef, type Unrunnable } from '../../common/types.js';
import { keyWithoutRevision } from './names.js';
import type { StartOrder } from './order.js';
import { StartQueue } from './start-queue.js';

/** How a process ended, or why it never started. */
export type Ending =
  | ProcessOutcome
  | ({ readonly kind: 'unrunnable' } & Unrunnable)
  /** The process ran, but the task supervisor has no record of it. */
  | { readonly kind: 'unrecorded' };

/** The command task or executor that a process belongs to. It supplies the start order, and is told of the start and end. */
export interface ProcessOwner {
  /**
   * True if an exit with 0 would count as finished work. Such an exit is not trusted after a reboot: a server exits
   * with 0 when its host shuts down, and a power failure may have truncated the outputs of a scheduler's task.
   */
  readonly mayFinish?: boolean | undefined;
  /** The name under which the task supervisor knows the process, from `taskProcess` or `executorProcess`. */
  readonly processName: TaskRef;
  /** Whether the agent's own records show that the process was started. */
  hasRun(): boolean;
  /** Returns the order that starts the process, or why it cannot run. Called right before each attempt to start it. */
  order(agentId: AgentId): StartOrder | Unrunnable;
  /** Called when the process has started, and again in each later agent process that finds it running. */
  onStarted(pid: number): void;
  /** Called when the process has ended. No call follows, unless the owner asks for a restart. */
  onEnded(ending: Ending): void;
}

export interface ProcessesOptions {
  readonly checkpoint: AgentCheckpoint;
  readonly supervisor: Supervisor;
  /** The most start requests that may wait for the supervisor's answer. */
  readonly maxStarts: number;
  readonly clock: Clock;
  readonly startTiming?: Timing | undefined;
}

interface Process {
  readonly owner: ProcessOwner;
  /** The process's phase. `recovered` means that only the supervisor knows whether it runs, as after an agent restart. */
  phase: 'recovered' | 'queued' | 'starting' | 'running' | 'ended';
  /** The grace period of the requested kill; null if no kill was requested. */
  killGraceMs: number | null;
  /** When the start was queued. Absent for a process that an earlier agent process started. */
  queuedMs?: number;
  /** The pending kill for a failed health check. Unlike other kills, it allows a restart. */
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
  /** The keys of processes that the supervisor knows, but whose launch a torn log may have lost. They are never started again. */
  private readonly doubtful: Set<string> = new Set();
  /** The keys of the processes that are being killed because only the supervisor has a record of them. */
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

  hostRebooted(): void {
    this.rebooted = true;
  }

  /** Tracks a process that an earlier agent process recorded. Call it before the supervisor is connected. */
  recover(owner: ProcessOwner, ended: boolean): void {
    this.track(owner, ended ? 'ended' : 'recovered');
  }

  /** Queues the start of a process. The owner's launch must be durable. */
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

  /** Kills a process, or cancels its start. A repeated call can only shorten the grace period. */
  kill(name: TaskRef, graceMs: number): void {
    const process = this.processes.get(taskKey(name));
    if (process === undefined) return;
    process.killGraceMs = Math.min(graceMs, process.killGraceMs ?? Infinity);
    if (process.phase === 'queued') this.end(process, { kind: 'cancelled' });
    else if (process.phase === 'starting' || process.phase === 'running')
      this.options.supervisor.kill(name, graceMs);
  }

  /** Kills a running process without ending its task. The supervisor reports the exit with `cause` as its limitation. */
  interrupt(name: TaskRef, graceMs: number, cause: Limitation): void {
    const process = this.processes.get(taskKey(name));
    if (process?.phase !== 'running') return;
    process.interruption = { graceMs, cause };
    this.options.supervisor.kill(name, graceMs, cause);
  }

  /** Restarts a process that has ended. If no supervisor is connected, its owner later gets the last ending again instead. */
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

  /** Forgets a process whose record the agent has removed, and lets the supervisor drop its record too. */
  release(name: TaskRef): void {
    this.processes.delete(taskKey(name));
    this.forget(name);
  }

  /** Frees the start slot of a process that waits for its image, which may take hours and must not block other starts. */
  yieldStart(name: TaskRef): void {
    const process = this.processes.get(taskKey(name));
    if (process?.phase !== 'starting') return;
    this.starts.remove(process);
    this.startNext();
  }

  /** Allows or blocks starts. Nothing starts until the masters have confirmed which tasks they still want. */
  allowStarts(allowed: boolean): void {
    this.startsAllowed = allowed;
    this.startNext();
  }

  supervisorDown(): void {
    this.supervisorUp = false;
  }

  /** Records why no supervisor is available, or null. During a fault, queued starts fail. */
  supervisorFaultChanged(fault: string | null): void {
    this.supervisorFault = fault;
    this.startNext();
  }

  /** Reconciles the processes with a supervisor that has connected. `held` is everything that it knows. */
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

  /**
   * Drops the supervisor's record once the agent's log is writable. Until then, only that record shows that the process
   * ran.
   */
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

  /**
   * Kills or forgets a process that only the supervisor knows. Normally its end is committed already, since the agent
   * drops its own record first. After a torn write, its launch may have been lost instead, so it is marked `doubtful`.
   */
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
    // A supervisor may die after reporting a start but before recording it. The agent then knows that the process ran.
    const ran = ending.kind === 'lost' && ending.reason === 'start-unknown' && process.owner.hasRun();
    const known: Ending = ran ? { kind: 'lost', reason: 'holder-died' } : ending;
    // A supervisor that died has forgotten its kills, so take that fact from the agent's own record.
    const killed = known.kind === 'lost' && known.reason === 'holder-died' && process.killGraceMs !== null;
    process.owner.onEnded(killed ? { ...known, killed } : known);
  }
}
