// Tags: ci
import assert from 'node:assert/strict';
import fs from 'node:fs';
import koffi from 'koffi';
import { eventually } from '../../support/eventually.js';
import { DATA, WAIT_MS, makePlan, replicate, sh, switchTo, useHosts } from './support/copy-host.js';

const EVERY_KIND = `mkdir dir; echo one > file; ln file dir/hard; ln -s /etc link; head -c 2M /dev/urandom > large
  chown -h 12:13 . file link; chmod 4750 file; setfattr -n user.note -v 1 file`;
const LISTING = `for f in $(find . | sort); do stat -c "%N %a %u %g" $f; getfattr -h -d $f; [ ! -f $f ] || cksum $f; done`;
const SHARED = { ...DATA, id: 'files-0.1-shared' };

function mapFirstPage(file: string): { write(text: string): void; close(): void } {
  const [libc, fd] = [koffi.load(null), fs.openSync(file, 'r+')];
  const [bytes, readAndWrite, shared] = [4096, 3, 1];
  const page: unknown = libc.func('void *mmap(void *, size_t, int, int, int, long)')(
    null,
    bytes,
    readAndWrite,
    shared,
    fd,
    0,
  );
  fs.closeSync(fd);
  return {
    write: (text) => void libc.func('void *strcpy(void *, const char *)')(page, text),
    close: () => void libc.func('int munmap(void *, size_t)')(page, bytes),
  };
}

