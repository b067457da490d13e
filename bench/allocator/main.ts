import { Command, InvalidArgumentError, Option } from 'commander';
import { sizeHeapFor } from '../../lib/programs/node/engine.js';
import { report } from '../support/report.js';
import { percentile, round } from '../support/statistics.js';
import { SHAPES, cluster, type Shape } from './clusters.js';
import { Leader, measure, type RoundCost } from './leader.js';

type Size = readonly [agents: number, frameworks: number];

interface Options {
  readonly sizes: readonly Size[];
  readonly shapes: readonly Shape[];
  readonly all: boolean;
  readonly json: boolean;
}

/** Those of the benchmarks in Mesos's hierarchical_allocator_benchmarks.cpp. */
const AGENTS = [1_000, 5_000, 10_000, 20_000, 30_000, 50_000];
const FRAMEWORKS = [1, 50, 100, 200, 500, 1_000, 3_000, 6_000];
const ROUNDS = 5;
const LAPS = [100, 1_000, 6_000];

function sizesOf(text: string): Size[] {
  return text.split(',').map((size) => {
    const match = /^([1-9]\d*)x([1-9]\d*)$/.exec(size);
    if (match === null) throw new InvalidArgumentError('Write agents x frameworks, such as 10000x1000.');
    return [Number(match[1]), Number(match[2])];
  });
}

/** Each round offers the whole cluster, and every offer is declined for good before the next. */
function rounds(shape: Shape, [agents, frameworks]: Size) {
  const leader = new Leader(cluster(shape, agents, frameworks));
  const load = leader.load();
  const costs: RoundCost[] = [];
  let offers = 0;
  while (costs.length < Math.min(ROUNDS, Math.ceil(frameworks / 2))) {
    costs.push(leader.round());
    const made = leader.offers.outstanding();
    offers ||= made.length;
    leader.decline(made);
  }
  const median = (of: (cost: RoundCost) => number): number => round(percentile(costs.map(of), 50));
  const slicesMs = [load, ...costs].flatMap((cost) => cost.slicesMs);
  return {
    shape,
    agents,
    frameworks,
    offers,
    load_cpu_ms: round(load.cpuMs),
    first_cpu_ms: round(costs[0]!.cpuMs),
    cpu_ms: median(({ cpuMs }) => cpuMs),
    wall_ms: median(({ wallMs }) => wallMs),
    slice_p99_ms: round(percentile(slicesMs, 99)),
    slice_max_ms: round(Math.max(...slicesMs)),
  };
}

function lap(frameworks: number) {
  const stateMachine = cluster('one-role', 1, frameworks);
  const costs = Array.from({ length: ROUNDS }, () => {
    const leader = new Leader(stateMachine);
    leader.load();
    return measure(() => {
      if (leader.lap() !== frameworks) throw new Error('the lap did not visit each framework once');
    });
  });
  const median = (values: readonly number[]): number => round(percentile(values, 50));
  return {
    frameworks,
    cpu_ms: median(costs.map(({ cpuMs }) => cpuMs)),
    wall_ms: median(costs.map(({ wallMs }) => wallMs)),
  };
}

function table(rows: readonly Readonly<Record<string, string | number>>[]): string[] {
  return [Object.keys(rows[0]!), ...rows.map((row) => Object.values(row))].map((cells) =>
    cells.map((cell) => String(cell).padStart(13)).join(''),
  );
}

const options = new Command('npm run bench -- allocator')
  .description("What a round of allocation costs the leader, without consensus or the offers' delivery")
  .addOption(
    new Option('--sizes <list>', 'agents x frameworks, separated by commas')
      .argParser(sizesOf)
      .default(sizesOf('1000x1000,10000x1000'), '1000x1000,10000x1000'),
  )
  .addOption(
    new Option('--shapes <shape...>', 'how frameworks are organised').choices(SHAPES).default(SHAPES),
  )
  .option('--all', 'every size from 1,000 agents x 1 framework to 50,000 x 6,000', false)
  .option('--json', 'one JSON line', false)
  .parse()
  .opts<Options>();

sizeHeapFor(0);
const sizes = options.all
  ? AGENTS.flatMap((agents) => FRAMEWORKS.map((frameworks): Size => [agents, frameworks]))
  : options.sizes;
// Otherwise the first size would pay for compiling the code, and look no cheaper than one ten times as large.
for (const shape of options.shapes) rounds(shape, [1_000, 100]);
const results = options.shapes.flatMap((shape) => sizes.map((size) => rounds(shape, size)));
const laps = LAPS.map(lap);
report(
  [...table(results), '', 'one agent, which every framework declines:', ...table(laps)],
  { rounds: results, laps },
  options.json,
);
