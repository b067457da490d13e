import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { fillVolume, isFresh } from '../../../../lib/agent/data/volumes/first-content.js';
import { VOLUME_SETTINGS } from '../../../../lib/agent/data/volumes/settings.js';
import { VolumeStore } from '../../../../lib/agent/data/volumes/store.js';
import type { AgentId } from '../../../../lib/base/primitives/index.js';
import { eventually } from '../../../support/eventually.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { VirtualTime } from '../../../support/virtual-time.js';

const VOLUME = { id: 'v', instance: 1, root: '' };

describe('the first content of a volume', () => {
  let scratch: ReturnType<typeof tempDirectory>;
  let store: VolumeStore;
  let volume: string;
  const beside = (): string[] => fs.readdirSync(path.dirname(volume)).sort();

  function write(file: string, text = ''): void {
    fs.mkdirSync(path.dirname(file), { recursive: true });
    fs.writeFileSync(file, text);
  }

  beforeEach(() => {
    scratch = tempDirectory();
    const fail = (_: object, message: string): never => assert.fail(message);
    const logger = { debug: () => {}, info: () => {}, warn: fail, error: fail, child: () => logger };
    const time = new VirtualTime();
    store = new VolumeStore(scratch.path, () => 'A1' as AgentId, VOLUME_SETTINGS, {
      clock: time,
      timers: time,
      logger,
    });
    volume = store.open(VOLUME, true);
  });
  afterEach(() => scratch.remove());

  it('is not there in part if it does not fit', async () => {
    const image = path.join(scratch.path, 'image');
    write(`${image}/large`, 'x'.repeat(10_000));
    const options = { maxBytes: 5000, isPrivate: true, signal: new AbortController().signal };
    await assert.rejects(fillVolume(volume, image, options), /make it larger/);
    assert.deepEqual([fs.readdirSync(volume), beside()], [[], ['v@1', 'v@1.fresh']]);
  });

  it('is begun anew after a crash during the copy', async () => {
    write(`${volume}.import-0123abcd/top/half`);
    store.recover([]);
    await eventually(() => beside().length === 2, 30_000);
    assert.deepEqual([fs.readdirSync(volume), isFresh(volume)], [[], true]);
  });

  it('is completed after a crash during the move, and writes through no link of a task', async () => {
    const outside = path.join(scratch.path, 'outside');
    write(outside, 'kept');
    write(`${volume}/moved`);
    fs.symlinkSync(outside, `${volume}/taken`);
    for (const name of ['left', 'taken']) write(`${volume}.copied/top/${name}`, 'image');
    store.recover([]);
    assert.deepEqual(fs.readdirSync(volume).sort(), ['left', 'moved', 'taken']);
    assert.equal(fs.readFileSync(outside, 'utf8'), 'kept');
    await eventually(() => beside().join() === 'v@1', 30_000);
  });

  it('is not for a volume that was imported, and leaves nothing when the volume is deleted', async () => {
    const other = { ...VOLUME, id: 'w' };
    store.open(other, true);
    await store.delete(other);
    assert.deepEqual(beside(), ['v@1', 'v@1.fresh']);
    store.swap(VOLUME, store.stage(VOLUME));
    assert.equal(isFresh(store.open(VOLUME, true)), false);
  });
});
