import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { tempDirectory } from '../../support/temp-directory.js';

const ROOT = fileURLToPath(new URL('../../../../', import.meta.url));

/** What the check of names reports for a project that has only these files. */
function check(files: Record<string, string>): string[] {
  const project = tempDirectory();
  try {
    for (const [file, text] of Object.entries(files)) {
      fs.mkdirSync(path.dirname(path.join(project.path, file)), { recursive: true });
      fs.writeFileSync(path.join(project.path, file), text);
    }
    const { status, stderr } = spawnSync(
      process.execPath,
      [path.join(ROOT, 'bin/check-names.js'), project.path],
      { encoding: 'utf8' },
    );
    const faults = stderr.split('\n').filter(Boolean);
    assert.equal(status, faults.length === 0 ? 0 : 1, stderr);
    return faults;
  } finally {
    project.remove();
  }
}

const namesIn = (faults: string[]): string[] => faults.map((fault) => fault.split(' ')[1]!);

describe('the check of names', () => {
  it('is part of npm run check', () => {
    const { commandsFor } = createRequire(import.meta.url)(path.join(ROOT, 'bin/scripts.js'));
    for (const args of [[], ['static'], ['lint']])
      assert.match(commandsFor('check', args).join('\n'), /^node,bin\/check-names\.js$/m);
  });

  it('gives the place of a retired word, and the words to use', () => {
    assert.deepEqual(check({ 'lib/a.ts': '// été\nexport const a = 1;\nconst grpcDoor = 2;\n' }), [
      'lib/a.ts:3: grpcDoor has the retired word "door"; write listener, port or connection',
    ]);
  });

  it('finds the word in each kind of identifier, in each spelling and in the plural', () => {
    const source = `interface DataFolder { readonly MAX_LANES: number }
      class A { #witnesses = 0; beginCut(patience_ms: number) {} }
      const b = <UpdateDesk judged={1} />;`;
    assert.deepEqual(namesIn(check({ 'test/a.tsx': source })), [
      'DataFolder',
      'MAX_LANES',
      '#witnesses',
      'beginCut',
      'patience_ms',
      'UpdateDesk',
      'judged',
    ]);
  });

  it('finds the word in the name of a file or a directory', () => {
    const faults = check({ 'chaos/judges/a.ts': '', 'bin/lane-queue.js': '' });
    assert.deepEqual(namesIn(faults), ['lane-queue', 'judges']);
  });

  it('accepts the word in comments, in strings, within a longer word and in an ordinary phrase', () => {
    const source = `// the door
      const outstanding = 'folder', ZooKeeperClient = 1, powerCuts = 2, isCutOff = 3, lockHolder = 4, newState = 5;`;
    assert.deepEqual(check({ 'lib/cluster/a.ts': source }), []);
  });

  it('refuses a second exported type of one name, except in tests', () => {
    const faults = check({
      'lib/a.ts': 'export interface Step {}\ninterface Place {}',
      'lib/b.ts': 'export class Step {}\nexport type Place = 1;',
      'test/a.ts': 'export type Step = 1;',
    });
    assert.deepEqual(faults, ['lib/b.ts: Step is also a type of lib/a.ts; give one a more specific name']);
  });

  it('refuses a second definition of a unit or a shared constant, except in tests', () => {
    const source =
      'const MEGABYTE = 2 ** 20;\nexport const MIB: number = 1 << 20;\nconst INLINE_BYTES = 1024;';
    const faults = check({
      'lib/a.ts': `${source}\nconst READ_BYTES = MEGABYTE;`,
      'lib/base/primitives/text/units.ts': source,
      'test/a.ts': source,
    });
    assert.deepEqual(namesIn(faults), ['MEGABYTE', 'MIB', 'INLINE_BYTES']);
    assert.equal(faults[0], 'lib/a.ts: MEGABYTE repeats a constant of lib/base/primitives; import that one');
  });

  it('accepts a released name only where it is released', () => {
    const source = 'const a = { lane: 1, laneCount: 2 };';
    const faults = check({ 'lib/programs/offline/log-command.ts': source, 'lib/client/a.ts': source });
    assert.deepEqual(namesIn(faults), ['lane', 'laneCount', 'laneCount']);
  });

  it("accepts a volume's holder in the platform, and refuses the word in the agent and the core", () => {
    const source = 'const holderName = 1;';
    const files = ['lib/platform/a.ts', 'lib/agent/a.ts', 'lib/consensus/a.ts'];
    const faults = check(Object.fromEntries(files.map((file) => [file, source])));
    assert.deepEqual(
      faults.map((fault) => fault.split(':')[0]),
      ['lib/agent/a.ts', 'lib/consensus/a.ts'],
    );
  });
});
