import fs from 'node:fs';
import path from 'node:path';
import { errorMessage, repeat, type TimerHandle, type Timers } from '../../../../base/primitives/index.js';
import { hasImage, type api } from '../../../../protocol/wire/index.js';
import { removeFile } from '../../../common/confined/index.js';
import { TASK_TMP, type AgentDirectory } from '../../../common/names.js';
import type { Platform } from '../../../common/platform/index.js';
import type { Limitation, SpawnOrder } from '../../supervisor/port.js';
import type { Container, Isolator } from '../types.js';
import { HostMounts } from './host-mounts.js';
import { ViewLimits, type ViewLimitPorts } from './limits.js';
import { probeViewSupport, type ViewSupport } from './namespaces.js';
import { TASK_LINKS, TeamView, listViews } from './view.js';

export interface ViewOptions extends Omit<ViewLimitPorts, 'signal'> {
  readonly directory: AgentDirectory;
  readonly platform: Platform;
  /** Returns the host's paths that tasks need, even if they lie below /tmp, /var/tmp or /dev/shm. */
  readonly needed: () => readonly string[];
  readonly kill: (container: Container, limitation: Limitation) => void;
  readonly report: (shared: api.SharedView | undefined) => void;
  readonly timers: Timers;
}

interface Team {
  readonly view: TeamView;
  readonly limits: ViewLimits;
  /** The containers in the view, oldest first. */
  readonly tasks: Set<Container>;
  fetches: number;
  /** When a task or a fetch last ended. Undefined once the view is closed. */
  usedMs: number | undefined;
  /** When the view's files are deleted, unless it is opened again. */
  expiresMs: number;
  isBusy: boolean;
}

const REVIEW_MS = 1000;
/** A view stays open for this long without a task, so that a stream of short tasks makes it only once. */
const LINGER_MS = 60_000;
/** How long the files of a team without tasks stay, as in the /tmp of a host with systemd. */
const KEPT_MS = 10 * 86_400_000;
const MOST_REPORTED = 20;

/** Puts the tasks of each team and installation that have no image into that team's `TeamView`. Only for an agent that is root. */
export class ViewIsolator implements Isolator {
  private readonly options: ViewOptions;
  private readonly teams: Map<number, Team> = new Map();
  private readonly joined: WeakMap<Container, Team> = new WeakMap();
  /** The containers that an agent without views has started. */
  private readonly outside: Set<Container> = new Set();
  private readonly hostMounts: HostMounts = new HostMounts();
  private readonly closed: AbortController = new AbortController();
  private support: ViewSupport | undefined;
  private needed: readonly string[] | undefined;
  private timer: TimerHandle | undefined;

  constructor(options: ViewOptions) {
    this.options = options;
  }

  recover(containers: readonly Container[]): void {
    const unplaced = new Map(
      containers.filter((one) => this.needsView(one)).map((one) => [linkName(one), one]),
    );
    for (const uid of listViews(this.options.directory)) {
      const team = this.teamOf(uid);
      const { taskLinks } = team.view;
      for (const name of fs.existsSync(taskLinks) ? fs.readdirSync(taskLinks) : []) {
        const container = unplaced.get(name);
        if (container === undefined) removeFile(taskLinks, name);
        else this.join(container, team);
        unplaced.delete(name);
      }
    }
    for (const container of unplaced.values()) if (container.pid !== null) this.outside.add(container);
    this.report();
  }

  async prepare(container: Container, order: SpawnOrder): Promise<SpawnOrder> {
    const team = this.teamFor(container, order);
    if (team === undefined) return order;
    this.join(container, team);
    await this.openFor(container, team);
    return this.enter(container, order);
  }

  async restart(container: Container, order: SpawnOrder): Promise<SpawnOrder> {
    const team = this.joined.get(container);
    if (team !== undefined) await this.openFor(container, team);
    return order;
  }

  /** TMPDIR leads into the sandbox through a link, since the path of a socket has at most 107 bytes. */
  enter(container: Container, order: SpawnOrder): SpawnOrder {
    const team = this.joined.get(container);
    if (team === undefined) return order;
    const env = { TMPDIR: path.join(TASK_LINKS, linkName(container)), ...order.env };
    return { ...order, env, view: team.view.namespaces };
  }

  async fetchInView(
    container: Container,
    order: SpawnOrder,
    fetch: (view: string | undefined) => Promise<void>,
  ): Promise<void> {
    const team = this.teamFor(container, order);
    if (team === undefined) return fetch(undefined);
    team.fetches++;
    try {
      await this.open(team);
      await fetch(team.view.namespaces);
    } finally {
      team.fetches--;
      team.usedMs = this.options.clock.monotonicMs();
    }
  }

  teamDirectories(container: Container): readonly string[] | undefined {
    return this.joined.get(container)?.view.onDisk;
  }

