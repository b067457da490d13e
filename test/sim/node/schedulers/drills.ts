import { TASK_STATE } from '../../../../lib/consensus/state/index.js';
import { MS } from '../../schedule.js';
import type { SimAgent } from '../agent.js';
import type { Phases } from '../partial-heal.js';
import type { World } from '../world.js';
import type { TaskGraph } from './graph.js';
import type { KnownTask } from './history.js';
import { HOUR_MS, type SchedulerRunOptions } from './options.js';
import { WITHIN_US, type SchedulerWorkload } from './workload.js';

const LOST_AFTER_MS = 6000;
/** The leader is killed after this many replicas, one second apart. */
const REPLICA_CHANGES = 4;
const FORGETTERS = 2;

/** Plays one situation in a healthy cluster. The workload's checkers judge it. */
export class SchedulerDrills {
  private readonly world: World;
  private readonly workload: SchedulerWorkload;
  private readonly options: SchedulerRunOptions;
  private readonly phases: Phases;

  constructor(world: World, options: SchedulerRunOptions, phases: Phases) {
    this.world = world;
    this.workload = world.schedulers!;
    this.options = options;
    this.phases = phases;
  }

  /** Plays the run's drill, unless that is the restore, which must end the run. */
  async play(): Promise<void> {
    const { drill } = this.options;
    if (drill === 'restore') return;
    this.phases.note('phase', `drill: ${drill}`);
    if (drill === 'no program') await this.withoutPrograms();
    else if (drill === 'lost agent') await this.loseAgent();
    else await this.delayRequests();
    await this.workload.drain(this.phases, `end of the drill "${drill}"`);
    this.workload.agentFaults.returnLostAgents();
  }

  /** Lets `rollBack` take a snapshot and restore it while programs work. */
  async restore(rollBack: () => Promise<void>): Promise<void> {
    this.workload.supervises = 'new';
    await rollBack();
    await this.workload.drain(this.phases, 'end of every graph after the restore');
  }

  /** All programs die while tasks wait, and the masters run those tasks. */
  private async withoutPrograms(): Promise<void> {
    const { workload } = this;
    const { absenceMs } = this.options;
    const graph = this.addGraph({ maxRunning: 1 });
    await this.demand('launch', () => this.tasksOf(graph).some(({ record }) => record.attempts > 0));
    workload.supervises = 'none';
    for (const slot of workload.slots) slot.kill('kill');
    await this.demand('end of the tasks without a program', () =>
      this.tasksOf(graph).every(({ phase }) => phase !== 'WAITING' && phase !== 'RUNNING'),
    );
    await this.pass(absenceMs);
    workload.count('absences of all programs');
    if (absenceMs >= HOUR_MS) workload.count('absences of an hour');
  }

  /** Replicas and the leader change while an attempt is unreachable, which must not delay its loss. */
  private async loseAgent(): Promise<void> {
    const { world, workload } = this;
    const { tasks } = world.oracle.stateMachine;
    const graph = this.addGraph({ lostAfterMs: LOST_AFTER_MS });
    const running = (): KnownTask[] => this.tasksOf(graph).filter(({ phase }) => phase === 'RUNNING');
    const isOver = (): boolean => (workload.history.named(graph.name)?.head.finished_ms ?? 0) > 0;
    const busyAgent = (): SimAgent | undefined =>
      world.agents.find(
        ({ id, open }) => open > 0 && running().some(({ record }) => record.agent!.id === id),
      );
    await this.demand('start of a task', () => isOver() || busyAgent() !== undefined);
    const agent = busyAgent();
    if (agent === undefined) return;
    agent.goAway();
    await this.demand('unreachable agent', () =>
      tasks.ofAgent(agent.id!).every(({ state }) => state === TASK_STATE.UNREACHABLE),
    );
    for (let i = 0; i < REPLICA_CHANGES; i++) {
      workload.slots.find((slot) => slot.hasActiveReplica)?.kill('kill');
      await this.pass(1000);
    }
    const leader = world.leader();
    if (leader === null) return;
    world.crash(leader, 'kill');
    world.start(leader);
  }

  /** A master is frozen with a request, and forwards it after its program has forgotten the task or run it again. */
  private async delayRequests(): Promise<void> {
    const { workload } = this;
    const slot = workload.slots[0]!;
    const graph = this.addGraph({});
    workload.supervises = 'none';
    workload.masterFaults.lateRequestChance = 0.7;
    for (let i = 0; i < FORGETTERS; i++) {
      slot.start(graph, 'forgetter');
      await this.demand('end of the program that forgets', () => slot.isIdle);
    }
    workload.masterFaults.stop();
  }

  private addGraph(settings: Partial<TaskGraph['settings']>): TaskGraph {
    return this.workload.addGraph((drawn) => ({
      ...drawn,
      settings: { ...drawn.settings, ...settings },
      tasks: drawn.tasks.slice(0, 4).map((task) => ({ ...task, after: [], thinkMs: 0, cancelMs: null })),
      races: [],
      forgotten: null,
      ending: 'finish',
    }));
  }

  private tasksOf({ name }: TaskGraph): KnownTask[] {
    return [...(this.workload.history.named(name)?.tasks.values() ?? [])];
  }

  private demand(what: string, holds: () => boolean): Promise<void> {
    return this.phases.demand('scheduler-ends', what, holds, WITHIN_US);
  }

  private pass(ms: number): Promise<void> {
    return this.phases.runUntil(this.phases.schedule.now + ms * MS);
  }
}
