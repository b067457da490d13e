// A project is the services and jobs whose names begin with `NAME/`, as those of a Compose file or a package do.
import { shownServiceState } from '../../../workloads/display/index.js';
import { call } from './connection.js';
import type { api } from './http.js';
import { useCan } from './identity.js';
import { useLoad, useQuery, type QueryState } from './query.js';

export interface ProjectGroup {
  /** Empty for what is in no project. */
  readonly name: string;
  readonly services: api.ServiceStatus[];
  readonly jobs: api.JobStatus[];
}

/** The worst first. */
const STATES = [
  'down',
  'crash-looping',
  'failed',
  'degraded',
  'unknown',
  'job-failed',
  'recovering',
  'maintenance',
  'deploying',
  'deleting',
  'healthy',
  'stopped',
  'finished',
];

/** Also for the name of a volume, such as `shop/db:0/data`. */
export function projectOf(name: string): string {
  return /^([^/:]+)\//.exec(name)?.[1] ?? '';
}

/** By name, and last what is in no project. */
export function groupByProject(
  services: readonly api.ServiceStatus[],
  jobs: readonly api.JobStatus[],
): ProjectGroup[] {
  const projects = new Map<string, ProjectGroup>();
  const homeOf = (member: string): ProjectGroup => {
    const name = projectOf(member);
    return projects.get(name) ?? projects.set(name, { name, services: [], jobs: [] }).get(name)!;
  };
  for (const service of services) homeOf(service.name).services.push(service);
  for (const job of jobs) homeOf(job.name).jobs.push(job);
  return [...projects.values()].sort(
    (a, b) => Number(a.name === '') - Number(b.name === '') || a.name.localeCompare(b.name),
  );
}

export function serviceState(service: api.ServiceStatus): string {
  return service.maintenance === true && service.state === 'healthy'
    ? 'maintenance'
    : shownServiceState(service);
}

/** That of its worst member. */
export function projectState({ services, jobs }: ProjectGroup): string {
  const states = new Set(services.map(serviceState));
  if (jobs.some(({ last_run: run }) => run?.state === 'failed')) states.add('job-failed');
  return STATES.find((state) => states.has(state)) ?? 'healthy';
}

/** It serves the cluster itself, and is nobody's application. */
export function isInfrastructure({ services }: ProjectGroup): boolean {
  return (
    services.length > 0 && services.every(({ manager }) => /^package:(lb|history|registry)$/.test(manager))
  );
}

/** For sorting: 0 for a state that needs no attention, and lower for worse ones. */
export function stateRank(state: string): number {
  return STATES.includes(state) ? Math.min(0, STATES.indexOf(state) - STATES.indexOf('maintenance')) : 0;
}

/** Those that the caller may read, or only the one with this name. */
export function useProjects(only?: string): QueryState<ProjectGroup[]> {
  const can = useCan();
  const prefix = only === undefined ? '' : `${only}/`;
  const [seesServices, seesJobs] = [can('service.read'), can('job.read')];
  return useLoad(`${seesServices} ${seesJobs} ${prefix}`, async (signal) => {
    const [listed, scheduled] = await Promise.all([
      seesServices ? call('Orchestrator/ListServices', { prefix, without_volumes: true }, signal) : null,
      seesJobs ? call('Jobs/ListJobs', { prefix }, signal) : null,
    ]);
    return groupByProject(listed?.services ?? [], scheduled?.jobs ?? []);
  });
}

/** Each call asks every load balancer, so events do not cause one. */
export function useRoutes(service = ''): api.ListRoutesReply {
  const request = useCan()('service.read') ? { service } : null;
  const { data, error } = useQuery('Routes/ListRoutes', request, { live: false });
  return data ?? { routes: [], gaps: error === null ? [] : [`the routes are missing: ${error.message}`] };
}
