import type { ImageHealthcheck } from '../checks/image-check.js';
import {
  TepuiError,
  must,
  type Clock,
  type Logger,
  type TimerHandle,
  type Timers,
} from '../../../base/primitives/index.js';
import type { mesos } from '../../../protocol/wire/index.js';
import { throughHelper } from '../supervisor/exec/command.js';
import { fitsHostTools, mountsOverLink, throughHostTools } from '../supervisor/exec/host-tools.js';
import type { ProcessCommand, HeldTask, Limitation, ProcessOutcome, SpawnOrder } from '../supervisor/port.js';
import { isRoot } from '../processes/identity.js';
import { taskKey, type TaskRef } from '../../common/types.js';
import type { ContainerRecords } from './records.js';
import type { Container, InnerCommand, Isolator, ContainerLoad } from './types.js';

export interface ContainersOptions {
  readonly isolators: readonly Isolator[];
  readonly records: Pick<ContainerRecords, 'describe' | 'orderOf' | 'restartable'>;
  /** Kills a container that has exceeded a limit. */
  readonly onLimitation: (name: TaskRef, limitation: Limitation) => void;
  readonly onMemoryKill?: (container: Container, message: string, atMs: number) => void;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
}

const CHECK_MS = 1000;

/** The agent's live containers, and the chain of isolators that each of them passes through. */
export class Containers {
  readonly counts = { destroyed: 0, destroyErrors: 0 };
  private readonly options: ContainersOptions;
  private readonly live: Map<string, Container> = new Map();
  private readonly checkOrders: WeakMap<Container, SpawnOrder | undefined> = new WeakMap();
  private readonly destructions: Set<Promise<void>> = new Set();
  private recovered = false;
  private timer: TimerHandle | null = null;

  constructor(options: ContainersOptions) {
    this.options = options;
  }

  get enforced(): string[] {
    return this.options.isolators.flatMap(({ enforces = [] }) => enforces);
  }

  all(): Container[] {
    return [...this.live.values()];
  }

  /** Returns the containers whose process has started. */
  running(): Container[] {
    return [...this.live.values()].filter(({ pid }) => pid !== null);
  }

  /** Finds a container by its process name, which `taskProcess` or `executorProcess` returns. */
  get(name: TaskRef): Container | undefined {
    return this.live.get(taskKey(name));
  }

  usage(container: Container): mesos.ResourceStatistics {
    const usage = { timestamp: this.options.clock.wallMs() / 1000 };
    this.each(container, (isolator) => Object.assign(usage, isolator.usage?.(container)));
    return usage;
  }

  load(container: Container): ContainerLoad {
    const load = {};
    this.each(container, (isolator) => Object.assign(load, isolator.load?.(container)));
    return load;
  }

  /** Returns the networks in which the container has its own address. Empty in the host's network. */
  networks(container: Container): mesos.NetworkInfo[] {
    return this.options.isolators.flatMap((isolator) => isolator.networks?.(container) ?? []);
  }

  imageHealthcheck(container: Container): ImageHealthcheck | undefined {
    return this.options.isolators.flatMap((isolator) => isolator.imageHealthcheck?.(container) ?? [])[0];
  }

  architectureWarning(container: Container): string | undefined {
    return this.options.isolators.flatMap((isolator) => isolator.architectureWarning?.(container) ?? [])[0];
  }

  imageObstacle(): string | undefined {
    return this.options.isolators.flatMap((isolator) => isolator.imageObstacle?.() ?? [])[0];
  }

  /** Returns the pid of the container's first process. With an image, `container.pid` is the OCI runtime's instead. */
  programPid(container: Container): number | undefined {
    const [inner] = this.options.isolators.flatMap((isolator) => isolator.programPid?.(container) ?? []);
    return inner ?? container.pid ?? undefined;
  }

  unkeptVolumes(container: Container): string[] {
    return this.options.isolators.flatMap((isolator) => isolator.unkeptVolumes?.(container) ?? []);
  }

  replacedVariables(container: Container): readonly string[] | undefined {
    return this.options.isolators.map((isolator) => isolator.replacedVariables?.(container)).find(Boolean);
  }

  writableLayers(container: Container): string[] {
    return this.options.isolators.flatMap((isolator) => isolator.writableLayers?.(container) ?? []);
  }

  teamDirectories(container: Container): readonly string[] | undefined {
    return this.options.isolators.map((isolator) => isolator.teamDirectories?.(container)).find(Boolean);
  }

  cgroup(container: Container): string | undefined {
    return this.options.isolators.flatMap((isolator) => isolator.cgroup?.(container) ?? [])[0];
  }

  imageDigest(container: Container): string | undefined {
    return this.options.isolators.flatMap((isolator) => isolator.imageDigest?.(container) ?? [])[0];
  }

