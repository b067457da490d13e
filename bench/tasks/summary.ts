// Turns the benchmark's results into medians, ratios and text.
import { percentile, round } from '../support/statistics.js';
import type { Cost } from './measure.js';

export interface Figures {
  readonly system: string;
  /** Only a peer has a setting. */
  readonly setting?: string;
  readonly row: string;
  readonly perSecond: number;
  /** The median time of a task that is launched when the one before it has finished. */
  readonly oneTaskMs: number;
  /** The same with a pause before each task. */
  readonly afterPauseMs: number;
}

export type Result = Figures & Cost;

/** Each figure with its name in the text, and the sign that sorts its best value first. */
const FIGURES = [
  ['perSecond', 'rate', -1],
  ['oneTaskMs', 'time of one task', 1],
  ['afterPauseMs', 'time of one task after a pause', 1],
] as const;

/** One of Tepui's figures, divided by the best that the peer has with any setting. */
export interface Ratio {
  readonly row: string;
  readonly figure: (typeof FIGURES)[number][0];
  readonly ratio: number;
  readonly peer: string;
  readonly setting: string;
}

/** `rounds` has the results of one system with one setting. */
export function medians(rounds: readonly Figures[]): Figures {
  const { system, setting, row } = rounds[0]!;
  const median = (figure: Ratio['figure']): number =>
    percentile(
      rounds.map((one) => one[figure]),
      50,
    );
  return {
    system,
    ...(setting !== undefined && { setting }),
    row,
    perSecond: median('perSecond'),
    oneTaskMs: median('oneTaskMs'),
    afterPauseMs: median('afterPauseMs'),
  };
}

export function ratios(tepui: Figures, all: readonly Figures[]): Ratio[] {
  const peers = all.filter(({ setting }) => setting !== undefined);
  if (peers.length === 0) return [];
  return FIGURES.map(([figure, , sign]) => {
    const best = peers.toSorted((a, b) => sign * (a[figure] - b[figure]))[0]!;
    return {
      row: tepui.row,
      figure,
      ratio: tepui[figure] / best[figure],
      peer: best.system,
      setting: best.setting!,
    };
  });
}

export function describeRatio({ row, figure, ratio, peer, setting }: Ratio): string {
  const [, name] = FIGURES.find(([key]) => key === figure)!;
  return `${row}: Tepui's ${name} is ${round(ratio, 2)} times ${peer}'s best (${setting})`;
}

export function describeFigures({
  system,
  setting,
  row,
  perSecond,
  oneTaskMs,
  afterPauseMs,
}: Figures): string {
  const name = setting === undefined ? system : `${system} (${setting})`;
  const rate = round(perSecond, perSecond < 10 ? 2 : 0);
  return `${name}, ${row}: ${rate} tasks a second; one task in ${round(oneTaskMs)} ms, after a pause in ${round(afterPauseMs)} ms`;
}

export function describeResult(result: Result): string {
  const { entries, parts } = result;
  const raft = entries === undefined ? '' : `; ${round(entries, 2)} Raft entries for each task`;
  const lines = Object.entries(parts).map(([name, { cpuMs, syncs, messages, systemCalls }]) => {
    const traced =
      systemCalls === undefined
        ? ''
        : `, ${round(syncs!, 2)} syncs, ${round(messages!, 2)} messages, ${round(systemCalls)} system calls`;
    return `  ${name.padEnd(12)}${round(cpuMs, 2)} ms of CPU time${traced}`;
  });
  return [describeFigures(result) + raft, ...lines].join('\n');
}
