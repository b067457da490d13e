import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { CopyCalls } from '../../../../lib/agent/data/copies/calls.js';
import type { CopySets } from '../../../../lib/agent/data/copies/copy-sets.js';
import { Serial } from '../../../../lib/agent/data/copies/serial.js';
import { CopyReceiver } from '../../../../lib/agent/data/copies/stream/receiver.js';
import type { SetParts } from '../../../../lib/agent/data/copies/types.js';
import { DownloadQueue, type RestoreDownload } from '../../../../lib/agent/data/restores/download.js';
import type { api } from '../../../../lib/protocol/wire/index.js';

describe("an agent's queues, while its disk hangs", () => {
  const clock = { monotonicMs: () => 0, wallMs: () => 0 };
  let disk: Promise<void>;
  let recover: () => void;

  beforeEach(() => {
    disk = new Promise((resolve) => (recover = resolve));
  });

  it('hold 256 downloads, and give the place of a cancelled one to the next', async () => {
    const queue = new DownloadQueue();
    const started: number[] = [];
    const add = (n: number): RestoreDownload => {
      const run = (): Promise<void> => {
        started.push(n);
        return disk;
      };
      return queue.add(() => ({ run }) as RestoreDownload);
    };
    const downloads = Array.from({ length: 258 }, (_, n) => add(n));
    assert.deepEqual(started, [0, 1]);
    assert.throws(() => queue.add(() => assert.fail('it made a directory')), { code: 'OVERLOADED' });
    queue.remove(downloads[5]!);
    add(258);
    recover();
    await nextTurn();
    assert.deepEqual(started, [...downloads.keys(), 258].toSpliced(5, 1));
  });

  it("hold 16 of a primary's requests to a copy", async () => {
    const parts = {
      directory: '',
      clock,
      bootId: 'boot',
      state: { value: { epoch: 1, plan: { epoch: 1 }, live: null } },
      closed: new AbortController().signal,
      serial: new Serial(),
      snapshots: { list: () => [] },
    };
    const receiver = new CopyReceiver(parts as unknown as SetParts, () => disk);
    const waiting = Array.from({ length: 16 }, () => receiver.inventory(1));
    assert.throws(() => receiver.inventory(1), /16 earlier requests/);
    const offer = { snapshot: '1-1-0123abcd', bootId: 'boot', uptimeMs: 0, members: [], keep: [] };
    await assert.rejects(receiver.accept(1, offer, Readable.from([])), /16 earlier requests/);
    recover();
    await Promise.all(waiting);
    assert.equal((await receiver.inventory(1)).bootId, 'boot');
  });

  it('hold 16 steps of one kind for a copy set, which the leader has given up', async () => {
    const set = { checkEpoch: () => {}, fence: () => disk.then(() => true) };
    const sets = { host: () => ({}), get: () => set, all: () => [] };
    const calls = new CopyCalls(sets as unknown as CopySets, clock);
    const fence = async (id: string, epoch: number): Promise<boolean> => {
      const leader = new AbortController();
      setImmediate(() => leader.abort());
      return (await calls.serve({ verb: 'FENCE', set: { id, epoch } } as api.CopyCall, leader.signal)).done;
    };
    for (let epoch = 1; epoch <= 16; epoch++) await fence('a', epoch);
    await assert.rejects(fence('a', 17), { code: 'OVERLOADED' });
    assert.deepEqual([await fence('a', 16), await fence('b', 1)], [false, false]);
    recover();
    await nextTurn();
    assert.equal(await fence('a', 17), true);
  });
});
