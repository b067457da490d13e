import assert from 'node:assert/strict';
import { PREVIOUS_RELEASE, type MemberId } from '../../../../../lib/base/primitives/index.js';
import { Group } from '../group.js';

const [M1, M3, M4] = ['m1', 'm3', 'm4'] as [MemberId, MemberId, MemberId];
const OLD = '0.5.0+4de986a0';
const REFUSAL = /m\d runs release 0\.5\.0\+4de986a0, .* Upgrade it to 0\.6\.0 first/;

/** Returns what a member has logged about the old release. */
function logged(group: Group, id: MemberId): string[] {
  return group
    .at(id)
    .log.lines.map(({ message }) => message)
    .filter((message) => REFUSAL.test(message));
}

describe('replica: a master that is older than the previous release', () => {
  it('is refused in both directions, which each other master logs once, and the others go on', async () => {
    const group = await Group.serving();
    group.release = OLD;
    await group.restart(M3);
    await group.pass(20_000);
    assert.match(group.at(M3).member.status().trouble ?? '', REFUSAL);
    for (const id of group.ids.slice(0, 2)) {
      assert.equal(logged(group, id).length, 1);
      assert.equal(group.at(id).member.status().members.at(-1)!.connected, false);
      assert.equal((await group.create(id)).outcome?.kind, 'applied');
    }
    group.release = PREVIOUS_RELEASE.version;
    await group.restart(M3);
    await group.untilServing();
  });

  it('cannot join, and its token stays unused', async () => {
    const group = await Group.serving();
    const token = await group.token(M1);
    const { revision } = group.leader!.member.stateMachine;
    group.release = OLD;
    await group.join(M4, token, M1);
    await group.pass(1000);
    assert.match(group.at(M4).member.status().trouble ?? '', REFUSAL);
    assert.equal(group.leader!.member.stateMachine.revision, revision);
  });

  it('is not asked to admit a new master, since it would agree', async () => {
    const group = await Group.serving();
    const token = await group.token(M1);
    const { member } = group.at(M1);
    // The old release introduces itself, and checks nothing.
    Object.assign((member as unknown as { options: object }).options, { release: OLD });
    await group.join(M4, token, M1);
    await group.pass(1000);
    assert.match(group.at(M4).member.status().trouble ?? '', REFUSAL);
    assert.deepEqual(member.status().group!.learners, []);
  });

  it('cannot be a founder, and the others say why they wait', async () => {
    const group = new Group();
    for (const id of group.ids) {
      if (id === M3) group.release = OLD;
      await group.start(id);
    }
    await group.pass(3000);
    const { clusterId, trouble } = group.at(M1).member.status();
    assert.equal(clusterId, null);
    assert.match(trouble ?? '', REFUSAL);
  });
});
