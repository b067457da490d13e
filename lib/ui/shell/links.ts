import { href } from './router.js';

/** Of the built-in framework that runs services and jobs. */
export const ORCHESTRATOR = 'tepui-orchestrator';

export const links = {
  agent: (id: string) => href('agents', id),
  framework: (id: string) => href('frameworks', id),
  job: (name: string) => href('jobs', name),
  role: (name: string) => href('roles', name),
  service: (name: string) => href('services', name),
  task: (frameworkId: string, id: string, ...rest: string[]) => href('tasks', frameworkId, id, ...rest),
  znode: (path: string) => href('znodes', ...path.split('/').filter(Boolean)),
};
