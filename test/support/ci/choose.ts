// Decides which rows of the table of suites a run of .ci/run includes.
import { SelectionError, isAtOrBelow } from '../runner/select.js';
import { DAY_SECONDS, type Commit, type History } from './history.js';
import type { Check, Concerned, LongSuite, SuiteTable } from './suites.js';

/** A commit that is this much older than another counts half as much. */
const HALF_LIFE_SECONDS = DAY_SECONDS / 2;

export interface Decision {
  readonly check: Check;
  readonly runs: boolean;
  readonly reason: string;
}

interface Concern {
  /** The sum over the commits of the share of their files that the check is about. A sweeping commit thus counts little. */
  readonly score: number;
  readonly description: string;
}

function matches(file: string, path: string): boolean {
  return path.startsWith('*') ? file.endsWith(path.slice(1)) : isAtOrBelow(file, path);
}

function scoreOf(paths: readonly string[], { files, ageSeconds }: Commit): number {
  const matching = files.filter((file) => paths.some((path) => matches(file, path))).length;
  if (matching === 0) return 0;
  // The weight of a commit that is years old would round to zero, as if it had changed nothing.
  return Math.max((matching / files.length) * 0.5 ** (ageSeconds / HALF_LIFE_SECONDS), Number.MIN_VALUE);
}

function concernOf({ paths }: Concerned, commits: readonly Commit[]): Concern {
  const total = (some: readonly string[]): number =>
    commits.reduce((sum, commit) => sum + scoreOf(some, commit), 0);
  const score = total(paths);
  if (score === 0) return { score, description: 'no recent change concerns it' };
  const count = commits.filter((commit) => scoreOf(paths, commit) > 0).length;
  const [chief] = paths.toSorted((a, b) => total([b]) - total([a]));
  return { score, description: `score ${score.toFixed(2)} from ${count} of the commits, most for ${chief}` };
}

function minutesOf(suites: readonly LongSuite[]): number {
  return suites.reduce((sum, { minutes }) => sum + minutes, 0);
}

/**
 * Returns the long suites whose turn is on this day. The days' turns take about equally long. They follow the date, since
 * any number of commits may lie between two runs, and so that the fix of a failed run meets the same suites.
 */
export function turnOf({ long, rotationDays }: SuiteTable, day: number): LongSuite[] {
  const turns = Array.from({ length: rotationDays }, (): LongSuite[] => []);
  for (const suite of long.toSorted((a, b) => b.minutes - a.minutes))
    turns.toSorted((a, b) => minutesOf(a) - minutesOf(b))[0]!.push(suite);
  return turns[day % rotationDays]!;
}

/** Returns a decision for each long suite, from the most concerned to the least. */
function chooseLong(table: SuiteTable, { day, commits }: History): Decision[] {
  const turn = turnOf(table, day);
  const ranked = table.long
    .map((suite) => ({ suite, ...concernOf(suite, commits) }))
    .sort((a, b) => b.score - a.score);
  const decisions: Decision[] = [];
  let minutesLeft = table.budgetMinutes - minutesOf(turn);
  for (const { suite, score, description } of ranked) {
    const facts = `${suite.minutes} min; ${description}`;
    if (turn.includes(suite)) {
      decisions.push({ check: suite, runs: true, reason: `${facts}; its turn in the rotation` });
    } else if (score === 0) {
      decisions.push({ check: suite, runs: false, reason: facts });
    } else if (suite.minutes > minutesLeft) {
      decisions.push({ check: suite, runs: false, reason: `${facts}; over the budget` });
    } else {
      minutesLeft -= suite.minutes;
      decisions.push({ check: suite, runs: true, reason: facts });
    }
  }
  return decisions;
}

export function chooseByHistory(table: SuiteTable, history: History): Decision[] {
  return [
    ...table.always.map((check) => ({ check, runs: true, reason: 'always' })),
    ...table.onChange.map((check) => {
      const { score, description } = concernOf(check, history.commits);
      return { check, runs: score > 0, reason: description };
    }),
    ...chooseLong(table, history),
  ];
}

export function allChecks({ always, onChange, long }: SuiteTable): Check[] {
  return [...always, ...onChange, ...long];
}

/** Follows the arguments of .ci/run, which are `--all` or the names of rows. */
export function chooseByName(table: SuiteTable, names: readonly string[]): Decision[] {
  const checks = allChecks(table);
  const known = ['--all', ...checks.map(({ name }) => name)];
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw new SelectionError(`There is no suite named '${unknown}'. Choose from ${known.join(', ')}.`);
  return checks.map((check) => {
    const runs = names.includes('--all') || names.includes(check.name);
    return { check, runs, reason: runs ? 'asked for' : 'not asked for' };
  });
}

/** Returns the chosen checks, preceded by the installations that they need. */
export function checksToRun(decisions: readonly Decision[]): Check[] {
  const chosen = decisions.filter(({ runs }) => runs).map(({ check }) => check);
  return [...new Set(chosen.flatMap(({ needs }) => needs ?? [])), ...chosen];
}
