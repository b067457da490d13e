/** Derives facts from a spec, such as its containers and its dependencies. */
import { remembered } from '../../base/primitives/index.js';
import type { KeyPath } from '../../base/documents/index.js';
import type { ContainerSpec } from './container.js';
import { JOB_PREFIX } from './fields.js';
import type { JobSpec } from './job.js';
import type { Spec } from './parse.js';

/** Returns the containers of an instance or a run, the main one first. More than one make a pod. */
export function containersOf(spec: Spec): ContainerSpec[] {
  if (spec.kind === 'job') return [{ ...spec, name: 'main' }];
  return [{ ...spec, name: spec.containerName }, ...spec.sidecars];
}

/** Returns the path in the spec at which the keys of `containersOf(spec)[index]` are. */
export function containerPath(index: number): KeyPath {
  return index === 0 ? [] : ['sidecars', index - 1];
}

/** Returns the name of a port's environment variable, such as `PORT_ADMIN_API` for the port `admin-api`. */
export function portVariable(name: string): string {
  return `PORT_${name.toUpperCase().replaceAll('-', '_')}`;
}

const splitByKind = remembered((dependsOn: readonly string[]) => ({
  services: dependsOn.filter((entry) => !entry.startsWith(JOB_PREFIX)),
  jobs: dependsOn.filter((entry) => entry.startsWith(JOB_PREFIX)),
}));

/** Returns the services that a service depends on, or the parents of a job. */
export function prerequisitesOf(spec: Spec): readonly string[] {
  return spec.kind === 'job' ? spec.parents : splitByKind(spec.dependsOn).services;
}

/** Returns the jobs that run before each version of a service, in their order. */
export function requiredJobs(spec: Spec): string[] {
  const entries = spec.kind === 'job' ? [] : splitByKind(spec.dependsOn).jobs;
  return [...new Set(entries)].map((entry) => entry.slice(JOB_PREFIX.length));
}

/** Returns whether a job runs when it is applied, because it has no schedule or parents and is not manual. */
export function isOneOff({ schedule, parents, manual }: JobSpec): boolean {
  return schedule === undefined && parents.length === 0 && !manual;
}

/** Finds a cycle in services' `dependsOn` or in jobs' `parents`. Returns its names, with the first repeated at the end. */
export function findCycle(specs: readonly Spec[]): string[] | undefined {
  return findCycleIn(new Map(specs.map((spec) => [spec.name, prerequisitesOf(spec)])));
}

/** Finds a cycle of `dependsOn` that includes a job. */
export function findWaitCycle(specs: readonly Spec[]): { specs: Spec[]; text: string } | undefined {
  const byEntry = new Map(specs.map((spec) => [(spec.kind === 'job' ? JOB_PREFIX : '') + spec.name, spec]));
  const cycle = findCycleIn(new Map([...byEntry].map(([entry, { dependsOn = [] }]) => [entry, dependsOn])));
  if (cycle?.some((entry) => entry.startsWith(JOB_PREFIX)) !== true) return undefined;
  return { specs: cycle.map((entry) => byEntry.get(entry)!), text: cycle.join(' → ') };
}

export function findCycleIn(edges: ReadonlyMap<string, readonly string[]>): string[] | undefined {
  const finished = new Set<string>();
  for (const start of edges.keys()) {
    const trail = [start];
    /** For each name on the trail, how many of its edges have been followed. */
    const followed = new Map([[start, 0]]);
    for (let name: string | undefined = start; name !== undefined; name = trail.at(-1)) {
      const targets: readonly string[] = edges.get(name) ?? [];
      let position = followed.get(name)!;
      while (position < targets.length && finished.has(targets[position]!)) position++;
      const next = targets[position];
      followed.set(name, position + 1);
      if (next === undefined) {
        finished.add(name);
        followed.delete(name);
        trail.pop();
      } else if (followed.has(next)) {
        return [...trail.slice(trail.indexOf(next)), next];
      } else {
        trail.push(next);
        followed.set(next, 0);
      }
    }
  }
  return undefined;
}

/** Returns the paths of a task's persistent volumes in its sandbox, apart from those of `volumesFrom`. */
export function volumePaths(spec: Spec): string[] {
  return [...(spec.kind === 'service' ? spec.volumes : []), ...spec.sharedVolumes].map(({ path }) => path);
}
