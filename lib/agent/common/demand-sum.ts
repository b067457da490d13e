import type { mesos } from '../../protocol/wire/index.js';

/** The resource requests and limits of an executor or a task. */
export type ResourceConsumer = Pick<mesos.TaskInfo, 'resources' | 'limits'>;

/** The sums for one resource. Amounts are in thousandths, as in Mesos, so subtracting leaves no rounding error. */
interface Total {
  requested: number;
  /** The sum of the finite limits. A consumer without a limit counts with its request. */
  limited: number;
  /** The number of consumers whose limit is infinite. The next two fields count consumers too. */
  unlimited: number;
  withLimit: number;
  revocable: number;
}

const NOTHING: Readonly<Total> = { requested: 0, limited: 0, unlimited: 0, withLimit: 0, revocable: 0 };

/** Sums the scalar resources of tasks and executors. Adding or subtracting one takes constant time. */
export class DemandSum {
  private readonly totals: Map<string, Total> = new Map();

  static of(consumers: readonly ResourceConsumer[]): DemandSum {
    const sum = new DemandSum();
    for (const consumer of consumers) sum.add(consumer);
    return sum;
  }

  add(consumer: ResourceConsumer): void {
    this.count(consumer, 1);
  }

  subtract(consumer: ResourceConsumer): void {
    this.count(consumer, -1);
  }

  /** Returns the sum of the requests. Volumes do not count, since they are not in the sandbox. */
  request(name: string): number {
    return this.read(name).requested / 1000;
  }

  /** Returns the sum of the limits, which may be Infinity. A consumer without a limit counts with its request. */
  limit(name: string): number {
    const { limited, unlimited } = this.read(name);
    return unlimited > 0 ? Infinity : limited / 1000;
  }

  hasLimit(name: string): boolean {
    return this.read(name).withLimit > 0;
  }

  isRevocable(name: string): boolean {
    return this.read(name).revocable > 0;
  }

  private count({ resources = [], limits = {} }: ResourceConsumer, sign: 1 | -1): void {
    for (const { name, scalar, disk, revocable } of resources) {
      const total = this.totalOf(name);
      const amount = disk?.volume === undefined ? Math.round(1000 * (scalar?.value ?? 0)) : 0;
      total.requested += sign * amount;
      if (!Object.hasOwn(limits, name)) total.limited += sign * amount;
      if (revocable !== undefined) total.revocable += sign;
    }
    for (const [name, { value }] of Object.entries(limits)) {
      const total = this.totalOf(name);
      total.withLimit += sign;
      // Treat a huge limit as unlimited: it could not be subtracted exactly, and no host has that much.
      if (Number.isSafeInteger(Math.round(1e6 * value))) total.limited += sign * Math.round(1000 * value);
      else total.unlimited += sign;
    }
  }

  private read(name: string): Readonly<Total> {
    return this.totals.get(name) ?? NOTHING;
  }

  private totalOf(name: string): Total {
    let total = this.totals.get(name);
    if (total === undefined) this.totals.set(name, (total = { ...NOTHING }));
    return total;
  }
}
