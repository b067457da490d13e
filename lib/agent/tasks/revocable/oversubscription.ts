import type { Logger, TimerHandle, Timers } from '../../../base/primitives/index.js';
import {
  NO_RESOURCES,
  add,
  formatResources,
  fromMesos,
  isRevocable,
  makeResource,
  normalize,
  subtract,
  toMesos,
  type Resources,
} from '../../../base/resources/index.js';
import type { mesos } from '../../../protocol/wire/index.js';
import type { Limitation } from '../supervisor/port.js';
import type { Containers } from '../isolation/containers.js';
import type { Container } from '../isolation/types.js';
import type { AgentMessage } from '../../common/link.js';
import type { Estimator, Quantities } from './estimator.js';

export const ESTIMATE_INTERVAL_MS = 15_000;

export interface OversubscriptionOptions {
  /** Estimates the revocable resources. Without an estimator, the agent has none. */
  readonly estimator: Estimator | undefined;
  readonly intervalMs: number;
  readonly resources: Resources;
  readonly containers: Pick<Containers, 'running' | 'usage'>;
  /** Returns a container's launch revision, which is higher for a later launch. */
  readonly revisionOf: (container: Container) => number;
  readonly kill: (container: Container, limitation: Limitation) => void;
  readonly timers: Timers;
  readonly logger: Logger;
}

interface Holding {
  readonly container: Container;
  readonly allocated: Resources;
  readonly revocable: Resources;
}

/** Estimates the revocable resources periodically, and reports them. It evicts containers if they hold more than the estimate. */
export class Oversubscription {
  /** The latest estimate; null before the first. */
  estimate: Resources | null = null;
  evictions = 0;
  private readonly options: OversubscriptionOptions;
  private readonly evicted: WeakSet<Container> = new WeakSet();
  private estimating = false;
  private send: ((message: AgentMessage) => void) | null = null;
  private timer: TimerHandle | null = null;

  constructor(options: OversubscriptionOptions) {
    this.options = options;
  }

  /** Starts estimating. Call it once the containers of the previous agent process are recovered. */
  start(): void {
    this.timer = this.options.timers.after(this.options.intervalMs, () => this.start());
    if (!this.estimating) void this.refresh();
  }

  close(): void {
    this.timer?.cancel();
    this.timer = null;
  }

  /** Reports the estimate again, since a registration clears the agent's revocable resources at the masters. */
  connected(send: (message: AgentMessage) => void): void {
    this.send = send;
    this.report();
  }

  disconnected(): void {
    this.send = null;
  }

  private async refresh(): Promise<void> {
    const { estimator, resources, containers, logger } = this.options;
    this.estimating = true;
    try {
      const quantities = await estimator?.estimate({
        total: quantitiesOf(resources),
        containers: this.holdings().map(({ container, allocated, revocable }) => ({
          frameworkId: container.frameworkId,
          executorId: container.executorId,
          allocated: quantitiesOf(allocated),
          revocable: quantitiesOf(revocable),
          usage: () => containers.usage(container),
        })),
      });
      if (this.timer === null) return;
      this.estimate = revocableOf(quantities ?? {});
      this.report();
      this.evict(this.estimate);
    } catch (error) {
      logger.warn({ error: String(error) }, 'the resource estimator failed; its last estimate stands');
    } finally {
      this.estimating = false;
    }
  }

  private report(): void {
    if (this.estimate !== null && this.options.estimator !== undefined)
      this.send?.({ kind: 'estimate', resources: toMesos(this.estimate) });
  }

  private evict(estimate: Resources): void {
    const holdings = this.holdings().filter(({ container }) => !this.evicted.has(container));
    const held = holdings.reduce((sum, { revocable }) => add(sum, revocable), NO_RESOURCES);
    const message = `Evicted: tasks hold ${formatResources(held)}, and the agent's estimate fell to ${formatResources(estimate) || 'nothing'}`;
    let excess = subtract(held, estimate);
    for (const { container, revocable } of holdings.toReversed()) {
      if (!revocable.some(({ key }) => excess.some((one) => one.key === key))) continue;
      excess = subtract(excess, revocable);
      this.evicted.add(container);
      this.evictions++;
      const { frameworkId, executorId } = container;
      this.options.logger.info({ frameworkId, executorId }, 'evicting a container with revocable resources');
      this.options.kill(container, { reason: 'CONTAINER_PREEMPTED', message });
    }
  }

  /** Returns each container's resources, oldest launch first. A task that is listed in two containers counts only once. */
  private holdings(): Holding[] {
    const { containers, revisionOf } = this.options;
    const counted = new Set<object>();
    const rank = (container: Container): number => 2 * revisionOf(container) + (container.executor ? 0 : 1);
    const ranked = containers.running().map((container) => ({ container, rank: rank(container) }));
    return ranked
      .sort((a, b) => a.rank - b.rank)
      .map(({ container }) => {
        const tasks = container.tasks().filter((task) => !counted.has(task));
        for (const task of tasks) counted.add(task);
        const all = [container.executor, ...tasks].reduce(
          (sum: Resources, one) => add(sum, fromMesos(one?.resources)),
          NO_RESOURCES,
        );
        return {
          container,
          allocated: all.filter((one) => !isRevocable(one)),
          revocable: all.filter(isRevocable),
        };
      });
  }
}

function quantitiesOf(resources: Resources): Quantities {
  const merged = normalize(resources.map(({ name, amount }) => makeResource(name, amount)));
  return Object.fromEntries(
    merged.flatMap(({ name, amount }) => (amount.type === 'SCALAR' ? [[name, amount.milli / 1000]] : [])),
  );
}

/** Validates the estimate, since an estimator may be a user's module. Throws INVALID_ARGUMENT. */
function revocableOf(quantities: Quantities): Resources {
  const listed = Object.entries(quantities).map(([name, value]): mesos.Resource => ({
    name,
    type: 'SCALAR',
    scalar: { value },
    revocable: {},
  }));
  return fromMesos(listed, 'the estimate');
}
