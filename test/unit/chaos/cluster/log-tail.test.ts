import assert from 'node:assert/strict';
import { appendFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { ProcessLogTail, brokenInvariant } from '../../../../chaos/cluster/log-tail.js';
import { tempDirectory } from '../../../support/temp-directory.js';

describe('what a process says', () => {
  let directory: ReturnType<typeof tempDirectory>;
  let file: string;

  beforeEach(() => {
    directory = tempDirectory();
    file = path.join(directory.path, 'log.jsonl');
  });
  afterEach(() => directory.remove());

  const line = (level: number, msg: string, err?: object) => `${JSON.stringify({ level, msg, err })}\n`;

  it('of troubles is known from a moment on, each once', () => {
    writeFileSync(file, line(50, 'of before'));
    const said = new ProcessLogTail(directory.path);
    appendFileSync(file, line(30, 'leads') + line(40, 'late') + line(40, 'late'));
    appendFileSync(file, line(50, 'the process ends', { type: 'TepuiError', message: 'no space' }));
    assert.deepEqual(said.warningsAndErrors(), ['late', 'the process ends: no space']);
  });

  it('may break off within a line', () => {
    const said = new ProcessLogTail(directory.path);
    writeFileSync(file, `${line(40, 'late')}{"level":50,"ms`);
    assert.deepEqual(said.warningsAndErrors(), ['late']);
  });

  it('last tells whether an invariant was broken', () => {
    writeFileSync(file, line(50, 'the process ends', { type: 'InvariantError', message: '3 is above 2' }));
    assert.equal(brokenInvariant(directory.path), '3 is above 2');
    appendFileSync(file, line(50, 'the process ends', { type: 'TepuiError', message: 'no space' }));
    assert.equal(brokenInvariant(directory.path), null);
  });
});
