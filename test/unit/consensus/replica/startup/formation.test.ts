import assert from 'node:assert/strict';
import type { MemberId } from '../../../../../lib/base/primitives/index.js';
import { Group } from '../group.js';

const [M1, M2, M3] = ['m1', 'm2', 'm3'] as MemberId[] as [MemberId, MemberId, MemberId];

function clusters(group: Group): (string | null)[] {
  return group.alive.map(({ member }) => member.status().clusterId);
}

/** Three voters, of which m1 was the only founder and knows of no other by its configuration. */
async function grownFromOne(): Promise<Group> {
  const group = await Group.serving({ size: 1 });
  for (const id of [M2, M3]) {
    await group.join(id, await group.token(M1), M1);
    await untilVotes(group, id);
  }
  await group.create(M1, '/kept');
  await group.untilLevel();
  return group;
}

function untilVotes(group: Group, id: MemberId): Promise<void> {
  return group.until(`${id} votes`, () => {
    const now = group.leader?.configuration;
    return now?.outgoing.length === 0 && now.voters.includes(group.at(id).disk.identity.nodeId);
  });
}

describe('replica: formation', () => {
  it('forms one group when every founder is new', async () => {
    const group = await Group.serving();
    assert.equal(new Set(clusters(group)).size, 1);
    assert.notEqual(clusters(group)[0], null);
    assert.deepEqual(
      group.leader!.member.status().members.map(({ id, voter }) => [id, voter]),
      group.ids.map((id) => [id, true]),
    );
  });

  it('does not form while a founder is silent, and names it', async () => {
    const group = new Group();
    await group.start(M1);
    await group.start(M2);
    await group.pass(5000);
    assert.deepEqual(clusters(group), [null, null]);
    assert.equal(group.at(M1).member.status().trouble, 'forming the cluster: m3 did not answer yet');
  });

  it('informs the remaining founders later if the founding member stopped before it had informed them', async () => {
    const group = new Group();
    await group.startAll();
    await group.until('the lowest has founded', () => group.at(M1).member.status().clusterId !== null);
    group.at(M1).crash();
    await group.pass(3000);
    const told = clusters(group);
    await group.start(M1);
    await group.untilServing();
    assert.equal(new Set(clusters(group)).size, 1, `told before: ${told.join(', ')}`);
    await group.create(M3);
    await group.untilLevel();
    group.check();
  });

  it('forms one group whatever the moment at which a founder stops', async () => {
    for (let ms = 0; ms < 12; ms++) {
      for (const victim of [M1, M2]) {
        const group = new Group({ seed: ms + 1 });
        await group.startAll();
        await group.pass(ms);
        group.at(victim).crash(() => ms % 2 === 0);
        await group.start(victim);
        await group.untilServing();
        assert.equal(new Set(clusters(group)).size, 1);
        await group.create(victim);
        await group.untilLevel();
        group.check();
      }
    }
  });

  it('a wiped member neither founds a cluster nor votes in the old one, and both sides report that', async () => {
    const group = await Group.serving();
    const { clusterId } = group.leader!.member.status();
    group.at(M1).crash();
    group.at(M3).crash();
    group.wipe(M1);
    const wiped = await group.start(M1);
    await group.pass(5000);
    assert.equal(wiped.member.status().clusterId, null);
    assert.match(
      wiped.member.status().trouble!,
      new RegExp(`is new: waiting to join cluster ${clusterId}, to which m2 belongs`),
    );
    assert.equal(group.leader, null);
    assert.match(
      group.at(M2).member.status().trouble!,
      /1 of 3 voters reachable \(m2; m1 has a new data directory and cannot vote yet, m3 refused\)/,
    );
    assert.equal(
      group
        .at(M2)
        .member.status()
        .members.find(({ id }) => id === M1)?.voter,
      false,
    );
  });

  it('a member that lost its votes founds nothing, not even when everybody else is new', async () => {
    const group = await Group.serving();
    const { clusterId } = group.leader!.member.status();
    for (const process of group.alive) process.crash();
    group.disks.get(M1)!.files.delete('witness');
    group.wipe(M2);
    group.wipe(M3);
    await group.startAll();
    await group.pass(3000);
    assert.deepEqual(clusters(group), [null, null, null]);
    assert.match(
      group.at(M1).member.status().trouble!,
      new RegExp(`data directory of this member in cluster ${clusterId} is no longer valid`),
    );
    assert.match(group.at(M2).member.status().trouble!, /m1 was in cluster .*refusing to form a second/);
    assert.deepEqual(group.ends, []);
  });

  for (const end of ['crash', 'losePower'] as const) {
    it(`a lone founder that lost its data directory rejoins the cluster that has grown since (${end})`, async () => {
      const group = await grownFromOne();
      const before = clusters(group);
      group.at(M1)[end]();
      group.wipe(M1);
      await group.start(M1);
      await group.untilServing();
      assert.deepEqual(clusters(group), before);
      await untilVotes(group, M1);
      assert(await group.sees(M1, '/kept'));
    });
  }

  it('a lone founder that lost its votes asks the members that contact it to admit it', async () => {
    const group = await grownFromOne();
    group.at(M1).crash();
    group.disks.get(M1)!.files.delete('witness');
    await group.start(M1);
    await untilVotes(group, M1);
    assert(await group.sees(M1, '/kept'));
  });

  it('a wiped founder whose known peers are all gone rejoins the members that contact it', async () => {
    const group = await grownFromOne();
    group.at(M1).crash();
    group.wipe(M1);
    group['addresses'].set('gone' as MemberId, 'gone:5070');
    await group.start(M1);
    await untilVotes(group, M1);
    assert(await group.sees(M1, '/kept'));
  });

  it('a lone founder that other members contact founds no cluster, even if nobody can admit it', async () => {
    const group = await grownFromOne();
    group.at(M1).crash();
    group.at(M3).crash();
    group.wipe(M1);
    const { member } = await group.start(M1);
    await group.pass(10_000);
    assert.equal(member.status().clusterId, null);
    assert.match(member.status().trouble!, /cluster \w+, whose member m2 has contacted this one/);
  });

  it('no member speaks with a master that is no founder and has no token', async () => {
    const group = await Group.serving();
    const id = 'm4' as MemberId;
    group.diskMs.set(id, 1);
    group.wipe(id);
    const { downs } = await group.start(id);
    await group.pass(1000);
    const refusing = downs.filter(({ down }) => down.kind === 'rejected' && down.code === 'FOREIGN_MEMBER');
    assert.deepEqual(refusing.map(({ peer }) => peer).sort(), [M1, M2, M3]);
  });

  it('a group of one forms, serves and restarts alone', async () => {
    const group = await Group.serving({ size: 1 });
    const { path } = await group.create(M1);
    await group.restart(M1);
    await group.untilServing();
    assert(group.has(M1, path));
  });
});
