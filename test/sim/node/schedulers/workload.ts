import { between, chance, pick, type SeededRandom } from '../../../../lib/base/primitives/index.js';
import type { StateEvent } from '../../../../lib/consensus/state/index.js';
import { schedulersPathOf } from '../../../../lib/protocol/auth/index.js';
import { exponentialUs } from '../../network.js';
import { SECOND } from '../../schedule.js';
import type { TaskObserver } from '../agent.js';
import type { NodeOptions } from '../options.js';
import type { Phases } from '../partial-heal.js';
import type { World } from '../world.js';
import { AgentFaults } from './agent-faults.js';
import { AnswerRules } from './answer-rules.js';
import { CallLog } from './call-log.js';
import type { CountCase, SchedulerCases } from './counts.js';
import { FenceRules } from './fence-rules.js';
import { drawGraph, labelOf, type TaskGraph } from './graph.js';
import { SchedulerHistory, type KnownScheduler } from './history.js';
import { MasterFaults } from './master-faults.js';
import { ProgramSlot } from './slot.js';
import { TaskRules } from './task-rules.js';

/** In a healthy cluster, the open graphs end within this time, even on one small agent. */
export const WITHIN_US: number = 180 * SECOND;
/** The mean time between two looks of a host's supervisor, which starts a program if none runs. */
const SUPERVISOR_MS = 400;
const LATE_REQUEST_CHANCE = 0.1;

/** Programs that run one graph of tasks after another with the SDK's `Scheduler`, with their faults and their checkers. */
export class SchedulerWorkload implements TaskObserver {
  readonly counts: SchedulerCases = {};
  readonly count: CountCase = (name) => void (this.counts[name] = (this.counts[name] ?? 0) + 1);
  readonly history: SchedulerHistory;
  readonly masterFaults: MasterFaults;
  readonly agentFaults: AgentFaults;
  /** The first one runs the programs that use `connect`. */
  readonly slots: readonly ProgramSlot[];
  /** Which graphs the supervisors start programs for. With `new`, they also begin graphs and repeat finished ones. */
  supervises: 'new' | 'open' | 'none' = 'open';
  private readonly world: World;
  private readonly random: SeededRandom;
  private readonly graphs: TaskGraph[] = [];
  private readonly fences: FenceRules;
  private readonly tasks: TaskRules;
  private hasFaults = false;
  /** The term in which the masters are steady, or null before the cluster has healed. */
  private steadyTerm: number | null = null;

  constructor(
    world: World,
    { schedulers, drift, faults }: NodeOptions,
    firstHostId: number,
    random: SeededRandom,
  ) {
    const { count } = this;
    const options = schedulers!;
    const history = new SchedulerHistory(world.oracle.stateMachine);
    const log = new CallLog(history);
    this.world = world;
    this.random = random;
    this.history = history;
    this.fences = new FenceRules(history, log, count);
    this.tasks = new TaskRules(history, log, count, faults.clockMs === 0);
    this.masterFaults = new MasterFaults(world, options, random.split(), count);
    this.agentFaults = new AgentFaults(world, options, random.split(), count);
    const ports = {
      world,
      history,
      log,
      count,
      answers: new AnswerRules(history, count),
      fail: (error: unknown): void => world.fail(error),
      hasFaults: () => this.hasFaults,
    };
    this.slots = Array.from({ length: options.hosts }, (_, i) => {
      const rate = 1 + (drift * between(random, -100, 100)) / 100;
      return new ProgramSlot(firstHostId + i, options, rate, random.split(), ports);
    });
  }

  applied(events: readonly StateEvent[]): void {
    const { history, fences, tasks } = this;
    const { stateMachine } = this.world.oracle;
    this.followLeader();
    if (events[0]?.kind === 'restored') {
      history.restored(events[0].revision);
      fences.restored(events[0].revision, stateMachine.tree);
      return tasks.restored(stateMachine);
    }
    for (const revision of new Set(events.map((event) => event.revision))) {
      const ofCommand = events.filter((event) => event.revision === revision);
      const effects = history.follow(revision, ofCommand);
      tasks.applied(effects);
      fences.applied(effects);
      for (const change of effects.tasks) this.masterFaults.taskChanged(change);
    }
  }

