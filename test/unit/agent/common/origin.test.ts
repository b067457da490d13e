import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { agentDirectory } from '../../../../lib/agent/common/names.js';
import { refuseCopiedDataDir } from '../../../../lib/agent/common/origin.js';
import { AgentHarness } from '../../../support/agent/agent-harness.js';
import { tempDirectory } from '../../../support/temp-directory.js';

describe('an agent’s data directory', () => {
  let dir: ReturnType<typeof tempDirectory>;
  const at = (name: string): string => path.join(dir.path, name);
  const open = (directory: string, name: string): void =>
    refuseCopiedDataDir(agentDirectory(at(directory)), name);
  const REFUSAL = {
    code: 'CONFIG',
    message: /is a copy of the data directory of agent a1 .* empty directory/,
  };
  beforeEach(() => {
    dir = tempDirectory();
    fs.mkdirSync(at('original/meta'), { recursive: true });
    open('original', 'a1');
    fs.cpSync(at('original'), at('copy'), { recursive: true });
  });
  afterEach(() => dir.remove());

  it('is refused as a copy under any name while the original is there', () => {
    for (const name of ['a2', 'a1']) assert.throws(() => open('copy', name), REFUSAL);
    assert.doesNotThrow(() => open('original', 'a1'));
  });

  it('is refused as a copy under another name when the original is elsewhere', () => {
    fs.rmSync(at('original'), { recursive: true });
    assert.throws(() => open('copy', 'a2'), REFUSAL);
  });

  it('may be moved to another disk, and its agent renamed afterwards', () => {
    fs.rmSync(at('original'), { recursive: true });
    for (const name of ['a1', 'a2']) assert.doesNotThrow(() => open('copy', name));
  });

  it('keeps an agent from starting if it is a copy', async () => {
    const harness = new AgentHarness();
    await assert.rejects(harness.restart({ directory: at('copy') }), REFUSAL);
    assert.deepEqual(harness.master.connections, []);
    await harness.close();
  });
});
