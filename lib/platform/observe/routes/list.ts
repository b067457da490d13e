// Joins the routes of the catalogue with what the load balancers report.
import type { Access } from '../../../protocol/auth/index.js';
import { index } from '../../../base/primitives/index.js';
import {
  addRecent,
  withGroupRoutes,
  mayRead,
  routesOf,
  trafficOwner,
  type BalancerRoute,
} from '../../discovery/index.js';
import { eachInSlices, mapInSlices } from '../../../base/offload/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { ObservedMaster } from '../source.js';
import { RouteGuards } from './guards.js';
import type { ServedRoute, TrafficSurvey } from './traffic-survey.js';

const USUAL_PORTS: Readonly<Record<string, number>> = { http: 80, https: 443 };

/** Lists the routes that the caller may read, with their traffic. `only` names one service, or is empty for all. */
export async function listRoutes(
  source: ObservedMaster,
  survey: TrafficSurvey,
  access: Access,
  only: string,
): Promise<api.ListRoutesReply> {
  await source.directory.refreshFully();
  const all = [...source.directory.services.values()];
  const services = all
    .filter((one) => (only === '' || one.name === only) && hasRoutes(one) && mayRead(access, one))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  if (services.length === 0) return { routes: [], gaps: [] };
  const [traffic, acmeHosts] = await Promise.all([survey.traffic(only), source.acmeHosts(access)]);
  const acmeStates = new Map(acmeHosts.map(({ host, state }) => [host, state]));
  const served = new Map<string, Set<ServedRoute>>();
  for (const one of traffic.routes) index(served, `${one.owner} ${one.host} ${one.path}`, one);
  // A fault may name another team's service, so only callers who may read every service see faults.
  const faults = new Map<string, Set<string>>();
  if (access.allowsAll('service.read'))
    for (const one of traffic.faults) index(faults, `${one.service} ${one.port_name}`, one.text);
  const guards = new RouteGuards();
  await eachInSlices(all, (service) => {
    if (service.ports.some(({ ruled }) => ruled) && mayRead(access, service))
      for (const route of routesOf(service, 0)) guards.add(route);
  });
  const routes = await mapInSlices(services, (service) => {
    const byUrl = new Map<string, api.RouteStatus>();
    const ofLabels = routesOf(withGroupRoutes(service, ['*'], []), 0).filter((one) => one.isLabelled);
    for (const route of [...routesOf(service, 0), ...ofLabels]) {
      const reports = [...(served.get(`${trafficOwner(service)} ${route.host} ${route.path}`) ?? [])].filter(
        (one) => (route.isShared ? one.shared : one.port === route.port),
      );
      const url = routeUrl(route, reports[0]);
      // Show a route from Marathon's labels only if it is served: only a load balancer with `--group` reads labels.
      if (byUrl.has(url) || (route.isLabelled && reports.length === 0)) continue;
      byUrl.set(url, {
        url,
        service: service.name,
        port_name: route.portName,
        ...certificateFields(route, acmeStates),
        ...guards.describe(route),
        lacks_certificate: url.startsWith('https:') && route.tls?.version === 0,
        ready: service.instances.filter(({ ready }) => ready).length,
        instances: service.instances.length,
        maintenance: service.maintenance === true && route.mode === 'http',
        balancers: countBalancers(reports),
        balancers_in_maintenance: countBalancers(reports.filter((one) => one.maintenance)),
        ...(reports.length > 0 && { recent: reports.map(({ recent }) => recent).reduce(addRecent) }),
        closed: reports.find(({ closed }) => closed !== '')?.closed ?? '',
        faults: [...(faults.get(`${service.name} ${route.portName}`) ?? [])],
      });
    }
    return [...byUrl.values()];
  });
  return { routes: routes.flat(), gaps: traffic.gaps };
}

function hasRoutes(service: api.DiscoveredService): boolean {
  return [service, ...service.earlier].some(({ ports }) =>
    ports.some((one) => one.lb ?? one.ruled ?? one.address_lb ?? one.labelled),
  );
}

function countBalancers(reports: readonly ServedRoute[]): number {
  return reports.reduce((sum, { balancers }) => sum + balancers, 0);
}

/**
 * Returns a route's URL. The scheme and port come from `report` if there is one, since only a load balancer knows its
 * shared ports and whether it serves HTTPS.
 */
function routeUrl(
  { mode, tls, redirects, host, address, path, port: own }: BalancerRoute,
  report: ServedRoute | undefined,
): string {
  const scheme = (tls !== undefined || redirects) && report?.https_port !== 0 ? 'https' : mode;
  const port = (scheme === 'https' ? report?.https_port : report?.port) ?? own;
  const name = host || (address?.includes(':') ? `[${address}]` : address) || '*';
  const suffix = port === 0 || port === USUAL_PORTS[scheme] ? '' : `:${port}`;
  return `${scheme}://${name}${suffix}${mode === 'tcp' ? '' : path || '/'}`;
}

function certificateFields(
  { tls, host }: BalancerRoute,
  acmeStates: ReadonlyMap<string, string>,
): Pick<api.RouteStatus, 'certificate_source' | 'certificate_secret' | 'certificate_state'> {
  if (tls === undefined) return { certificate_source: '', certificate_secret: '', certificate_state: '' };
  const stored = tls.version === 0 ? 'missing' : 'set';
  return tls.acme === undefined
    ? { certificate_source: 'secret', certificate_secret: tls.secret, certificate_state: stored }
    : {
        certificate_source: 'acme',
        certificate_secret: '',
        certificate_state: acmeStates.get(host) ?? stored,
      };
}