  readonly starts: TaskObserver['starts'] = (frameworkId, task) =>
    this.tasks.agentStarts(frameworkId, labelOf(task.command!.value!));

  readonly updates: TaskObserver['updates'] = (agent, frameworkId, taskId, state) => {
    if (state === 'TASK_FINISHED') this.tasks.agentSucceeds(frameworkId, taskId);
    this.agentFaults.step(agent);
  };

  start(): void {
    this.hasFaults = this.masterFaults.strikesLeader = true;
    this.masterFaults.lateRequestChance = LATE_REQUEST_CHANCE;
    this.supervises = 'new';
    this.agentFaults.start();
    for (const slot of this.slots) {
      this.supervise(slot);
      slot.planFault();
    }
  }

  /** Begins no further faults or graphs. */
  endFaults(): void {
    this.hasFaults = false;
    this.supervises = 'open';
    this.masterFaults.stop();
    this.agentFaults.stop();
  }

  /** Demands of a healthy cluster that every graph ends, also while agents stay lost, and that no restart repeats it. */
  async finish(phases: Phases): Promise<void> {
    this.steadyTerm = 0;
    await this.drain(phases, 'end of every graph');
    for (const graph of this.graphs.filter(({ ending }) => ending === 'finish')) {
      this.slots[1]!.start(graph, 'replica');
      await this.drain(phases, `end of ${graph.name} after a restart`);
    }
    if (this.world.agents.some(({ isAway }) => isAway)) this.count('runs that end with a lost agent');
    this.agentFaults.returnLostAgents();
  }

  /** Demands that all programs exit, with every scheduler finished or wholly removed. */
  drain(phases: Phases, what: string): Promise<void> {
    const isOver = (): boolean =>
      this.openGraph() === undefined && this.slots.every((slot) => slot.isIdle) && this.areRemovalsDone();
    this.supervises = 'open';
    return phases.demand('scheduler-ends', what, isOver, WITHIN_US);
  }

  addGraph(adapt: (drawn: TaskGraph) => TaskGraph = (drawn) => drawn): TaskGraph {
    const graph = adapt(drawGraph(`g${this.graphs.length}`, this.random));
    this.graphs.push(graph);
    return graph;
  }

  /** The log's time jumps to a new leader's wall clock, if that is ahead. */
  private followLeader(): void {
    const leader = this.world.leader();
    if (this.steadyTerm === null || this.steadyTerm === leader?.term) return;
    this.steadyTerm = leader?.term ?? 0;
    this.tasks.steadySinceMs = Math.max(this.history.clockMs, leader?.clock.wallMs() ?? Infinity);
  }

  /** A campaign may leave empty znodes under the name of a removed scheduler, until the leader collects them. */
  private areRemovalsDone(): boolean {
    const stays = ({ head }: KnownScheduler): boolean => !head.removing && head.retention_ms === 0;
    const present = this.history.all.filter(({ isGone }) => !isGone);
    const znodes = this.world.oracle.stateMachine.tree.children(schedulersPathOf('')) ?? [];
    return present.every(stays) && znodes.length === present.length;
  }

  private supervise(slot: ProgramSlot): void {
    this.world.calls.schedule.after(exponentialUs(this.random, SUPERVISOR_MS), () => {
      if (slot.isIdle && this.supervises !== 'none') this.startProgram(slot);
      this.supervise(slot);
    });
  }

  private startProgram(slot: ProgramSlot): void {
    const { random, graphs } = this;
    const isReplica = slot !== this.slots[0];
    const open = this.openGraph();
    if (this.supervises === 'open') {
      if (isReplica && open !== undefined) slot.start(open, 'replica');
      return;
    }
    const repeats = graphs.length > 0 && chance(random, 0.1);
    const graph = repeats ? pick(random, graphs) : (open ?? this.addGraph());
    if (isReplica) slot.start(graph, chance(random, 0.1) ? 'finisher' : 'replica');
    // Programs that submit all the time would keep a graph from finishing.
    else if (chance(random, 0.3)) slot.start(graph, pick(random, ['reader', 'reader', 'forgetter'] as const));
  }

  private openGraph(): TaskGraph | undefined {
    return this.graphs.find(({ name }) => {
      const head = this.history.named(name)?.head;
      return head === undefined || !(head.finished_ms > 0 || head.removing);
    });
  }
}
