import assert from 'node:assert/strict';
import type { Proposal } from '../process.js';
import { Group } from '../group.js';

function kinds(proposals: readonly Proposal[]): (string | undefined)[] {
  return proposals.map(({ outcome }) => outcome?.kind);
}

describe('replica: change of leaders', () => {
  it('takes over within tens of milliseconds when the process of the leader is gone', async () => {
    const group = await Group.serving();
    const old = group.leader!;
    old.crash();
    const sinceMs = group.time.monotonicMs();
    await group.untilLeader(1000);
    const tookMs = group.time.monotonicMs() - sinceMs;
    assert(tookMs < 120, `${tookMs} ms`);
  });

  it('takes over in one election however long disks take', async () => {
    for (const diskMs of [1, 15, 60]) {
      for (let seed = 1; seed <= 8; seed++) {
        const group = await Group.serving({ seed });
        await group.pass(seed * 7);
        const old = group.leader!;
        const { term } = old.member.status();
        for (const id of group.ids) group.diskMs.set(id, diskMs);
        old.crash();
        const sinceMs = group.time.monotonicMs();
        await group.until('another leader', () => group.leader !== null && group.leader !== old);
        const tookMs = group.time.monotonicMs() - sinceMs;
        // The candidate's vote, the other one's, and the first entry of the term are written one after the other.
        assert(tookMs < 3 * diskMs + 60, `SEED=${seed}: ${tookMs} ms with disks of ${diskMs} ms`);
        assert.equal(group.leader!.member.status().term, term + 1, `SEED=${seed}, disks of ${diskMs} ms`);
      }
    }
  });

  it('waits for the election timeout when the leader is only out of reach', async () => {
    const group = await Group.serving();
    const old = group.leader!;
    group.isolate(old.id);
    const sinceMs = group.time.monotonicMs();
    await group.until('another leader', () => group.leader !== null && group.leader !== old);
    const tookMs = group.time.monotonicMs() - sinceMs;
    const { electionTicks, tickMs } = group.limits;
    assert(tookMs > (electionTicks * tickMs) / 2, `${tookMs} ms`);
    assert(tookMs < electionTicks * tickMs * 4, `${tookMs} ms`);
  });

  it('a leader is elected although the remaining members stall again and again, and never run at the same time', async () => {
    const group = await Group.serving();
    const old = group.leader!;
    old.losePower();
    for (const [n, process] of group.alive.entries()) {
      const still = (): void => {
        process.freeze();
        group.time.after(300, () => {
          process.thaw();
          group.time.after(50, still);
        });
      };
      group.time.after(175 * n, still);
    }
    await group.until('another leader', () => group.leader !== null && group.leader !== old, 10_000);
  });

  it('a proposal of a follower is applied once although the leader is lost under it', async () => {
    for (const delayMs of [0, 1, 2, 3, 4, 5, 8, 13]) {
      const group = await Group.serving();
      const [one] = group.followers;
      const proposals = Array.from({ length: 10 }, () => group.propose(one!.id));
      await group.pass(delayMs);
      group.leader!.crash();
      await group.until('all end', () => proposals.every(({ outcome }) => outcome !== null));
      assert.deepEqual(new Set(kinds(proposals)), new Set(['applied']));
      await group.untilLevel();
      group.check();
      assert.equal(one!.member.stateMachine.revision, 10);
    }
  });

  it('a deposed leader answers that the outcome is unknown, not that it failed', async () => {
    const group = await Group.serving({ limits: { proposalDeadlineMs: 2000 } });
    const old = group.leader!;
    group.isolate(old.id);
    const proposal = group.propose(old.id);
    await group.until('it ends', () => proposal.outcome !== null);
    assert.equal(proposal.outcome?.kind, 'unknown');
  });

  it('what a deposed leader could not commit is proposed again to the next leader', async () => {
    const group = await Group.serving();
    const old = group.leader!;
    group.isolate(old.id);
    const proposal = group.propose(old.id);
    await group.until('another leader', () => group.leader !== null && group.leader !== old);
    group.healAll();
    await group.until('it ends', () => proposal.outcome !== null);
    assert.equal(proposal.outcome?.kind, 'applied');
    await group.untilLevel();
    group.check();
  });

  it('a transfer to a stalled member is over by the time it resumes, and the leader stays', async () => {
    const group = await Group.serving();
    const leader = group.leader!;
    const { term } = leader.member.status();
    const [one] = group.followers;
    one!.freeze();
    leader.member.transferLeadership(one!.id, () => {});
    await group.pass(1000);
    one!.thaw();
    await group.pass(1000);
    assert.deepEqual([group.leader?.id, leader.member.status().term], [leader.id, term]);
  });

  it('a transfer moves leadership at once and refuses nobody', async () => {
    const group = await Group.serving();
    const [to] = group.followers;
    const proposals: Proposal[] = [];
    let moved: string | null = null;
    group.leader!.member.transferLeadership(to!.id, (error) => {
      moved = error === null ? 'done' : error.code;
    });
    for (let n = 0; n < 60; n++) {
      for (const id of group.ids) proposals.push(group.propose(id));
      await group.pass(2);
    }
    await group.until('all end', () => proposals.every(({ outcome }) => outcome !== null));
    assert.equal(moved, 'done');
    assert.equal(group.leader, to);
    assert.deepEqual(new Set(kinds(proposals)), new Set(['applied']));
    await group.untilLevel();
    group.check();
  });

  it('a transfer to a member that does not answer comes to nothing, and nobody is refused', async () => {
    const group = await Group.serving();
    const old = group.leader!;
    const [to] = group.followers;
    group.isolate(to!.id);
    let end: string | null = null;
    old.member.transferLeadership(to!.id, (error) => {
      end = error?.code ?? 'done';
    });
    const proposal = group.propose(old.id);
    await group.until('both end', () => proposal.outcome !== null && end !== null);
    assert.equal(proposal.outcome?.kind, 'applied');
    assert.equal(end, 'TRANSFERRING');
    assert.equal(group.leader, old);
  });

  it('sends its proposals again when its own stream to a restarted leader is the last to come up', async () => {
    const group = await Group.serving();
    const [next, one] = group.followers;
    const { id } = next!;
    // What `one` sends to the former process waits behind a partition, and is lost with the connection.
    group.sever(one!.id, id);
    next!.losePower();
    await group.start(id);
    await group.untilLevel();
    group.leader!.member.transferLeadership(id, () => {});
    const follows = (): boolean => {
      const view = one!.member.leadership();
      return view.kind === 'following' && view.leader === id;
    };
    await group.until('it leads', () => group.leader?.id === id && follows());
    const proposal = group.propose(one!.id);
    await group.pass(5);
    group.heal(one!.id, id);
    await group.until('it ends', () => proposal.outcome !== null);
    assert.equal(proposal.outcome?.kind, 'applied');
    assert.equal(group.leader?.id, id, 'nobody took it for gone');
  });

  it('asks for an invitation that was lost', async () => {
    const group = await Group.serving();
    const { leader } = group;
    const [follower] = group.followers;
    // The leader's stream to it is down, so that no invitation arrives; its own stream to the leader works.
    group.sever(leader!.id, follower!.id);
    await group.pass(100);
    const proposal = group.propose(follower!.id);
    await group.pass(100);
    group.heal(leader!.id, follower!.id);
    await group.until('it ends', () => proposal.outcome !== null, 2000);
    assert.equal(proposal.outcome?.kind, 'applied');
  });

  it('refuses a proposal that never found a leader at its deadline, as certainly not done', async () => {
    const group = await Group.serving({ limits: { proposalDeadlineMs: 1000 } });
    const [one, two] = group.followers;
    group.leader!.crash();
    two!.crash();
    await group.until('the loss is known', () => one!.member.leadership().kind === 'none');
    const proposal = group.propose(one!.id);
    await group.until('it ends', () => proposal.outcome !== null, 3000);
    assert.equal(proposal.outcome?.kind, 'refused');
    assert(proposal.outcome?.kind === 'refused' && proposal.outcome.code === 'NO_LEADER');
  });

  it('refuses at the deadline even while a restarted member waits to hear from a majority', async () => {
    const group = await Group.serving({ limits: { proposalDeadlineMs: 1000, readDeadlineMs: 1000 } });
    for (const process of group.alive) process.crash();
    const alone = await group.start(group.ids[0]!);
    const proposal = group.propose(alone.id);
    const read = group.read(alone.id, '/x');
    await group.pass(1200);
    assert.equal(proposal.outcome?.kind, 'refused');
    assert.equal(read.end, 'NO_LEADER');
    assert.match(
      alone.member.status().trouble!,
      /^waiting to hear from a majority after the restart: 1 of 3/,
    );
  });

  it('a member that stops reports the outcome of the proposals that it had sent as unknown', async () => {
    const group = await Group.serving();
    const [one] = group.followers;
    const sent = group.propose(one!.id);
    await group.pass(1);
    group.isolate(one!.id);
    const stopping = one!.stop();
    await stopping;
    assert.equal(sent.outcome?.kind, 'unknown');
  });
});
