import { shownServiceState } from '../../../workloads/display/index.js';
import { matches } from '../components/controls.js';
import type { IconName } from '../components/icon.js';
import { call } from '../data/connection.js';
import { taskState, words } from '../data/format.js';
import { can } from '../data/identity.js';
import { groupByProject } from '../data/projects.js';
import { links } from './links.js';
import { href } from './router.js';
import { SECTIONS } from './sections.js';

const PER_KIND = 5;

export interface Result {
  readonly icon: IconName;
  readonly name: string;
  readonly detail: string;
  readonly to: string;
}

export function pagesFor(search: string): Result[] {
  const pages = SECTIONS.filter(({ title, action }) => can(action) && matches(search, title));
  return [
    ...(search.startsWith('/')
      ? [{ icon: 'znodes' as const, name: search, detail: 'Znode', to: links.znode(search) }]
      : []),
    ...pages.map(({ icon, title, path }) => ({ icon, name: title, detail: 'Page', to: href(path) })),
  ];
}

/** A kind whose search fails has no results. */
export async function findAll(search: string, signal: AbortSignal): Promise<Result[]> {
  const page = { search, limit: PER_KIND };
  const named = (
    icon: 'services' | 'jobs',
    kind: 'service' | 'job',
    all: readonly { name: string; state: string }[],
  ): Result[] =>
    all
      .filter(({ name }) => matches(search, name))
      .map(({ name, state }) => ({ icon, name, detail: `${words(kind)}, ${state}`, to: links[kind](name) }));
  // Asking for what the caller may not list would fill the audit log with refusals.
  const ask = (action: string, find: () => Promise<Result[]>): Promise<Result[]> =>
    can(action) ? find() : Promise.resolve([]);
  const kinds = [
    ask('service.read', async () => {
      const { services } = await call('Orchestrator/ListServices', { without_volumes: true }, signal);
      const projects = groupByProject(services, []).filter(
        ({ name }) => name !== '' && matches(search, name),
      );
      return [
        ...projects.map(({ name }): Result => ({
          icon: 'directory',
          name,
          detail: 'Project',
          to: links.project(name),
        })),
        ...named(
          'services',
          'service',
          services.map((one) => ({ name: one.name, state: shownServiceState(one) })),
        ),
      ];
    }),
    ask('state.read', async () =>
      (await call('Volumes/ListNamedVolumes', {}, signal)).volumes
        .filter(({ name }) => matches(search, name))
        .map(({ name }) => ({ icon: 'volumes', name, detail: 'Volume', to: links.volume(name) })),
    ),
    ask('job.read', async () => named('jobs', 'job', (await call('Jobs/ListJobs', {}, signal)).jobs)),
    ask('agent.read', () =>
      call('Views/QueryAgents', { page }, signal).then(({ items }) =>
        items.map(({ id, name, state }) => ({
          icon: 'agents',
          name,
          detail: `Agent, ${state}`,
          to: links.agent(id),
        })),
      ),
    ),
    ask('framework.read', () =>
      call('Views/QueryFrameworks', { page }, signal).then(({ items }) =>
        items.map(({ id, name, state }) => ({
          icon: 'frameworks',
          name,
          detail: `Framework, ${state}`,
          to: links.framework(id),
        })),
      ),
    ),
    ask('role.read', () =>
      call('MesosOperator/ListRoles', {}, signal).then(({ items }) =>
        items
          .filter(({ role }) => matches(search, role))
          .map(({ role }) => ({ icon: 'roles', name: role, detail: 'Role', to: links.role(role) })),
      ),
    ),
    ask('task.read', () =>
      call('Views/QueryTasks', { page: { ...page, descending: true } }, signal).then(({ items }) =>
        items.map((task) => ({
          icon: 'tasks',
          name: task.name || task.id,
          detail: `Task, ${words(taskState(task)).toLowerCase()} on ${task.agent_name}`,
          to: links.task(task.framework_id, task.id),
        })),
      ),
    ),
  ];
  const found = await Promise.all(kinds.map((kind) => kind.catch(() => [])));
  return found.flatMap((results) => results.slice(0, PER_KIND));
}
