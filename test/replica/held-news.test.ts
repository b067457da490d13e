import assert from 'node:assert/strict';
import { NEWS_DELAY_MS, NEWS_PAUSE_MS } from '../../lib/replica/held-news.js';
import { Group } from './group.js';

/** Writes at the leader, one in each millisecond. */
async function trickle(
  group: Group,
  count: number,
  each: (paths: readonly string[]) => void = () => undefined,
): Promise<void> {
  const paths: string[] = [];
  while (paths.length < count) {
    const path = `/trickle-${paths.length}`;
    const proposal = group.propose(group.leader!.id, path);
    await group.pass(1);
    assert.equal(proposal.outcome?.kind, 'applied');
    paths.push(path);
    each(paths);
  }
}

async function quickGroup(): Promise<Group> {
  const group = await Group.serving();
  for (const id of group.ids) group.diskMs.set(id, 0);
  await group.untilLevel();
  return group;
}

describe('replica: what a leader keeps back', () => {
  it('reaches the spare member within a bound, however long small writes follow each other', async () => {
    const group = await quickGroup();
    let mostBehind = 0;
    await trickle(group, 90, (paths) => {
      for (const { id } of group.followers) {
        mostBehind = Math.max(mostBehind, paths.filter((path) => !group.has(id, path)).length);
      }
    });
    assert.ok(
      mostBehind > NEWS_PAUSE_MS + 1 && mostBehind <= NEWS_DELAY_MS + 1,
      `${mostBehind} writes behind`,
    );
  });

  it('reaches everybody soon after the last write', async () => {
    const group = await quickGroup();
    await trickle(group, 3);
    await group.pass(2 * NEWS_PAUSE_MS);
    for (const { id } of group.followers) assert.ok(group.has(id, '/trickle-2'));
  });

  for (const which of [0, 1]) {
    it(`holds up a commit for a moment only when the disk of follower ${which + 1} hangs`, async () => {
      const group = await quickGroup();
      await trickle(group, 3);
      group.hangDisk(group.followers[which]!.id);
      const proposal = group.propose(group.leader!.id);
      await group.pass(2 * NEWS_PAUSE_MS);
      assert.equal(proposal.outcome?.kind, 'applied');
    });
  }
});
