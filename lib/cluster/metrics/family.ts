import type { Histogram } from './histogram.js';

export type MetricLabels = Readonly<Record<string, string>>;

export interface MetricDefinition {
  readonly type: 'gauge' | 'counter' | 'histogram' | 'summary' | 'untyped';
  readonly help: string;
  readonly labels?: readonly string[];
}

export type MetricSample = readonly [labels: MetricLabels, value: number | Histogram];

/** A Prometheus metric family: the definition of a metric together with its current samples. */
export interface MetricFamily extends MetricDefinition {
  readonly name: string;
  readonly samples: readonly MetricSample[];
}

/** Combines a table of metric definitions with the metrics' current values. Leaves out metrics that have no samples. */
export function buildFamilies<Name extends string>(
  rows: Readonly<Record<Name, MetricDefinition>>,
  values: Readonly<Record<Name, number | Histogram | readonly MetricSample[]>>,
): MetricFamily[] {
  return (Object.keys(rows) as Name[]).flatMap((name) => {
    const value = values[name];
    const samples = Array.isArray(value)
      ? (value as MetricSample[])
      : [[{}, value as number | Histogram] as const];
    return samples.length === 0 ? [] : [{ ...rows[name], name, samples }];
  });
}

/** Returns one sample for each entry. The sample's only label is named `label`, and its value is the entry's key. */
export function samplesByLabel(
  label: string,
  entries: Iterable<readonly [string, number | Histogram]>,
): MetricSample[] {
  return Array.from(entries, ([key, value]) => [{ [label]: key }, value]);
}
