import type { IncomingMessage } from 'node:http';
import type { Action } from '../../../protocol/auth/index.js';
import { METRICS_TYPE } from '../../../cluster/metrics/index.js';
import { findRoute, requestPath, requestQuery, type RoutePattern } from '../../../protocol/net/index.js';
import { mesosVersion } from '../../../protocol/wire/index.js';
import type { CallContext } from '../calls/context.js';
import { flagsOf, metricsOf } from '../calls/state.js';
import type { Executor } from '../../tasks/executors/executor.js';
import { renderAgentMetrics } from '../host/metrics.js';
import { isStreamed, serveAgentCall, type AgentApiContext } from './agent-api.js';
import { HttpRefusal, respond, type AgentExchange } from './exchange.js';
import { serveExecutorCall, type ExecutorApiContext } from './executor-api.js';
import { executorStateJson } from './executor-state.js';
import { browseJson, readJson, serveDownload } from './files.js';
import { containersJson, stateJson } from './legacy.js';

export interface RouteContext extends ExecutorApiContext, AgentApiContext {
  /** The agent's release, which `/version` shows. */
  readonly release: string;
}

export interface AgentRoute extends RoutePattern {
  readonly path: string;
  /**
   * The permission that a client needs for this route. `executor.call` is open only to the executor that the call names.
   * With `agent.call`, each call is authorized by its own action.
   */
  readonly action: Action | 'executor.call';
  /** Whether the route reads this request's body itself, for as long as it takes. */
  readonly streams?: (request: IncomingMessage) => boolean;
  /** Returns the JSON for a request from an executor, which then needs no permission for `action`. */
  readonly forExecutor?: (calls: CallContext, executor: Executor) => object;
  readonly serve: (exchange: AgentExchange, context: RouteContext) => void | Promise<void>;
}

const READ = ['GET', 'HEAD'];

export const AGENT_ROUTES: readonly AgentRoute[] = [
  { path: '/api/v1/executor', methods: ['POST'], action: 'executor.call', serve: serveExecutorCall },
  { path: '/health', methods: READ, action: 'health.read', serve: ({ response }) => respond(response, 200) },
  { path: '/version', methods: READ, action: 'version.read', serve: serveVersion },
  { path: '/api/v1', methods: ['POST'], action: 'agent.call', streams: isStreamed, serve: serveAgentCall },
  { path: '/metrics', methods: READ, action: 'metrics.read', serve: serveMetrics },
  jsonRoute('/metrics/snapshot', 'metrics.read', metricsOf),
  { ...jsonRoute('/state', 'task.read', (calls) => stateJson(calls)), forExecutor: executorStateJson },
  jsonRoute('/flags', 'config.read', (calls) => ({ flags: flagsOf(calls) })),
  jsonRoute('/containers', 'task.read', containersJson),
  jsonRoute('/monitor/statistics', 'task.read', containersJson),
  jsonRoute('/files/browse', 'sandbox.read', browseJson),
  jsonRoute('/files/read', 'sandbox.read', readJson),
  { path: '/files/download', methods: ['GET'], action: 'sandbox.read', serve: serveDownload },
];

function jsonRoute(
  path: string,
  action: Action,
  body: (calls: CallContext, query: URLSearchParams) => object | Promise<object>,
): AgentRoute {
  const serve: AgentRoute['serve'] = async ({ request, response }, { calls }) =>
    respond(response, 200, JSON.stringify(await body(calls, requestQuery(request))), {
      'Content-Type': 'application/json',
    });
  return { path, methods: READ, action, serve };
}

/** Matches the prefix `/slave(1)`, under which Mesos also serves each route. Some clients escape the brackets. */
const PROCESS_PREFIX = /^\/slave(?:\(|%28)1(?:\)|%29)(?=\/)/;

/** Returns the request's route, or throws a refusal with status 404 or 405. */
export function routeOf(request: IncomingMessage): AgentRoute {
  const { method = '' } = request;
  const path = requestPath(request).replace(PROCESS_PREFIX, '').replace(/\/$/, '');
  const routing = findRoute(AGENT_ROUTES, method, path);
  if (routing.kind === 'found') return routing.route;
  if (routing.kind === 'unknown-path')
    throw new HttpRefusal(404, `An agent serves only ${AGENT_ROUTES.map((one) => one.path).join(', ')}`);
  const allowed = routing.allowed.join(', ');
  throw new HttpRefusal(405, `Expecting ${allowed}, but received ${method}`, { Allow: allowed });
}

/** Serves `/metrics`. A task's series show its id, so only a client that may read the task gets them. */
async function serveMetrics(exchange: AgentExchange, { calls, gate }: RouteContext): Promise<void> {
  const wanted = requestQuery(exchange.request).get('tasks') !== 'false';
  const seen = wanted ? await gate.admit(exchange, 'task.read', calls).catch(() => null) : null;
  respond(exchange.response, 200, await renderAgentMetrics(calls, seen), { 'Content-Type': METRICS_TYPE });
}

function serveVersion({ response }: AgentExchange, { release }: RouteContext): void {
  respond(response, 200, JSON.stringify(mesosVersion(release)), { 'Content-Type': 'application/json' });
}
