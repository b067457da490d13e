import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { SANDBOX_SETTINGS, type SandboxSettings } from '../../../../lib/agent/tasks/logs/settings.js';
import { agentDirectory, sandboxOf } from '../../../../lib/agent/common/names.js';
import { Sandboxes } from '../../../../lib/agent/tasks/processes/sandboxes.js';
import { shellTask } from '../../../support/agent/master-double.js';
import { eventually } from '../../../support/eventually.js';
import { quiet } from '../../../support/quiet.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { VirtualTime } from '../../../support/virtual-time.js';

const NOBODY = 65_534;

describe('sandboxes of ended tasks', () => {
  const temporary = tempDirectory();
  const directory = agentDirectory(temporary.path);
  const left = (): string[] => fs.readdirSync(`${directory.tasks}/F1`).sort();
  afterEach(() => fs.rmSync(directory.tasks, { recursive: true, force: true }));
  after(() => temporary.remove());

  let time: VirtualTime;
  beforeEach(() => (time = new VirtualTime()));
  const collector = (settings: Partial<SandboxSettings>, of = directory): Sandboxes =>
    new Sandboxes(
      of,
      { ...SANDBOX_SETTINGS, maxAgeMs: Infinity, minFreePercent: 0, ...settings },
      { clock: time, timers: time, logger: quiet },
    );

  const sandboxFor = (id: string): string => sandboxOf(directory, shellTask(id, ''));
  const make = (id: string, changedMs: number): void => {
    const sandbox = sandboxFor(id);
    fs.mkdirSync(sandbox, { recursive: true });
    fs.writeFileSync(`${sandbox}/stdout`, 'x');
    fs.utimesSync(sandbox, changedMs / 1000, changedMs / 1000);
  };

  it('are deleted, the oldest first, when there are more than are kept; those of living tasks never', async () => {
    ['new', 'oldest', 'old', 'living'].forEach((id, i) => make(id, [4000, 1000, 2000, 500][i]!));
    const sandboxes = collector({ maxCount: 2 });
    sandboxes.load([sandboxFor('living')]);
    await eventually(() => left().length === 3, 5000);
    assert.deepEqual(left(), ['living', 'new', 'old']);
    await sandboxes.retire(sandboxFor('living'));
    await eventually(() => left().length === 2, 5000);
    assert.deepEqual(left(), ['living', 'new']);
  });

  for (const [when, settings] of [
    ['when they are too old', { maxAgeMs: 60_000 }],
    ['when the disk is full, unless they are new', { minFreePercent: 100, minAgeMs: 60_000 }],
  ] as const) {
    it(`are deleted ${when}, counting from the end of the task and across a restart`, async () => {
      const first = collector(settings);
      for (const id of ['earlier', 'later']) {
        make(id, 0);
        await first.retire(sandboxFor(id));
        time.advance(25_000);
      }
      first.close();
      collector(settings).load([]);
      assert.deepEqual(left(), ['earlier', 'later']);
      time.advance(20_000);
      await eventually(() => left().length === 1, 5000);
      assert.deepEqual(left(), ['later']);
    });
  }

  it('are kept from the moment another task of the same id starts', async () => {
    make('again', 1000);
    make('other', 2000);
    const sandboxes = collector({ maxCount: 2 });
    sandboxes.load([]);
    await sandboxes.renew(sandboxFor('again'));
    make('again', 1000);
    for (const id of ['x', 'y']) {
      make(id, 3000);
      await sandboxes.retire(sandboxFor(id));
    }
    await eventually(() => left().length === 3, 5000);
    assert.deepEqual(left(), ['again', 'x', 'y']);
  });

  it('are deleted with what a task made read-only, also when the agent is not root', async () => {
    const own = tempDirectory();
    const asRoot = process.getuid!() === 0;
    try {
      fs.chownSync(own.path, asRoot ? NOBODY : process.getuid!(), process.getgid!());
      if (asRoot) process.seteuid!(NOBODY);
      const sandbox = sandboxOf(agentDirectory(own.path), shellTask('t', ''));
      const cache = `${sandbox}/cache/package`;
      fs.mkdirSync(cache, { recursive: true });
      fs.writeFileSync(`${cache}/file`, 'x');
      for (const directoryOfCache of [cache, `${sandbox}/cache`]) fs.chmodSync(directoryOfCache, 0o555);
      await collector({ maxCount: 0 }, agentDirectory(own.path)).retire(sandbox);
      await eventually(() => !fs.existsSync(path.dirname(sandbox)), 5000);
    } finally {
      if (asRoot) process.seteuid!(0);
      own.remove();
    }
  });

  it("take their framework's directory with the last of them, unless a task is about to start there", async () => {
    const sandboxes = collector({ maxCount: 0 });
    make('first', 1000);
    await sandboxes.renew(sandboxFor('starting'));
    await sandboxes.retire(sandboxFor('first'));
    await eventually(() => sandboxes.deletions.succeeded === 1, 5000);
    assert.deepEqual(fs.readdirSync(directory.tasks), ['F1']);
    make('starting', 2000);
    await sandboxes.retire(sandboxFor('starting'));
    await eventually(() => sandboxes.deletions.succeeded === 2, 5000);
    assert.deepEqual(fs.readdirSync(directory.tasks), []);
  });

  it('make way for a task of the same id that starts while they are being deleted', async () => {
    const sandboxes = collector({ maxCount: 0 });
    for (let round = 1; round <= 50; round++) {
      make('again', 1000);
      await Promise.all([sandboxes.retire(sandboxFor('again')), sandboxes.renew(sandboxFor('again'))]);
      await eventually(() => sandboxes.deletions.succeeded >= round, 5000);
      assert.deepEqual([sandboxes.deletions.succeeded, fs.readdirSync(sandboxFor('again'))], [round, []]);
    }
  });

  it('have the empty directories of their frameworks removed at the next start', () => {
    fs.mkdirSync(`${directory.tasks}/F2`, { recursive: true });
    collector({ maxCount: 2 }).load([]);
    assert.deepEqual(fs.readdirSync(directory.tasks), []);
  });
});
