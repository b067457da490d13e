import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { PROGRAMS, testCommands } from '../../support/runner/commands.js';
import { readTestFiles, selectFiles } from '../../support/runner/select.js';
import { tempDirectory } from '../../support/temp-directory.js';

const FILES = readTestFiles('test');
const SAMPLES = [
  { name: 'cluster/backups', tags: ['slow'] },
  { name: 'compat/upgrade/grants', tags: ['release'] },
  { name: 'hosts/backups/drills', tags: [] },
  { name: 'hosts/backups/grants', tags: ['ci'] },
  { name: 'unit/platform/backups/plan', tags: [] },
];

const filesRunBy = (...args: string[]): string[] =>
  testCommands(FILES, args).flatMap((command) => command.filter((word) => word.endsWith('.test.js')));
const namesIn = (selection: Parameters<typeof selectFiles>[1]): string[] =>
  selectFiles(SAMPLES, selection).map(({ name }) => name);

describe('the test tiers', () => {
  it('run every test file exactly once between them', () => {
    const catalog = testCommands(FILES, ['catalog'])[0]!.slice(2);
    const run = [[], ['--tag', 'slow'], ['hosts', 'compat']].flatMap((args) => filesRunBy(...args));
    assert.deepEqual(
      [...run, ...catalog.map((name) => `dist/test/compat/catalog/${name}.test.js`)].sort(),
      FILES.map(({ name }) => `dist/test/${name}.test.js`).sort(),
    );
  });

  it('divide into shares that run every file once between them', () => {
    const shares = ['1/3', '2/3', '3/3'].flatMap((share) => filesRunBy('hosts', '--share', share));
    assert.deepEqual(shares.sort(), filesRunBy('hosts').sort());
    assert.throws(() => filesRunBy('--share', '4/3'), /write it like 2\/3/);
  });

  it('leave tests of every module, and the main job, in npm test', () => {
    const quick = filesRunBy();
    const { layers } = JSON.parse(readFileSync('lib/modules.json', 'utf8')) as {
      layers: Record<string, object>;
    };
    const untested = Object.entries(layers)
      .flatMap(([layer, modules]) =>
        Object.keys(modules).map((name) => (name === layer ? layer : `${layer}/${name}`)),
      )
      .filter((directory) => !quick.some((file) => file.startsWith(`dist/test/unit/${directory}/`)));
    assert.deepEqual(untested, []);
    assert.ok(quick.includes('dist/test/cluster/setup/main-job.test.js'));
  });

  it('are the only directories of test, beside support', () => {
    const directories = readdirSync('test', { withFileTypes: true }).filter((one) => one.isDirectory());
    assert.deepEqual(directories.map(({ name }) => name).sort(), [
      'cluster',
      'compat',
      'hosts',
      'sim',
      'support',
      'unit',
    ]);
  });
});

describe('npm test', () => {
  it('takes the end of a path, and prefers the directory nearest to test', () => {
    assert.deepEqual(namesIn({ names: ['backups'] }), ['hosts/backups/drills', 'hosts/backups/grants']);
    assert.deepEqual(namesIn({ names: ['platform/backups'] }), ['unit/platform/backups/plan']);
    assert.deepEqual(namesIn({ names: ['test/cluster/backups.test.ts'] }), ['cluster/backups']);
  });

  it('selects by tag, and leaves out slow files unless they are asked for', () => {
    assert.deepEqual(namesIn({ names: [] }), ['unit/platform/backups/plan']);
    assert.deepEqual(namesIn({ names: [], tag: 'slow' }), ['cluster/backups']);
    assert.deepEqual(namesIn({ names: ['hosts', 'compat'], tag: 'ci' }), ['hosts/backups/grants']);
    assert.deepEqual(namesIn({ names: ['hosts'], without: 'ci' }), ['hosts/backups/drills']);
  });

  it('refuses a name or tag that selects nothing, or that can mean two things', () => {
    assert.throws(() => namesIn({ names: ['bakups'] }), /No folder or test file is named 'bakups'/);
    assert.throws(() => namesIn({ names: ['grants'] }), /compat\/upgrade\/grants or hosts\/backups\/grants/);
    assert.throws(() => namesIn({ names: [], tag: 'slwo' }), /no tag 'slwo'/);
    assert.throws(() => namesIn({ names: ['unit'], tag: 'ci' }), /No test file of unit/);
  });

  it('refuses a misspelt tag in a file, which would otherwise drop the file from CI', () => {
    const directory = tempDirectory();
    try {
      mkdirSync(path.join(directory.path, 'unit'));
      writeFileSync(path.join(directory.path, 'unit/a.test.ts'), '// Tags: slow, cii\n');
      assert.throws(() => readTestFiles(directory.path), /unit\/a\.test\.ts: there is no tag 'cii'/);
    } finally {
      directory.remove();
    }
  });

  it('passes other flags to Mocha, and all arguments to a program', () => {
    const [command] = testCommands(SAMPLES, ['backups', '--tag', 'ci', '--grep', 'a b']);
    assert.deepEqual(command!.slice(0, 2), ['unshare', '--mount']);
    assert.deepEqual(command!.slice(-3), ['dist/test/hosts/backups/grants.test.js', '--grep', 'a b']);
    assert.deepEqual(testCommands(SAMPLES, ['soak', '--minutes', '2'])[0]!.slice(-2), ['--minutes', '2']);
    assert.deepEqual(
      Object.values(PROGRAMS).filter(([, file]) => !existsSync(file!)),
      [],
    );
  });
});
