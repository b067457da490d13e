// Tags: ci
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { admit } from '../../../lib/agent/common/confined/index.js';
import { ACCESS_ACL, TAG, decodeAcl } from '../../../lib/agent/common/platform/posix-acl.js';
import { unixUser } from '../../../lib/agent/common/platform/unix-user.js';
import { getXattr } from '../../../lib/agent/common/confined/xattrs.js';
import { behindGate } from '../../../lib/agent/data/volumes/gates.js';
import { VolumeOwnership } from '../../../lib/agent/data/volumes/ownership.js';
import type { Container } from '../../../lib/agent/tasks/isolation/types.js';
import type { SpawnOrder } from '../../../lib/agent/tasks/supervisor/port.js';
import { ORCHESTRATOR_ID } from '../../../lib/base/primitives/index.js';
import { DEFAULT_UIDS } from '../../../lib/protocol/auth/index.js';
import { tempDirectory } from '../../support/temp-directory.js';

const [NOBODY, DAEMON, TEAM, OTHER_TEAM] = [65_534, 1, DEFAULT_UIDS.first, DEFAULT_UIDS.first + 1];

describe("the files of a volume's former user", () => {
  let root: ReturnType<typeof tempDirectory>;
  let volumes = 0;

  before(() => void (root = tempDirectory()));
  after(() => root.remove());

  function volumeOf(uid: number, { isShared = false } = {}): string {
    const plain = path.join(root.path, `v@${++volumes}`);
    const directory = isShared ? behindGate(plain) : plain;
    fs.mkdirSync(path.join(directory, 'd'), { recursive: true, mode: 0o700 });
    fs.writeFileSync(path.join(directory, 'd/f'), '');
    for (const name of ['.', 'd', 'd/f']) fs.chownSync(path.join(directory, name), uid, uid);
    return directory;
  }

  /** Prepares a task with this uid, and returns who then owns the volume's file. */
  async function ownerAfter(
    directory: string,
    uid: number,
    frameworkId: string = ORCHESTRATOR_ID,
    running: Container[] = [],
  ): Promise<number> {
    const ownership = new VolumeOwnership({
      platform: { switchesUsers: true, userIds: unixUser },
      writtenBy: () => [directory],
      sharedInPod: () => [],
      containers: () => running,
    });
    await ownership.prepare(
      { frameworkId } as Container,
      { uid, gid: uid } as SpawnOrder,
      new AbortController().signal,
    );
    return fs.statSync(path.join(directory, 'd/f')).uid;
  }

  it("go to a team's service, and back to nobody after a rollback, but to no other account", async () => {
    for (const former of [NOBODY, 0, DAEMON, OTHER_TEAM])
      assert.equal(await ownerAfter(volumeOf(former), TEAM), TEAM);
    assert.equal(await ownerAfter(volumeOf(TEAM), NOBODY), NOBODY);
    assert.equal(await ownerAfter(volumeOf(TEAM), DAEMON), TEAM);
    assert.equal(await ownerAfter(volumeOf(DAEMON), NOBODY), DAEMON);
  });

  it("go to a framework's task only from nobody", async () => {
    assert.equal(await ownerAfter(volumeOf(NOBODY), TEAM, 'f'), TEAM);
    for (const former of [0, DAEMON, OTHER_TEAM])
      assert.equal(await ownerAfter(volumeOf(former), TEAM, 'f'), former);
  });

  it('leave a shared volume only once that user has stopped writing, and it can then no longer enter', async () => {
    const directory = volumeOf(NOBODY, { isShared: true });
    const gate = path.dirname(directory);
    admit(gate, [NOBODY]);
    const writer = { sandbox: volumeOf(NOBODY) } as Container;
    await assert.rejects(ownerAfter(directory, TEAM, ORCHESTRATOR_ID, [writer]), /tepui services stop/);
    assert.equal(await ownerAfter(directory, TEAM), TEAM);
    assert.ok(
      decodeAcl(getXattr({ path: Buffer.from(gate) }, ACCESS_ACL)).every(({ tag }) => tag !== TAG.USER),
    );
  });

  it("stay in a shared volume that belongs to an image's user, or that all may write", async () => {
    assert.equal(await ownerAfter(volumeOf(999, { isShared: true }), TEAM), 999);
    const open = volumeOf(NOBODY, { isShared: true });
    fs.chmodSync(open, 0o777);
    assert.equal(await ownerAfter(open, TEAM), NOBODY);
  });
});
