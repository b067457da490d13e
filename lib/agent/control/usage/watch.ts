import { setImmediate as nextTurn } from 'node:timers/promises';
import type { TimerHandle } from '../../../base/primitives/index.js';
import {
  SAMPLE_MS,
  ShortageLog,
  everySample,
  assessMemory,
  measureDisks,
  recordOomKill,
  recordMeasurements,
  type HostMemory,
  type Measurements,
} from '../../../cluster/metrics/index.js';
import { disksOf } from '../../wiring/directories.js';
import { memoryReaders } from '../../tasks/eviction/memory.js';
import type { Containers } from '../../tasks/isolation/containers.js';
import type { Container, ContainerLoad } from '../../tasks/isolation/types.js';
import type { AgentDirectory } from '../../common/names.js';
import type { AgentOptions } from '../../options.js';
import { OVER_MEMORY_LIMIT } from '../../common/platform/cgroup-files.js';
import type { RecordedParts, UsageRecorder } from './recorder.js';
import {
  describeReachedLimit,
  findReachedLimits,
  useBetween,
  workloadOf,
  type MeasuredTask,
} from './task-use.js';

interface WatchedParts extends RecordedParts {
  readonly directory: AgentDirectory;
  readonly containers: () => Containers;
}

const CONTAINERS_PER_TURN = 20;

/** Measures the host and its services and jobs, and reports what is about to run out. */
export class UsageWatch {
  /** Writes the measurements to the history. Set only while the cluster keeps one. */
  private recorder: UsageRecorder | undefined;
  private readonly options: AgentOptions;
  private readonly parts: WatchedParts;
  private readonly directories: readonly string[];
  private readonly log: ShortageLog;
  private memoryReaders: (() => HostMemory)[] | undefined;
  /** The previous round's readings, by container id and pid. Null for a process that was not read. */
  private loads: Map<string, ContainerLoad | null> = new Map();
  private lastRoundMs = NaN;
  private timer: TimerHandle | undefined;

  constructor(options: AgentOptions, parts: WatchedParts) {
    const { directory } = parts;
    this.options = options;
    this.parts = parts;
    this.directories = [directory.root, directory.tasks, `${directory.root}/volumes`, ...disksOf(options)];
    this.log = new ShortageLog(directory.meta);
  }

  /** Starts measuring. Call it before the task supervisor reports its tasks, so that the first host report has the shortages. */
  start(): void {
    if (this.options.monitor === undefined) return;
    this.log.load();
    this.options.monitor.setShortages(this.log.report());
    this.timer = everySample(this.options, (timeMs) => this.measure(timeMs));
    this.parts.history.listen(
      () =>
        void this.followHistory().catch((error) =>
          this.options.logger.warn({ error: String(error) }, 'cannot record metrics'),
        ),
    );
  }

  close(): void {
    this.timer?.cancel();
    this.timer = undefined;
  }

  killedForMemory(container: Container, message: string, atMs: number): void {
    const [workload, isAtLimit] = [workloadOf(container), message.startsWith(OVER_MEMORY_LIMIT)];
    this.recorder?.killed(container, isAtLimit);
    const limit = isAtLimit ? workload && describeReachedLimit(container, workload, 'oom') : null;
    if (limit !== undefined) this.update((state) => recordOomKill(state, limit, Math.round(atMs)));
  }

  private async followHistory(): Promise<void> {
    if (this.parts.history.stores('metrics').length === 0) {
      this.recorder?.close();
      this.recorder = undefined;
      return;
    }
    const loaded = await import('./recorder.js');
    this.recorder ??= new loaded.UsageRecorder(this.options, this.parts);
    await this.recorder.sender.send();
  }

  private async measure(timeMs: number): Promise<void> {
    const tasks = await this.measureTasks();
    const disks = await measureDisks(this.directories);
    const memory = this.measureMemory();
    const volumes = this.options.monitor!.volumes.latest.map((one) => ({
      place: { directory: '', volume_id: one.id, volume_instance: one.instance },
      usedBytes: one.used_bytes,
      capacityBytes: one.limit_bytes,
    }));
    const limits = tasks
      .filter(({ container }) => this.isLimited(container))
      .flatMap(({ container, workload, use }) => findReachedLimits(container, workload, use));
    this.update((state) =>
      recordMeasurements(state, { memory, limits, spaces: [...disks, ...volumes] }, timeMs, SAMPLE_MS),
    );
    this.recorder?.record({
      timeMs,
      memory,
      disks,
      volumes,
      tasks,
      containers: this.parts.containers().all(),
      limitsMemory: this.parts.containers().enforced.includes('mem'),
    });
  }

  private async measureTasks(): Promise<MeasuredTask[]> {
    const [earlier, nowMs] = [this.loads, this.options.clock.monotonicMs()];
    const seconds = (nowMs - this.lastRoundMs) / 1000;
    this.lastRoundMs = nowMs;
    this.loads = new Map();
    const tasks: MeasuredTask[] = [];
    for (const container of this.parts.containers().running()) {
      const workload = workloadOf(container);
      if (workload === undefined || container.pid === null) continue;
      // Without a cgroup, a reading scans all of the host's processes, so take it only if the history needs it.
      const load =
        this.recorder || this.isLimited(container) ? this.parts.containers().load(container) : null;
      const key = `${container.id} ${container.pid}`;
      this.loads.set(key, load);
      if (load === null) continue;
      const before = earlier.get(key);
      tasks.push({
        container,
        workload,
        isNew: before === undefined,
        use: useBetween(before ?? {}, load, before === null ? NaN : seconds),
      });
      if (tasks.length % CONTAINERS_PER_TURN === 0) await nextTurn();
    }
    return tasks;
  }

  private measureMemory(): Measurements['memory'] {
    this.memoryReaders ??= process.platform === 'linux' ? memoryReaders() : [];
    const [tightest] = this.memoryReaders
      .map((read) => read())
      .sort((a, b) => a.availableBytes - b.availableBytes);
    return assessMemory(tightest, this.options.eviction?.minFreeMemMb);
  }

  private isLimited(container: Container): boolean {
    return this.parts.containers().cgroup(container) !== undefined;
  }

  private update(change: Parameters<ShortageLog['update']>[0]): void {
    if (this.timer === undefined) return;
    void this.log.update(change);
    this.options.monitor?.setShortages(this.log.report());
  }
}
