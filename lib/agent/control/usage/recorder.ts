import { cpus } from 'node:os';
import { MEGABYTE, type Clock } from '../../../base/primitives/index.js';
import {
  SampleSender,
  formatSamples,
  volumeLabel,
  type SampleValues,
  type StoreSet,
} from '../../../workloads/history/index.js';
import type { HostMemory, Measurements } from '../../../cluster/metrics/index.js';
import { limitOf, requestOf } from '../../tasks/isolation/demand.js';
import type { Container } from '../../tasks/isolation/types.js';
import type { AgentOptions } from '../../options.js';
import type { AttachedVolume } from '../../common/types.js';
import { sidecarName, workloadOf, type MeasuredTask, type LimitedWorkload } from './task-use.js';
import { VolumeSizes } from './volume-sizes.js';

interface Round {
  readonly timeMs: number;
  readonly memory: HostMemory;
  readonly disks: Measurements['spaces'];
  readonly volumes: Measurements['spaces'];
  readonly tasks: readonly MeasuredTask[];
  readonly containers: readonly Container[];
  /** Whether the agent enforces memory limits. If it does not, the history gets no `memory_limit_bytes`. */
  readonly limitsMemory: boolean;
}

export interface RecordedParts {
  readonly history: StoreSet;
  readonly writableVolumes: (container: Container) => readonly (AttachedVolume & { directory: string })[];
  readonly podExecutorOf: (container: Container) => Container | undefined;
}

/** The measured tasks and the OOM kills of one service or job on this host, since the last round of measurements. */
interface Activity {
  readonly workload: LimitedWorkload;
  readonly tasks: MeasuredTask[];
  kills: number;
  /** The last task that was killed at its memory limit. */
  killed?: MeasuredTask;
}

const MOST_WORKLOADS = 1000;

/** Writes an agent's measurements to the history. */
export class UsageRecorder {
  readonly sender: SampleSender;
  private readonly parts: RecordedParts;
  private readonly clock: Clock;
  private readonly host: string;
  private readonly sizes: VolumeSizes;
  private readonly activities: Map<string, Activity> = new Map();
  private cpuMs = { busy: NaN, at: NaN };

  constructor(options: AgentOptions, parts: RecordedParts) {
    this.parts = parts;
    this.clock = options.clock;
    this.host = options.attributes.find(({ name }) => name === 'name')?.text?.value ?? options.hostname;
    this.sender = new SampleSender(() => parts.history.stores('metrics'), options);
    this.sizes = new VolumeSizes(options.clock);
  }

  killed(container: Container, isAtLimit: boolean): void {
    const workload = workloadOf(container);
    if (workload === undefined) return;
    const activity = this.activityOf(workload);
    const use = {
      cpus: NaN,
      throttledShare: NaN,
      isThrashing: false,
      memoryBytes: limitOf(container, 'mem') * MEGABYTE,
    };
    activity.kills++;
    if (isAtLimit) activity.killed = { container, workload, use };
  }

  record(round: Round): void {
    const { host } = this;
    for (const task of round.tasks) this.activityOf(task.workload).tasks.push(task);
    const activities = [...this.activities.values()];
    const format = (one: Activity): string =>
      formatSamples('workload', { host, ...one.workload }, workloadValues(one, round), round.timeMs);
    const texts = [
      formatSamples('host', { host }, this.hostValues(round), round.timeMs),
      ...activities.map(format),
      ...this.volumeSamples(round),
    ];
    this.activities.clear();
    const killed = activities.filter(({ kills }) => kills > 0);
    void this.sender.send({
      timeMs: round.timeMs,
      text: texts.join(''),
      essential: killed.map(format).join(''),
    });
  }

  close(): void {
    this.sizes.close();
  }

  private activityOf(workload: LimitedWorkload): Activity {
    const key = JSON.stringify(workload);
    const activity = this.activities.get(key) ?? { workload, tasks: [], kills: 0 };
    if (this.activities.size < MOST_WORKLOADS) this.activities.set(key, activity);
    return activity;
  }

