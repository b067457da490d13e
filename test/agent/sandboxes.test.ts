import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { agentFolder, sandboxOf } from '../../lib/agent/names.js';
import { Sandboxes } from '../../lib/agent/processes/sandboxes.js';
import { shellTask } from '../support/agent/master-double.js';
import { eventually } from '../support/eventually.js';
import { quiet } from '../support/quiet.js';
import { tempFolder } from '../support/temp-folder.js';

const NOBODY = 65_534;

describe('sandboxes of ended tasks', () => {
  const temporary = tempFolder();
  const folder = agentFolder(temporary.path);
  const left = (): string[] => fs.readdirSync(`${folder.tasks}/F1`).sort();
  afterEach(() => fs.rmSync(folder.tasks, { recursive: true, force: true }));
  after(() => temporary.remove());

  const sandboxFor = (id: string): string => sandboxOf(folder, shellTask(id, ''));
  const make = (id: string, changedMs: number): void => {
    const sandbox = sandboxFor(id);
    fs.mkdirSync(sandbox, { recursive: true });
    fs.writeFileSync(`${sandbox}/stdout`, 'x');
    fs.utimesSync(sandbox, changedMs / 1000, changedMs / 1000);
  };

  it('are deleted, the oldest first, when there are more than are kept; those of living tasks never', async () => {
    ['new', 'oldest', 'old', 'living'].forEach((id, i) => make(id, [4000, 1000, 2000, 500][i]!));
    const sandboxes = new Sandboxes(folder, 2, quiet);
    sandboxes.load([sandboxFor('living')]);
    await eventually(() => left().length === 3, 5000);
    assert.deepEqual(left(), ['living', 'new', 'old']);
    sandboxes.retire(sandboxFor('living'));
    await eventually(() => left().length === 2, 5000);
    assert.deepEqual(left(), ['living', 'new']);
  });

  it('are kept from the moment another task of the same id starts', async () => {
    make('again', 1000);
    make('other', 2000);
    const sandboxes = new Sandboxes(folder, 2, quiet);
    sandboxes.load([]);
    sandboxes.renew(sandboxFor('again'));
    make('again', 1000);
    for (const id of ['x', 'y']) {
      make(id, 3000);
      sandboxes.retire(sandboxFor(id));
    }
    await eventually(() => left().length === 3, 5000);
    assert.deepEqual(left(), ['again', 'x', 'y']);
  });

  it('are deleted with what a task made read-only, also when the agent is not root', async () => {
    const own = tempFolder();
    const asRoot = process.getuid!() === 0;
    try {
      fs.chownSync(own.path, asRoot ? NOBODY : process.getuid!(), process.getgid!());
      if (asRoot) process.seteuid!(NOBODY);
      const sandbox = sandboxOf(agentFolder(own.path), shellTask('t', ''));
      const cache = `${sandbox}/cache/package`;
      fs.mkdirSync(cache, { recursive: true });
      fs.writeFileSync(`${cache}/file`, 'x');
      for (const folderOfCache of [cache, `${sandbox}/cache`]) fs.chmodSync(folderOfCache, 0o555);
      new Sandboxes(agentFolder(own.path), 0, quiet).retire(sandbox);
      await eventually(() => fs.readdirSync(path.dirname(sandbox)).length === 0, 5000);
    } finally {
      if (asRoot) process.seteuid!(0);
      own.remove();
    }
  });

  it('take the empty folders of their frameworks with them at the next start', () => {
    fs.mkdirSync(`${folder.tasks}/F2`, { recursive: true });
    new Sandboxes(folder, 2, quiet).load([]);
    assert.deepEqual(fs.readdirSync(folder.tasks), []);
  });
});
