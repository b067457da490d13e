import assert from 'node:assert/strict';
import { Group } from '../group.js';
import type { TestProcess } from '../process.js';

const NONE = { hungMs: 0, recentMs: 0, totalMs: 0 };

function stalls({ member }: TestProcess) {
  return member.status().diskStalls;
}

function logged({ log }: TestProcess): string[] {
  return log.lines.filter(({ message }) => message.includes('Raft log')).map(({ level }) => level);
}

function assertAbout(ms: number, expectedMs: number): void {
  assert(Math.abs(ms - expectedMs) <= 100, `${ms} ms, and not about ${expectedMs} ms`);
}

async function hangAll(group: Group, ms: number): Promise<void> {
  for (const id of group.ids) group.hangDisk(id);
  group.propose(group.leader!.id);
  await group.pass(ms);
}

async function resumeAll(group: Group): Promise<void> {
  for (const id of group.ids) group.resumeDisk(id);
  await group.pass(100);
}

describe('replica: a write to the log that hangs', () => {
  it('is reported and logged by every member while it hangs, although the leader stays', async () => {
    const group = await Group.serving();
    const leader = group.leader!;
    await hangAll(group, 3000);
    assert.equal(group.leader, leader);
    for (const one of group.alive) {
      for (const ms of Object.values(stalls(one))) assertAbout(ms, 3000);
      assert.deepEqual(logged(one), ['warn']);
    }
    await resumeAll(group);
    for (const one of group.alive) {
      assert.equal(stalls(one).hungMs, 0);
      assert.deepEqual(logged(one), ['warn', 'info']);
    }
  });

  it('counts as recent for five minutes, and stays in the total', async () => {
    const group = await Group.serving();
    for (let n = 0; n < 2; n++) {
      await hangAll(group, 2000);
      await resumeAll(group);
    }
    assertAbout(stalls(group.leader!).recentMs, 4000);
    await group.pass(5 * 60_000);
    assert.equal(stalls(group.leader!).recentMs, 0);
    assertAbout(stalls(group.leader!).totalMs, 4000);
  });

  it('for less than a second is no stall', async () => {
    const group = await Group.serving();
    await hangAll(group, 900);
    await resumeAll(group);
    for (const one of group.alive) assert.deepEqual([stalls(one), logged(one)], [NONE, []]);
  });

  it('only while its process is frozen is not blamed on the disk', async () => {
    const group = await Group.serving();
    await hangAll(group, 100);
    for (const one of group.alive) one.freeze();
    await group.pass(5000);
    for (const one of group.alive) one.thaw();
    await group.pass(100);
    await resumeAll(group);
    for (const one of group.alive) assert.deepEqual([stalls(one), logged(one)], [NONE, []]);
  });

  it('is named as the reason when a proposal times out', async () => {
    const group = await Group.serving();
    await hangAll(group, 0);
    const { outcome } = await group.create(group.leader!.id);
    assert.match(JSON.stringify(outcome), /a write to its disk has hung for/);
  });
});
