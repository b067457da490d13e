import assert from 'node:assert/strict';
import { subjectTable } from '../../../../../lib/interfaces/cli/backups/list.js';
import { resultText } from '../../../../../lib/interfaces/cli/backups/runs.js';
import type { api } from '../../../../../lib/protocol/wire/index.js';

describe('the table of backups', () => {
  it('marks a failing archive, and gives a shared cause once', () => {
    const fields = {
      role: 'db',
      state: 'ok',
      message: '',
      last_at_ms: 0,
      archive: { failure: 'no storage' },
    };
    const text = subjectTable(
      ['a', 'b'].map((name) => ({ ...fields, name }) as api.BackupSubject),
      0,
    );
    assert.match(text, /^a +db +ok, archive fails/m);
    assert.deepEqual(text.match(/.*no storage/g), ['a, b: the archive fails: no storage']);
  });
});

describe('the result of `backups run`', () => {
  it('gives the size that was saved, if there is one', () => {
    const result = (bytes: number, message = ''): string =>
      resultText({ requested: false, state: 'ok', message, bytes } as api.BackupSubject);
    assert.equal(result(0), 'done');
    assert.match(result(3 << 20, 'one file was skipped'), /^saved 3(\.0)? MB; one file was skipped$/);
  });
});
