import { setTimeout as pause } from 'node:timers/promises';
import { TepuiError, type Logger } from '../../../../base/primitives/index.js';
import type { LocalTask } from '../../names/view.js';
import type { AgentCatalogue } from '../catalogue.js';
import { ResolverConnection } from './connection.js';
import { resolverLaunch } from './launch.js';
import { ResolverProcess, type ResolverHost } from './process.js';
import type { ResolverListener } from './protocol.js';

export interface ResolverOptions extends ResolverHost {
  readonly catalogue: AgentCatalogue;
  readonly release: string;
  readonly logger: Logger;
}

interface Order {
  readonly listener: ResolverListener;
  readonly tasks: () => readonly LocalTask[];
  readonly unwatch: () => void;
}

const POLL_MS = 20;
const RETRY_MS = 2000;
/** How often an update goes out although nothing has changed, to find a resolver that hangs. */
const CHECK_MS = 10_000;
const WAIT_LIMIT_SECONDS = 30;
const STARTS_PER_UPDATE = 2;

/**
 * Keeps one DNS listener's resolver process running, on this release, and up to date with the catalogue. The process
 * outlives the agent.
 */
export class Resolver {
  private readonly options: ResolverOptions;
  private readonly process: ResolverProcess;
  private order: Order | null = null;
  private connection: ResolverConnection | undefined;
  private work: Promise<void> = Promise.resolve();
  private queued: Promise<void> | undefined;
  private timer: NodeJS.Timeout | undefined;

  constructor(kind: ResolverListener['kind'], options: ResolverOptions) {
    this.options = options;
    this.process = new ResolverProcess(kind, options);
  }

  /** Starts or adopts the resolver process, and resolves once it answers queries. Rejects with PORT_IN_USE or CONFIG. */
  async serve(listener: ResolverListener, tasks: Order['tasks'] = () => []): Promise<void> {
    this.leave();
    const { catalogue } = this.options;
    let unwatch = (): void => {};
    const order = (this.order = { listener, tasks, unwatch: () => unwatch() });
    await catalogue.load();
    if (this.order !== order) return;
    if (listener.kind !== 'bridge') unwatch = catalogue.watch(() => this.changed());
    await this.update().catch((error: unknown) => {
      this.leave();
      throw error;
    });
  }

  /** Resolves once the resolver knows the catalogue and the tasks as they were at the call. */
  update(): Promise<void> {
    if (this.queued !== undefined) return this.queued;
    this.queued = this.work.then(() => {
      this.queued = undefined;
      return this.order === null ? undefined : this.updateNow(this.order);
    });
    this.work = this.queued.catch(() => {});
    return this.queued;
  }

  changed(): void {
    this.update().catch((error: Error) =>
      this.options.logger.error({ error: error.message }, 'cannot start the DNS resolver'),
    );
  }

  /** Disconnects from the resolver process, which keeps answering from its last update. */
  leave(): void {
    this.order?.unwatch();
    this.order = null;
    clearTimeout(this.timer);
    this.connection?.close();
  }

  /** Kills the resolver process, even one that an earlier agent process started. */
  stop(): Promise<void> {
    this.leave();
    return this.process.kill();
  }

  private async updateNow(order: Order): Promise<void> {
    // Count timer ticks instead of time, so that a stall of the agent is not blamed on the resolver.
    let seconds = 0;
    const watchdog = setInterval(() => {
      if (++seconds % WAIT_LIMIT_SECONDS !== 0) return;
      this.options.logger.warn({ seconds }, 'the DNS resolver does not answer, so the agent restarts it');
      void this.process.kill();
    }, 1000);
    try {
      await this.deliver(order);
      if (this.order === order) this.updateAfter(CHECK_MS);
    } catch (error) {
      // Kill a connected resolver, since it failed to listen. Spare an unreachable one, which may be serving.
      if (this.connection?.isOpen === true) await this.process.kill();
      if (this.order === order) this.updateAfter(RETRY_MS);
      throw error;
    } finally {
      clearInterval(watchdog);
    }
  }

  private async deliver(order: Order): Promise<void> {
    const { directory, catalogue, release, logger } = this.options;
    if ((await this.connection?.update(order.tasks())) === true) return;
    const config = JSON.stringify({ ...order.listener, release });
    const launch = resolverLaunch(directory.root, config);
    for (let starts = 0; this.order === order; await pause(POLL_MS)) {
      if (!this.process.isRunning) {
        if (starts++ === STARTS_PER_UPDATE)
          throw new TepuiError(
            'CONFIG',
            `the DNS resolver exits at its start; see ${this.process.outputFile}`,
          );
        this.process.start(launch);
      }
      this.connection?.close();
      const connection = (this.connection = new ResolverConnection(
        this.process.socketFile,
        catalogue,
        logger,
      ));
      const hello = await connection.hello;
      if (hello === null) continue;
      if (hello.listen !== order.listener.listen) await this.process.kill();
      else if (hello.config !== config) await connection.replace(launch);
      else if (await connection.update(order.tasks()))
        return void connection.closed.then(() => this.exited(order));
    }
  }

  private exited(order: Order): void {
    if (this.order !== order) return;
    this.options.logger.warn(
      { output: this.process.outputFile },
      'the DNS resolver exited; starting another',
    );
    this.updateAfter(POLL_MS);
  }

  private updateAfter(delayMs: number): void {
    clearTimeout(this.timer);
    this.timer = setTimeout(() => this.changed(), delayMs).unref();
  }
}
