import assert from 'node:assert/strict';
import { describeChanges } from '../../lib/cli/services/diff.js';
import type { SpecChange } from '../../lib/client/index.js';
import { parseSpec } from '../../lib/spec/index.js';

function keyLines(before: object | null, after: object): string[] {
  const [old, fresh] = [before, after].map((keys) => keys && parseSpec({ name: 'a', command: 'x', ...keys }));
  const change = { kind: fresh!.kind, name: 'a', action: 'update', version: 2, before: old, after: fresh };
  return describeChanges([change as SpecChange])
    .split('\n')
    .slice(1, -1)
    .map((line) => line.trim());
}

describe('the diff of a section that has only defaults', () => {
  const [job, gang] = [{ kind: 'job' }, { kind: 'job', gang: true }];
  const slow = { kind: 'job', gang: { startTimeLimit: 6 } };
  const web = { ports: ['http'] };

  for (const [before, after, lines] of [
    [null, gang, ['+ command: x', '+ gang: true']],
    [job, gang, ['+ gang: true']],
    [gang, job, ['- gang: true']],
    [gang, { ...gang, count: 2 }, ['~ count: 1 → 2']],
    [gang, slow, ['~ gang.startTimeLimit: 600 → 6']],
    [web, { ...web, health: {} }, ['+ health: {}']],
  ] as const)
    it(`has ${lines.join(', ')}`, () => assert.deepEqual(keyLines(before, after), lines));
});
