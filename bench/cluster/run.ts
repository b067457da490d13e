import { setTimeout as delay } from 'node:timers/promises';
import { AgentProcesses } from './agent-processes.js';
import { CpuMeter } from './cpu-meter.js';
import { Launcher, TASK, type Tally } from './frameworks.js';
import { Masters } from './masters.js';
import { deployServices } from './services.js';

/** `timeout` waits until agents that did not return would be declared unreachable. */
export const PHASES = ['launches', 'failover', 'timeout'] as const;

export interface RunOptions {
  readonly program: string;
  readonly masters: number;
  readonly agents: number;
  readonly tasks: number;
  readonly frameworks: number;
  /** Unless 0, the tasks are the instances of this many services, and the run stops after their launches. */
  readonly services: number;
  readonly protocol: 'grpc' | 'http';
  readonly timing: { readonly agentTimeoutMs: number };
  /** For each phase. */
  readonly limitSeconds: number;
  readonly readState: boolean;
  readonly stopAfter: (typeof PHASES)[number];
  readonly nodeFlags: string;
  readonly say: (line: string) => void;
}

/** Figures by name, and `incomplete`: the phase that did not end in time. */
export type Figures = Record<string, number | string>;

const IDLE_MS = 3000;
const PROGRESS_MS = 5000;

const tasksPerAgent = ({ tasks, agents }: RunOptions): number => Math.ceil(tasks / agents);

/** Registers the agents, launches the tasks, kills the leader, and reconciles. */
export class Run {
  private readonly options: RunOptions;
  private readonly masters: Masters;
  private readonly agents = new AgentProcesses();
  private readonly figures: Figures = {};
  private readonly tally: Tally = { acknowledged: 0, disconnects: [], unreachable: new Set() };
  private readonly launchers: Launcher[] = [];
  private killed = { addresses: [] as string[], disconnectsBefore: 0 };

  private constructor(options: RunOptions, masters: Masters) {
    this.options = options;
    this.masters = masters;
  }

  static async measure(options: RunOptions): Promise<Figures> {
    const masters = await Masters.start(options.program, options.timing, options.nodeFlags, {
      count: options.masters,
      detached: true,
    });
    const space = 2 * tasksPerAgent(options) + 1;
    const run = new Run(options, masters);
    const resources = `cpus:${(space * TASK.cpus).toFixed(1)};mem:${space * TASK.memMb}`;
    run.agents.start(
      options.agents,
      resources,
      masters.all.map(({ grpc }) => grpc),
    );
    const progress = setInterval(() => options.say(run.progress()), PROGRESS_MS);
    try {
      await run.phases();
    } catch (error) {
      run.figures['incomplete'] = `${(error as Error).message}: ${run.progress()}`;
    } finally {
      clearInterval(progress);
      run.recordLosses();
      run.agents.stop();
      await masters.stop();
      await Promise.all(run.launchers.map((one) => one.close()));
    }
    return run.figures;
  }

  /** What the killed master took with it does not count. */
  private recordLosses(): void {
    const { agents, figures, options, tally } = this;
    const { addresses, disconnectsBefore } = this.killed;
    const sentAway = tally.disconnects.filter(
      ({ address }, i) => i < disconnectsBefore || !addresses.includes(address),
    );
    figures['frameworksSentAway'] = sentAway.length;
    figures['registrationsRepeated'] = agents.total('repeated');
    figures['agentsDeclaredUnreachable'] = tally.unreachable.size;
    if (agents.total('repeated') > 0) options.say(`agents' streams that ended: ${agents.describeLosses()}`);
    for (const { why } of sentAway.slice(0, 10)) options.say(`a framework's stream ended: ${why}`);
  }

  private meter(): CpuMeter {
    const masters = this.masters.living.map((master) => master.process.pid!);
    return new CpuMeter([...masters, ...this.agents.pids, process.pid]);
  }

