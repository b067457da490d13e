/** A copy of a service in which one command runs, as with `docker compose run`. */
import type { ServiceInput, ServiceSpec } from './service.js';

/** An annotation: how many words of `command` are a Compose file's `entrypoint`. */
export const ENTRYPOINT_WORDS = 'compose.entrypoint-words';

/** What would take the service's traffic, names or place, wait for something, or end the copy early. */
const LEFT_OUT: ReadonlySet<string> = new Set<keyof ServiceSpec>([
  'aliases',
  'annotations',
  'labels',
  'autoscale',
  'dependsOn',
  'dependsOnStart',
  'health',
  'extraHealth',
  'ready',
  'imageCheck',
  'sidecars',
  'update',
  'restart',
  'rebalance',
  'stateful',
  'preempt',
]);

/** It has the service's image, variables, files, shared volumes and networks, and only waits. */
export function oneOffCopy(spec: ServiceSpec, name: string): ServiceInput {
  const kept = Object.fromEntries(Object.entries(spec).filter(([key]) => !LEFT_OUT.has(key))) as ServiceInput;
  return {
    ...kept,
    name,
    description: `A command of \`tepui run --like ${spec.name}\``,
    instances: 1,
    ports: spec.ports.map(({ name, protocol, containerPort }) => ({ name, protocol, containerPort })),
    ...(spec.image === undefined ? { command: ['sleep', '2147483647'] } : { idle: true }),
    onChange: spec.lookups && { lookups: 'ignore' },
    unreachable: { replaceAfter: 'never' },
    drainDelay: 0,
    stopGrace: 0,
  };
}

/** What goes before the command. The agent adds the image's entrypoint if the spec has no `command`. */
export function writtenEntrypoint({ command, annotations }: ServiceSpec): string[] {
  return Array.isArray(command) ? command.slice(0, Number(annotations[ENTRYPOINT_WORDS] ?? 0)) : [];
}
