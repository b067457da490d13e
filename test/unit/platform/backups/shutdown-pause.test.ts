import assert from 'node:assert/strict';
import type { BackupHistory } from '../../../../lib/platform/orchestrator/volumes/backups/records.js';
import { ShutdownPause, mayBeDelayed } from '../../../../lib/platform/backups/shutdown-pause.js';
import { VirtualTime } from '../../../support/virtual-time.js';

describe("the pause of the leader's own backups", () => {
  let time: VirtualTime;
  let pause: ShutdownPause;
  const announced = () => [{}, { shutdown: { sinceMs: time.wallMs() } }];

  beforeEach(() => {
    time = new VirtualTime();
    pause = new ShutdownPause(time);
    pause.noteLeading(1);
  });

  it('lasts 5 s after an election, and 45 s after the announcement of a shutdown', () => {
    time.advance(1_000);
    pause.noteLeading(1);
    assert.equal(pause.remainingMs([]), 4_000);
    const agents = announced();
    time.advance(5_000);
    assert.deepEqual([pause.remainingMs([]), pause.remainingMs(agents)], [0, 40_000]);
    time.advance(40_000);
    assert.equal(pause.remainingMs(agents), 0);
  });

  it('ends after five minutes while hosts go on rebooting, until what was due has run', () => {
    const remaining = Array.from({ length: 8 }, () => {
      const ms = pause.remainingMs(announced());
      time.advance(55_000);
      return ms / 1000;
    });
    assert.deepEqual(remaining, [45, 45, 45, 45, 45, 25, 0, 0]);
    pause.noteNothingDue();
    assert.equal(pause.remainingMs(announced()), 45_000);
  });

  it('does not hold back a volume, or a run that a user has asked for', () => {
    const waits = (kind: 'cluster' | 'prune' | 'volume', history: object): boolean =>
      mayBeDelayed({ kind, history: history as BackupHistory });
    assert.deepEqual(
      [
        waits('cluster', {}),
        waits('prune', { running: {} }),
        waits('volume', {}),
        waits('cluster', { requested: true }),
        waits('cluster', { running: { requested: true } }),
      ],
      [true, true, false, false, false],
    );
  });
});
