import fs from 'node:fs';
import path from 'node:path';
import type { Logger } from '../../base/primitives/index.js';
import { Semaphore } from '../../base/tools/index.js';
import type { SpawnOrder } from '../tasks/supervisor/port.js';
import type { Container, Isolator } from '../tasks/isolation/types.js';
import { directoriesIn } from '../common/names.js';
import { readAttachment, readRecord, removeBundle } from './runtime/bundle.js';
import { removeCommand } from './runtime/commands.js';
import { dropStartFailures, takeStartFailure } from './runtime/start-failure.js';

const REMOVALS_AT_ONCE = 8;

/** Creates the OCI bundle (directory) of each container, and removes those that the task supervisor left behind. */
export class Bundles implements Isolator {
  private readonly root: string;
  private readonly logger: Logger;
  /**
   * The removals in progress, by bundle path. A launch that is prepared again reuses the path of its interrupted
   * attempt.
   */
  private readonly removals: Map<string, Promise<void>> = new Map();
  /** The removals of containers that have published ports. */
  private readonly portRemovals: Set<Promise<void>> = new Set();
  private readonly permits: Semaphore = new Semaphore(REMOVALS_AT_ONCE);
  private readonly inUse: WeakSet<Container> = new WeakSet();

  constructor(root: string, logger: Logger) {
    this.root = root;
    this.logger = logger;
  }

  pathOf({ id }: Container): string {
    return path.join(this.root, id);
  }

  has(container: Container): boolean {
    return this.inUse.has(container);
  }

  /**
   * Delays a launch until the port rules of exited containers are deleted, since they would take the new task's
   * traffic.
   */
  prepare(_: Container, order: SpawnOrder): SpawnOrder | Promise<SpawnOrder> {
    return this.portRemovals.size === 0 ? order : Promise.all(this.portRemovals).then(() => order);
  }

  /** Creates the container's bundle if it has none. Returns the spawn order with a command that removes it after the exit. */
  async open(container: Container, order: SpawnOrder): Promise<SpawnOrder> {
    if (this.has(container)) return order;
    const bundle = this.pathOf(container);
    await this.remove(bundle);
    if (fs.existsSync(bundle))
      throw new Error(`${bundle} is left from an earlier attempt; see the agent's log`);
    this.inUse.add(container);
    fs.mkdirSync(bundle, { recursive: true, mode: 0o700 });
    return { ...order, afterExit: [removeCommand(bundle), ...(order.afterExit ?? [])] };
  }

  /** Waits for the removal of each bundle that would move its writable layer into this directory. */
  async awaitKeptLayer(directory: string): Promise<void> {
    for (const [bundle, removal] of this.removals)
      if (path.dirname(readRecord(bundle)?.keptLayer ?? '') === directory) await removal;
  }

  takeStartFailure(container: Container): string | undefined {
    return this.has(container) ? takeStartFailure(this.pathOf(container)) : undefined;
  }

  recover(containers: readonly Container[]): void {
    dropStartFailures(this.root);
    const live = new Map(containers.map((container) => [this.pathOf(container), container]));
    for (const bundle of directoriesIn(this.root)) {
      const container = live.get(bundle);
      if (container === undefined) void this.remove(bundle);
      else this.inUse.add(container);
    }
  }

  vacate(container: Container): void {
    if (this.has(container)) void this.remove(this.pathOf(container));
  }

  destroy(container: Container): Promise<void> | undefined {
    return this.inUse.delete(container) ? this.removals.get(this.pathOf(container)) : undefined;
  }

  private remove(bundle: string): Promise<void> {
    const warn = (error: unknown): void =>
      this.logger.warn(
        { bundle, error: String(error) },
        'cannot remove a container; the next start of the agent tries again',
      );
    const removal: Promise<void> =
      this.removals.get(bundle) ??
      this.permits
        .run(() => removeBundle(bundle))
        .catch(warn)
        .finally(() => {
          this.removals.delete(bundle);
          this.portRemovals.delete(removal);
        });
    this.removals.set(bundle, removal);
    if (readAttachment(bundle)?.ports.length) this.portRemovals.add(removal);
    return removal;
  }
}