  /**
   * Returns what to spawn, as the agent's user, for `command` to run inside the container: in its cgroups, namespaces and
   * sandbox, as its user, and with its environment plus `command.env`. The process is killed with the container.
   */
  inside(
    container: Container,
    command: Omit<ProcessCommand, 'env'> & Partial<ProcessCommand>,
    kind: 'check' | 'session' = 'session',
  ): InnerCommand {
    const base = kind === 'check' ? this.orderForChecks(container) : this.options.records.orderOf(container);
    if (base === undefined || container.pid === null)
      throw new TepuiError('UNKNOWN_TASK', `container ${container.id} is not running`);
    let order = marked(container, { ...base, ...command, env: { ...base.env, ...command.env } });
    for (const isolator of this.options.isolators) order = isolator.enter?.(container, order) ?? order;
    const usesTools = fitsHostTools(order) && (kind === 'check' || !mountsOverLink(order));
    return {
      ...(usesTools ? throughHostTools(order) : throughHelper(order)),
      follow: (pid) => this.followCommand(container, pid),
      signal: (pid, signal) =>
        this.options.isolators.some((one) => one.signalCommand?.(container, pid, signal)),
    };
  }

  runsAsRoot(container: Container): boolean {
    const { uid = 0, gid = 0, groups = [] } = this.options.records.orderOf(container) ?? {};
    return process.getuid?.() === 0 && isRoot({ uid, gid, groups });
  }

  /** Throws PERMISSION_DENIED if the container runs with uid 0 or group 0. Used for callers who may not exec as root. */
  checkNotRoot(container: Container): void {
    if (this.runsAsRoot(container))
      throw new TepuiError(
        'PERMISSION_DENIED',
        "the task's user has uid 0 or group 0 on its host, and no policy allows you task.exec as root",
      );
  }

  /** Applies a container's current resources. Call it after they have grown, before a new task may use them. */
  update(name: TaskRef): void {
    const container = this.get(name);
    if (container === undefined || container.pid === null) return;
    this.each(container, (isolator) => isolator.update?.(container));
  }

  /** Calls `fetch` with the `view` that the order's process will have, if any. */
  fetchInView(order: SpawnOrder, fetch: (view?: string) => Promise<void>): Promise<void> {
    const container = this.options.records.describe(order);
    const views = this.options.isolators.find((isolator) => isolator.fetchInView !== undefined);
    return container && views ? views.fetchInView!(container, order, fetch) : fetch();
  }

  async prepare(given: SpawnOrder, signal: AbortSignal): Promise<SpawnOrder> {
    // A container that already exists belongs to an earlier order, which was lost with the connection to the supervisor.
    if (this.live.has(taskKey(given))) await this.destroy(given);
    const container = this.track(given);
    if (container === undefined) return given;
    let order = marked(container, given);
    for (const isolator of this.options.isolators) {
      signal.throwIfAborted();
      order = (await isolator.prepare?.(container, order, signal)) ?? order;
    }
    return order;
  }

  /** Returns the spawn order for the next process of a restartable container. */
  async restart(given: SpawnOrder, signal: AbortSignal): Promise<SpawnOrder> {
    const container = must(this.get(given), 'a restartable container lasts as long as its task');
    let order = given;
    for (const isolator of this.options.isolators.toReversed())
      order = (await isolator.restart?.(container, order, signal)) ?? order;
    return order;
  }

  isProgressing(name: TaskRef): boolean {
    const container = this.get(name);
    return container !== undefined && this.options.isolators.some((one) => one.isProgressing?.(container));
  }

  isSettingUp(name: TaskRef): boolean {
    const container = this.get(name);
    return container !== undefined && this.options.isolators.some((one) => one.isSettingUp?.(container));
  }

  takeStartFailure(name: TaskRef): string | undefined {
    const container = this.get(name);
    return container && this.options.isolators.flatMap((one) => one.takeStartFailure?.(container) ?? [])[0];
  }

  async reclaim(): Promise<boolean> {
    for (const isolator of this.options.isolators) if ((await isolator.reclaim?.()) === true) return true;
    return false;
  }

  /** Reconciles the containers with a supervisor that has connected. `held` lists its processes, and those being prepared. */
  align(held: readonly HeldTask[]): void {
    for (const task of held) if (task.state.kind === 'ended') this.noteOutcome(task, task.state.outcome);
    const alive = held.filter(({ state }) => state.kind !== 'ended');
    for (const task of alive) {
      const container = this.get(task) ?? this.track(task);
      if (container !== undefined && task.state.kind === 'running') container.pid = task.state.pid;
    }
    const keys = new Set(alive.map(taskKey));
    for (const [key, { name }] of this.live) if (!keys.has(key)) this.exited(name);
    if (!this.recovered) this.recover();
    this.schedule();
  }

  started(name: TaskRef, pid: number): void {
    const container = this.get(name);
    if (container === undefined) return;
    container.pid = pid;
    this.update(name);
    this.schedule();
  }

