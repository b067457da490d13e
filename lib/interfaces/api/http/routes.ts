import { serveCommands } from './admin/page.js';
import { AGENT_METRICS_ROUTES } from './agent-metrics.js';
import { CHRONOS_ROUTES } from './chronos/routes.js';
import { DISCOVERY_ROUTES } from './discovery.js';
import { serveGateway } from './gateway.js';
import { serveLiveness, serveMetrics, serveReadiness } from './health.js';
import { LEGACY_ROUTES } from './legacy/routes.js';
import { MARATHON_ROUTES } from './marathon/routes.js';
import { serveOperator } from './mesos/operator.js';
import { serveHealth, serveRedirect, serveVersion } from './mesos/pages.js';
import { serveScheduler } from './mesos/scheduler.js';
import { serveOpenApi } from './openapi/serve.js';
import type { HttpRoute } from './route.js';
import { UI_ROUTES } from './ui/files.js';

const PUBLIC_PAGE = { methods: ['GET', 'HEAD'], access: 'public', client: 'visitor' } as const;
const FRAMEWORK_API = { methods: ['POST'], access: 'guarded', client: 'framework' } as const;
const OPERATOR_API = { methods: ['POST'], access: 'guarded', client: 'visitor' } as const;

/** Every route of a master's HTTP listener. Rows may share a path if their methods differ. */
export const ROUTES: readonly HttpRoute[] = [
  { ...PUBLIC_PAGE, path: '/livez', match: 'exact', action: 'health.read', serve: serveLiveness },
  { ...PUBLIC_PAGE, path: '/readyz', match: 'exact', action: 'health.read', serve: serveReadiness },
  {
    ...PUBLIC_PAGE,
    access: 'status',
    path: '/metrics',
    match: 'exact',
    action: 'metrics.read',
    serve: serveMetrics,
  },
  {
    ...PUBLIC_PAGE,
    access: 'local',
    path: '/commands',
    match: 'prefix',
    action: 'zookeeper.admin',
    serve: serveCommands,
  },
  { ...PUBLIC_PAGE, path: '/health', match: 'mesos', action: 'health.read', serve: serveHealth },
  { ...PUBLIC_PAGE, path: '/version', match: 'mesos', action: 'version.read', serve: serveVersion },
  { ...PUBLIC_PAGE, path: '/redirect', match: 'mesos', action: 'leader.find', serve: serveRedirect },
  { ...PUBLIC_PAGE, path: '/openapi.json', match: 'exact', action: 'version.read', serve: serveOpenApi },
  {
    ...FRAMEWORK_API,
    path: '/api/v1/scheduler',
    match: 'mesos',
    action: 'framework.call',
    serve: serveScheduler,
  },
  { ...OPERATOR_API, path: '/api/v1', match: 'mesos', action: 'operator.call', serve: serveOperator },
  { ...OPERATOR_API, path: '/api/tepui/v1', match: 'prefix', action: 'api.call', serve: serveGateway },
  ...AGENT_METRICS_ROUTES,
  ...CHRONOS_ROUTES,
  ...DISCOVERY_ROUTES,
  ...LEGACY_ROUTES,
  ...MARATHON_ROUTES,
  ...UI_ROUTES,
];
