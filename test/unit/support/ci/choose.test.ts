import assert from 'node:assert/strict';
import { checksToRun, chooseByHistory, chooseByName, type Decision } from '../../../support/ci/choose.js';
import { DAY_SECONDS, type Commit } from '../../../support/ci/history.js';
import type { Check, LongSuite, SuiteTable } from '../../../support/ci/suites.js';

const check = (name: string): Check => ({ name, stage: 'timed', runner: 'step', command: ['true'] });
const long = (name: string, minutes: number): LongSuite => ({
  ...check(name),
  minutes,
  paths: [`lib/${name}`],
});
const INSTALL = check('install');

/** Each long suite has a day of its own, and the first day is that of `a`. Three minutes then remain. */
const TABLE: SuiteTable = {
  budgetMinutes: 6,
  rotationDays: 4,
  always: [check('types')],
  onChange: [{ ...check('go'), paths: ['*.go', 'protos'] }],
  long: [
    long('a', 3),
    { ...long('b', 2), needs: INSTALL },
    { ...long('c', 2), needs: INSTALL },
    long('d', 1),
  ],
};

const commit = (...files: string[]): Commit => ({ ageSeconds: 0, files });
const decide = (commits: Commit[], day = 0): Decision[] =>
  chooseByHistory(TABLE, { day, commits, isPartial: false });
const namesOf = (decisions: Decision[]): string[] => checksToRun(decisions).map(({ name }) => name);
const longOf = (commits: Commit[], day = 0): string =>
  namesOf(decide(commits, day))
    .filter((name) => TABLE.long.some((suite) => suite.name === name))
    .join(' ');

describe("CI's choice of suites", () => {
  it("has only the checks of every run and the day's turn if no change concerns a suite", () => {
    assert.deepEqual(namesOf(decide([commit('docs/a.md', 'lib/dd/x.ts'), commit()])), ['types', 'a']);
  });

  it('gives each long suite its turn on one of the days of the rotation', () => {
    assert.deepEqual(
      [0, 1, 2, 3, 4].map((day) => longOf([], day)),
      ['a', 'b', 'c', 'd', 'a'],
    );
  });

  it("keeps the day's turn, however much the changes concern other suites", () => {
    assert.equal(longOf([commit('lib/b/x'), commit('lib/c/x'), commit('lib/d/x')]), 'b d a');
  });

  it('prefers the suite that more commits concern, and fills the rest of the budget with a shorter one', () => {
    const commits = [commit('lib/b/x'), commit('lib/c/x'), commit('lib/c/y'), commit('lib/d/x', 'docs/d.md')];
    assert.equal(longOf(commits), 'c d a');
    assert.equal(
      decide(commits).find(({ check: { name } }) => name === 'b')!.reason,
      '2 min; score 1.00 from 1 of the commits, most for lib/b; over the budget',
    );
  });

  it('prefers the subject of a commit to what sweeping commits touch in passing', () => {
    const sweep = commit('lib/b/x', 'lib/b/y', ...Array.from({ length: 20 }, (_, i) => `lib/other/${i}`));
    assert.equal(longOf([sweep, sweep, commit('lib/c/x')]), 'c a');
  });

  it("prefers today's change to two of yesterday", () => {
    const yesterday = { ...commit('lib/b/x'), ageSeconds: DAY_SECONDS };
    assert.equal(longOf([commit('lib/c/x'), yesterday, yesterday]), 'c a');
  });

  it('runs a linter for any change to its language, however small or old', () => {
    for (const ageSeconds of [0, 1000 * DAY_SECONDS])
      for (const file of ['bench/load.go', 'protos/a.proto'])
        assert.deepEqual(namesOf(decide([{ ageSeconds, files: ['a.ts', file] }])), ['types', 'go', 'a']);
  });

  it('installs software once, and only for chosen suites', () => {
    assert.deepEqual(namesOf(chooseByName(TABLE, ['c', 'b'])), ['install', 'b', 'c']);
    assert.deepEqual(namesOf(chooseByName(TABLE, ['d'])), ['d']);
  });

  it('has every row with --all', () => {
    assert.deepEqual(namesOf(chooseByName(TABLE, ['--all'])), ['install', 'types', 'go', 'a', 'b', 'c', 'd']);
  });

  it('refuses an unknown name, and lists the known ones', () => {
    assert.throws(
      () => chooseByName(TABLE, ['a', 'e']),
      /no suite named 'e'\. Choose from --all, types, go, a/,
    );
  });
});
