import type { HttpRoute } from '../route.js';
import { change } from './changes.js';
import { jsonPage } from './json.js';
import * as pages from './pages.js';
import { stateSummary } from './state-summary.js';

const GUARDED = { match: 'mesos', access: 'guarded', client: 'visitor' } as const;
const GET = { ...GUARDED, methods: ['GET', 'HEAD'] } as const;
const POST = { ...GUARDED, methods: ['POST'] } as const;

/** The rows of Mesos's endpoints from before its operator API. */
export const LEGACY_ROUTES: readonly HttpRoute[] = [
  { ...GET, path: '/state', action: 'state.read', serve: jsonPage(pages.state) },
  { ...GET, path: '/state.json', action: 'state.read', serve: jsonPage(pages.state) },
  { ...GET, path: '/state-summary', action: 'state.read', serve: jsonPage(stateSummary) },
  { ...GET, path: '/slaves', action: 'agent.read', serve: jsonPage(pages.slaves) },
  { ...GET, path: '/frameworks', action: 'state.read', serve: jsonPage(pages.frameworks) },
  { ...GET, path: '/tasks', action: 'task.read', serve: jsonPage(pages.tasks) },
  { ...GET, path: '/roles', action: 'role.read', serve: jsonPage(pages.roles) },
  { ...GET, path: '/quota', action: 'role.read', serve: jsonPage(pages.quota) },
  { ...GET, path: '/weights', action: 'role.read', serve: jsonPage(pages.weights) },
  {
    ...GET,
    path: '/maintenance/schedule',
    action: 'maintenance.read',
    serve: jsonPage(pages.maintenanceSchedule),
  },
  {
    ...GET,
    path: '/maintenance/status',
    action: 'maintenance.read',
    serve: jsonPage(pages.maintenanceStatus),
  },
  { ...GET, path: '/flags', action: 'config.read', serve: jsonPage(pages.flags) },
  {
    ...GET,
    access: 'status',
    path: '/metrics/snapshot',
    action: 'metrics.read',
    serve: jsonPage(pages.metrics),
  },
  { ...POST, path: '/quota', ...change('SET_QUOTA') },
  { ...GUARDED, methods: ['DELETE'], path: '/quota', ...change('REMOVE_QUOTA') },
  { ...GUARDED, methods: ['PUT'], path: '/weights', ...change('UPDATE_WEIGHTS') },
  { ...POST, path: '/reserve', ...change('RESERVE_RESOURCES') },
  { ...POST, path: '/unreserve', ...change('UNRESERVE_RESOURCES') },
  { ...POST, path: '/create-volumes', ...change('CREATE_VOLUMES') },
  { ...POST, path: '/destroy-volumes', ...change('DESTROY_VOLUMES') },
  { ...POST, path: '/teardown', ...change('TEARDOWN') },
  { ...POST, path: '/maintenance/schedule', ...change('UPDATE_MAINTENANCE_SCHEDULE') },
  { ...POST, path: '/machine/down', ...change('START_MAINTENANCE') },
  { ...POST, path: '/machine/up', ...change('STOP_MAINTENANCE') },
];
