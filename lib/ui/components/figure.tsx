import { Chart, type ChartProps } from './chart.js';

/** A current value over its chart. */
export function Figure({ detail, ...chart }: ChartProps & { readonly detail?: string }) {
  const last = chart.points.at(-1);
  return (
    <section class="card figure">
      <h2>{chart.label}</h2>
      <p>
        <strong>{last === undefined ? '–' : chart.format(last[1])}</strong>{' '}
        <span class="muted">{detail}</span>
      </p>
      <Chart {...chart} />
    </section>
  );
}
