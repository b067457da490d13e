import { mesosVersion } from '../../wire/index.js';
import { HttpRefusal, respond, type Exchange } from './exchange.js';
import { serveExecutorCall, type ExecutorApiContext } from './executor-api.js';

export interface RouteContext extends ExecutorApiContext {
  /** The release of this package. */
  readonly release: string;
}

export interface Route {
  readonly path: string;
  readonly methods: readonly string[];
  /** What a client does by it. `status.read` is open to everyone; `executor.call` only to that executor. */
  readonly action: 'status.read' | 'executor.call';
  readonly serve: (exchange: Exchange, context: RouteContext) => void;
}

const READ = ['GET', 'HEAD'];

export const AGENT_ROUTES: readonly Route[] = [
  { path: '/api/v1/executor', methods: ['POST'], action: 'executor.call', serve: serveExecutorCall },
  { path: '/health', methods: READ, action: 'status.read', serve: ({ response }) => respond(response, 200) },
  { path: '/version', methods: READ, action: 'status.read', serve: serveVersion },
];

/** Mesos serves each route under the name of its agent process too. Some clients escape the brackets. */
const PROCESS_PREFIX = /^\/slave(?:\(|%28)1(?:\)|%29)(?=\/)/;

/** Throws a refusal with status 404 or 405. */
export function routeOf(method: string, url: string): Route {
  const path = url.split('?')[0]!.replace(PROCESS_PREFIX, '').replace(/\/$/, '');
  const route = AGENT_ROUTES.find((one) => one.path === path);
  if (route === undefined) {
    throw new HttpRefusal(404, `An agent serves only ${AGENT_ROUTES.map((one) => one.path).join(', ')}`);
  }
  if (route.methods.includes(method)) return route;
  const allowed = route.methods.join(', ');
  throw new HttpRefusal(405, `Expecting ${allowed}, but received ${method}`, { Allow: allowed });
}

function serveVersion({ response }: Exchange, { release }: RouteContext): void {
  respond(response, 200, JSON.stringify(mesosVersion(release)), { 'Content-Type': 'application/json' });
}