describe('a copy set', () => {
  const startHost = useHosts();

  for (const type of ['ext4', 'btrfs'] as const)
    it(`on ${type} moves there and back by increments, and ends as plain directories with the same files`, async () => {
      const [a, b, c] = [await startHost('a', type), await startHost('b', type), await startHost('c')];
      const volumes = [DATA, SHARED];
      const listings = volumes.map((volume) => a.run(`${EVERY_KIND}; ${LISTING}`, volume));
      await replicate([a, b, c], makePlan(1, [a, b, c], volumes));
      assert.deepEqual(fs.readdirSync(`${a.directory}/volumes/a`), []);
      assert.match(sh(b.mount, 'findmnt -no OPTIONS -T .'), /nodev/);
      for (const [epoch, to, from] of [
        [2, b, a],
        [3, a, b],
      ] as const) {
        const plan = makePlan(epoch, [to, from, c], volumes);
        for (const host of [a, b, c]) await host.give(plan);
        await switchTo(to, plan);
        await to.finish('PROMOTE', plan);
        await eventually(() => !from.status().primary, WAIT_MS);
        to.run('cp --reflink=always large clone');
        await to.finish('FLUSH', plan);
        assert.deepEqual(
          to.status().copies.map((copy) => copy.sent_bytes < 100_000),
          [true, true],
        );
        to.run('rm clone');
        await to.finish('FLUSH', plan);
      }
      await a.finish('CONVERT', makePlan(3, [a], []));
      await b.give();
      await b.finish('DROP', makePlan(3, [a]));
      assert.equal(a.store.pathOf(DATA), `${a.directory}/volumes/a/data@1`);
      assert.deepEqual(
        volumes.map((volume) => a.run(LISTING, volume)),
        listings,
      );
      for (const host of [a, b])
        assert.deepEqual([host.store.trash.list(), fs.existsSync(host.mount)], [[], false]);
    });

  it('takes no snapshot while idle, and notices a write that is only in the page cache', async () => {
    const [a, b] = [await startHost('a'), await startHost('b')];
    a.run('head -c 1M /dev/zero > file');
    const plan = await replicate([a, b]);
    const { sequence } = b.status().snapshot!;
    a.run('cksum file');
    await a.finish('FLUSH', plan);
    assert.equal(b.status().snapshot!.sequence, sequence);
    a.run('printf new | dd of=file conv=notrunc');
    await a.finish('FLUSH', plan);
    await switchTo(b, makePlan(2, [b]));
    assert.equal(b.run('head -c 3 file'), 'new');
  });

  for (const type of ['ext4', 'btrfs'] as const)
    for (const attribute of ['-C', '+C'])
      it(`on ${type} notices each write to a mapped file with chattr ${attribute} that is never synced`, async () => {
        const [a, b] = [await startHost('a', type), await startHost('b')];
        a.run('true');
        const plan = await replicate([a, b]);
        a.run(`touch file; chattr ${attribute} file; head -c 1M /dev/zero >> file`);
        const mapped = mapFirstPage(`${a.run('pwd').trim()}/file`);
        const flush = (): Promise<number> =>
          a.finish('FLUSH', plan).then(() => b.status().snapshot!.sequence);
        try {
          for (const text of ['one', 'two', 'six']) {
            const before = await flush();
            assert.equal(await flush(), before);
            mapped.write(text);
            assert.ok((await flush()) > before);
          }
        } finally {
          mapped.close();
        }
        await switchTo(b, makePlan(2, [b]));
        assert.equal(b.run('head -c 3 file'), 'six');
      });

  it('is mounted again after a reboot, and goes on copying without masters', async () => {
    const [a, b] = [await startHost('a'), await startHost('b')];
    a.run('echo one > file');
    await replicate([a, b], { ...makePlan(1, [a, b]), interval_ms: 200 });
    await a.stop();
    await b.reboot(false);
    assert.equal(b.status().snapshot!.age_is_estimate, true);
    await a.reboot(false);
    a.run('echo two >> file');
    await eventually(
      () => sh(b.mount, 'cat snapshots/1-*/data/*/file').includes('one\ntwo'),
      WAIT_MS,
      undefined,
      200,
    );
    await eventually(() => a.snapshots().length === 1 && b.snapshots().length <= 2, WAIT_MS);
  });

  it('refuses the old primary after a fence, which keeps its newer writes even on a full disk', async () => {
    const [a, b] = [await startHost('a'), await startHost('b')];
    a.run('echo one > file');
    const [first, second] = [await replicate([a, b]), makePlan(2, [b, a])];
    await b.finish('FENCE', second);
    await b.reboot();
    a.run('echo two >> file');
    await assert.rejects(a.finish('FLUSH', first), /refuses a primary of epoch 1/);
    await assert.rejects(b.finish('PROMOTE', makePlan(1, [b])), /refuses epoch 1/);
    await b.finish('PROMOTE', second);
    assert.equal(b.run('cat file'), 'one\n');
    a.fillDisk();
    await a.give(second);
    await eventually(() => a.status().fault !== '', WAIT_MS);
    a.freeDisk();
    assert.deepEqual(await eventually(() => a.readTrash(), WAIT_MS), ['failover', 'one\ntwo\n']);
    assert.equal(await a.store.trash.reclaim(a.directory), false);
    await b.finish('FLUSH', second);
    assert.equal(a.status().snapshot!.epoch, 2);
  });

  it('can return to the last files of its former primary, until that has received newer ones', async () => {
    const [a, b] = [await startHost('a'), await startHost('b')];
    a.run('echo one > file');
    await replicate([a, b]);
    await switchTo(b, makePlan(2, [b]));
    a.run('echo two >> file');
    await a.give(makePlan(2, [b, a]));
    await eventually(() => a.readTrash(), WAIT_MS);
    await a.reboot();
    assert.equal(a.status().snapshot?.epoch, 1);
    await switchTo(a, makePlan(3, [a]));
    assert.equal(a.run('cat file'), 'one\ntwo\n');
  });

  it('goes on in a higher epoch when a failover is called off', async () => {
    const [a, b] = [await startHost('a'), await startHost('b')];
    await replicate([a, b]);
    await b.finish('FENCE', makePlan(2, [b]));
    await replicate([a, b], makePlan(5, [a, b]));
    assert.equal(b.status().snapshot!.epoch, 5);
  });

  it('leaves the files of a dropped copy in plain volumes on request, and overwrites none', async () => {
    const [a, b] = [await startHost('a'), await startHost('b')];
    const used = { ...DATA, id: 'used' };
    const volumes = [DATA, SHARED, used];
    const listings = volumes.map((volume) => a.run(`${EVERY_KIND}; ${LISTING}`, volume));
    await replicate([a, b], makePlan(1, [a, b], volumes));
    listings[2] = b.run(`echo own > file; ${LISTING}`, used);
    await b.give();
    await b.finish('DROP', makePlan(1, [b], volumes));
    assert.deepEqual(
      volumes.map((volume) => b.run(LISTING, volume)),
      listings,
    );
    assert.equal(fs.existsSync(b.mount), false);
  });

  for (const [kind, left] of Object.entries({ plain: { ...DATA, id: 'left' }, shared: SHARED }))
    it(`puts a ${kind} volume in the trash if a copy is promoted without it`, async () => {
      const [a, b] = [await startHost('a'), await startHost('b')];
      a.run('echo only > file', left);
      await replicate([a, b], makePlan(1, [a, b], [DATA, left]));
      await switchTo(b, makePlan(2, [b]));
      assert.deepEqual(await eventually(() => b.readTrash(), WAIT_MS), ['removal', 'only\n']);
    });

  it('remembers the epoch of a deleted copy', async () => {
    const [a, b] = [await startHost('a'), await startHost('b')];
    const plan = await replicate([a, b]);
    await b.give();
    await b.finish('DROP', makePlan(2, [a]));
    await b.give(plan);
    await assert.rejects(a.finish('FLUSH', plan), /refuses a primary of epoch 1/);
  });

  it('is copied only between the keys of the plan', async () => {
    const [a, b, c] = [await startHost('a'), await startHost('b'), await startHost('c')];
    await b.give(makePlan(1, [c, b]));
    await assert.rejects(replicate([a], makePlan(1, [a, b])), /does not know this agent as the primary/);
    const misled = makePlan(1, [a, { peer: { ...b.peer, key: c.peer.key } }]);
    await assert.rejects(replicate([a], misled), /does not belong to the copy's agent/);
    await assert.rejects(switchTo(b, makePlan(2, [b])), /no complete copy/);
  });

  it('is not promoted without a member, from an older snapshot than was chosen, or with a link among its volumes', async () => {
    const [a, b] = [await startHost('a'), await startHost('b')];
    const plan = await replicate([a, b]);
    const c = await startHost('c');
    await assert.rejects(switchTo(b, makePlan(2, [b], [DATA, SHARED])), /does not have db:0/);
    const snapshot = { ...b.status().snapshot!, sequence: 99 };
    await assert.rejects(
      b.finish('PROMOTE', makePlan(2, [b]), { snapshot }),
      /older than the one that was chosen/,
    );
    fs.symlinkSync(a.directory, `${a.store.pathOf(DATA)}.replaced`);
    await replicate([a, c], { ...plan, copies: [c.peer] });
    await assert.rejects(switchTo(c, makePlan(2, [c])), /has a link/);
  });

  it('does not take in a volume that is in use, or whose files are missing', async () => {
    const a = await startHost('a');
    const plan = makePlan(1, [a]);
    await assert.rejects(
      a.finish('CONVERT', { ...plan, members: [{ ...plan.members[0]!, used: true }] }),
      /is missing/,
    );
    const release = a.users.hold(a.store.open(DATA), 'read');
    assert.equal(await a.sets.convert(plan), false);
    release();
    assert.equal(await a.sets.convert(plan), true);
  });

  it('reports a subvolume inside a member, refuses a move, and keeps its files at a failover', async () => {
    const [a, b] = [await startHost('a'), await startHost('b')];
    const plan = await replicate([a, b], { ...makePlan(1, [a, b]), interval_ms: 200 });
    a.run('btrfs subvolume create inner; echo kept > inner/file; ln -s inner/file file');
    const sinceMs = performance.now();
    await assert.rejects(a.finish('FLUSH', plan), /has a btrfs subvolume inside/);
    await eventually(() => a.status().fault.includes('has a btrfs subvolume inside'), WAIT_MS);
    await eventually(() => a.status().copies[0]!.snapshot!.age_ms < performance.now() - sinceMs, WAIT_MS);
    await a.give(makePlan(2, [b, a]));
    assert.deepEqual(await eventually(() => a.readTrash(), WAIT_MS), ['failover', 'kept\n']);
  });

  it('takes over a member of another set', async () => {
    const a = await startHost('a');
    a.run('echo one > file');
    await a.finish('CONVERT', { ...makePlan(1, [a]), id: 'other' });
    await a.finish('CONVERT', makePlan(1, [a]));
    await a.finish('CONVERT', { ...makePlan(1, [a], []), id: 'other' });
    assert.ok(a.store.pathOf(DATA).startsWith(a.mount));
    assert.equal(a.run('cat file'), 'one\n');
  });

  it('copies an import, and puts replaced and removed files in the trash', async () => {
    const [a, b] = [await startHost('a'), await startHost('b')];
    a.run('echo old > file');
    const plan = await replicate([a, b]);
    const staging = a.store.stage(DATA);
    sh(staging, 'echo new > file');
    a.store.swap(DATA, staging);
    assert.deepEqual(await eventually(() => a.readTrash(), WAIT_MS), ['import', 'old\n']);
    await a.finish('FLUSH', plan);
    await switchTo(b, makePlan(2, [b]));
    await b.store.delete(DATA);
    assert.equal(b.run('cat file'), 'new\n');
    await b.give();
    await b.store.delete(DATA);
    assert.deepEqual(await eventually(() => b.readTrash(), WAIT_MS), ['removal', 'new\n']);
    await eventually(() => b.sets.all().length === 0, WAIT_MS);
  });

  it('keeps its volumes as orphans when its agent gets a new id', async () => {
    const a = await startHost('a');
    a.run('echo one > file');
    await replicate([a]);
    a.id = 'new';
    await a.give();
    const [orphan] = a.store.possibleOrphans();
    assert.deepEqual([orphan!.former_agent_id, orphan!.id], ['a', 'data']);
    a.store.adopt(DATA, orphan!.directory);
    assert.equal(a.run('cat file'), 'one\n');
  });
});