  /** Adds a figure for each process, such as `cpuMsPerLaunch.leader`. A master is named for the role that it has now. */
  private async recordCpu(name: string, meter: CpuMeter, factor = 1): Promise<void> {
    const seconds = meter.read();
    const pids = { ...(await this.masters.pidsByRole()), agents: this.agents.pids, frameworks: process.pid };
    for (const [role, own] of Object.entries(pids))
      this.figures[`${name}.${role}`] =
        factor * [own].flat().reduce((sum, pid) => sum + seconds.get(pid)!, 0);
  }

  private progress(): string {
    const { acknowledged, unreachable } = this.tally;
    return `${this.agents.total('attached')} agents attached, ${this.agents.total('repeated')} registrations repeated, ${acknowledged} tasks acknowledged, ${this.reconciled()} reconciled, ${unreachable.size} agents unreachable`;
  }

  private reconciled(): number {
    return this.launchers.reduce((sum, one) => sum + one.reconciled.size, 0);
  }

  private async phases(): Promise<void> {
    const { masters, figures, options } = this;
    const firstTerm = await this.term();
    const emptyMb = masters.residentMb();
    const registering = this.meter();
    this.signalProfilers();
    figures['registerSeconds'] = await this.until(
      'registration',
      () => this.agents.total('attached') === options.agents,
    );
    await this.recordCpu('registerCpuSeconds', registering);
    this.signalProfilers();
    const agentsMb = masters.residentMb();
    figures['kbPerAgent'] = (1024 * (agentsMb - emptyMb)) / options.agents;
    await (options.services > 0 ? this.deploy() : this.launch());
    // Offers and state flushes go on for a while.
    await delay(IDLE_MS);
    const idle = this.meter();
    await delay(IDLE_MS);
    await this.recordCpu('idlePercentOfCore', idle, 100_000 / IDLE_MS);
    figures['kbPerTask'] = (1024 * (masters.residentMb() - agentsMb)) / options.tasks;
    figures['residentMb'] = masters.residentMb();
    figures['frameworksSentAwayBeforeKill'] = this.tally.disconnects.length;
    figures['registrationsRepeatedBeforeKill'] = this.agents.total('repeated');
    figures['electionsBeforeKill'] = (await this.term()) - firstTerm;
    if (options.stopAfter !== 'launches' && options.services === 0) await this.failOver();
  }

  private async launch(): Promise<void> {
    const { figures, options, tally } = this;
    const launchers = await Promise.all(
      Array.from({ length: options.frameworks }, (_, i) => this.launcher(`f${i}`, i)),
    );
    await this.until('subscription', () => launchers.every((one) => one.subscribed));
    await delay(1000);
    this.signalProfilers();
    const meter = this.meter();
    for (const [i, one] of launchers.entries())
      one.launch(Math.floor((options.tasks + i) / options.frameworks));
    const reading = options.readState ? this.readState() : null;
    const seconds = await this.until('launches', () => tally.acknowledged >= options.tasks);
    figures['launchesPerSecond'] = options.tasks / seconds;
    await this.recordCpu('cpuMsPerLaunch', meter, 1000 / options.tasks);
    this.signalProfilers();
    await reading;
  }

  /** Until every deployment is complete, which includes the trial of its instances. */
  private async deploy(): Promise<void> {
    const { figures, options } = this;
    const { leader } = await this.masters.status();
    // It calls a follower, so that the leader's time is that of the launches alone.
    const follower = this.masters.all.find(({ id }) => id !== leader)!;
    this.signalProfilers();
    const meter = this.meter();
    const beganMs = performance.now();
    await deployServices(follower.grpc, options);
    figures['deploySeconds'] = (performance.now() - beganMs) / 1000;
    await this.recordCpu('cpuMsPerLaunch', meter, 1000 / options.tasks);
    this.signalProfilers();
  }

  /** A master takes SIGUSR2 as a request to hand over, so profilers get a signal that it ignores. */
  private signalProfilers(): void {
    if (this.options.nodeFlags !== '')
      for (const master of this.masters.living) process.kill(master.process.pid!, 'SIGURG');
  }

