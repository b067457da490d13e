import { Command, InvalidArgumentError } from 'commander';
import { Cases } from './cases.js';
import { drawScenario } from './draw.js';
import { huntMutants } from './hunt.js';
import { keep, keptScenarios } from './kept.js';
import { simulate } from './run.js';
import { hasShutdown, type Scenario } from './scenario.js';
import { formatScenario, shrink } from './shrink.js';

interface Flags {
  readonly seeds: readonly [number, number];
  readonly seed?: readonly [number, number];
  readonly shrink?: true;
  readonly rule?: string;
  readonly bail?: true;
  readonly copies?: true;
  readonly shutdowns?: true;
  readonly kept?: true;
  readonly keep?: true;
  readonly mutants?: true | string[];
}

function parseSeeds(text: string): [number, number] {
  const [, from, to = from] = /^(\d+)(?:-(\d+))?$/.exec(text) ?? [];
  if (from === undefined || Number(to) < Number(from))
    throw new InvalidArgumentError('Write a seed such as 7, or a range such as 1-2000.');
  return [Number(from), Number(to)];
}

const KEPT = new Map(keptScenarios().map((scenario) => [scenario.seed!, scenario]));

function scenarioOf(seed: number): Scenario {
  return KEPT.get(seed) ?? drawScenario(seed);
}

async function trace(seed: number, { shrink: shrinks, rule }: Flags): Promise<boolean> {
  let scenario = scenarioOf(seed);
  if (shrinks)
    scenario = await shrink(scenario, async (one) => (await simulate(one, { rule })).time.violation);
  const { violation } = (await simulate(scenario, { print: console.log, rule })).time;
  if (shrinks) console.log(formatScenario(scenario));
  console.log(`seed ${seed}: ${violation?.message ?? 'passed'}`);
  return violation === null;
}

async function search({
  seeds: [from, to],
  rule,
  bail,
  copies,
  shutdowns,
  kept,
  keep: keeps,
}: Flags): Promise<boolean> {
  const all = kept ? [...KEPT.keys()] : Array.from({ length: to - from + 1 }, (_, i) => from + i);
  const seeds = all
    .filter((seed) => !copies || scenarioOf(seed).lastLoss !== undefined)
    .filter((seed) => !shutdowns || hasShutdown(scenarioOf(seed)));
  let [failed, tasks, simulatedMs] = [0, 0, 0];
  const cases = new Cases();
  for (const seed of seeds) {
    const cluster = await simulate(scenarioOf(seed), { rule, cases });
    const { violation, nowMs } = cluster.time;
    tasks += cluster.tasks.size;
    simulatedMs += nowMs;
    if (violation === null) continue;
    failed++;
    console.log(`seed ${seed} at ${(nowMs / 1000).toFixed(1)} s: ${violation.message}`);
    if (keeps) keep(scenarioOf(seed));
    if (bail) return false;
  }
  const { user, system } = process.cpuUsage();
  const [hours, cpuSeconds] = [(simulatedMs / 3_600_000).toFixed(1), ((user + system) / 1e6).toFixed(0)];
  console.log(
    `${seeds.length - failed} of ${seeds.length} seeds passed: ${tasks} tasks, ${hours} simulated hours, ${cpuSeconds} s of CPU`,
  );
  const shortfalls = kept || copies || shutdowns ? [] : cases.shortfalls(seeds.length);
  console.log([cases.format(), ...shortfalls].join('\n'));
  if (failed > 0) console.log('To see why: npm run sim -- services --seed N --shrink');
  return failed === 0 && shortfalls.length === 0;
}

const flags = new Command('npm run sim -- services')
  .description(
    'Simulates services and jobs under faults, and checks the promises of docs/reference/reliability.md.',
  )
  .option('--seeds <from-to>', 'the seeds to run', parseSeeds, [1, 100])
  .option('--seed <n>', 'run one seed, and print its trace', parseSeeds)
  .option('--shrink', 'with --seed: first reduce it to what breaks the rule, and print that scenario')
  .option('--rule <name>', 'check only this rule')
  .option('--copies', 'run only those seeds that are about copies and backups')
  .option('--shutdowns', 'run only those seeds in which hosts shut down')
  .option('--kept', 'run the seeds that have ever failed, instead of --seeds')
  .option('--keep', 'add those of --seeds that fail to the kept seeds')
  .option('--bail', 'stop at the first seed that fails')
  .option(
    '--mutants [name...]',
    'plant faults in copies of the build; the checker of their promise must find each',
  )
  .parse()
  .opts<Flags>();
const { seed, mutants } = flags;
const passed = await (mutants !== undefined
  ? huntMutants(mutants === true ? [] : mutants)
  : seed === undefined
    ? search(flags)
    : trace(seed[0], flags));
process.exitCode = passed ? 0 : 1;
