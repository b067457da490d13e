import { createRequire } from 'node:module';
import type { Metric, Registry } from 'prom-client';
import { assert } from '../../base/primitives/index.js';
import type { MetricFamily, MetricLabels, MetricSample } from './family.js';
import { RecentHistogram } from './recent-histogram.js';

export const METRICS_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

interface Value {
  readonly metricName: string;
  readonly labels: MetricLabels;
  readonly value: number;
}

/** Renders the metric families in Prometheus's text format. */
export async function renderMetrics(families: readonly MetricFamily[]): Promise<string> {
  // Load only the registry file. The index of prom-client also loads cluster support and OpenTelemetry, which would
  // stall a master's event loop at its first scrape.
  const registry = new (createRequire(import.meta.url)('prom-client/lib/registry.js') as typeof Registry)();
  for (const { name, help, type, samples } of families) {
    const values = samples.flatMap((sample) => (type === 'summary' ? summaryValues : valuesOf)(name, sample));
    registry.registerMetric({ name, get: () => ({ name, help, type, values }) } as unknown as Metric);
  }
  // prom-client writes "Nan", which not every parser takes for NaN.
  return (await registry.metrics()).replaceAll('\n\n', '\n').replaceAll('} Nan\n', '} NaN\n');
}

function valuesOf(name: string, [labels, value]: MetricSample): Value[] {
  if (typeof value === 'number') return [{ metricName: name, labels, value }];
  let count = 0;
  const buckets = Array.from(value.counts, (inBucket, i) => {
    const boundMs = value.boundsMs[i];
    const le = boundMs === undefined ? '+Inf' : String(boundMs / 1000);
    return { metricName: `${name}_bucket`, labels: { ...labels, le }, value: (count += inBucket) };
  });
  return [
    ...buckets,
    { metricName: `${name}_sum`, labels, value: value.sumMs / 1000 },
    { metricName: `${name}_count`, labels, value: count },
  ];
}

/** Renders a summary as ZooKeeper does: in milliseconds, with a median that is NaN while there is no recent duration. */
function summaryValues(name: string, [labels, value]: MetricSample): Value[] {
  assert(value instanceof RecentHistogram, 'a summary needs the recent durations');
  const recent = value.recentMs();
  return [
    { metricName: name, labels: { ...labels, quantile: '0.5' }, value: recent[recent.length >> 1] ?? NaN },
    { metricName: `${name}_count`, labels, value: value.count },
    { metricName: `${name}_sum`, labels, value: value.sumMs },
  ];
}
