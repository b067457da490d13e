// Compares this tree with another release. CPU time for each request varies less than the rate on a busy host.
import { DevCluster, TEPUI } from '../../test/support/dev-cluster.js';
import { cpuSeconds } from '../cluster/cpu-meter.js';
import { percentile, round } from '../support/statistics.js';
import type { LoadGenerator, LoadOptions, LoadResult } from './load-process.js';
import { untilProcessesRest } from './rest.js';
import { FILLS, type LoadRow } from './rows.js';
import { doubts, type Pace } from './steady.js';

/** The medians of one release's turns. */
interface ReleaseFigures {
  readonly row: string;
  readonly program: string;
  readonly perSecond: number;
  /** Of all three masters, for each request. */
  readonly cpuUs: number;
  readonly notes: readonly string[];
}

type Turn = LoadResult & { readonly cpuUs: number };

/** It includes the work that the masters put off, such as compactions. */
async function turn(load: LoadGenerator, cluster: DevCluster, options: LoadOptions): Promise<Turn> {
  const pids = cluster.announcement.masters.map(({ pid }) => pid);
  const usedUs = (): number => 1e6 * pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0);
  const beforeUs = usedUs();
  const result = await load.run(cluster.zooKeeper.split(','), { ...options, ramp: 0 });
  await untilProcessesRest(pids);
  return { ...result, cpuUs: (usedUs() - beforeUs) / result.done };
}

export class ReleaseComparison {
  private readonly sides: { readonly program: string; readonly cluster: DevCluster }[] = [];
  private readonly load: LoadGenerator;
  private readonly pace: Pace;
  private readonly progress: (text: string) => void;

  constructor(load: LoadGenerator, pace: Pace, progress: (text: string) => void) {
    this.load = load;
    this.pace = pace;
    this.progress = progress;
  }

  async measure(other: string, rows: readonly LoadRow[]): Promise<ReleaseFigures[]> {
    const seconds = this.pace.warmUpSeconds / rows.length;
    const warmUps = seconds === 0 ? [] : rows.map(({ load }) => ({ ...load, seconds }));
    for (const program of [TEPUI, other]) {
      const cluster = await DevCluster.start({ program });
      this.sides.push({ program, cluster });
      for (const options of [...FILLS, ...warmUps]) await turn(this.load, cluster, options);
    }
    const figures: ReleaseFigures[] = [];
    for (const row of rows) figures.push(...(await this.byTurns(row)));
    return figures;
  }

  async stop(): Promise<void> {
    await Promise.all(this.sides.splice(0).map(({ cluster }) => cluster.stop()));
  }

  private async byTurns({ name, load }: LoadRow): Promise<ReleaseFigures[]> {
    const sides = this.sides.map((side) => ({ ...side, turns: [] as Turn[] }));
    for (let i = 0; i < this.pace.rounds; i++)
      for (const { program, cluster, turns } of i % 2 === 0 ? sides : sides.toReversed()) {
        const one = await turn(this.load, cluster, { ...load, seconds: this.pace.seconds });
        turns.push(one);
        this.progress(`${name} ${program}: ${one.ops_s} /s, ${round(one.cpuUs, 1)} µs`);
      }
    return sides.map(({ program, turns }) => {
      const median = (key: 'ops_s' | 'cpuUs'): number =>
        round(
          percentile(
            turns.map((one) => one[key]),
            50,
          ),
          1,
        );
      const notes = doubts(new Map([[program, turns]]));
      return { row: name, program, perSecond: median('ops_s'), cpuUs: median('cpuUs'), notes };
    });
  }
}
