import { fork, type ChildProcess } from 'node:child_process';
import type { AgentCounts } from './simulated-agent.js';

/** Each agent needs a file descriptor, and some hosts allow a process 20,000. */
const AGENTS_PER_PROCESS = 15_000;

/** The processes of the simulated agents, and their latest counts. */
export class AgentProcesses {
  private readonly counts: Map<ChildProcess, AgentCounts> = new Map();

  start(agents: number, resources: string, addresses: readonly string[]): void {
    for (let first = 0; first < agents; first += AGENTS_PER_PROCESS) {
      const count = Math.min(AGENTS_PER_PROCESS, agents - first);
      const args = [String(first), String(count), resources, ...addresses];
      // Linux may divide the CPU among sessions first, so each process has its own, as if it had its own host.
      const child = fork(new URL('agents-main.js', import.meta.url), args, { detached: true });
      this.counts.set(child, { attached: 0, repeated: 0, losses: {} });
      child.on('message', (counts: AgentCounts) => this.counts.set(child, counts));
    }
  }

  get pids(): number[] {
    return [...this.counts.keys()].map(({ pid }) => pid!);
  }

  total(name: 'attached' | 'repeated'): number {
    return [...this.counts.values()].reduce((sum, counts) => sum + counts[name], 0);
  }

  describeLosses(): string {
    return [...this.counts.values()].map(({ losses }) => JSON.stringify(losses)).join(' ');
  }

  /** Streams that end at this master from now on are expected to. */
  expectLossOf(address: string): void {
    for (const child of this.counts.keys()) child.send(address);
  }

  stop(): void {
    for (const child of this.counts.keys()) child.kill('SIGKILL');
  }
}
