import { parsePosition } from '../../../../lib/agent/data/copies/store/snapshots.js';
import { DEFAULT_MAX_LOSS } from '../../../../lib/workloads/spec/index.js';
import { readTaskLaunch, type VolumeUse } from '../../../../lib/protocol/wire/index.js';
import type { HostState } from '../host-state.js';
import type { Observer } from '../events.js';
import type { Process, Task } from '../task.js';
import { Checker, seconds } from './checker.js';
import { identify, type Identity } from './volumes.js';

/** A volume after one write. */
interface State extends Identity {
  readonly content: string;
  readonly atMs: number;
  readonly task: Task;
}

/** One host writes a volume. Only a failover within `maxLoss`, or a person's choice, loses writes. */
export class CopiedData extends Checker implements Observer {
  protected readonly rule = 'copies';
  /** By content, oldest first. */
  private readonly states: Map<string, State> = new Map();
  /** These two are by title. */
  private readonly latest: Map<string, State> = new Map();
  /** A person has accepted the loss of what was written after this time. */
  private readonly acceptedMs: Map<string, number> = new Map();

  written(task: Task, use: VolumeUse, content: string): void {
    const state = { ...identify(task, use), content, atMs: this.cluster.nowMs, task };
    const rival = this.latest.get(state.title)?.task ?? task;
    if (rival !== task)
      this.expect(
        rival.agent === task.agent || rival.process === null,
        () => `${rival.id} and ${task.id} write ${state.title} on two hosts`,
      );
    this.states.set(content, state);
    this.latest.set(state.title, state);
  }

  /** The shared volumes of a scenario are all mounted together. */
  lossAccepted(volume: string | null, isAdvised: boolean): void {
    const { agents, masters } = this.cluster;
    const meant = [...this.latest.values()].filter(
      ({ name, ordinal }) =>
        volume === null ||
        (ordinal === null ? !volume.includes(':') : volume.startsWith(`${name}:${ordinal}`)),
    );
    const holders = agents.filter((host) => {
      const held =
        host.lostMs === null ? meant.filter(({ title }) => this.heldMs(title, host) > 0).length : 0;
      if (held > 0 && held < meant.length)
        this.excuse('a host has only some of the volumes', 'copies/newest');
      return held === meant.length;
    });
    for (const { title, content: latest, task } of meant) {
      const sources = holders.filter((host) => host !== task.agent || !this.isSuperseded(task, holders));
      if (sources.length < holders.length)
        this.excuse('an earlier failover left the newest writes in the trash', 'copies/newest');
      const contents = [
        ...masters.storage.contents.values(),
        ...sources.flatMap(({ name }) => [...this.cluster.agent(name).disk.contents.values()]),
      ];
      // Writes that the users have already gone on without are not owed to them again.
      const owed = [...this.states.keys()].filter(
        (one) => latest.startsWith(one) && contents.some((held) => held.startsWith(one)),
      );
      if (this.newestMs(title, contents) > this.newestMs(title, owed))
        this.excuse('the newest writes have diverged', 'copies/newest');
      this.acceptedMs.set(title, isAdvised ? this.newestMs(title, owed) : 0);
    }
  }

  started({ task }: Process): void {
    for (const use of task.launch.volumes) {
      const { title } = identify(task, use);
      const found = this.cluster.agent(task.agent.name).disk.read(use.volume);
      const [latest, acceptedMs] = [this.latest.get(title), this.acceptedMs.get(title)];
      const foundMs = this.newestMs(title, [found]);
      const finds = `${task.id} finds ${title} ${found === '' ? 'empty' : `as of ${seconds(foundMs)}`}`;
      this.expect(found === '' || foundMs > 0, () => `${task.id} finds foreign data in ${title}`);
      if (latest === undefined) continue;
      if (task.agent !== latest.task.agent) this.acceptedMs.delete(title);
      if (found === latest.content) continue;
      if (acceptedMs === undefined) this.checkLoss(latest, found, finds);
      else if (acceptedMs === 0)
        this.excuse('no data was left, or the doctor was not asked', 'copies/newest');
      else
        this.expect(
          foundMs >= acceptedMs,
          () => `${finds}, although a reachable host or a backup had it as of ${seconds(acceptedMs)}`,
          'copies/newest',
        );
    }
  }

  /** The time of the last write to the volume that the host has. 0 if it has none. */
  heldMs(title: string, { name }: HostState): number {
    return this.newestMs(title, this.cluster.agent(name).disk.contents.values());
  }

  /** Whether another host has a snapshot from a later primary than the task's. That snapshot could hold new writes. */
  private isSuperseded({ frameworkId, launch, agent }: Task, hosts: readonly HostState[]): boolean {
    return readTaskLaunch(frameworkId, launch.task).copy_sets.some(({ id, epoch }) =>
      hosts.some((host) => {
        const last = this.cluster.agent(host.name).copies?.sets.get(id)?.receiver.last;
        return host !== agent && last !== undefined && parsePosition(last.snapshot).epoch > epoch;
      }),
    );
  }

  private newestMs(title: string, contents: Iterable<string>): number {
    const states = [...contents].flatMap((content) => this.states.get(content) ?? []);
    return Math.max(0, ...states.map((one) => (one.title === title ? one.atMs : 0)));
  }

  private checkLoss(latest: State, found: string, finds: string): void {
    const { failover, maxLoss = DEFAULT_MAX_LOSS } = this.cluster.releases.of(latest.name).at(-1)!.spec
      .volumes[0]!;
    const firstLost =
      [...this.states.values()].find(
        ({ content }) => latest.content.startsWith(content) && !found.startsWith(content),
      ) ?? latest;
    const mayLose = failover === 'automatic' && latest.task.agent.partitionMs >= firstLost.atMs;
    this.expect(
      mayLose && latest.atMs - firstLost.atMs <= maxLoss * 1000,
      () => `${finds}, but it was written until ${seconds(latest.atMs)}`,
      'copies/loss',
    );
  }
}
