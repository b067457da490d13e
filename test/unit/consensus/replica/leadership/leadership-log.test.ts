import assert from 'node:assert/strict';
import { Group } from '../group.js';
import type { TestProcess } from '../process.js';

function stepDowns({ log }: TestProcess): object[] {
  return log.lines
    .filter(({ message }) => message.startsWith('this member is no longer the leader'))
    .map(({ level, fields }) => ({ level, ...fields }));
}

/** What the leader of a new group has written when another one leads after `fault`, and it knows that it does not. */
async function toldAfter(fault: (group: Group, leader: TestProcess) => unknown) {
  const group = await Group.serving();
  const old = group.leader!;
  const { term } = old.views.at(-1)!;
  await fault(group, old);
  await group.until('its end', () => old.views.at(-1)!.kind !== 'leading');
  await group.until('another leader', () => group.leader !== null && group.leader !== old);
  assert.deepEqual(group.alive.filter((one) => one !== old).flatMap(stepDowns), []);
  return { told: stepDowns(old), term, next: group.leader!.id };
}

describe('replica: a leader logs once why it lost leadership', () => {
  it('when it is cut off', async () => {
    const { told, term } = await toldAfter((group, { id }) => group.isolate(id));
    assert.deepEqual(told, [{ level: 'warn', term, cause: 'no-quorum' }]);
  });

  it('when its disk hangs', async () => {
    const { told, term } = await toldAfter((group, { id }) => {
      group.hangDisk(id);
      group.propose(id);
    });
    assert.deepEqual(told, [{ level: 'warn', term, cause: 'slow-disk' }]);
  });

  it('when it handed over, which is no warning', async () => {
    const { told, term, next } = await toldAfter((_, { member }) =>
      member.transferLeadership(null, () => {}),
    );
    assert.deepEqual(told, [{ level: 'info', term, cause: 'transfer', peer: next }]);
  });
});

describe('replica: a follower logs that its leader fell silent', () => {
  function silences(group: Group): object[] {
    return group.alive
      .flatMap(({ log }) => log.lines.filter(({ message }) => message.includes('no longer hears')))
      .map(({ fields }) => fields);
  }

  it('when the leader is frozen', async () => {
    const group = await Group.serving();
    const old = group.leader!;
    const { term } = old.views.at(-1)!;
    old.freeze();
    await group.until('another leader', () => group.alive.some((one) => one !== old && one.leads));
    assert.deepEqual(silences(group)[0], { term, cause: 'silent-leader', leader: old.id });
  });

  it('but not when the leader handed over', async () => {
    const group = await Group.serving();
    const old = group.leader!;
    old.member.transferLeadership(null, () => {});
    await group.until('another leader', () => group.leader !== null && group.leader !== old);
    assert.deepEqual(silences(group), []);
  });
});
