import assert from 'node:assert/strict';
import { TepuiError } from '../../../../lib/base/primitives/index.js';
import { loadArchive } from '../../../../lib/programs/offline/load-archive.js';
import { DEFAULT_LIMITS, StateMachine } from '../../../../lib/consensus/state/index.js';
import type { StorageRecord } from '../../../../lib/consensus/storage/index.js';
import { snapshotOfRecords, record, writeArchive } from '../../../support/archives.js';
import { tempDirectory } from '../../../support/temp-directory.js';

/** A whole file, every checksum right, whose contents are not what the group had. */
async function refusal(records: readonly StorageRecord[]): Promise<string> {
  const directory = tempDirectory();
  try {
    await loadArchive(await writeArchive(directory.path, await snapshotOfRecords(records)));
    return 'fine';
  } catch (error) {
    assert(error instanceof TepuiError);
    return `${error.code} ${error.message.replace(directory.path, '')}`;
  } finally {
    directory.remove();
  }
}

/** Returns the records of an empty state machine. */
function beginning(): readonly StorageRecord[] {
  const flush = new StateMachine(DEFAULT_LIMITS).beginFlush(1, 1);
  while (!flush.encodeSlice(100));
  return Array.from(flush.records);
}

describe('the trial load of a snapshot file', () => {
  it('finds a state that is not the one the group computed its digest of', async () => {
    assert.match(
      await refusal(beginning()),
      /^SNAPSHOT_DAMAGED .* has digest [0-9a-f]{16}, not 0123456789abcdef$/,
    );
  });

  it('finds a record that no state machine wrote', async () => {
    const [first] = beginning();
    assert.match(await refusal([first!, record(6, '/x', '\u0001nonsense')]), /^SNAPSHOT_DAMAGED /);
  });

  it('refuses a table of a newer release by name', async () => {
    assert.match(await refusal([record(99, 'x', 'y')]), /^NEWER_FORMAT .*table 99/);
  });

  it('finds a file without a state', async () => {
    assert.match(await refusal([]), /^SNAPSHOT_DAMAGED .*it contains no records/);
  });
});
