import fs from 'node:fs';
import path from 'node:path';
import { orElse } from '../../../base/primitives/index.js';

/** One cgroup of a container. With cgroups v1 a container has one in each hierarchy. */
export interface Cgroup {
  /** The cgroup's absolute path. */
  readonly path: string;
  /** The file, relative to `path`, to which a process writes 0 to enter. */
  readonly entry: string;
  /** The control files to write when the cgroup is created, in this order, each with its value. */
  readonly settings: readonly (readonly [file: string, value: string])[];
}

export function createCgroup(cgroup: Cgroup): void {
  fs.mkdirSync(path.dirname(entryOf(cgroup)), { recursive: true });
  for (const [file, value] of cgroup.settings) writeControl(cgroup.path, file, value);
}

export function entryOf(cgroup: Cgroup): string {
  return path.join(cgroup.path, cgroup.entry);
}

export function writeControl(cgroup: string, file: string, value: string): void {
  try {
    fs.writeFileSync(path.join(cgroup, file), value, { flag: 'r+' });
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    throw new Error(`cannot write "${value}" to ${path.join(cgroup, file)}: ${code}`, { cause });
  }
}

/** Reads a control file. Returns undefined if the cgroup is gone or has no such file. */
export function readControl(cgroup: string, file: string): string | undefined {
  const control = path.join(cgroup, file);
  // Callers try the names of both cgroup versions, and an exception costs ten times as much as this check.
  if (!fs.existsSync(control)) return undefined;
  return orElse(undefined, () => fs.readFileSync(control, 'utf8').trim());
}

/** Parses a control file that has a name and a number on each line. */
export function readCounters(cgroup: string, file: string): Partial<Record<string, number>> {
  const lines = readControl(cgroup, file)?.split('\n') ?? [];
  return Object.fromEntries(lines.map((line) => line.split(' ')).map(([name, n]) => [name, Number(n)]));
}

/** Returns the cgroup and all below it, children first. A container runtime creates its own cgroups there. */
function subtree(cgroup: string): string[] {
  try {
    const children = fs.readdirSync(cgroup, { withFileTypes: true }).filter((entry) => entry.isDirectory());
    return [...children.flatMap(({ name }) => subtree(path.join(cgroup, name))), cgroup];
  } catch {
    return [];
  }
}

export function processesIn(cgroup: string): number[] {
  const lines = subtree(cgroup).flatMap((one) => readControl(one, 'cgroup.procs')?.split('\n') ?? []);
  // A process of another pid namespace is listed as 0.
  return [...new Set(lines.map(Number))].filter((pid) => pid > 1);
}

/** Removes a cgroup with its children, and returns whether it is gone. A cgroup that has a process stays. */
export function removeCgroup(cgroup: string): boolean {
  const remove = (one: string): boolean => {
    try {
      fs.rmdirSync(one);
      return true;
    } catch (error) {
      return (error as NodeJS.ErrnoException).code === 'ENOENT';
    }
  };
  return remove(cgroup) || subtree(cgroup).every(remove);
}

export const OVER_MEMORY_LIMIT = 'Memory limit exceeded';

/** Returns the message to report if the kernel has killed a process of the cgroup for lack of memory. */
export function oomMessage(cgroup: string): string | undefined {
  const limit = readControl(cgroup, 'memory.max') ?? readControl(cgroup, 'memory.limit_in_bytes');
  if (limit === undefined) return undefined;
  // Version 2 counts the kills of the whole subtree; version 1 counts each where it happened.
  const kills =
    readCounters(cgroup, 'memory.events')['oom_kill'] ??
    subtree(cgroup).filter((one) => (readCounters(one, 'memory.oom_control')['oom_kill'] ?? 0) > 0).length;
  if (kills === 0) return undefined;
  return Number(limit) < Number.MAX_SAFE_INTEGER
    ? `${OVER_MEMORY_LIMIT}: the limit is ${Math.round(Number(limit) / 2 ** 20)} MB`
    : 'Killed because the host ran out of memory';
}
