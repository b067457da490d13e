import fs from 'node:fs';
import path from 'node:path';
import {
  processesIn,
  readControl,
  readCounters,
  removeCgroup,
  writeControl,
} from '../../../common/platform/cgroup-files.js';
import { thisPlatform, type TaskMark } from '../../../common/platform/index.js';
import { directoryIn, hierarchiesIn, type Hierarchy } from './hierarchies.js';

/** The most attempts to empty a temporary cgroup. Its processes may fork while they are moved out. */
const DISSOLVE_ROUNDS = 1000;

/** The container to freeze, given by its cgroup or, if it has none, by the marks that identify its processes. */
export type Freezable = { readonly id: string } & ({ readonly cgroup: string } | { readonly task: TaskMark });

/** Pauses processes without their noticing. Any process can thaw what another has frozen. */
export interface Freezer {
  /** Begins to freeze the processes. Call it repeatedly until `isFrozen` returns true. */
  freeze(): void;
  isFrozen(): boolean;
  thaw(): void;
}

export function freezerOf(target: Freezable): Freezer {
  if ('cgroup' in target && readControl(target.cgroup, 'cgroup.freeze') !== undefined)
    return {
      freeze: () => setFrozen(target.cgroup, true),
      isFrozen: () => isFrozen(target.cgroup) || !fs.existsSync(target.cgroup),
      thaw: () => setFrozen(target.cgroup, false),
    };
  return new MovingFreezer(target);
}

/** Freezes a container that has no freezable cgroup. For the pause, each process moves into a child of its current cgroup. */
class MovingFreezer implements Freezer {
  private readonly target: Freezable;
  private readonly hierarchy: Hierarchy | undefined;
  private readonly childName: string;
  private readonly children: Set<string> = new Set();

  constructor(target: Freezable) {
    this.target = target;
    const mounts = readControl('/proc/self', 'mountinfo')?.split('\n') ?? [];
    const all = mounts.flatMap((line) => hierarchiesIn(line, ['freezer']));
    // Prefer version 1, since the kernel of a hybrid host may be too old for the freezer of version 2.
    this.hierarchy = all.find(({ version }) => version === 1) ?? all[0];
    this.childName = `tepui-paused-${target.id}`;
  }

  freeze(): void {
    if (this.hierarchy === undefined) throw new Error('the host has no cgroup freezer');
    for (const { pid, place } of this.members()) {
      const child = this.isChild(place) ? place : path.join(place, this.childName);
      this.children.add(child);
      if (child === place) continue;
      fs.mkdirSync(child, { recursive: true });
      writeUnlessGone(child, 'cgroup.procs', String(pid));
    }
    for (const child of this.children) setFrozen(child, true);
  }

  isFrozen(): boolean {
    return this.members().every(({ place }) => isFrozen(place));
  }

  thaw(): void {
    if (this.children.size === 0)
      for (const { place } of this.members()) if (this.isChild(place)) this.children.add(place);
    for (const child of this.children) setFrozen(child, false);
    for (const child of this.children) dissolve(child);
  }

  private isChild(place: string): boolean {
    return path.basename(place) === this.childName;
  }

  private members(): { pid: number; place: string }[] {
    const { target, hierarchy } = this;
    return ('cgroup' in target ? processesIn(target.cgroup) : familyOf(target.task)).flatMap((pid) => {
      const place = hierarchy && directoryIn(hierarchy, readControl(`/proc/${pid}`, 'cgroup') ?? '');
      return place === undefined ? [] : { pid, place };
    });
  }
}

/** Returns the pids of the task's processes and all their descendants. */
function familyOf(task: TaskMark): number[] {
  const platform = thisPlatform();
  const family = new Set(platform.membersOf([task]));
  const all = platform.liveProcesses();
  for (const member of family) for (const { pid, parent } of all) if (parent === member) family.add(pid);
  return [...family];
}

/** Freezes or thaws a cgroup. It tries the control files of both cgroup versions, of which a cgroup has only one. */
function setFrozen(cgroup: string, frozen: boolean): void {
  writeUnlessGone(cgroup, 'freezer.state', frozen ? 'FROZEN' : 'THAWED');
  writeUnlessGone(cgroup, 'cgroup.freeze', frozen ? '1' : '0');
}

function isFrozen(cgroup: string): boolean {
  return (
    readControl(cgroup, 'freezer.state') === 'FROZEN' || readCounters(cgroup, 'cgroup.events')['frozen'] === 1
  );
}

function dissolve(cgroup: string): void {
  for (let round = 0; round < DISSOLVE_ROUNDS && !removeCgroup(cgroup); round++)
    for (const pid of processesIn(cgroup)) writeUnlessGone(path.dirname(cgroup), 'cgroup.procs', String(pid));
}

function writeUnlessGone(cgroup: string, file: string, value: string): void {
  try {
    writeControl(cgroup, file, value);
  } catch (error) {
    const { code = '' } = (error as Error).cause as NodeJS.ErrnoException;
    if (!['ENOENT', 'ENODEV', 'ESRCH'].includes(code)) throw error;
  }
}
