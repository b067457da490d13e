/** Maps `depends_on`. A dependent waits until a service has started or is deployed, and until a job has succeeded. */
import { remembered } from '../../../../base/primitives/index.js';
import { MOST_DEPENDENCIES } from '../../../spec/index.js';
import type { ComposeFrame, ComposeWorkload } from './frame.js';
import { referenceTo } from './names.js';

type Dependencies = (workload: ComposeWorkload) => ComposeWorkload[];

export function mapDependencies(frame: ComposeFrame): void {
  const direct = remembered((workload: ComposeWorkload) => directOf(frame, workload));
  for (const workload of frame.workloads.values()) mapWorkload(frame, workload, direct);
}

function mapWorkload(frame: ComposeFrame, workload: ComposeWorkload, direct: Dependencies): void {
  const { service, at, kind, draft } = workload;
  // A deployment runs only the jobs that the service names, in that order. So a service also lists its jobs'
  // dependencies.
  const awaited = kind === 'service' ? throughJobs(direct, workload) : direct(workload);
  if (awaited.length > 0) draft.set('dependsOn', awaited.map(referenceTo), [...at, 'depends_on']);
  const waiters = [workload, ...awaited.filter((one) => one.kind === 'job')];
  const started = awaited.filter((one) => needsOnlyStart(waiters, one)).map(referenceTo);
  if (started.length > 0 && !('dependsOn' in workload.overrides))
    draft.set('dependsOnStart', started, [...at, 'depends_on']);
  const implied = new Set(
    [
      ...(service.links ?? []),
      ...(service.volumes_from ?? []),
      /^service:(.*)/.exec(service.network_mode ?? '')?.[1] ?? '',
    ].map((one) => one.split(':')[0]),
  );
  for (const [key, { condition, required, restart }] of Object.entries(service.depends_on ?? {})) {
    const [other, here] = [frame.workloads.get(key)!, [...at, 'depends_on', key]];
    const { disable, test = [] } = other.service.healthcheck ?? {};
    if (condition === 'service_completed_successfully' && other.kind === 'service')
      frame.error(
        here,
        `${key} never completes, since its x-tepui makes it a service. Remove that, or change the condition`,
      );
    if (
      condition === 'service_healthy' &&
      (disable === true || test[0] === 'NONE') &&
      !isCheckedOtherwise(other)
    )
      frame.error(here, `the healthcheck of ${key} is turned off. Give it one, or write service_started`);
    if (!required)
      frame.warn(
        [...here, 'required'],
        `${key} is part of the project, so if it fails, ${workload.key} does not start. To start regardless, remove the dependency`,
      );
    if (restart === true && !implied.has(key))
      frame.warn(
        [...here, 'restart'],
        `is ignored: ${key} keeps its address through an update, so ${workload.key} only has to connect again. Remove it, or run \`tepui services restart\``,
      );
  }
}

function needsOnlyStart(waiters: readonly ComposeWorkload[], { kind, key }: ComposeWorkload): boolean {
  return (
    kind === 'service' &&
    !waiters.some(({ service }) => service.depends_on?.[key]?.condition === 'service_healthy')
  );
}

function isCheckedOtherwise({ overrides }: ComposeWorkload): boolean {
  return (overrides['health'] ?? overrides['ready']) !== undefined;
}

/**
 * Returns a workload's direct dependencies. A scheduled, chained or manual job counts only if its completion is
 * required.
 */
function directOf(
  { workloads }: ComposeFrame,
  { service: { depends_on: all = {} } }: ComposeWorkload,
): ComposeWorkload[] {
  return Object.keys(all)
    .sort()
    .map((key) => workloads.get(key)!)
    .filter(
      ({ key, kind, instances, overrides }) =>
        kind === 'service' ||
        all[key]!.condition === 'service_completed_successfully' ||
        (instances !== 0 && !['schedule', 'parents', 'manual'].some((one) => one in overrides)),
    );
}

/**
 * Returns a service's dependencies and, recursively, those of the jobs among them, in the order in which they must run.
 * It stops once there are too many, which the schema then refuses.
 */
function throughJobs(direct: Dependencies, service: ComposeWorkload): ComposeWorkload[] {
  const seen = new Set<ComposeWorkload>();
  const ordered: ComposeWorkload[] = [];
  const visit = (workload: ComposeWorkload): void => {
    for (const one of direct(workload)) {
      if (seen.size > MOST_DEPENDENCIES) return;
      if (seen.has(one)) continue;
      seen.add(one);
      if (one.kind === 'job') visit(one);
      ordered.push(one);
    }
  };
  visit(service);
  return ordered;
}
