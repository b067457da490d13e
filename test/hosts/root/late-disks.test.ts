import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, rmdirSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { HostPathDisks } from '../../../lib/agent/images/host-path-disks.js';
import { absentMounts } from '../../../lib/agent/common/platform/mounts.js';
import { awaitedMounts } from '../../../lib/programs/node/config/late-disks.js';
import { tempDirectory } from '../../support/temp-directory.js';

describe('the disks that a master or an agent waits for', () => {
  let scratch: ReturnType<typeof tempDirectory>;
  const at = (name: string): string => path.join(scratch.path, name);
  const awaited = (dataDir: string, more: object = {}): string[] =>
    awaitedMounts({ dataDir, ...more }, absentMounts(at('etc')), at('memo')).map(({ point }) => point);
  const declare = (point: string, options = 'nofail'): void =>
    write(
      'etc/fstab',
      `# /dev/a ${scratch.path} xfs\n/dev/b none swap sw\n /dev/c\t${point}/ ext4 ${options} 0 2\n`,
    );

  function write(name: string, text = ''): void {
    mkdirSync(path.dirname(at(name)), { recursive: true });
    writeFileSync(at(name), text);
  }

  beforeEach(() => void (scratch = tempDirectory()));
  afterEach(() => scratch.remove());

  it('are those of fstab above its directories, until they are mounted', () => {
    const disk = at('my disk');
    declare(at('my\\040disk'));
    assert.deepEqual(awaited(`${disk}/agent`), [disk]);
    assert.deepEqual(awaited(at('data'), { disks: [{ root: disk }] }), [disk]);
    assert.deepEqual(awaited(at('data'), { keysDir: disk }), [disk]);
    assert.deepEqual(awaited(`${disk}2`), []);
    mkdirSync(disk);
    execFileSync('mount', ['-t', 'tmpfs', 'tmpfs', disk]);
    try {
      assert.deepEqual(awaited(`${disk}/agent`), []);
    } finally {
      execFileSync('umount', [disk]);
    }
  });

  it('include one inside the data directory, unless it has noauto', () => {
    declare(at('data/volumes'));
    assert.deepEqual(awaited(at('data')), [at('data/volumes')]);
    declare(at('data/volumes'), 'noauto');
    assert.deepEqual(awaited(at('data')), []);
  });

  it('include one behind a link that leads nowhere yet', () => {
    declare(at('disk'));
    symlinkSync('disk/tepui', at('link'));
    assert.deepEqual(awaited(at('link/agent')), [at('disk')]);
  });

  it('include that of an enabled mount unit', () => {
    write('etc/systemd/system/multi-user.target.wants/mnt-late\\x2ddisk.mount');
    assert.deepEqual(awaited('/mnt/late-disk/agent'), ['/mnt/late-disk']);
  });

  it('include one of the last start, unless the data has moved off it', () => {
    write('memo', `${at('disk')}\n`);
    assert.deepEqual(awaited(at('disk/agent')), [at('disk')]);
    write('disk/agent/log.jsonl');
    assert.deepEqual(awaited(at('disk/agent')), []);
  });

  /** What becomes of a container with this host path. */
  const outcome = (hostPath: string, agentAgeMs = 180_000): Promise<string> =>
    new HostPathDisks(
      at('host-path-disks'),
      () => absentMounts(at('etc')),
      () => agentAgeMs,
    )
      .require([path.resolve(scratch.path, hostPath)], AbortSignal.abort())
      .then(
        () => 'starts',
        ({ name, message }: Error) =>
          name === 'AbortError' ? 'waits' : `needs ${path.basename(/disk at (\S+),/.exec(message)![1]!)}`,
      );

  async function whileMounted(name: string, type: string, action: () => Promise<unknown>): Promise<void> {
    mkdirSync(at(name), { recursive: true });
    execFileSync('mount', ['-t', type, type, at(name)]);
    await action().finally(() => execFileSync('umount', [at(name)]));
  }

  it("hold a container with a host path above or below them for the agent's first minutes, and then refuse it", async () => {
    declare(at('mnt/big'));
    const paths = ['mnt', 'mnt/big/photos', 'mnt/other', '/'];
    assert.deepEqual(await Promise.all(paths.map((one) => outcome(one, 0))), [
      'waits',
      'waits',
      'starts',
      'waits',
    ]);
    assert.deepEqual(await Promise.all(paths.map((one) => outcome(one))), [
      'needs big',
      'needs big',
      'starts',
      'starts',
    ]);
    declare(at('mnt/big'), 'noauto');
    assert.deepEqual([await outcome('mnt', 0), await outcome('mnt/big/photos', 0)], ['starts', 'needs big']);
  });

  it('include one that a container has had, whoever mounts it, until its entry is removed', async () => {
    for (const hostPath of ['mnt/tank/db', 'mnt']) {
      await whileMounted('mnt/tank', 'ramfs', () => outcome(hostPath));
      assert.deepEqual([await outcome(hostPath, 0), await outcome(hostPath)], ['waits', 'needs tank']);
      await whileMounted('mnt/tank', 'ramfs', async () => assert.equal(await outcome(hostPath), 'starts'));
      write('host-path-disks');
      assert.equal(await outcome(hostPath), 'starts');
    }
  });

  it('leave out a tmpfs that a container has had, and an ejected disk below its host path', async () => {
    await whileMounted('mnt/scratch', 'tmpfs', () =>
      whileMounted('mnt/stick', 'ramfs', () => outcome('mnt')),
    );
    rmdirSync(at('mnt/stick'));
    assert.equal(await outcome('mnt'), 'starts');
  });

  it('leave out one that the process has run without, until the next boot', () => {
    declare(at('disk'));
    write('disk/pid');
    assert.deepEqual(awaited(at('disk')), []);
    utimesSync(at('disk/pid'), 0, 0);
    assert.deepEqual(awaited(at('disk')), [at('disk')]);
  });
});
