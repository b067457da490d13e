import assert from 'node:assert/strict';
import { PREVIOUS_RELEASE, type MemberId } from '../../../../../lib/base/primitives/index.js';
import { createMaster } from '../../../../../lib/cluster/master/index.js';
import {
  REPLICA_LIMITS,
  type CallReply,
  type ProposalOutcome,
} from '../../../../../lib/consensus/replica/index.js';
import { DEFAULT_LIMITS, type Command } from '../../../../../lib/consensus/state/index.js';
import { quiet } from '../../../../support/quiet.js';
import { SAMPLES } from '../../state/support/samples.js';
import { Group } from '../group.js';

const { leastCommandLevel } = REPLICA_LIMITS;
const [M1, M2, M3] = ['m1', 'm2', 'm3'] as [MemberId, MemberId, MemberId];
const SESSION = { ...SAMPLES['session-open'], timeoutMs: 20_000 };

async function outcomeOf(group: Group, id: MemberId, command: Command): Promise<ProposalOutcome> {
  const proposal: { outcome: ProposalOutcome | null } = { outcome: null };
  group.command(id, command, proposal);
  await group.until(`the outcome of ${command.kind}`, () => proposal.outcome !== null);
  return proposal.outcome!;
}

/** Returns the stopped cluster that release 0.5.0 leaves, with a znode and a session. */
async function stoppedOldCluster(): Promise<Group> {
  const group = await Group.serving();
  for (const member of group.ids) {
    const old = { node: group.at(member).disk.identity.nodeId, member, release: '0.5.0', commandLevel: 16 };
    await outcomeOf(group, member, { ...SAMPLES['member-info'], ...old });
  }
  await group.create(M1, '/old');
  await outcomeOf(group, M1, SESSION);
  await group.untilLevel();
  for (const process of group.alive) process.crash();
  group.limits = { ...group.limits, leastCommandLevel };
  return group;
}

async function startMaster(group: Group, id: MemberId): Promise<void> {
  const { member: replica } = await group.start(id);
  const { time, random } = group;
  const ports = { clock: time, timers: time, random: random.split(), logger: quiet };
  createMaster({ ...ports, replica, stateLimits: DEFAULT_LIMITS }).start();
}

async function waitingForM3(): Promise<Group> {
  const group = await stoppedOldCluster();
  for (const id of [M1, M2]) await startMaster(group, id);
  await group.until('only m3 is awaited', () =>
    group.alive.every(({ member }) => member.status().awaited.join() === M3),
  );
  return group;
}

async function assertWritable(group: Group): Promise<void> {
  await group.untilServing();
  for (const { id } of group.alive) assert.equal((await group.create(id)).outcome?.kind, 'applied');
}

describe('replica: a state below the command level of the previous release', () => {
  it('can be read, but refuses writes and calls with a retriable error that names the missing master', async () => {
    assert.equal(leastCommandLevel, PREVIOUS_RELEASE.commandLevel);
    const group = await waitingForM3();
    const cause =
      /^writes wait until m3 has started with release 0\.6\.0 or later.*`tepui members remove m3`/;
    for (const { id, member } of group.alive) {
      assert.equal(await group.sees(id, '/old'), true);
      assert.match(member.status().trouble ?? '', cause);
      assert.deepEqual(member.mastersBelow(leastCommandLevel + 1), []);
      const { outcome } = await group.create(id);
      assert(outcome?.kind === 'refused' && outcome.code === 'NO_LEADER');
      assert.match(outcome.message, cause);
      const replies: CallReply[] = [];
      member.callLeader(1, new Uint8Array(0), (reply) => replies.push(reply));
      await group.until('a reply', () => replies.length > 0);
      assert.deepEqual(replies, [{ ok: false, code: 'NO_LEADER', message: outcome.message, unknown: false }]);
    }
  });

  it('expires no session while writes wait, and gives it its whole timeout once the last master has started', async () => {
    const group = await waitingForM3();
    const isOpen = (): boolean => group.at(M1).member.stateMachine.sessions.list().length === 1;
    await group.pass(2 * SESSION.timeoutMs);
    await startMaster(group, M3);
    await assertWritable(group);
    await group.pass(SESSION.timeoutMs / 2);
    assert(isOpen());
    await group.until('the session expires', () => !isOpen(), 2 * SESSION.timeoutMs);
  });

  it('rises when the master that never returns is removed', async () => {
    const group = await waitingForM3();
    await group.changeAtOnce(M1, { kind: 'remove', member: M3 });
    await assertWritable(group);
  });

  it('rises when the missing master returns with an empty data directory', async () => {
    const group = await waitingForM3();
    group.wipe(M3);
    await startMaster(group, M3);
    await assertWritable(group);
  });

  it('makes a new cluster wait for a founder that never reports, until that founder is removed', async () => {
    const group = new Group({ limits: { leastCommandLevel } });
    await group.start(M3);
    for (const id of [M1, M2]) await startMaster(group, id);
    await group.until(
      'm3 is a founder',
      () => group.at(M3).disk.log !== null && group.at(M1).member.status().leader !== null,
    );
    group.at(M3).crash();
    await group.until('only m3 is awaited', () => group.at(M1).member.status().awaited.join() === M3);
    await group.pass(2000);
    assert.equal((await group.create(M1)).outcome?.kind, 'refused');
    await group.changeAtOnce(M1, { kind: 'remove', member: M3 });
    await assertWritable(group);
  });
});
