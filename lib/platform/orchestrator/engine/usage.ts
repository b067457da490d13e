import type { TimerHandle } from '../../../base/primitives/index.js';
import type { EnginePorts } from './ports.js';
import type { Owner } from './records.js';
import type { Stopwatch } from './stopwatch.js';
import type { TaskUsageSample } from './world.js';

const INTERVAL_MS = 5_000;
const AGENTS_AT_ONCE = 32;

interface Sample {
  readonly seconds: number;
  readonly cpuSeconds: number;
  readonly memMb: number;
}

/** Samples the CPU and memory use of containers on the agents in `EngineStep.measures`. It is idle while there are none. */
export class UsageSampler {
  private readonly ports: EnginePorts;
  private readonly stopwatch: Stopwatch;
  private readonly onSample: (usages: ReadonlyMap<string, TaskUsageSample>, owners: readonly Owner[]) => void;
  private readonly agents: Map<Owner, readonly string[]> = new Map();
  private samples: Map<string, Sample> = new Map();
  private askedMs = 0;
  private timer: TimerHandle | null = null;

  constructor(ports: EnginePorts, stopwatch: Stopwatch, onSample: UsageSampler['onSample']) {
    this.ports = ports;
    this.stopwatch = stopwatch;
    this.onSample = onSample;
  }

  measure(owner: Owner, agentIds: readonly string[]): void {
    if (agentIds.length === 0) this.agents.delete(owner);
    else this.agents.set(owner, agentIds);
    this.schedule();
  }

  private schedule(): void {
    if (this.agents.size > 0) this.timer ??= this.ports.timers.after(INTERVAL_MS, () => void this.round());
  }

  private async round(): Promise<void> {
    const sinceMs = this.askedMs;
    this.askedMs = this.stopwatch.read(this.ports.clock);
    const samples = new Map<string, Sample>();
    const queue = new Set([...this.agents.values()].flat()).values();
    const work = async (): Promise<void> => {
      for (const agentId of queue) await this.sample(agentId, samples);
    };
    await Promise.all(Array.from({ length: AGENTS_AT_ONCE }, work));
    const usages = new Map<string, TaskUsageSample>();
    for (const [id, { seconds, cpuSeconds, memMb }] of samples) {
      const before = this.samples.get(id);
      if (before === undefined || !(seconds > before.seconds)) continue;
      usages.set(id, {
        sinceMs,
        cpus: Math.max(0, cpuSeconds - before.cpuSeconds) / (seconds - before.seconds),
        memMb,
      });
    }
    this.samples = samples;
    this.timer = null;
    this.onSample(usages, [...this.agents.keys()]);
    this.schedule();
  }

  /** Adds the agent's containers to `samples`. If the agent does not answer, its tasks have no usage in this round. */
  private async sample(agentId: string, samples: Map<string, Sample>): Promise<void> {
    const containers = await this.ports.containers(agentId).catch(() => []);
    for (const { executor_id: id, resource_statistics: used } of containers) {
      if (id === undefined || used?.cpus_user_time_secs === undefined) continue;
      samples.set(id.value, {
        seconds: used.timestamp,
        cpuSeconds: used.cpus_user_time_secs + (used.cpus_system_time_secs ?? 0),
        memMb: Number(used.mem_rss_bytes ?? 0) / 2 ** 20,
      });
    }
  }
}
