import assert from 'node:assert/strict';
import { Group } from '../group.js';
import type { TestProcess } from '../process.js';

/** A write each second. */
async function work(group: Group, seconds: number): Promise<void> {
  for (let i = 0; i < seconds; i++) {
    group.propose(group.leader!.id);
    await group.pass(1_000);
  }
}

const trouble = ({ member }: TestProcess): string => member.status().trouble ?? 'none';

describe('replica: a member that hears its leader', () => {
  it('and whose disk hangs reports its lag after 10 s, and serves again when it has caught up', async () => {
    const group = await Group.serving();
    const [hung, well] = group.followers;
    group.hangDisk(hung!.id);
    await work(group, 7);
    assert.equal(trouble(hung!), 'none');
    await work(group, 6);
    assert.match(trouble(hung!), /behind the leader for 1\d s/);
    assert.deepEqual([hung!.member.stale, well!.member.stale], [true, false]);
    group.resumeDisk(hung!.id);
    await work(group, 1);
    assert.deepEqual([trouble(hung!), hung!.member.stale], ['none', false]);
  });

  it('is not stale because of a time without a leader', async () => {
    const group = await Group.serving();
    for (const id of group.ids) group.isolate(id);
    await group.pass(30_000);
    group.healAll();
    await group.until('all serve', () => {
      assert.ok(group.alive.every(({ member }) => !member.stale));
      return group.alive.every((one) => trouble(one) === 'none');
    });
  });

  it('is not stale merely because its queue of reads is full', async () => {
    const group = await Group.serving({ limits: { reads: 0 } });
    await work(group, 13);
    assert.deepEqual(group.alive.map(trouble), ['none', 'none', 'none']);
  });

  it('does not serve after its start before it has caught up', async () => {
    const group = await Group.serving();
    const { id } = group.followers[0]!;
    await work(group, 1);
    group.isolate(id);
    await work(group, 2);
    const { revision } = group.leader!.member.stateMachine;
    await group.restart(id);
    group.rejoin(id);
    await group.until('it serves', () => trouble(group.at(id)) === 'none');
    assert.ok(group.at(id).member.stateMachine.revision >= revision);
  });
});

describe('replica: a leader whose state flushes hang', () => {
  const limits = { flushIntervalMs: 20, flushBytes: 1000, logTailBytes: 3000, replayBytes: 5000 };

  for (const which of [0, 1]) {
    it(`is succeeded for good by the one member whose flushes work (follower ${which + 1})`, async () => {
      const group = await Group.serving({ limits });
      const well = group.followers[which]!;
      for (const one of group.alive)
        if (one !== well) one.disk.state.writeFlush = () => new Promise(() => {});
      for (let n = 0; n < 8; n++) await group.create(well.id, undefined, 'x'.repeat(1000));
      const { term } = well.member.leadership();
      await group.pass(20_000);
      assert.equal(group.leader?.id, well.id);
      // The other follower may lead in between, if it notices its own disk a tick later than the leader.
      assert.ok(well.member.leadership().term <= term + 2);
    });
  }

  it('is elected all the same if its log is the longest, and then transfers leadership to the healthy member', async () => {
    const group = await Group.serving({ limits });
    const former = group.leader!;
    const [stuck, well] = group.followers;
    stuck!.disk.state.writeFlush = () => new Promise(() => {});
    for (let n = 0; n < 8; n++) await group.create(former.id, undefined, 'x'.repeat(1000));
    await group.pass(12_000);
    group.sever(former.id, well!.id);
    await group.create(former.id);
    group.isolate(former.id);
    await group.until('the healthy one leads', () => well!.leads, 20_000);
  });

  it('hands over instead of refusing all writes', async () => {
    const group = await Group.serving({ limits });
    const former = group.leader!;
    former.disk.state.writeFlush = () => new Promise(() => {});
    await work(group, 12);
    assert.equal(group.leader, former, 'nobody is harmed yet');
    for (let n = 0; n < 8; n++) await group.create(former.id, undefined, 'x'.repeat(1000));
    await group.until('another leader', () => group.leader !== null && group.leader !== former);
    assert.equal((await group.create(former.id)).outcome?.kind, 'applied');
  });
});
