import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { allChecks, checksToRun, chooseByHistory, turnOf } from '../../../support/ci/choose.js';
import { SUITES, type Check } from '../../../support/ci/suites.js';
import { testCommands } from '../../../support/runner/commands.js';
import { NODE_ONLY, isAtOrBelow, readTestFiles } from '../../../support/runner/select.js';

const FILES = readTestFiles('test');
const CHECKS = allChecks(SUITES);

/** Returns the names of the test files that a row runs. Throws if `npm test` would refuse the row's arguments. */
function filesOf({ command }: Check): string[] {
  const at = command.indexOf('npm');
  if (at < 0 || command[at + 1] !== 'test') return [];
  return testCommands(FILES, command.slice(at + 3))
    .flat()
    .flatMap((word) => /^dist\/test\/(.*)\.test\.js$/.exec(word)?.[1] ?? []);
}

const tagged = (tag: string): string[] =>
  FILES.filter(({ tags }) => tags.includes(tag)).map(({ name }) => name);
const needsOnlyNode = (name: string): boolean => NODE_ONLY.some((directory) => isAtOrBelow(name, directory));

describe("the table of CI's suites", () => {
  it('has a row for every file with the tag ci', () => {
    const covered = new Set(CHECKS.filter(({ name }) => name !== 'terminal').flatMap(filesOf));
    assert.deepEqual(
      tagged('ci').filter((name) => !covered.has(name)),
      [],
    );
  });

  it('has one row for each suite that images.test.ts nests', () => {
    const list = /for \(const suite of \[([^\]]+)\]/.exec(
      readFileSync('test/hosts/root/images.test.ts', 'utf8'),
    );
    const rows = CHECKS.filter((check) => filesOf(check).includes('hosts/root/images'));
    for (const [, nested] of list![1]!.matchAll(/'(.+?)'/g)) {
      const title = `pass the tests of images/${nested}-suite.ts`;
      assert.equal(rows.filter(({ command }) => new RegExp(command.at(-1)!).test(title)).length, 1, title);
    }
  });

  it('runs each slow file that has the tag ci and needs only Node in every run, and no serial one beside another', () => {
    const filesIn = (row: string): string[] => filesOf(SUITES.always.find(({ name }) => name === row)!);
    assert.deepEqual(filesIn('serial-tests'), tagged('serial'));
    assert.deepEqual(
      [...filesIn('slow-tests'), ...filesIn('serial-tests')].sort(),
      tagged('ci').filter(needsOnlyNode).sort(),
    );
  });

  it('names only paths and programs that exist', () => {
    const paths = [...SUITES.onChange, ...SUITES.long].flatMap((check) => check.paths);
    const programs = CHECKS.flatMap(({ command, needs }) => [...command, ...(needs?.command ?? [])]).filter(
      (word) => /\.(?:js|sh)$/.test(word),
    );
    assert.deepEqual(
      [...paths, ...programs].filter((path) => !path.startsWith('*') && !existsSync(path)),
      [],
    );
  });

  it('gives each row a name of its own', () => {
    assert.equal(new Set(CHECKS.map(({ name }) => name)).size, CHECKS.length);
  });

  it('reaches every long suite in one rotation, and leaves time for the longest on each day', () => {
    const turns = Array.from({ length: SUITES.rotationDays }, (_, day) => turnOf(SUITES, day));
    assert.deepEqual(new Set(turns.flat()), new Set(SUITES.long));
    const longest = Math.max(...SUITES.long.map(({ minutes }) => minutes));
    for (const turn of turns)
      assert.ok(turn.reduce((sum, { minutes }) => sum + minutes, longest) <= SUITES.budgetMinutes);
  });

  for (const [file, linters] of Object.entries({
    'lib/a.ts': [],
    'drivers/java/A.java': ['lint-java-python-shell'],
    'examples/a.py': ['lint-java-python-shell'],
    'deploy/a.sh': ['lint-java-python-shell'],
    '.ci/run': ['lint-java-python-shell'],
    'bench/a.go': ['lint-go-schemas'],
    'protos/a.proto': ['lint-java-python-shell', 'lint-go-schemas'],
  }))
    it(`has the linters for a change to ${file}`, () => {
      const history = { day: 0, commits: [{ ageSeconds: 0, files: [file] }], isPartial: false };
      assert.deepEqual(
        checksToRun(chooseByHistory(SUITES, history))
          .map(({ name }) => name)
          .filter((name) => name.startsWith('lint-')),
        ['lint-typescript', ...linters],
      );
    });
});
