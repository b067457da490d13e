import { MUTANTS, findMutant } from './mutants.js';
import { simulateSeed } from './seed.js';

const SEEDS_PER_MUTANT = 3000;

function runSeeds(from: number, to: number): void {
  const totals = new Map<string, number>();
  let passed = 0;
  for (let seed = from; seed <= to; seed++) {
    const { violation, counts, trace } = simulateSeed(seed);
    if (from === to) console.log(trace.join('\n'));
    if (violation === undefined) passed++;
    else console.log(`seed ${seed}: ${violation.message}`);
    for (const [what, count] of counts) totals.set(what, (totals.get(what) ?? 0) + count);
  }
  for (const what of [...totals.keys()].sort())
    console.log(`${String(totals.get(what)).padStart(8)} ${what}`);
  console.log(`${passed} of ${to - from + 1} seeds passed`);
  if (passed <= to - from) process.exitCode = 1;
}

async function runMutants(): Promise<void> {
  for (const mutant of MUTANTS) {
    const [rule, about] = mutant;
    const seed = await findMutant(mutant, SEEDS_PER_MUTANT);
    console.log(`${rule}: ${about}: ${seed === undefined ? 'NOT FOUND' : `found by seed ${seed}`}`);
    if (seed === undefined) process.exitCode = 1;
  }
}

const argument = process.argv[2] ?? '1-1000';
const [, from, to = from] = /^(\d+)(?:-(\d+))?$/.exec(argument) ?? [];
if (argument === '--mutants') await runMutants();
else if (Number(from) <= Number(to)) runSeeds(Number(from), Number(to));
else {
  console.error('Usage: npm run sim -- leases [FROM-TO | SEED | --mutants]. A single seed prints its trace.');
  process.exitCode = 2;
}
