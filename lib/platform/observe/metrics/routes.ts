import { DURATION_BOUNDS_MS, STATUS_CLASSES } from '../../discovery/index.js';
import { Histogram, samplesByLabel, type MetricSample } from '../../../cluster/metrics/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { HostReport } from '../routes/traffic-survey.js';
import { MOST } from './catalogue.js';

interface RouteValues {
  readonly tepui_route_requests_total: MetricSample[];
  readonly tepui_route_response_duration_seconds: MetricSample[];
  readonly tepui_access_log_dropped_lines_total: MetricSample[];
}

/** Returns the metrics of routes. Each load balancer's host has its own series, so its restart is an ordinary counter reset. */
export function routeValues(reports: readonly HostReport[]): RouteValues {
  const series = new Map<
    string,
    { labels: Record<string, string>; statuses: number[]; durations: Histogram }
  >();
  const dropped = new Map<string, number>();
  for (const { host, dropped_lines: lines } of reports) dropped.set(host, (dropped.get(host) ?? 0) + lines);
  const busiest = reports
    .flatMap(({ host, routes }) => routes.map((route) => ({ balancer: host, route })))
    .sort((a, b) => (b.route.recent?.requests ?? 0) - (a.route.recent?.requests ?? 0))
    .slice(0, MOST.routes);
  for (const { balancer, route } of busiest) {
    const labels = { service: route.service, route: routeLabel(route), balancer };
    const key = JSON.stringify(labels);
    const sum = series.get(key) ?? {
      labels,
      statuses: STATUS_CLASSES.map(() => 0),
      durations: new Histogram(DURATION_BOUNDS_MS),
    };
    series.set(key, sum);
    for (const i of sum.statuses.keys()) sum.statuses[i]! += route.by_status[i] ?? 0;
    for (const i of sum.durations.counts.keys()) sum.durations.counts[i]! += route.by_duration[i] ?? 0;
    sum.durations.sumMs += route.duration_sum_ms;
  }
  const all = [...series.values()];
  return {
    tepui_route_requests_total: all.flatMap(({ labels, statuses }) =>
      STATUS_CLASSES.map((status, i): MetricSample => [{ ...labels, status }, statuses[i]!]),
    ),
    tepui_route_response_duration_seconds: all.map(({ labels, durations }) => [labels, durations]),
    tepui_access_log_dropped_lines_total: samplesByLabel('balancer', dropped),
  };
}

export function routeLabel({ host, shared, port, path }: api.RouteTraffic): string {
  return `${host || '*'}${shared ? '' : `:${port}`}${path}`;
}