  /** From the leader, when half of the tasks run. */
  private async readState(): Promise<void> {
    await this.until('launches', () => this.tally.acknowledged >= this.options.tasks / 2).catch(() => 0);
    const { leader } = await this.masters.status();
    const beganMs = performance.now();
    const response = await fetch(`http://${this.masters.all.find(({ id }) => id === leader)!.http}/state`);
    this.figures['stateMb'] = (await response.arrayBuffer()).byteLength / 1e6;
    this.figures['stateSeconds'] = (performance.now() - beganMs) / 1000;
  }

  /** The probe is at the leader, which is the worst place to be when it is killed. */
  private async failOver(): Promise<void> {
    const { masters, figures, options } = this;
    const probe = await this.launcher('probe', 0);
    await this.until('subscription', () => probe.subscribed);
    const { leader, term } = await masters.status();
    const victim = masters.all.find(({ id }) => id === leader)!;
    this.signalProfilers();
    await delay(IDLE_MS);
    this.killed = { addresses: [victim.grpc, victim.http], disconnectsBefore: this.tally.disconnects.length };
    this.agents.expectLossOf(victim.grpc);
    await delay(100);
    victim.process.kill('SIGKILL');
    const killedAtMs = performance.now();
    const meter = this.meter();
    const since = async (what: string, done: () => boolean): Promise<number> => {
      await this.until(what, done);
      return (performance.now() - killedAtMs) / 1000;
    };
    probe.launch(1);
    for (const one of this.launchers) if (one !== probe) one.reconcile();
    const agentsBack = this.until(
      'loss of agents',
      () => this.agents.total('attached') < options.agents,
    ).then(() => since('return of agents', () => this.agents.total('attached') === options.agents));
    [
      figures['firstLaunchAfterKillSeconds'],
      figures['firstRunningAfterKillSeconds'],
      figures['reconciledSeconds'],
      figures['agentsBackSeconds'],
    ] = await Promise.all([
      since('launch after the kill', () => probe.acceptedAtMs > 0),
      since('running task after the kill', () => probe.running.size > 0),
      since('reconciliation', () => this.reconciled() >= options.tasks),
      agentsBack,
    ]);
    await this.recordCpu('failoverCpuSeconds', meter);
    this.signalProfilers();
    if (options.stopAfter === 'failover') await delay(IDLE_MS);
    else await delay(Math.max(0, killedAtMs + options.timing.agentTimeoutMs + IDLE_MS - performance.now()));
    for (const { id, state } of (await masters.operator.agents()).items)
      if (state === 'unreachable') this.tally.unreachable.add(id);
    figures['electionsAfterKill'] = (await this.term()) - term;
  }

  /** Number 0 subscribes at the leader, and the others at the masters in turn. */
  private async launcher(name: string, number: number): Promise<Launcher> {
    const { protocol } = this.options;
    const { all } = this.masters;
    const leader = number === 0 ? (await this.masters.status()).leader : null;
    const first = leader === null ? number : all.findIndex(({ id }) => id === leader);
    const addresses = all.map((_, i) => all[(first + i) % all.length]![protocol]);
    const launcher = new Launcher({
      name,
      protocol,
      addresses,
      perAccept: tasksPerAgent(this.options),
      tally: this.tally,
    });
    this.launchers.push(launcher);
    return launcher;
  }

  private async term(): Promise<number> {
    return (await this.masters.status()).term;
  }

  /** Resolves with the seconds that it took. */
  private async until(phase: string, done: () => boolean): Promise<number> {
    const beganMs = performance.now();
    while (!done()) {
      if (performance.now() - beganMs > 1000 * this.options.limitSeconds)
        throw new Error(`${phase} took over ${this.options.limitSeconds} s`);
      await delay(10);
    }
    return (performance.now() - beganMs) / 1000;
  }
}