  private hostValues({ memory, disks: [disk], containers }: Round): SampleValues<'host'> {
    const [before, times] = [this.cpuMs, cpus().map((cpu) => cpu.times)];
    const busy = sum(times.map(({ user, nice, sys, irq }) => user + nice + sys + irq));
    this.cpuMs = { busy, at: this.clock.monotonicMs() };
    // A pod's executor holds the resources of its tasks too.
    const owners = containers.filter((one) => (this.parts.podExecutorOf(one) ?? one) === one);
    const reserved = (name: string): number => owners.reduce((total, one) => total + requestOf(one, name), 0);
    return {
      cpus: Math.min(times.length, (busy - before.busy) / (this.cpuMs.at - before.at)),
      cpus_reserved: reserved('cpus'),
      cpus_total: times.length,
      memory_bytes: memory.totalBytes - memory.availableBytes,
      memory_reserved_bytes: reserved('mem') * MEGABYTE,
      memory_total_bytes: memory.totalBytes,
      ...(disk && { disk_bytes: disk.usedBytes, disk_total_bytes: disk.capacityBytes }),
    };
  }

  private volumeSamples({ tasks, volumes, timeMs }: Round): string[] {
    const limited = new Map(volumes.map((one) => [one.place.volume_id, one]));
    const inUse = new Map(
      tasks.flatMap(({ container, workload: { role } }) =>
        [container, this.parts.podExecutorOf(container) ?? []]
          .flat()
          .flatMap((one) => this.parts.writableVolumes(one))
          .map((use) => [use.volume.id, { role, ...use }] as const),
      ),
    );
    const sizes = this.sizes.read(
      [...inUse].flatMap(([id, { directory }]) => (limited.has(id) ? [] : directory)),
    );
    return Array.from(inUse, ([id, { role, directory, limitMb = NaN }]) => {
      const values = {
        disk_bytes: limited.get(id)?.usedBytes ?? sizes.get(directory) ?? NaN,
        disk_total_bytes: limitMb * MEGABYTE,
      };
      return formatSamples('volume', { host: this.host, role, volume: volumeLabel(id) }, values, timeMs);
    });
  }
}

function workloadValues(
  { workload, tasks: running, kills, killed }: Activity,
  { limitsMemory }: Round,
): SampleValues<'workload'> {
  const tasks = killed === undefined ? running : withPeak(running, killed);
  const main = tasks.filter(({ container }) => sidecarName(container, workload) === '');
  const usedCpus = ({ use }: MeasuredTask): number => use.cpus;
  const usedBytes = ({ use }: MeasuredTask): number => use.memoryBytes;
  const reservedCpus = ({ container }: MeasuredTask): number => requestOf(container, 'cpus');
  const reservedBytes = ({ container }: MeasuredTask): number => requestOf(container, 'mem') * MEGABYTE;
  const limitBytes = ({ container }: MeasuredTask): number => limitOf(container, 'mem') * MEGABYTE;
  return {
    tasks: running.length,
    oom_kills: kills,
    cpus: sum(tasks.map(usedCpus)),
    cpus_reserved: sum(tasks.map(reservedCpus)),
    memory_bytes: sum(tasks.map(usedBytes)),
    memory_reserved_bytes: sum(tasks.map(reservedBytes)),
    memory_limit_bytes: limitsMemory ? sum(tasks.map(limitBytes)) : NaN,
    task_cpus: largest(main.map(usedCpus)),
    task_cpus_reserved: largest(main.map(reservedCpus)),
    task_memory_bytes: largest(main.map(usedBytes)),
    task_memory_reserved_bytes: largest(main.map(reservedBytes)),
    throttled_share: largest(tasks.map(({ use }) => use.throttledShare)),
  };
}

/** Adds a task that was killed at its memory limit, with that limit as its use. It replaces its successor in the list, if any. */
function withPeak(running: readonly MeasuredTask[], killed: MeasuredTask): MeasuredTask[] {
  const successor = running.findLast(
    ({ container, isNew }) => isNew && container.task!.name === killed.container.task!.name,
  );
  const use = { ...(successor ?? killed).use, memoryBytes: killed.use.memoryBytes };
  return [...running.filter((one) => one !== successor), { ...killed, use }];
}

/** Sums the values that are not NaN. Returns NaN if there are none. */
function sum(values: readonly number[]): number {
  const known = values.filter((one) => !Number.isNaN(one));
  return known.length === 0 ? NaN : known.reduce((a, b) => a + b);
}

function largest(values: readonly number[]): number {
  return Math.max(...values.filter((one) => !Number.isNaN(one)));
}
