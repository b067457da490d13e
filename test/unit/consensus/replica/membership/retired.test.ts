import assert from 'node:assert/strict';
import {
  memberOf,
  TepuiError,
  type MemberId,
  type NodeId,
} from '../../../../../lib/base/primitives/index.js';
import { Group } from '../group.js';

const [M1, M2, M3, M4] = ['m1', 'm2', 'm3', 'm4'] as MemberId[] as [MemberId, MemberId, MemberId, MemberId];

function directoryOf(group: Group, id: MemberId): NodeId {
  return group.at(id).disk.identity.nodeId;
}

async function leads(group: Group, id: MemberId): Promise<void> {
  await group.untilLeader();
  if (group.leader!.id === id) return;
  group.leader!.member.transferLeadership(id, () => {});
  await group.until(`${id} leads`, () => group.leader?.id === id, 20_000);
}

async function untilVotes(group: Group, node: NodeId): Promise<void> {
  await group.until(
    `${node} votes`,
    () => {
      const configuration = group.leader?.configuration;
      return configuration?.voters.includes(node) === true && configuration.outgoing.length === 0;
    },
    60_000,
  );
}

/**
 * Restarts m2 with a new data directory, which gets the vote of the old one. Returns the old directory as it last was.
 */
async function replaced(group: Group): Promise<{ image: ReturnType<Group['image']>; node: NodeId }> {
  await group.announceAll();
  await group.untilLevel();
  const node = directoryOf(group, M2);
  group.at(M2).crash();
  const image = group.image(M2);
  group.wipe(M2);
  await group.start(M2);
  await untilVotes(group, directoryOf(group, M2));
  return { image, node };
}

async function untilOnRecord(group: Group, node: NodeId): Promise<void> {
  await group.until('everybody knows that it left', () =>
    group.alive.every((one) => one.member.stateMachine.membership.retired(node) !== null),
  );
}

function endOf(group: Group, id: MemberId): TepuiError {
  const end = group.ends.findLast((one) => one.id === id);
  assert(end?.error instanceof TepuiError, `${id} did not end: ${group.describe()}`);
  return end.error;
}

/** Starts m2 again, as a process supervisor would, and checks that it rejoins with another data directory. */
async function comesBack(group: Group, former: NodeId): Promise<void> {
  await group.start(M2);
  assert.notEqual(directoryOf(group, M2), former);
  await untilVotes(group, directoryOf(group, M2));
  await group.untilServing();
  await group.create(M2);
  await group.untilLevel();
  group.check();
}

