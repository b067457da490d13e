import { projectOf } from '../data/projects.js';
import { href } from './router.js';

/** Of the built-in framework that runs services and jobs. */
export const ORCHESTRATOR = 'tepui-orchestrator';

/** In a route, in place of a name. No service or job can be called so. */
export const NEW = '~new';
export const TRASH = '~trash';

export const links = {
  edit: (kind: 'service' | 'job', name: string) => href(`${kind}s`, name, 'edit'),
  create: (kind: 'service' | 'job') => href(`${kind}s`, NEW),
  agent: (id: string) => href('agents', id),
  framework: (id: string) => href('frameworks', id),
  job: (name: string) => href('jobs', name),
  project: (name: string) => href('projects', name),
  volume: (name: string) => href('volumes', name),
  role: (name: string) => href('roles', name),
  scheduler: ({ name, id }: { name: string; id: string }, ...task: string[]) =>
    href('schedulers', name, id, ...task),
  service: (name: string) => href('services', name),
  task: (frameworkId: string, id: string, ...rest: string[]) => href('tasks', frameworkId, id, ...rest),
  znode: (path: string) => href('znodes', ...path.split('/').filter(Boolean)),
};

/** The step of a trail to the project of a service, job or volume, if it has one. */
export function projectCrumbs(member: string): [label: string, to: string][] {
  const project = projectOf(member);
  return project === '' ? [] : [[project, links.project(project)]];
}
