import assert from 'node:assert/strict';
import { chooseBackups } from '../../../../lib/platform/backups/restore/choose.js';
import type { StoredBackup } from '../../../../lib/workloads/restic/index.js';

/** `a2!` is an inconsistent backup of the volume `a` in the run 2. */
function choose(newestFirst: string, empty = ''): { ids: string; warnings: string } {
  const candidates = newestFirst.split(' ').map((id): StoredBackup => ({
    id,
    name: id[0]!,
    run: id[1]!,
    timeMs: Number(id[1]),
    kind: id.endsWith('!') ? 'inconsistent' : 'consistent',
  }));
  const { backups, warnings } = chooseBackups(candidates, (name) => name === empty);
  return { ids: backups.map(({ id }) => id).join(' '), warnings: warnings.join('\n') };
}

describe('the backups of volumes that are mounted together', () => {
  it('come from the latest run that is complete and consistent', () => {
    const { ids, warnings } = choose('a4 a3 b3! a2 b2 a1 b1');
    assert.equal(ids, 'a2 b2');
    assert.match(warnings, /newer backup of a is not used.*--backup a4`\n.*because it is inconsistent/);
  });

  it('are inconsistent only if no complete run is consistent', () => {
    const { ids, warnings } = choose('a2 b2! a1! b1');
    assert.equal(ids, 'a2 b2!');
    assert.match(warnings, /the backup of b is inconsistent/);
  });

  it('are not held back by a volume that has become empty', () => {
    assert.deepEqual(choose('a2 a1 b1', 'b'), { ids: 'a2', warnings: '' });
  });

  it('do not come from an old common run if each has been saved by itself since', () => {
    assert.equal(choose('a3 b2 a1 b1').ids, 'a3 b2');
  });

  it('come from different runs, with a warning, if none has them all', () => {
    const { ids, warnings } = choose('a3 b2 a1');
    assert.equal(ids, 'a3 b2');
    assert.match(warnings, /no recent run has saved a, b together/);
  });
});
