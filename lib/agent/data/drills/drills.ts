import fs from 'node:fs';
import path from 'node:path';
import type { Clock, Logger, TimerHandle, Timers } from '../../../base/primitives/index.js';
import { hasImage, type api } from '../../../protocol/wire/index.js';
import type { SpaceSettings } from '../backups/staging/space.js';
import { makeRoot, removeTree } from '../../common/confined/index.js';
import { USER_RECORDS } from '../../common/platform/owner-users.js';
import type { Limitation, SpawnOrder } from '../../tasks/supervisor/port.js';
import { requestOf } from '../../tasks/isolation/demand.js';
import type { Container, Isolator } from '../../tasks/isolation/types.js';
import type { AgentDirectory } from '../../common/names.js';
import { unlessAborted } from '../../common/abort.js';
import { canIsolateDrill, isolatedDrillOrder, withScratchVolumes } from './order.js';
import { fillScratch, noteSandbox, readLastOutput, removeScratch } from './scratch.js';
import { shortageFinder, type ShortageFinder } from './shortage.js';

const LIMITS = { idleMs: 120_000, watchMs: 200 } as const;
const GAVE_WAY: Limitation = { reason: 'CONTAINER_PREEMPTED', message: 'its agent stopped the drill' };

export interface DrillParts {
  readonly directory: AgentDirectory;
  /** The directories besides the data directory that hold volumes. */
  readonly disks: readonly string[];
  readonly settings: SpaceSettings;
  readonly secretsOf: (container: Container) => string | undefined;
  readonly kill: (container: Container, limitation: Limitation) => void;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
}

interface Drill {
  readonly call: Promise<api.DrillCall>;
  readonly onCall: (call: api.DrillCall) => void;
  readonly stopped: AbortController;
  readonly report: { -readonly [Key in keyof api.DrillReport]: api.DrillReport[Key] };
  idleTimer?: TimerHandle;
}

/** Runs restore drills, which test a backup: it is restored before the drill's task starts, and deleted afterwards. */
export class AgentDrills implements Isolator {
  private readonly parts: DrillParts;
  private readonly directory: string;
  /** The drills, by task id. */
  private readonly drills: Map<string, Drill> = new Map();
  private recovered: Promise<unknown> = Promise.resolve();

  constructor(parts: DrillParts) {
    this.parts = parts;
    this.directory = path.join(parts.directory.meta, 'drills');
  }

  serve(call: api.DrillCall): api.DrillReport {
    const drill = this.renew(call.task_id);
    drill.onCall(call);
    return drill.report;
  }

  recover(containers: readonly Container[]): void {
    const { logger } = this.parts;
    const ids = fs.existsSync(this.directory) ? fs.readdirSync(this.directory) : [];
    const left = ids.filter((id) => !containers.some((one) => one.id === id));
    this.recovered = Promise.all(left.map((id) => removeScratch(path.join(this.directory, id)))).catch(
      (error: unknown) => logger.warn({ error: String(error) }, 'cannot clean up after a drill'),
    );
  }

  prepare(container: Container, order: SpawnOrder, signal: AbortSignal): SpawnOrder | Promise<SpawnOrder> {
    return container.launch.drill === true ? this.restore(container, order, signal) : order;
  }

  isProgressing({ launch, executorId }: Container): boolean {
    return launch.drill === true && this.drills.get(executorId)?.report.active === true;
  }

  /** Returns a reason to kill a drill's task if an earlier agent process began it, or no leader asks about it. */
  check(container: Container): Limitation | undefined {
    return container.launch.drill === true && !this.isProgressing(container) ? GAVE_WAY : undefined;
  }

  destroy(container: Container): void | Promise<void> {
    return container.launch.drill === true ? this.remove(container) : undefined;
  }

  close(): void {
    for (const taskId of this.drills.keys()) this.forget(taskId);
  }

