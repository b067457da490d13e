import assert from 'node:assert/strict';
import { RECENT_ENTRIES } from '../../../../../lib/consensus/raft/thrift.js';
import {
  MAX_DELAY_TIMEOUTS,
  MAX_DELAY_MS,
  NOTICE_PAUSE_MS,
} from '../../../../../lib/consensus/replica/proposals/commit-notice-timer.js';
import { Group } from '../group.js';

interface Disks {
  readonly name: string;
  readonly writeMs: number;
  /** From one write of a trickle to the next. */
  readonly everyMs: number;
  readonly timeoutMs: number;
}

const DISKS: readonly Disks[] = [
  { name: 'quick', writeMs: 0, everyMs: 1, timeoutMs: NOTICE_PAUSE_MS },
  { name: 'slow', writeMs: 3, everyMs: 4, timeoutMs: MAX_DELAY_MS },
];

/** Enough for the leader to know how long commits take, and ending well before the longest delay does. */
const WRITES = 62;

/** Writes at the leader, one after the other; `each` is told of all so far. */
async function trickle(
  { writeMs, everyMs }: Disks,
  each: (group: Group, paths: readonly string[]) => void = () => undefined,
): Promise<Group> {
  const group = await Group.serving();
  await group.untilLevel();
  for (const id of group.ids) group.diskMs.set(id, writeMs);
  // Each member has read once, to know that it has caught up: for so many entries somebody is taken to wait there.
  for (let i = 0; i < RECENT_ENTRIES; i++) await group.create(group.leader!.id);
  await group.untilLevel();
  const paths: string[] = [];
  while (paths.length < WRITES) {
    const path = `/trickle-${paths.length}`;
    group.propose(group.leader!.id, path);
    await group.pass(everyMs);
    paths.push(path);
    each(group, paths);
  }
  return group;
}

for (const disks of DISKS) {
  const { name, writeMs, everyMs, timeoutMs } = disks;

  describe(`replica: what a leader defers, on ${name} disks`, () => {
    it('reaches the spare member in batches and within a bound, however long small writes go on', async () => {
      let mostBehind = 0;
      await trickle(disks, (group, paths) => {
        for (const { id } of group.followers) {
          mostBehind = Math.max(mostBehind, paths.filter((path) => !group.has(id, path)).length);
        }
      });
      const bound = (MAX_DELAY_TIMEOUTS * timeoutMs) / everyMs + 2;
      assert.ok(mostBehind > 4 && mostBehind <= bound, `${mostBehind} writes behind`);
    });

    it('reaches everybody soon after the last write', async () => {
      const group = await trickle(disks);
      const told = () => group.followers.filter(({ id }) => group.has(id, `/trickle-${WRITES - 1}`)).length;
      await group.pass(2 * NOTICE_PAUSE_MS);
      assert.ok(told() >= 1, 'the one that held it');
      await group.pass(writeMs);
      assert.equal(told(), 2);
    });

    for (const which of [0, 1]) {
      it(`holds up a commit for a moment only when the disk of follower ${which + 1} hangs`, async () => {
        const group = await trickle(disks);
        group.hangDisk(group.followers[which]!.id);
        const proposal = group.propose(group.leader!.id);
        await group.pass(timeoutMs + NOTICE_PAUSE_MS + writeMs);
        assert.equal(proposal.outcome?.kind, 'applied');
      });
    }
  });
}
