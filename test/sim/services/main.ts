import { Command, InvalidArgumentError } from 'commander';
import { Cases } from './cases.js';
import { drawScenario } from './draw.js';
import { huntMutants } from './hunt.js';
import { simulate } from './run.js';
import { formatScenario, shrink } from './shrink.js';

interface Flags {
  readonly seeds: readonly [number, number];
  readonly seed?: readonly [number, number];
  readonly shrink?: true;
  readonly rule?: string;
  readonly bail?: true;
  readonly mutants?: true | string[];
}

function parseSeeds(text: string): [number, number] {
  const [, from, to = from] = /^(\d+)(?:-(\d+))?$/.exec(text) ?? [];
  if (from === undefined || Number(to) < Number(from))
    throw new InvalidArgumentError('Write a seed such as 7, or a range such as 1-2000.');
  return [Number(from), Number(to)];
}

async function trace(seed: number, { shrink: shrinks, rule: only }: Flags): Promise<boolean> {
  let scenario = drawScenario(seed);
  const rule = shrinks ? (await simulate(scenario, { rule: only })).time.violation?.rule : undefined;
  if (rule !== undefined) scenario = await shrink(scenario, rule);
  const { violation } = (await simulate(scenario, { print: console.log, rule: only })).time;
  if (shrinks) console.log(formatScenario(scenario));
  console.log(`seed ${seed}: ${violation?.message ?? 'passed'}`);
  return violation === null;
}

async function search({ seeds: [from, to], rule, bail }: Flags): Promise<boolean> {
  let [failed, tasks, simulatedMs] = [0, 0, 0];
  const cases = new Cases();
  for (let seed = from; seed <= to; seed++) {
    const cluster = await simulate(drawScenario(seed), { rule, cases });
    const { violation, nowMs } = cluster.time;
    tasks += cluster.tasks.size;
    simulatedMs += nowMs;
    if (violation === null) continue;
    failed++;
    console.log(`seed ${seed} at ${(nowMs / 1000).toFixed(1)} s: ${violation.message}`);
    if (bail) return false;
  }
  const { user, system } = process.cpuUsage();
  const [hours, cpuSeconds] = [(simulatedMs / 3_600_000).toFixed(1), ((user + system) / 1e6).toFixed(0)];
  console.log(
    `${to - from + 1 - failed} of ${to - from + 1} seeds passed: ${tasks} tasks, ${hours} simulated hours, ${cpuSeconds} s of CPU`,
  );
  const shortfalls = cases.shortfalls(to - from + 1);
  console.log([cases.format(), ...shortfalls].join('\n'));
  if (failed > 0) console.log('To see why: npm run sim -- services --seed N --shrink');
  return failed === 0 && shortfalls.length === 0;
}

const flags = new Command('npm run sim -- services')
  .description(
    'Simulates services and jobs under faults, and checks the promises of docs/reference/promises.md.',
  )
  .option('--seeds <from-to>', 'the seeds to run', parseSeeds, [1, 100])
  .option('--seed <n>', 'run one seed, and print its trace', parseSeeds)
  .option('--shrink', 'with --seed: first reduce it to what breaks the rule, and print that scenario')
  .option('--rule <name>', 'check only this rule')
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
