import assert from 'node:assert/strict';
import type { MemberId } from '../../../../../lib/base/primitives/index.js';
import { Group } from '../group.js';

describe('replica: the list of synced followers', () => {
  function synced(group: Group): readonly MemberId[] {
    return [...(group.leader?.member.status().synced ?? [])].sort();
  }

  it('holds all followers at the leader, and drops one that has crashed', async () => {
    const group = await Group.serving();
    const others = group.followers.map(({ id }) => id);
    await group.until('all follow', () => synced(group).join() === others.join());
    group.at(others[0]!).crash();
    await group.until('one is missed', () => synced(group).join() === others[1], 20_000);
  });

  it('leaves out a follower that answers but stores nothing', async () => {
    const group = await Group.serving();
    const [hung, sound] = group.followers.map(({ id }) => id);
    await group.until('all follow', () => synced(group).length === 2);
    group.hangDisk(hung!);
    await group.create(sound!);
    await group.until('it is missed', () => synced(group).join() === sound, 20_000);
  });

  it('is empty at followers', async () => {
    const group = await Group.serving();
    for (const { member } of group.followers) assert.deepEqual(member.status().synced, []);
  });
});
