import type { TimerHandle, Timers } from '../../../base/primitives/index.js';
import type { NamedService, Subset } from './view.js';

const TIMEOUT_MS = 2000;
/** The most instances of one subset that are checked, since every agent checks each of them. */
const MOST_INSTANCES = 32;

/** Resolves with the HTTP status, or with null if none came. */
type Probe = (url: URL, signal: AbortSignal) => Promise<number | null>;

interface Check {
  readonly url: URL;
  subset: Subset;
  /** The last result. `silent` means that a passing check has timed out, and no other instance has passed since. */
  result: 'passes' | 'silent' | 'fails';
  timer?: TimerHandle;
}

/** Decides which instances belong to each of a service's `subsets`, by running its HTTP check. It needs no master. */
export class SubsetChecks {
  private readonly timers: Timers;
  private readonly probe: Probe;
  private readonly onChange: () => void;
  private checks: ReadonlyMap<string, Check> = new Map();

  constructor(timers: Timers, probe: Probe, onChange: () => void) {
    this.timers = timers;
    this.probe = probe;
    this.onChange = onChange;
  }

  /** Checks these services from now on. Resolves when each new check has a result. */
  async follow(services: readonly NamedService[]): Promise<void> {
    const before = this.checks;
    const checks = new Map<string, Check>();
    for (const subset of services.flatMap(({ subsets }) => subsets))
      for (const one of subset.instances.slice(0, MOST_INSTANCES)) {
        const key = checkKey(subset, one);
        const check = before.get(key) ?? { url: new URL(one.url), subset, result: 'fails' };
        check.subset = subset;
        checks.set(key, check);
      }
    this.checks = checks;
    for (const [key, check] of before) if (!checks.has(key)) check.timer?.cancel();
    const added = [...checks].filter(([key]) => !before.has(key));
    await Promise.all(added.map(([key, check]) => this.run(key, check)));
  }

  /** Returns the services with each subset's `ready` set on the instances that pass its check. */
  steer(services: readonly NamedService[]): NamedService[] {
    return services.map((service) =>
      service.subsets.length === 0
        ? service
        : { ...service, subsets: service.subsets.map((subset) => this.withMembers(subset)) },
    );
  }

  close(): void {
    void this.follow([]);
  }

  private checksOf(subset: Subset): (Check | undefined)[] {
    return subset.instances.map((one) => this.checks.get(checkKey(subset, one)));
  }

  private withMembers(subset: Subset): Subset {
    const results = this.checksOf(subset).map((check) => check?.result);
    const wanted = results.includes('passes') ? 'passes' : 'silent';
    return {
      ...subset,
      instances: subset.instances.map((one, i) => ({ ...one, ready: results[i] === wanted })),
    };
  }

  private async run(key: string, check: Check): Promise<void> {
    const timeout = new AbortController();
    const timer = this.timers.after(TIMEOUT_MS, () => timeout.abort());
    const status = await this.probe(check.url, timeout.signal);
    timer.cancel();
    if (this.checks.get(key) !== check) return;
    const before = check.result;
    if (status !== null) check.result = status >= 200 && status < 300 ? 'passes' : 'fails';
    else check.result = timeout.signal.aborted && before !== 'fails' ? 'silent' : 'fails';
    if (check.result === 'passes')
      for (const other of this.checksOf(check.subset)) if (other?.result === 'silent') other.result = 'fails';
    check.timer = this.timers.after(check.subset.intervalMs, () => void this.run(key, check));
    if (check.result !== before) this.onChange();
  }
}

/** Returns a check's key. It includes the instance's id, since another instance may get the same address. */
function checkKey({ virtualAddress }: Subset, { id, url }: Subset['instances'][number]): string {
  return `${virtualAddress} ${id} ${url}`;
}