describe('replica: a data directory that another one replaced', () => {
  it('is on record with everybody once the group has gone on without it', async () => {
    const group = await Group.serving();
    const { node } = await replaced(group);
    await untilOnRecord(group, node);
    const { index } = group.at(M1).member.stateMachine.membership.retired(node)!;
    assert(index > 0 && index <= group.leader!.member.status().commitIndex, `index ${index}`);
  });

  it('that is put back learns that it is retired, exits, and rejoins as a new instance, since its successor is gone', async () => {
    const group = await Group.serving();
    const { image, node } = await replaced(group);
    const successor = directoryOf(group, M2);
    await untilOnRecord(group, node);
    group.at(M2).crash();
    group.putBack(M2, image);
    await group.start(M2);
    assert.equal(directoryOf(group, M2), node);
    await group.until('it ends', () => !group.at(M2).alive);
    const { code, message } = endOf(group, M2);
    assert.equal(code, 'RETIRED');
    assert.match(
      message,
      new RegExp(`${node} left the cluster \\(entry \\d+\\): m2 now runs as .* ${successor}`),
    );
    await comesBack(group, node);
    assert.equal(group.leader!.configuration.voters.includes(successor), false);
  });

  it('learns that too when it comes back before any member recorded that it left', async () => {
    const group = await Group.serving();
    await leads(group, M1);
    // No member of this cluster announces itself, so nothing is forgotten automatically. The new directory announced
    // itself when it asked to join.
    const node = directoryOf(group, M2);
    await group.create(M2);
    await group.untilLevel();
    group.at(M2).crash();
    const image = group.image(M2);
    group.wipe(M2);
    await group.start(M2);
    await untilVotes(group, directoryOf(group, M2));
    for (const id of [M1, M3]) group.announce(id);
    group.at(M2).crash();
    group.putBack(M2, image);
    await group.start(M2);
    await group.until('it ends', () => !group.at(M2).alive);
    assert.equal(endOf(group, M2).code, 'RETIRED');
    await comesBack(group, node);
  });

  it('stays out while its successor is alive, reports that, and takes the successor’s place when that is gone', async () => {
    const group = await Group.serving();
    const { image, node } = await replaced(group);
    await untilOnRecord(group, node);
    const heir = directoryOf(group, M2);
    const heirDisk = group.disks.get(M2)!;
    const heirLife = group.at(M2);
    // A second process of m2, elsewhere, on the old data directory.
    group.putBack(M2, image);
    group.move(M2, 'elsewhere:1');
    const second = await group.start(M2);
    await group.until('it ends', () => !second.alive);
    assert.equal(endOf(group, M2).code, 'RETIRED');
    const third = await group.start(M2);
    await group.pass(20_000);
    assert.equal(third.disk.log, null, 'nobody lets it in');
    assert.match(
      third.member.status().trouble!,
      new RegExp(`of this member in cluster .* is no longer valid .*already running as instance ${heir}`),
    );
    assert(group.leader!.configuration.voters.includes(heir));
    assert(heirLife.alive && heirLife.member.status().trouble === null);
    heirLife.crash();
    assert.notEqual(heirDisk, group.disks.get(M2));
    await untilVotes(group, third.disk.identity.nodeId);
  });

  it('never counts as a voter: with it and one other member, no leader is elected', async () => {
    const group = await Group.serving();
    const { image, node } = await replaced(group);
    await untilOnRecord(group, node);
    for (const id of [M1, M2]) group.at(id).crash();
    group.putBack(M2, image);
    await group.start(M2);
    await group.pass(10_000);
    assert.equal(group.leader, null);
    // m3 alone knows and tells.
    assert.equal(endOf(group, M2).code, 'RETIRED');
  });

  it('is not confused with the new data directory by a member that lags behind', async () => {
    const group = await Group.serving({ size: 5 });
    await leads(group, M1);
    await group.announceAll();
    await group.untilLevel();
    group.isolate(M4);
    const node = directoryOf(group, M2);
    group.at(M2).crash();
    group.wipe(M2);
    await group.start(M2);
    await untilVotes(group, directoryOf(group, M2));
    group.rejoin(M4);
    await untilOnRecord(group, node);
    await group.untilLevel();
    assert.deepEqual(group.ends, []);
    assert(group.leader!.configuration.voters.includes(directoryOf(group, M2)));
  });
});

describe('replica: a member that was removed', () => {
  it('learns of its removal and exits, and the others go on without it', async () => {
    const group = await Group.serving();
    await leads(group, M1);
    const node = directoryOf(group, M3);
    await group.change(M1, { kind: 'remove', member: M3 });
    await group.until('it ends', () => !group.at(M3).alive, 10_000);
    const { code, message } = endOf(group, M3);
    assert.equal(code, 'REMOVED');
    assert.match(
      message,
      new RegExp(`${node} left the cluster .*, and m3 is not a member any more; the members are m1, m2`),
    );
    await group.create(M1);
    await group.untilLevel();
    group.check();
  });

  it('while it was down learns of its removal at every later start', async () => {
    const group = await Group.serving();
    await leads(group, M1);
    await group.announceAll();
    group.at(M3).crash();
    await group.pass(2000);
    await group.changeAtOnce(M1, { kind: 'remove', member: M3 });
    await group.pass(10_000);
    for (let n = 0; n < 2; n++) {
      const life = await group.start(M3);
      await group.until('it ends', () => !life.alive, 10_000);
      assert.equal(endOf(group, M3).code, 'REMOVED');
    }
    assert.equal(group.leader?.id, M1, 'nobody was disturbed');
  });

  it('comes back with an empty data directory and a token, and its old directory stays retired', async () => {
    const group = await Group.serving();
    await leads(group, M1);
    await group.announceAll();
    await group.change(M1, { kind: 'remove', member: M3 });
    await group.until('it ends', () => !group.at(M3).alive, 10_000);
    const image = group.image(M3);
    group.wipe(M3);
    await group.join(M3, await group.token(M1, { member: M3 }), M1);
    await untilVotes(group, directoryOf(group, M3));
    group.at(M3).crash();
    group.putBack(M3, image);
    await group.start(M3);
    await group.until('it ends', () => !group.at(M3).alive, 10_000);
    assert.equal(endOf(group, M3).code, 'RETIRED');
    assert.deepEqual([...new Set(group.leader!.configuration.voters.map(memberOf))], [M1, M2, M3]);
  });
});
