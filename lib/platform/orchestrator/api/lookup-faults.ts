// Finds the faults of lookups that need no access check: a missing port, and cycles.
import type { ServiceSpec, Spec } from '../../../workloads/spec/index.js';
import {
  startPrerequisites,
  cycleFinder,
  restartTriggers,
  type CycleFinder,
  type SpecByName,
} from '../services/lookup-cycles.js';

export function portFaults(
  at: string,
  { name: service, ports }: ServiceSpec,
  port: string | undefined,
): string[] {
  const names = ports.map(({ name }) => name);
  if (names.length === 0) return [`${at}: ${service} has no port; give it one, as in \`ports: [main]\``];
  return port === undefined || names.includes(port)
    ? []
    : [`${at}: ${service} has no port ${port}; it has ${names.join(', ')}`];
}

export function cycleFaultFinder(specOf: SpecByName): (spec: Spec) => string[] {
  const finders = [startPrerequisites, restartTriggers].map((edgesOf) => cycleFinder(edgesOf, specOf));
  return (spec) => cycleFaults(spec, finders);
}

function cycleFaults(spec: Spec, finders: readonly CycleFinder[]): string[] {
  if (spec.kind === 'job' || spec.lookups === undefined) return [];
  const at = (service: string | undefined): string | undefined =>
    Object.entries(spec.lookups ?? {}).find(
      ([, one]) => one.service === service && service !== spec.name,
    )?.[0];
  const [awaited, moving] = finders.map((find) => find(spec.name));
  return [
    at(awaited) &&
      `lookups.${at(awaited)}: ${awaited} waits for ${spec.name} too, so neither could start first; give one of their lookups \`optional: true\``,
    at(moving) &&
      `lookups.${at(moving)}: ${moving} restarts when ${spec.name} does, so they would restart each other for ever; set onChange.lookups to signal or ignore in one of them`,
  ].filter((fault) => fault !== undefined);
}