  noteOutcome(name: TaskRef, outcome: ProcessOutcome): void {
    if (outcome.kind !== 'exited' || outcome.limitation?.reason !== 'CONTAINER_LIMITATION_MEMORY') return;
    const container = this.get(name) ?? this.options.records.describe(name);
    if (container) this.options.onMemoryKill?.(container, outcome.limitation.message, outcome.exit.atMs);
  }

  /** Handles the end of a container's process, or its failure to start. The container is removed unless it is restartable. */
  exited(name: TaskRef): void {
    const container = this.get(name);
    if (container?.restartable === true) container.pid = null;
    else void this.destroy(name);
  }

  /** Removes a container by undoing its isolators. Never rejects. */
  async destroy(name: TaskRef): Promise<void> {
    const container = this.get(name);
    if (container === undefined) return;
    this.live.delete(taskKey(name));
    container.pid = null;
    this.counts.destroyed++;
    this.each(container, (isolator) => isolator.vacate?.(container));
    const destruction = this.undoIsolation(container);
    this.destructions.add(destruction);
    await destruction;
    this.destructions.delete(destruction);
  }

  /** Destroys a container, but resolves once its processes are gone: at once with cgroups, and else after the whole removal. */
  vacate(name: TaskRef): Promise<void> {
    const container = this.get(name);
    const hadCgroup = container !== undefined && this.cgroup(container) !== undefined;
    const destroyed = this.destroy(name);
    return hadCgroup ? Promise.resolve() : destroyed;
  }

  get isDestroying(): boolean {
    return this.destructions.size > 0;
  }

  /** Resolves when no container is being destroyed. */
  async destroyed(): Promise<void> {
    while (this.isDestroying) await Promise.all(this.destructions);
  }

  close(): void {
    this.timer?.cancel();
    this.live.clear();
    for (const isolator of this.options.isolators) isolator.close?.();
  }

  private async undoIsolation(container: Container): Promise<void> {
    for (const isolator of this.options.isolators.toReversed()) {
      try {
        await isolator.destroy?.(container);
      } catch (error) {
        this.counts.destroyErrors++;
        this.failed(container, error);
      }
    }
  }

  /** Returns the spawn order that checks build on. It is cached, since building it runs programs to look up the user. */
  private orderForChecks(container: Container): SpawnOrder | undefined {
    const order = this.checkOrders.get(container) ?? this.options.records.orderOf(container);
    this.checkOrders.set(container, order);
    return order;
  }

  private followCommand(container: Container, pid: number): () => void {
    const reviewLater = (): TimerHandle =>
      this.options.timers.after(CHECK_MS, () => {
        this.each(container, (isolator) => isolator.reviewCommand?.(container, pid));
        timer = reviewLater();
      });
    let timer = reviewLater();
    return () => {
      timer.cancel();
      this.each(container, (isolator) => isolator.finishCommand?.(container, pid));
    };
  }

  private recover(): void {
    const { records, isolators } = this.options;
    for (const name of records.restartable()) if (this.get(name) === undefined) this.track(name);
    for (const isolator of isolators) isolator.recover?.([...this.live.values()]);
    // Raise the priority of running load balancers, since an earlier release may have started them without it.
    for (const { name, isBalancer } of this.live.values()) if (isBalancer) this.update(name);
    this.recovered = true;
  }

  private track(name: TaskRef): Container | undefined {
    const container = this.options.records.describe(name);
    if (container !== undefined) this.live.set(taskKey(name), container);
    return container;
  }

  private schedule(): void {
    if (this.live.size === 0) return;
    this.timer ??= this.options.timers.after(CHECK_MS, () => {
      this.timer = null;
      for (const container of this.running()) this.check(container);
      this.schedule();
    });
  }

  private check(container: Container): void {
    if (container.executor !== undefined) this.update(container.name);
    this.each(container, (isolator) => {
      const limitation = isolator.check?.(container);
      if (limitation !== undefined) this.options.onLimitation(container.name, limitation);
    });
  }

  private each(container: Container, action: (isolator: Isolator) => void): void {
    for (const isolator of this.options.isolators) {
      try {
        action(isolator);
      } catch (error) {
        this.failed(container, error);
      }
    }
  }

  private failed({ id, frameworkId, executorId }: Container, error: unknown): void {
    const fields = { container: id, frameworkId, executorId, error: String(error) };
    this.options.logger.warn(fields, 'an isolator failed');
  }
}

/** Returns the rlimit value that marks a container's processes. It is far above any real limit, and exact in a double. */
export function markOf({ id }: Container): number {
  return 2 ** 52 + Number.parseInt(id.slice(0, 13), 16);
}

function marked(container: Container, order: SpawnOrder): SpawnOrder {
  return { ...order, mark: markOf(container) };
}
