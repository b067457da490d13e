import fs from 'node:fs';
import path from 'node:path';
import {
  processesIn,
  readControl,
  readCounters,
  removeCgroup,
  writeControl,
} from '../../platform/cgroup-files.js';
import { directoryIn, hierarchiesIn, type Hierarchy } from './hierarchies.js';

/** Stops the processes of a container without their noticing. Any process can thaw what another has frozen. */
export interface Freezer {
  /** Call it until `isFrozen`. */
  freeze(): void;
  isFrozen(): boolean;
  thaw(): void;
}

/** `cgroup` is any one of the container's. Null if the host has no freezer, or the cgroup is gone. */
export function freezerOf(cgroup: string): Freezer | null {
  if (readControl(cgroup, 'cgroup.freeze') !== undefined)
    return {
      freeze: () => writeUnlessGone(cgroup, 'cgroup.freeze', '1'),
      isFrozen: () => readCounters(cgroup, 'cgroup.events')['frozen'] !== 0,
      thaw: () => writeUnlessGone(cgroup, 'cgroup.freeze', '0'),
    };
  const [hierarchy] = hierarchiesIn(fs.readFileSync('/proc/self/mountinfo', 'utf8'), ['freezer']);
  return hierarchy === undefined ? null : new V1Freezer(cgroup, hierarchy);
}

/** Containers have no cgroup in the freezer's hierarchy. For the pause, each process moves to a child of the one that it is in. */
class V1Freezer implements Freezer {
  private readonly cgroup: string;
  private readonly hierarchy: Hierarchy;
  private readonly childName: string;
  private readonly children: Set<string> = new Set();

  constructor(cgroup: string, hierarchy: Hierarchy) {
    this.cgroup = cgroup;
    this.hierarchy = hierarchy;
    this.childName = `${path.basename(cgroup)}-paused`;
  }

  freeze(): void {
    for (const { pid, place } of this.members()) {
      const child = this.isChild(place) ? place : path.join(place, this.childName);
      this.children.add(child);
      if (child === place) continue;
      fs.mkdirSync(child, { recursive: true });
      writeUnlessGone(child, 'cgroup.procs', String(pid));
    }
    for (const child of this.children) writeUnlessGone(child, 'freezer.state', 'FROZEN');
  }

  isFrozen(): boolean {
    return this.members().every(({ place }) => readControl(place, 'freezer.state') === 'FROZEN');
  }

  thaw(): void {
    for (const { place } of this.members()) if (this.isChild(place)) this.children.add(place);
    for (const child of this.children) writeUnlessGone(child, 'freezer.state', 'THAWED');
    for (const child of this.children) dissolve(child);
  }

  private isChild(place: string): boolean {
    return path.basename(place) === this.childName;
  }

  private members(): { pid: number; place: string }[] {
    return processesIn(this.cgroup).flatMap((pid) => {
      const place = directoryIn(this.hierarchy, readControl(`/proc/${pid}`, 'cgroup') ?? '');
      return place === undefined ? [] : { pid, place };
    });
  }
}

/** Its processes may fork or exit meanwhile. */
const DISSOLVE_ROUNDS = 1000;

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
