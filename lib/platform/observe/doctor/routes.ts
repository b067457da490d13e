import { index } from '../../../base/primitives/index.js';
import { hasFailedLately, isRouteFailing } from '../../../workloads/display/index.js';
import type { ServiceView } from '../../orchestrator/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { Finding } from './finding.js';

/**
 * The thresholds at which a route counts as failing: the number and share of 5xx responses, and how many periods of 10 s
 * have some. Several periods are needed so that the burst of one restart does not count.
 */
const FAILING = { errors: 10, share: 0.2, periods: 3 };
const MOST_EVIDENCE = 5;

export function routeFindings(
  { routes, gaps }: api.ListRoutesReply,
  services: readonly ServiceView[],
  catalogue: ReadonlyMap<string, api.DiscoveredService>,
): Finding[] {
  const byService = new Map<string, Set<api.RouteStatus>>();
  for (const route of routes) index(byService, route.service, route);
  return services.flatMap(({ spec, status }) => {
    if (status.desired === 0 || status.state === 'deleting') return [];
    const own = [...(byService.get(spec.name) ?? [])];
    const isApp = catalogue.get(spec.name)?.ports.some(({ labelled }) => labelled !== undefined) === true;
    // Report no route as unserved if a silent load balancer may serve it, or if it is a Marathon app's, which marathon-lb
    // may serve.
    const unserved = gaps.length > 0 || isApp ? [] : own.filter(({ balancers }) => balancers === 0);
    return [...failingFinding(spec.name, own.filter(keepsFailing)), ...unservedFinding(spec.name, unserved)];
  });
}

function keepsFailing({ recent, maintenance }: api.RouteStatus): boolean {
  if (recent === undefined || maintenance) return false;
  const { requests, server_errors: errors, error_periods: periods } = recent;
  const lasts = periods.toString(2).replaceAll('0', '').length >= FAILING.periods;
  const hasMany = hasFailedLately(recent) && errors >= Math.max(FAILING.errors, requests * FAILING.share);
  return lasts && (hasMany || isRouteFailing(recent));
}

function failingFinding(service: string, routes: readonly api.RouteStatus[]): Finding[] {
  const [first] = routes;
  if (first === undefined) return [];
  return [
    {
      code: 'route-failing',
      severity: 'warning',
      subject_kind: 'service',
      subject: service,
      summary: `${first.url} of service ${service} keeps answering 5xx`,
      evidence: routes
        .slice(0, MOST_EVIDENCE)
        .map(
          ({ url, recent }) =>
            `${url}: ${recent!.server_errors} of ${recent!.requests} requests in the last 5 minutes`,
        ),
      remedy: failureRemedy(first),
      command: `tepui logs ${service} --access --since 5m`,
    },
  ];
}

function failureRemedy({ service, closed, ready }: api.RouteStatus): string {
  if (closed !== '') return `Correct its rules. The route is closed, because ${closed}.`;
  if (ready === 0) return `The service has no ready instance. \`tepui services show ${service}\` says why.`;
  return `Find the failing requests in the access log, and their cause in \`tepui logs ${service}\`. If all get 503, check that the service listens on its port.`;
}

function unservedFinding(service: string, routes: readonly api.RouteStatus[]): Finding[] {
  if (routes.length === 0) return [];
  const faults = [...new Set(routes.flatMap((one) => one.faults))];
  return [
    {
      code: 'route-without-balancer',
      severity: 'warning',
      subject_kind: 'service',
      subject: service,
      summary: `No load balancer serves ${routes[0]!.url} of service ${service}`,
      evidence: [...faults, ...routes.map(({ url }) => `${url} is not served`)].slice(0, MOST_EVIDENCE),
      remedy:
        faults.length > 0
          ? 'Remove the cause. The load balancers then open the route by themselves.'
          : 'Run `tepui install lb`. If it is installed, check its `label` parameter and `tepui logs lb/proxy`.',
      command: 'tepui routes',
    },
  ];
}
