import { fork, type ChildProcess } from 'node:child_process';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Launcher, TASK, type Tally } from '../cluster/frameworks.js';
import { Masters, type Master } from '../cluster/masters.js';
import type { AgentCounts } from '../cluster/simulated-agent.js';
import type { Measured, ProbeMode } from './probe.js';

export interface Load {
  readonly mode: ProbeMode;
  readonly agents: number;
  readonly tasks: number;
  /** Each launches `tasks` more. */
  readonly rounds: number;
  /** Where the probes leave their files. */
  readonly directory: string;
}

const LIMIT_MS = 300_000;
/** The last state flush belongs to the launches. */
const FLUSH_MS = 700;

async function until(what: string, done: () => boolean): Promise<void> {
  for (const endMs = performance.now() + LIMIT_MS; !done(); await delay(10))
    if (performance.now() > endMs) throw new Error(`${what} took over ${LIMIT_MS / 1000} s`);
}

/** Three masters with probes, simulated agents, and one framework at the leader. */
export class ProbedCluster {
  private readonly load: Load;
  private readonly masters: Masters;
  private readonly leader: Master;
  private readonly term: number;
  private readonly agents: ChildProcess;
  private readonly launcher: Launcher;
  private readonly tally: Tally = { acknowledged: 0, disconnects: [], unreachable: new Set() };
  private attached = 0;

  private constructor(load: Load, masters: Masters, leaderId: string | null, term: number) {
    this.load = load;
    this.masters = masters;
    this.leader = masters.all.find(({ id }) => id === leaderId)!;
    this.term = term;
    const perAccept = Math.ceil(load.tasks / load.agents);
    const capacity = (load.rounds + 1) * perAccept + 1;
    this.agents = fork(new URL('../cluster/agents-main.js', import.meta.url), [
      '0',
      String(load.agents),
      `cpus:${(capacity * TASK.cpus).toFixed(1)};mem:${capacity * TASK.memMb}`,
      ...masters.all.map(({ grpc }) => grpc),
    ]);
    this.agents.on('message', (counts: AgentCounts) => (this.attached = counts.attached));
    const addresses = [this.leader.grpc];
    this.launcher = new Launcher({ name: 'f', protocol: 'grpc', addresses, perAccept, tally: this.tally });
  }

  static async start(program: string, load: Load): Promise<ProbedCluster> {
    Object.assign(process.env, { PROBE_MODE: load.mode, PROBE_DIRECTORY: load.directory });
    const probe = `--import=${new URL('probe.js', import.meta.url).href}`;
    // Without the optimizer, turns are longer.
    const timing = { agentTimeoutMs: 30_000, electionMs: load.mode === 'calls' ? 2000 : 1000 };
    const masters = await Masters.start(program, timing, `${probe} ${process.env['NODE_OPTIONS'] ?? ''}`);
    const { leader, term } = await masters.status();
    return new ProbedCluster(load, masters, leader, term);
  }

  async ready(): Promise<void> {
    await until('registration', () => this.attached === this.load.agents && this.launcher.subscribed);
    await delay(FLUSH_MS);
  }

  async round(): Promise<{ readonly leader: Measured; readonly follower: Measured }> {
    const { masters, leader, load } = this;
    await this.signalProbes('started');
    await this.launch(load.tasks);
    await this.signalProbes('stopped');
    if ((await masters.status()).term !== this.term) throw new Error('the leader changed during the run');
    if (load.mode === 'profile') process.stderr.write(`the leader: ${this.fileOf(leader, 'cpuprofile')}\n`);
    const read = (master: Master): Measured =>
      JSON.parse(readFileSync(this.fileOf(master, 'stopped'), 'utf8')) as Measured;
    return { leader: read(leader), follower: read(masters.all.find((one) => one !== leader)!) };
  }

  async stop(): Promise<void> {
    this.agents.kill('SIGKILL');
    await this.masters.stop();
    await this.launcher.close();
  }

  /** Until the framework has acknowledged that they run. */
  private async launch(count: number): Promise<void> {
    const total = this.tally.acknowledged + count;
    this.launcher.launch(count);
    await until('the launches', () => this.tally.acknowledged >= total);
    await delay(FLUSH_MS);
  }

  private signalProbes(outcome: 'started' | 'stopped'): Promise<void> {
    const { all } = this.masters;
    for (const master of all) {
      rmSync(this.fileOf(master, outcome), { force: true });
      master.process.kill('SIGUSR2');
    }
    return until('a probe', () => all.every((master) => existsSync(this.fileOf(master, outcome))));
  }

  private fileOf(master: Master, ending: string): string {
    return path.join(this.load.directory, `${master.process.pid}.${ending}`);
  }
}
