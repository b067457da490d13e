import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { NodeId } from '../../../../lib/base/primitives/index.js';
import type { HardState } from '../../../../lib/consensus/raft/index.js';
import { DirectorySource } from '../../../../lib/consensus/storage/index.js';
import { VoteFile } from '../../../../lib/consensus/storage/log/vote-file.js';
import { applyFlips } from '../../../../chaos/damage/bit-flips.js';
import { voteFileRecord } from '../../../../chaos/damage/data-directory.js';
import { tempDirectory } from '../../../support/temp-directory.js';

const INSTANCE = '8685d15441936135';

describe('a flipped bit in each record of the vote file', () => {
  const directory = tempDirectory();
  const file = path.join(directory.path, 'witness');
  const slots = () => new DirectorySource(directory.path).attach(() => undefined).openSlots('witness');
  after(() => directory.remove());

  async function isTrusted(): Promise<boolean> {
    const opened = await slots();
    const voteFile = VoteFile.open(opened, INSTANCE);
    await opened.close();
    return voteFile !== null;
  }

  const voters: readonly [string, HardState][] = [
    // The shortest record there is.
    ['a member that never voted', { term: 0, vote: null }],
    ['a member that voted', { term: 87, vote: 'm2@6a094fc24710a1fb' as NodeId }],
  ];
  for (const [who, hard] of voters) {
    it(`loses the votes of ${who}, wherever the bit is`, async () => {
      const record = { instance: INSTANCE, hard, promised: { term: 0, index: 0 }, recovering: false };
      const voteFile = await VoteFile.create(await slots(), record);
      await voteFile.close();
      const whole = readFileSync(file);
      assert.equal(await isTrusted(), true);
      const [first, second] = [voteFileRecord(directory.path, 0), voteFileRecord(directory.path, 1)];
      for (let at = 0; at < second.to - second.from; at++) {
        const offsets = [Math.min(first.from + at, first.to - 1), second.from + at];
        applyFlips(offsets.map((offset) => ({ file, offset, bit: at % 8 })));
        assert.equal(await isTrusted(), false, `byte ${at}`);
        writeFileSync(file, whole);
      }
    });
  }
});
