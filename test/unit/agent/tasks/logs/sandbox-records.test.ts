import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import type { SandboxDescription } from '../../../../../lib/agent/tasks/logs/describe.js';
import { SandboxRecords } from '../../../../../lib/agent/tasks/logs/records.js';
import { agentDirectory } from '../../../../../lib/agent/common/names.js';
import { eventually } from '../../../../support/eventually.js';
import { quiet } from '../../../../support/quiet.js';
import { tempDirectory } from '../../../../support/temp-directory.js';

describe('the records of sandboxes', () => {
  let root: ReturnType<typeof tempDirectory>;
  beforeEach(() => (root = tempDirectory()));
  afterEach(() => root.remove());

  it('count the output of an ended task as lost if a power cut has emptied its record', async () => {
    const directory = agentDirectory(root.path);
    const [sandbox, stored] = [path.join(directory.tasks, 'f', 't'), path.join(directory.meta, 'sandboxes')];
    const load = (): SandboxRecords => {
      const records = new SandboxRecords(directory, quiet);
      records.load(new Map());
      return records;
    };
    fs.mkdirSync(sandbox, { recursive: true });
    load().created(sandbox, { fields: {} } as SandboxDescription);
    const file = path.join(stored, await eventually(() => fs.readdirSync(stored)[0], 5000));
    await eventually(() => fs.statSync(file).size > 0, 5000);
    fs.truncateSync(file);
    assert.ok(load().deletedUntilMs >= fs.statSync(sandbox).mtimeMs);
    assert.deepEqual(fs.readdirSync(stored), []);
    await eventually(
      () => (fs.statSync(`${stored}.deleted`, { throwIfNoEntry: false })?.mtimeMs ?? 1) % 60_000 === 0,
      5000,
    );
  });
});
