/** Builds the spec of a temporary copy of a service or job, in which one command runs, as with `docker compose run`. */
import { JOB_PREFIX } from './fields.js';
import type { JobSpec } from './job.js';
import type { ServiceInput, ServiceSpec } from './service.js';
import { workloadFields } from './workload.js';

/** The annotation that says how many words of `command` are a Compose file's `entrypoint`. */
export const ENTRYPOINT_WORDS = 'compose.entrypoint-words';

/** The keys that a one-off copy omits. With them it would take the service's traffic or names, or be delayed or stopped. */
const LEFT_OUT: ReadonlySet<string> = new Set<keyof ServiceSpec>([
  'aliases',
  'subsets',
  'networkUsers',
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

/** Returns the spec of an idle copy with the workload's image, variables, files, shared volumes and networks. */
export function oneOffCopy(spec: ServiceSpec | JobSpec, name: string): ServiceInput {
  const kept = Object.fromEntries(
    Object.entries(spec).filter(
      ([key]) => !LEFT_OUT.has(key) && (spec.kind === 'service' || key in workloadFields),
    ),
  ) as ServiceInput;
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

/**
 * Returns the Compose networks in which every service admits the job. A one-off copy of the job joins these networks,
 * because services admit a job by its name, which the copy lacks.
 */
export function networksOpenTo(job: JobSpec, services: readonly ServiceSpec[]): string[] {
  const open = new Map<string, boolean>();
  for (const { allowFrom } of services) {
    const admits = allowFrom?.services?.includes(JOB_PREFIX + job.name) === true;
    for (const network of allowFrom?.networks ?? []) open.set(network, admits && open.get(network) !== false);
  }
  return [...open.keys()].filter((network) => open.get(network));
}

/**
 * Returns the words of a Compose `entrypoint`, which go before the command. If the spec has no `command`, the agent
 * adds the image's entrypoint.
 */
export function writtenEntrypoint({ command, annotations }: ServiceSpec | JobSpec): string[] {
  return Array.isArray(command) ? command.slice(0, Number(annotations[ENTRYPOINT_WORDS] ?? 0)) : [];
}
