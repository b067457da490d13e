// `node dist/test/support/ci/plan-main.js FILE [--all | SUITE…]`: prints what .ci/run is to run, and why. FILE gets a line
// for each step, with tabs between its stage, its function of .ci/steps.sh, its name and the words of its command.
import { writeFileSync } from 'node:fs';
import { SelectionError } from '../runner/select.js';
import { checksToRun, chooseByHistory, chooseByName, type Decision } from './choose.js';
import { readHistory } from './history.js';
import { SUITES } from './suites.js';

function chooseForHead(): Decision[] {
  const history = readHistory('.');
  const { budgetMinutes, rotationDays } = SUITES;
  console.log(
    `Recent commits: ${history.commits.length}. Day ${(history.day % rotationDays) + 1} of ${rotationDays} in the rotation. ` +
      `Budget for long suites: ${budgetMinutes} min.`,
  );
  if (history.isPartial) console.log('This clone is shallow, so every file counts as changed.');
  return chooseByHistory(SUITES, history);
}

function main(file: string, names: readonly string[]): void {
  const decisions = names.length === 0 ? chooseForHead() : chooseByName(SUITES, names);
  const width = Math.max(...decisions.map(({ check }) => check.name.length));
  for (const { check, runs, reason } of decisions)
    console.log(`${runs ? 'run  ' : 'leave'}  ${check.name.padEnd(width)}  ${reason}`);
  const left = decisions.filter(({ runs }) => !runs).map(({ check }) => check.name);
  console.log(`Left to .ci/nightly: ${left.length === 0 ? 'none of these' : left.join(', ')}.`);
  const lines = checksToRun(decisions).map(
    ({ stage, runner, name, command }) => `${[stage, runner, name, ...command].join('\t')}\n`,
  );
  writeFileSync(file, lines.join(''));
}

try {
  main(process.argv[2]!, process.argv.slice(3));
} catch (error) {
  if (!(error instanceof SelectionError)) throw error;
  console.error(error.message);
  process.exitCode = 2;
}
