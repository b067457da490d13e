import { between, chance, pick, type Random } from '../../../../lib/base/primitives/index.js';
import { CALL_METHODS } from '../../../../lib/cluster/master/index.js';
import type { RaftReplica } from '../../../../lib/consensus/replica/index.js';
import { decodeCommand, type Command } from '../../../../lib/consensus/state/index.js';
import { callCodec } from '../../../../lib/platform/schedulers/records.js';
import { MS } from '../../schedule.js';
import type { Life } from '../life.js';
import type { SimNode } from '../node.js';
import type { World } from '../world.js';
import type { CountCase } from './counts.js';
import { isForgotten } from './graph.js';
import type { TaskChange } from './history.js';
import type { SchedulerRunOptions } from './options.js';

/** The kinds of command that the engine proposes. */
const ENGINE_COMMANDS: ReadonlySet<Command['kind']> = new Set([
  'records-write',
  'with-records',
  'with-transaction',
  'task-kill',
  'task-acknowledge',
  'framework-subscribe',
  'framework-teardown',
] as const);
/** A proposal is on its way to the disks and the followers for about this long. */
const IN_FLIGHT_US = 10 * MS;
/** A master with a late request stays frozen for at most this long. Its client moves on after 5 s. */
const LATE_REQUEST_MS = 15_000;
/** A master that wakes needs up to this long to find the leader again. */
const RECONNECT_MS = 800;

/** A request about a task that its program forgets, in a frozen master. */
interface LateRequest {
  readonly id: string;
  readonly isForget: boolean;
  readonly thaw: () => void;
}

/** Kills and freezes masters at the steps of the engine, and just before they forward a program's request. */
export class MasterFaults {
  /** Whether the leader is struck at the engine's steps. */
  strikesLeader = false;
  /** The chance that a master is frozen with a request about a task that its program forgets. */
  lateRequestChance = 0;
  private readonly world: World;
  private readonly options: SchedulerRunOptions;
  private readonly random: Random;
  private readonly count: CountCase;
  private readonly heals = new Set<() => void>();
  private stepsToFault: number;
  private late: LateRequest | null = null;

  constructor(world: World, options: SchedulerRunOptions, random: Random, count: CountCase) {
    this.world = world;
    this.options = options;
    this.random = random;
    this.count = count;
    this.stepsToFault = this.drawSteps();
  }

  /** Makes a step of each proposal, of its time in flight, of its outcome, and of each call's arrival and answer. */
  attach(node: SimNode, life: Life, member: RaftReplica): void {
    const step = (delayUs: number = 0): void => this.step(node, life, delayUs);
    const proposeWhile = member.proposeWhile.bind(member);
    const handleCalls = member.handleCalls.bind(member);
    const callLeader = member.callLeader.bind(member);
    const afterStep =
      <T>(done: (value: T) => void) =>
      (value: T): void => {
        step();
        done(value);
      };
    member.proposeWhile = (wanted, command, done, when) => {
      if (!ENGINE_COMMANDS.has(decodeCommand(command).kind)) return proposeWhile(wanted, command, done, when);
      step();
      proposeWhile(wanted, command, afterStep(done), when);
      step(between(this.random, 1, IN_FLIGHT_US));
    };
    member.handleCalls = (method, handler) => {
      if (method !== CALL_METHODS.schedulerSteps) return handleCalls(method, handler);
      handleCalls(method, (from, body, reply) => {
        step();
        handler(from, body, afterStep(reply));
      });
    };
    member.callLeader = (method, body, done) => {
      const forward = (): void => callLeader(method, body, done);
      if (method === CALL_METHODS.schedulerSteps) this.forward(node, life, body, forward);
      else forward();
    };
  }

  /** Wakes the master with a late request once that request would do harm. */
  taskChanged({ task }: TaskChange): void {
    const { late } = this;
    if (late?.id !== task.id) return;
    const isDeleted = task.deletedAt < Infinity;
    if (late.isForget ? isDeleted || task.result === null : !isDeleted) return;
    this.count(late.isForget ? 'late forgets after a new result' : 'late submissions after a forget');
    late.thaw();
  }

  /** Begins no further faults, and ends those that last. */
  stop(): void {
    this.strikesLeader = false;
    this.lateRequestChance = 0;
    for (const heal of this.heals) heal();
  }

  private step(node: SimNode, life: Life, delayUs: number): void {
    if (!this.strikesLeader || --this.stepsToFault > 0) return;
    this.stepsToFault = this.drawSteps();
    if (delayUs === 0) this.strike(node, life);
    else this.world.calls.schedule.after(delayUs, () => this.strike(node, life));
  }

  private strike(node: SimNode, life: Life): void {
    if (!this.strikesLeader || node.life !== life || life.host.stopped) return;
    const { world, random } = this;
    const fault = pick(random, ['kill', 'power', 'freeze', 'freeze'] as const);
    const lastsMs = between(random, 0, 1500);
    world.event('fault', node, 0, 0, `${fault} at a step of the engine`);
    this.count(fault === 'freeze' ? 'leaders frozen at a step' : 'leaders killed at a step');
    if (fault === 'freeze') return void this.freeze(node, life, lastsMs);
    world.crash(node, fault);
    this.healAfter(lastsMs, () => world.start(node));
  }

  private forward(node: SimNode, life: Life, body: Uint8Array, send: () => void): void {
    const { random } = this;
    const steps = callCodec.decode(body).steps.map(({ step }) => step!);
    const step = steps.find(({ submit, forget }) => isForgotten(submit?.spec?.id ?? forget ?? ''));
    const mayFreeze = this.late === null && life.host.alive && this.world.members.length > 2;
    if (step === undefined || !mayFreeze || !chance(random, this.lateRequestChance)) return send();
    const id = step.forget ?? step.submit!.spec!.id;
    this.world.event('fault', node, 0, 0, `frozen with a request about ${id}`);
    const thaw = this.freeze(node, life, LATE_REQUEST_MS, () => {
      this.late = null;
      life.host.after(between(random, 0, RECONNECT_MS), send);
    });
    this.late = { id, isForget: step.forget !== undefined, thaw };
  }

  private freeze(node: SimNode, life: Life, ms: number, thawed?: () => void): () => void {
    this.world.counts.pauses++;
    life.host.stop();
    return this.healAfter(ms, () => {
      node.stoppedUs = this.world.calls.schedule.now;
      life.host.resume();
      thawed?.();
    });
  }

  /** Returns a function that heals at once. */
  private healAfter(ms: number, heal: () => void): () => void {
    const once = (): void => {
      if (this.heals.delete(once)) heal();
    };
    this.heals.add(once);
    this.world.calls.schedule.after(ms * MS, once);
    return once;
  }

  private drawSteps(): number {
    return between(this.random, 1, 2 * this.options.engineFaultSteps);
  }
}
