import { between, chance, pick, type SeededRandom } from '../../../../lib/base/primitives/index.js';
import type { SchedulerOptions } from '../../../../lib/client/index.js';
import type { api } from '../../../../lib/protocol/wire/index.js';
import { exponentialUs } from '../../network.js';
import { MS } from '../../schedule.js';
import { HostClock } from '../host.js';
import { bothWays } from '../partitions.js';
import type { Ending, World } from '../world.js';
import type { ProgramRun } from './call-log.js';
import type { TaskGraph } from './graph.js';
import type { SchedulerRunOptions } from './options.js';
import { ProgramProcess } from './process.js';
import { GraphProgram, type ProgramPorts, type ProgramRole } from './program.js';

const FAULTS = ['kill', 'kill', 'power', 'freeze', 'freeze', 'partition', 'partition', 'close'] as const;

export interface SlotPorts extends ProgramPorts {
  readonly world: World;
  readonly hasFaults: () => boolean;
}

interface RunningProgram {
  readonly run: ProgramRun;
  readonly process: ProgramProcess;
  readonly program: GraphProgram;
}

/** A host that runs one program at a time, and that program's faults. */
export class ProgramSlot {
  readonly hostId: number;
  private readonly options: SchedulerRunOptions;
  private readonly random: SeededRandom;
  private readonly ports: SlotPorts;
  private readonly clock: HostClock;
  private running: RunningProgram | null = null;
  private lives = 0;
  private stepsToFault: number;

  constructor(
    hostId: number,
    options: SchedulerRunOptions,
    rate: number,
    random: SeededRandom,
    ports: SlotPorts,
  ) {
    this.hostId = hostId;
    this.options = options;
    this.random = random;
    this.ports = ports;
    this.clock = new HostClock(ports.world.calls.schedule, rate, 0);
    this.stepsToFault = this.drawSteps();
  }

  get isIdle(): boolean {
    return this.running === null;
  }

  get hasActiveReplica(): boolean {
    const run = this.running?.run;
    return (
      run?.isReplica === true && this.ports.history.named(run.graph.name)?.head.replica_id === run.replicaId
    );
  }

  start(graph: TaskGraph, role: ProgramRole): void {
    const { hostId, clock, random, ports } = this;
    const name = `p${hostId}.${++this.lives}`;
    const run = ports.log.spawn(name, graph, role === 'replica' || role === 'finisher');
    const process = new ProgramProcess(ports.world, {
      hostId,
      clock,
      random: random.split(),
      sent: (request) => (run.replicaId ||= (request as Partial<api.AttachRequest>).open?.replica_id ?? ''),
      step: () => this.step(running),
    });
    const program = new GraphProgram(run, process.host, random.split(), ports);
    const running: RunningProgram = (this.running = { run, process, program });
    const { lostAfterMs, maxRunning, taskRetentionMs } = graph.settings;
    const addresses = [...process.addresses];
    addresses.push(...addresses.splice(0, between(random, 0, addresses.length)));
    const options: SchedulerOptions = {
      name: graph.name,
      user: 'nobody',
      addresses,
      lostAfterMs,
      sessionTimeoutMs: this.options.sessionTimeoutMs,
      onNotice: ({ message }) => this.note('answer', `${name}: ${message}`),
      ...(maxRunning > 0 && { maxRunning }),
      ...(taskRetentionMs > 0 && { taskRetentionMs }),
    };
    this.note('call', `${name} starts ${graph.name} as a ${role}`);
    program.main(role, options, process.ports).then(() => {
      if (this.running !== running) return;
      this.note('answer', `${name} exits`);
      this.kill('kill');
    }, ports.fail);
  }

  kill(ending: Ending): void {
    if (this.running === null) return;
    this.running.run.exitedAt = this.ports.history.revision;
    this.running.process.kill(ending);
    this.running = null;
  }

  /** Plans faults that also strike a program which sends nothing. */
  planFault(): void {
    this.ports.world.calls.schedule.after(exponentialUs(this.random, this.options.faultMs), () => {
      if (!this.ports.hasFaults()) return;
      if (this.running !== null) this.strike(this.running);
      this.planFault();
    });
  }

  private step(running: RunningProgram): void {
    const { hasFaults, count } = this.ports;
    const { run, process } = running;
    if (running !== this.running || process.host.stopped || !hasFaults()) return;
    if ((run.isReplica && !this.hasActiveReplica) || --this.stepsToFault > 0) return;
    this.stepsToFault = this.drawSteps();
    count('faults at a step of a program');
    this.strike(running);
  }

  private strike({ run: { name }, process, program }: RunningProgram): void {
    const { count } = this.ports;
    const fault = pick(this.random, FAULTS);
    this.note('fault', `${name}: ${fault}`);
    if (fault === 'close') {
      if (program.close()) count('closed programs');
    } else if (fault === 'partition') {
      count('partitioned programs');
      this.partition();
    } else if (fault === 'freeze') {
      count('frozen programs');
      process.freeze();
      this.healLater(() => process.thaw());
    } else {
      count('killed programs');
      this.kill(fault);
    }
  }

  private partition(): void {
    const { nodes, wires } = this.ports.world;
    const masters = nodes.filter(() => chance(this.random, 0.8)).map(({ number }) => number);
    const links = bothWays([this.hostId], masters);
    for (const [from, to] of links) wires.sever(from, to);
    this.healLater(() => {
      for (const [from, to] of links) wires.repair(from, to);
    });
  }

  private healLater(heal: () => void): void {
    this.ports.world.calls.schedule.after(between(this.random, 0, 2 * this.options.faultLastsMs) * MS, () => {
      this.note('heal', 'the program continues');
      heal();
    });
  }

  private drawSteps(): number {
    return between(this.random, 1, 2 * this.options.faultSteps);
  }

  private note(kind: 'call' | 'answer' | 'fault' | 'heal', text: string): void {
    this.ports.world.event(kind, null, this.hostId, 0, text);
  }
}