  private async restore(container: Container, order: SpawnOrder, killed: AbortSignal): Promise<SpawnOrder> {
    const { directory, disks, clock, secretsOf } = this.parts;
    const drill = this.renew(container.executorId);
    const { report } = drill;
    const signal = AbortSignal.any([killed, drill.stopped.signal]);
    const scratch = path.join(this.directory, container.id);
    report.active = true;
    await unlessAborted(Promise.all([drill.call, this.recovered]), signal);
    signal.throwIfAborted();
    const call = await drill.call;
    makeRoot(scratch);
    await this.admit(container, drill, call);
    const startedMs = clock.monotonicMs();
    const directories = await fillScratch(scratch, call.sources, order, signal).catch((error: Error) => {
      if (!signal.aborted) report.failure = error.message;
      throw error;
    });
    report.restore_ms = Math.max(1, Math.round(clock.monotonicMs() - startedMs));
    noteSandbox(scratch, container.sandbox);
    if (call.timeout_ms === 0) return order;
    const inImage = hasImage(container.task?.container);
    const mounted = withScratchVolumes(order, call, directories, inImage);
    if (inImage) return mounted;
    return isolatedDrillOrder(mounted, {
      hidden: [...disks, path.join(directory.root, 'volumes'), directory.root],
      // The user records stay visible, so that a team's user can look up its name. It cannot write to them.
      kept: [
        container.sandbox,
        secretsOf(container) ?? [],
        order.uid && fs.existsSync(USER_RECORDS) ? USER_RECORDS : [],
      ].flat(),
    });
  }

  /**
   * Throws unless the host can run the drill. From then on, the drill is killed if the host runs short of disk or
   * memory.
   */
  private async admit(container: Container, drill: Drill, call: api.DrillCall): Promise<void> {
    const findShortage = shortageFinder(this.directory, this.parts.settings);
    drill.report.obstacle =
      call.timeout_ms > 0 && !canIsolateDrill()
        ? 'it cannot isolate `backup.verify`. Run the agent as root on Linux, with util-linux'
        : ((await findShortage(call.bytes, requestOf(container, 'mem') * 2 ** 20)) ?? '');
    if (drill.report.obstacle !== '') throw new Error(drill.report.obstacle);
    void this.watch(container, drill, findShortage);
  }

  private async watch(container: Container, drill: Drill, findShortage: ShortageFinder): Promise<void> {
    const { timers, kill } = this.parts;
    while (!drill.stopped.signal.aborted) {
      drill.report.obstacle = (await findShortage().catch(String)) ?? '';
      if (drill.report.obstacle !== '') return kill(container, GAVE_WAY);
      await new Promise<void>((resolve) => timers.after(LIMITS.watchMs, resolve));
    }
  }

  private async remove({ id, executorId, sandbox }: Container): Promise<void> {
    const { report, stopped } = this.renew(executorId);
    stopped.abort();
    try {
      report.output = readLastOutput(sandbox);
      await removeTree(sandbox);
    } finally {
      await removeScratch(path.join(this.directory, id)).finally(() => (report.active = false));
    }
  }

  private renew(taskId: string): Drill {
    const drill = this.drills.get(taskId) ?? newDrill();
    this.drills.set(taskId, drill);
    drill.idleTimer?.cancel();
    drill.idleTimer = this.parts.timers.after(LIMITS.idleMs, () => this.forget(taskId));
    return drill;
  }

  private forget(taskId: string): void {
    const { idleTimer, stopped } = this.drills.get(taskId)!;
    this.drills.delete(taskId);
    idleTimer?.cancel();
    stopped.abort();
  }
}

function newDrill(): Drill {
  let onCall!: Drill['onCall'];
  const call = new Promise<api.DrillCall>((resolve) => (onCall = resolve));
  const report = { active: false, restore_ms: 0, failure: '', obstacle: '', output: '' };
  return { call, onCall, report, stopped: new AbortController() };
}
