// Builds MetricsQL. Text from a caller or a store enters only as a quoted literal.
import { index } from '../../../base/primitives/index.js';
import { sampleName, type SampleLabels, type SampleSource } from '../../../workloads/history/index.js';
import { SAMPLE_MS } from '../../../cluster/metrics/index.js';
import type { SeriesKind, Metric, SeriesRequest } from './request.js';

/** For each source of samples: `listed` is a metric that every host, workload, volume or route has, and `label` holds its name. */
const SOURCES: Readonly<Record<SampleSource, { readonly listed: string; readonly label: string }>> = {
  host: { listed: 'memory_bytes', label: 'host' },
  workload: { listed: 'tasks', label: 'name' },
  volume: { listed: 'disk_bytes', label: 'volume' },
  route: { listed: 'requests_per_second', label: 'name' },
};

/** For each kind of request, the labels that a query groups by. Projects have none, since each gets its own queries. */
export const GROUP_LABELS: Readonly<Record<SeriesKind, readonly string[]>> = {
  host: ['host'],
  service: ['name'],
  job: ['name'],
  project: [],
  volume: ['role', 'volume'],
  route: ['name', 'route'],
};

/** Returns a selector for one metric of each host, workload, volume or route that a request may mean, to list them. */
export function listingSelector({ kind, name, project, host }: SeriesRequest, source: SampleSource): string {
  const filters = equalTo({ __name__: sampleName(source, SOURCES[source].listed), host });
  if (kind === 'host') filters.push(...equalTo({ host: name }));
  else if (kind !== 'volume') {
    if (kind !== 'project') filters.push(...equalTo({ kind: kind === 'job' ? 'job' : 'service', name }));
    for (const group of kind === 'project' ? [project, name] : [project])
      if (group !== '') filters.push(`name=~${JSON.stringify(`${literal(group)}/.+`)}`);
  }
  return `{${filters.join()}}`;
}

/**
 * Returns the range query for one metric of the stored series whose labels are in `members`. Each result's label `rollup`
 * says whether it is a step's sum, count or maximum.
 */
export function rangeQuery(
  { kind, host }: SeriesRequest,
  { name, source, combination }: Metric,
  members: readonly SampleLabels[],
  stepMs: number,
): string {
  const select = (metric: string): string => memberSelector(source, metric, members, host);
  const group = GROUP_LABELS[kind];
  if (combination === 'each') {
    const rollup = (across: string, over: string): string =>
      `label_set(${across}(${over}(s[${stepMs}ms])) by (${group.join()}), "rollup", "${over}")`;
    return `WITH (s = ${select(name)}) union(${rollup('sum', 'sum_over_time')}, ${rollup('sum', 'count_over_time')}, ${rollup('max', 'max_over_time')})`;
  }
  // The window holds one sample, so that no value is carried over a gap, and a repeated sample counts once.
  const total = (metric: string): string =>
    `sum(last_over_time(${select(metric)}[${SAMPLE_MS}ms])) by (${group.join()})`;
  const samples =
    combination === 'per-request'
      ? `${total(`${name}_per_second`)} / (${total('requests_per_second')} > 0)`
      : total(name);
  return `aggr_over_time(("sum_over_time", "count_over_time", "max_over_time"), (${samples})[${stepMs}ms:${SAMPLE_MS}ms])`;
}

function memberSelector(
  source: SampleSource,
  metric: string,
  members: readonly SampleLabels[],
  host: string,
): string {
  const { label } = SOURCES[source];
  const names = new Map<string, Set<string>>();
  for (const { kind = '', role = '', [label]: name = '' } of members) {
    const filters = [
      ...equalTo({ __name__: sampleName(source, metric), kind, host }),
      `role=${JSON.stringify(role)}`,
    ];
    index(names, filters.join(), literal(name));
  }
  return `{${Array.from(names, ([filters, own]) => `${filters},${label}=~${JSON.stringify([...own].join('|'))}`).join(' or ')}}`;
}

/** Returns a label filter for each label that has a value. An empty value matches anything. */
function equalTo(labels: SampleLabels): string[] {
  return Object.entries(labels).flatMap(([name, value]) =>
    value === '' ? [] : `${name}=${JSON.stringify(value)}`,
  );
}

function literal(text: string): string {
  return text.replace(/[\\.+*?()|[\]{}^$]/g, '\\$&');
}
