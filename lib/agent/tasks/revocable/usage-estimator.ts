import type { EstimatedContainer, Estimator, EstimatorInput, Quantities } from './estimator.js';

/** A container's recent measurements, oldest first. */
interface History {
  readonly atSeconds: number;
  readonly cpuSeconds: number;
  readonly cpus: readonly number[];
  readonly mem: readonly number[];
}

/** The number of samples kept per container: five minutes at the default interval. */
const SAMPLES = 20;
/** A container keeps this multiple of its recent peak. Only the rest of its allocation is offered as revocable. */
const HEADROOM = 1.25;

/** Estimates as revocable the CPUs and memory that containers were allocated but have not used lately. */
export class UsageEstimator implements Estimator {
  private histories: ReadonlyMap<string, History> = new Map();

  estimate(input: EstimatorInput): Quantities {
    const firm = input.containers.filter(({ allocated }) => Object.keys(allocated).length > 0);
    this.histories = new Map(firm.map((one) => [keyOf(one), measured(one, this.histories.get(keyOf(one)))]));
    return { cpus: this.amountOf('cpus', input), mem: Math.floor(this.amountOf('mem', input)) };
  }

  private amountOf(name: 'cpus' | 'mem', { total, containers }: EstimatorInput): number {
    const sum = (amount: (one: EstimatedContainer) => number | undefined): number =>
      containers.reduce((all, one) => all + (amount(one) ?? 0), 0);
    const unused = sum((one) => {
      const samples = this.histories.get(keyOf(one))?.[name] ?? [];
      return samples.length === 0
        ? 0
        : Math.max(0, (one.allocated[name] ?? 0) - HEADROOM * Math.max(...samples));
    });
    // Unallocated resources are not offered as revocable. But running revocable tasks are not evicted while those cover
    // them.
    const unallocated = Math.max(0, (total[name] ?? 0) - sum(({ allocated }) => allocated[name]));
    const held = sum(({ revocable }) => revocable[name]);
    return Math.max(Math.floor(100 * unused) / 100, Math.min(held, unused + unallocated));
  }
}

function keyOf({ frameworkId, executorId }: EstimatedContainer): string {
  return `${frameworkId}\0${executorId}`;
}

/** Adds a measurement to the history. The first yields no sample, so a new container counts as using all that it holds. */
function measured(container: EstimatedContainer, before: History | undefined): History {
  const usage = container.usage();
  const cpuSeconds = (usage.cpus_user_time_secs ?? 0) + (usage.cpus_system_time_secs ?? 0);
  const now = { atSeconds: usage.timestamp, cpuSeconds };
  // Start again if the CPU time fell: another task has taken the id, or a busy process is no longer measured.
  const continues =
    before !== undefined && now.atSeconds > before.atSeconds && cpuSeconds >= before.cpuSeconds;
  if (!continues || usage.mem_rss_bytes === undefined) return { ...now, cpus: [], mem: [] };
  const cpus = (cpuSeconds - before.cpuSeconds) / (now.atSeconds - before.atSeconds);
  const mem = Number(usage.mem_rss_bytes) / 2 ** 20;
  return { ...now, cpus: [...before.cpus, cpus].slice(-SAMPLES), mem: [...before.mem, mem].slice(-SAMPLES) };
}
