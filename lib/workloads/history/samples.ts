// The samples that agents and masters write, and that masters query. No label names a task, so the series stay few.

export type SampleLabels = Readonly<Record<string, string>>;

/** The metrics of each source. All are gauges: a rate or a count covers the time since the previous sample. */
interface SampleMetrics {
  /** The metrics of a host, with the label `host`. */
  readonly host:
    | 'cpus'
    | 'cpus_reserved'
    | 'cpus_total'
    | 'memory_bytes'
    | 'memory_reserved_bytes'
    | 'memory_total_bytes'
    | 'disk_bytes'
    | 'disk_total_bytes';
  /** The metrics of a workload, with the labels `host`, `kind`, `role` and `name`. */
  readonly workload:
    | `${'' | 'task_'}${'cpus' | 'cpus_reserved' | 'memory_bytes' | 'memory_reserved_bytes'}`
    | 'memory_limit_bytes'
    | 'tasks'
    | 'oom_kills'
    | 'throttled_share';
  /** The metrics of a volume, with the labels `host`, `role` and `volume`. */
  readonly volume: 'disk_bytes' | 'disk_total_bytes';
  /** The metrics of a route, with a workload's labels and `route`. `host` is the load balancer's host. */
  readonly route: `${'requests' | 'client_errors' | 'server_errors' | 'response_ms'}_per_second`;
}

export type SampleSource = keyof SampleMetrics;
export type SampleValues<Source extends SampleSource> = Partial<Record<SampleMetrics[Source], number>>;

export function sampleName(source: SampleSource, metric: string): string {
  return `tepui_history_${source}_${metric}`;
}

/** Formats the finite values in Prometheus's text format. Fractions keep four digits, which compress far better. */
export function formatSamples<Source extends SampleSource>(
  source: Source,
  labels: SampleLabels,
  values: SampleValues<Source>,
  timeMs: number,
): string {
  const labelText = Object.entries(labels)
    .map(([name, value]) => `${name}="${value.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n')}"`)
    .join();
  return Object.entries(values as Record<string, number>)
    .filter(([, value]) => Number.isFinite(value))
    .map(
      ([metric, value]) =>
        `${sampleName(source, metric)}{${labelText}} ${Number.isInteger(value) ? value : value.toPrecision(4)} ${timeMs}\n`,
    )
    .join('');
}

/** Returns a volume's id without the random part, which changes when the volume moves or is restored. */
export function volumeLabel(volumeId: string): string {
  return volumeId.replace(/\.[0-9a-f]+-(\w+)$/, '.$1');
}
