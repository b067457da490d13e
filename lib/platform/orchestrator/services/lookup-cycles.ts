// Finds cycles of lookups. Services that look each other up could wait for each other, or restart each other, for ever.
import {
  keepsAddresses,
  onChangeOf,
  prerequisitesOf,
  type ServiceSpec,
} from '../../../workloads/spec/index.js';

export type SpecByName = (name: string) => ServiceSpec | undefined;

/** Returns the services that this one waits for before it starts: those of `dependsOn` and of its required lookups. */
export function startPrerequisites(spec: ServiceSpec): string[] {
  const required = Object.values(spec.lookups ?? {}).filter(({ optional }) => !optional);
  return [...prerequisitesOf(spec), ...required.map(({ service }) => service)];
}

/** Returns the looked-up services whose changes restart this service at new addresses. Empty if its instances keep their addresses. */
export function restartTriggers(spec: ServiceSpec): string[] {
  if (keepsAddresses(spec) || onChangeOf(spec).lookups !== 'restart') return [];
  return Object.values(spec.lookups ?? {}).map(({ service }) => service);
}

/** Returns the direct dependency of the service `name` through which a cycle leads back to `name`, or undefined if there is none. */
export type CycleFinder = (name: string) => string | undefined;

/** Returns a `CycleFinder` that follows each edge once, however many services it is asked about. */
export function cycleFinder(
  edgesOf: (spec: ServiceSpec) => readonly string[],
  specOf: SpecByName,
): CycleFinder {
  const edgesFrom = (name: string): readonly string[] => {
    const spec = specOf(name);
    return spec === undefined ? [] : edgesOf(spec);
  };
  const components = new Map<string, string>();
  return (name) => {
    if (!components.has(name)) addComponents(components, name, edgesFrom);
    return edgesFrom(name).find((next) => components.get(next) === components.get(name));
  };
}

/**
 * Tarjan's algorithm, without recursion. It maps each name that `start` leads to onto one member of its strongly connected
 * component.
 */
function addComponents(
  components: Map<string, string>,
  start: string,
  edgesFrom: (name: string) => readonly string[],
): void {
  const unassigned: string[] = [];
  const positions = new Map<string, number>();
  const trail: { name: string; edges: string[]; lowest: number }[] = [];
  const enter = (name: string): void => {
    positions.set(name, unassigned.length);
    trail.push({ name, edges: [...edgesFrom(name)], lowest: unassigned.length });
    unassigned.push(name);
  };
  enter(start);
  for (let step = trail.at(-1); step !== undefined; step = trail.at(-1)) {
    const next = step.edges.pop();
    if (next === undefined) {
      trail.pop();
      const parent = trail.at(-1);
      if (parent !== undefined) parent.lowest = Math.min(parent.lowest, step.lowest);
      if (step.lowest === positions.get(step.name))
        for (const member of unassigned.splice(step.lowest)) components.set(member, step.name);
    } else if (!components.has(next)) {
      const position = positions.get(next);
      if (position === undefined) enter(next);
      else step.lowest = Math.min(step.lowest, position);
    }
  }
}
