// Services that look each other up may wait for each other, or restart each other, for ever.
import { keepsAddresses, onChangeOf, prerequisitesOf, type ServiceSpec } from '../../spec/index.js';

export type SpecByName = (name: string) => ServiceSpec | undefined;

/** The services that must have a ready instance before this one starts. */
export function awaitedBy(spec: ServiceSpec): string[] {
  const required = Object.values(spec.lookups ?? {}).filter(({ optional }) => !optional);
  return [...prerequisitesOf(spec), ...required.map(({ service }) => service)];
}

/** The services whose restart moves this one. */
export function movedBy(spec: ServiceSpec): string[] {
  if (keepsAddresses(spec) || onChangeOf(spec).lookups !== 'restart') return [];
  return Object.values(spec.lookups ?? {}).map(({ service }) => service);
}

/** The first of the spec's edges from which a path leads back to it. */
export function edgeOfCycle(
  spec: ServiceSpec,
  edgesOf: (spec: ServiceSpec) => readonly string[],
  specOf: SpecByName,
): string | undefined {
  const seen = new Set<string>();
  return edgesOf(spec).find((first) => {
    const open = [first];
    for (let name = open.pop(); name !== undefined; name = open.pop()) {
      if (name === spec.name) return true;
      const next = seen.has(name) ? undefined : specOf(name);
      seen.add(name);
      if (next !== undefined) open.push(...edgesOf(next));
    }
    return false;
  });
}