  vacate(container: Container): void {
    if (this.outside.delete(container)) this.report();
    const team = this.joined.get(container);
    if (team === undefined) return;
    team.tasks.delete(container);
    team.usedMs = this.options.clock.monotonicMs();
    team.limits.taskEnded();
    removeFile(team.view.taskLinks, linkName(container));
  }

  /** Deletes the files of a team whose view is closed. */
  async reclaim(): Promise<boolean> {
    const idle = [...this.teams.values()].find(
      (team) => team.usedMs === undefined && team.expiresMs < Infinity,
    );
    if (idle !== undefined) await this.delete(idle);
    return idle !== undefined;
  }

  close(): void {
    this.closed.abort();
    this.timer?.cancel();
    this.hostMounts.close();
  }

  /** A drill has namespaces of its own, and a pod's executor runs nothing of the team. */
  private needsView({ ofTeam, task, executor, launch }: Container): boolean {
    const isRoot = process.platform === 'linux' && this.options.platform.switchesUsers;
    if (launch.drill === true || executor?.type === 'DEFAULT') return false;
    return ofTeam === true && isRoot && !hasImage((task ?? executor)?.container);
  }

  private teamFor(container: Container, { uid }: SpawnOrder): Team | undefined {
    if (uid === undefined || !this.needsView(container)) return undefined;
    return this.probe().kind === 'none' ? undefined : this.teamOf(uid);
  }

  private teamOf(uid: number): Team {
    const { directory, platform, clock, timers } = this.options;
    let team = this.teams.get(uid);
    if (team !== undefined) return team;
    const view = new TeamView(directory, uid, platform).load();
    const limits = new ViewLimits(view, { ...this.options, signal: this.closed.signal });
    const usedMs = clock.monotonicMs();
    team = { view, limits, tasks: new Set(), fetches: 0, usedMs, expiresMs: Infinity, isBusy: false };
    this.teams.set(uid, team);
    this.timer ??= repeat(timers, REVIEW_MS, () => this.reviewAll());
    return team;
  }

  private join(container: Container, team: Team): void {
    team.tasks.add(container);
    this.joined.set(container, team);
  }

  private async openFor(container: Container, team: Team): Promise<void> {
    await this.open(team);
    const { taskLinks } = team.view;
    removeFile(taskLinks, linkName(container));
    fs.symlinkSync(path.join(container.sandbox, TASK_TMP), path.join(taskLinks, linkName(container)));
  }

  private async open(team: Team): Promise<void> {
    team.usedMs ??= this.options.clock.monotonicMs();
    const needed = (this.needed ??= this.options.needed());
    const hidesProcesses = this.probe().kind === 'whole';
    await team.view
      .open({ mounts: this.hostMounts.version(), needed, hidesProcesses })
      .catch((cause: unknown) => {
        throw new Error(`cannot give the team its own /tmp and /proc: ${errorMessage(cause)}`, { cause });
      });
  }

  private reviewAll(): void {
    for (const [uid, team] of this.teams) {
      if (team.isBusy) continue;
      team.isBusy = true;
      void this.review(team)
        .catch((error: unknown) =>
          this.options.logger.warn({ uid, error: String(error) }, "cannot keep up a team's view"),
        )
        .finally(() => (team.isBusy = false));
    }
  }

  private async review(team: Team): Promise<void> {
    const { clock, settings, kill } = this.options;
    if (team.usedMs === undefined) return clock.wallMs() >= team.expiresMs ? this.delete(team) : undefined;
    if (team.tasks.size + team.fetches === 0 && clock.monotonicMs() - team.usedMs >= LINGER_MS) {
      team.usedMs = undefined;
      await team.view.close();
      team.expiresMs = team.view.changedMs() + KEPT_MS;
      return;
    }
    if (team.tasks.size > 0 || team.view.hasAnchor()) await this.open(team);
    if (!settings.enforce) return;
    const tasks = [...team.tasks];
    await team.limits.trimSharedMemory(tasks);
    const limitation = await team.limits.checkDisk(tasks);
    // A file does not show which task wrote it.
    if (limitation !== undefined) kill(tasks.at(-1)!, limitation);
  }

  private delete(team: Team): Promise<void> {
    team.expiresMs = Infinity;
    return team.view.delete();
  }

  private probe(): ViewSupport {
    if (this.support !== undefined) return this.support;
    this.support = probeViewSupport();
    if (this.support.kind !== 'whole')
      this.options.logger.warn(this.support, 'teams share more of this host than they should');
    this.report();
    return this.support;
  }

  private report(): void {
    const obstacle = this.support === undefined || this.support.kind === 'whole' ? '' : this.support.obstacle;
    const tasks = [...this.outside].slice(0, MOST_REPORTED).map(({ executorId }) => executorId);
    const shares_files = this.support?.kind === 'none';
    this.options.report(
      obstacle === '' && tasks.length === 0 ? undefined : { obstacle, shares_files, tasks },
    );
  }
}

function linkName({ id }: Container): string {
  return id.slice(0, 12);
}
