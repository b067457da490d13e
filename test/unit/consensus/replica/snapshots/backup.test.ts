import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { TepuiError, type MemberId } from '../../../../../lib/base/primitives/index.js';
import { loadArchive } from '../../../../../lib/programs/offline/load-archive.js';
import { BackupSource, type Backup } from '../../../../../lib/consensus/replica/index.js';
import { bytesOf } from '../../../../support/archives.js';
import { tempDirectory } from '../../../../support/temp-directory.js';
import { Group } from '../group.js';
import { settled } from '../process.js';

const [M1, M2] = ['m1', 'm2'] as MemberId[] as [MemberId, MemberId];

function sourceOf(group: Group, id: MemberId): BackupSource {
  const { member, disk } = group.at(id);
  return new BackupSource({
    replica: member,
    identity: () => disk.identity,
    store: () => disk.state,
    release: '0.1.0',
    clock: group.time,
    timers: group.time,
    limits: group.limits,
  });
}

async function codeOf(work: Promise<unknown>): Promise<string> {
  return work.then(
    () => 'fine',
    (error: unknown) => (error instanceof TepuiError ? error.code : String(error)),
  );
}

describe('replica: backups', () => {
  let directory: ReturnType<typeof tempDirectory>;

  beforeEach(() => {
    directory = tempDirectory();
  });

  afterEach(() => directory.remove());

  async function load(backup: Backup) {
    const file = path.join(directory.path, 'x.snapshot');
    writeFileSync(file, await bytesOf(backup.bytes()));
    await backup.close();
    return loadArchive(file);
  }

  it('holds everything that was acknowledged before it was asked for, at any member', async () => {
    const group = await Group.serving();
    for (const id of group.ids) {
      const { path: node } = await group.create(M1);
      const backup = await settled(group.time, sourceOf(group, id).begin({ linearizable: true }));
      const { stateMachine, contents } = await load(backup);
      assert.notEqual(stateMachine.tree.get(node), null, `${node} is in the backup of ${id}`);
      assert.equal(contents.header.member, id);
      assert.equal(contents.header.clusterId, group.at(id).member.status().clusterId);
      assert.equal(contents.header.digest, group.digests.get(contents.header.index));
    }
  });

  it('begins at once in an idle cluster, also after an election', async () => {
    const group = await Group.serving();
    await group.create(M1);
    await group.pass(2000);
    group.leader!.crash();
    await group.untilLeader();
    await group.untilLevel();
    const beganMs = group.time.monotonicMs();
    const backup = await settled(group.time, sourceOf(group, group.leader!.id).begin({ linearizable: true }));
    await backup.close();
    assert(group.time.monotonicMs() - beganMs < 1000);
  });

  it('does not wait for a pause in a trickle of writes', async () => {
    const group = await Group.serving();
    await group.pass(2000);
    const { flushIntervalMs, tickMs } = group.limits;
    const beganMs = group.time.monotonicMs();
    const { path: node } = await group.create(M1);
    const backup = sourceOf(group, M1).begin({ linearizable: true });
    const wait = { over: false };
    void backup.finally(() => (wait.over = true));
    while (!wait.over) {
      await group.create(M1);
      await group.pass(tickMs / 4);
    }
    assert(group.time.monotonicMs() - beganMs < 2 * flushIntervalMs);
    assert.notEqual((await load(await backup)).stateMachine.tree.get(node), null);
  });

  it('holds the state of one moment, however much is written while it is read', async () => {
    const group = await Group.serving();
    await group.create(M1);
    const backup = await settled(group.time, sourceOf(group, M2).begin({ linearizable: true }));
    const { path: later } = await group.create(M1);
    await group.pass(2000);
    const { stateMachine } = await load(backup);
    assert.equal(stateMachine.tree.get(later), null);
  });

  it('without a quorum, a linearizable backup is refused, but one of the member’s own state is not', async () => {
    const group = await Group.serving();
    const { path: node } = await group.create(M1);
    await group.pass(2000);
    for (const { id } of group.alive) if (id !== M1) group.at(id).crash();
    const source = sourceOf(group, M1);
    assert.equal(await codeOf(settled(group.time, source.begin({ linearizable: true }))), 'NO_LEADER');
    const { stateMachine } = await load(await source.begin({ linearizable: false }));
    assert.notEqual(stateMachine.tree.get(node), null);
  });

  it('a third backup at the same time is refused until an earlier one is closed', async () => {
    const group = await Group.serving();
    await group.pass(1000);
    const source = sourceOf(group, M1);
    const first = await source.begin({ linearizable: false });
    const second = await source.begin({ linearizable: false });
    assert.equal(await codeOf(source.begin({ linearizable: false })), 'OVERLOADED');
    await first.close();
    await second.close();
    const third = await source.begin({ linearizable: false });
    await third.close();
  });
});
