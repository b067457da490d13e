import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { VOLUME_SETTINGS, type VolumeSettings } from '../../../../lib/agent/data/volumes/settings.js';
import { VolumeStore } from '../../../../lib/agent/data/volumes/store.js';
import type { AgentId } from '../../../../lib/base/primitives/index.js';
import type { VolumeDirectory } from '../../../../lib/protocol/wire/index.js';
import { eventually } from '../../../support/eventually.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { VirtualTime } from '../../../support/virtual-time.js';

const RESOURCE = { name: 'disk', type: 'SCALAR', scalar: { value: 5 }, role: 'db' } as const;
const TIMEOUT_MS = 60_000;

describe("an agent's trash", function () {
  this.timeout(TIMEOUT_MS);
  let scratch: ReturnType<typeof tempDirectory>;
  let time: VirtualTime;
  let store: VolumeStore;
  let disk: string;

  function start(settings: Partial<VolumeSettings> = {}, agentId = 'A1'): void {
    const ignore = (): void => {};
    const logger = { debug: ignore, info: ignore, warn: ignore, error: ignore, child: () => logger };
    store?.trash.close();
    store = new VolumeStore(
      scratch.path,
      () => agentId as AgentId,
      { ...VOLUME_SETTINGS, trashMinFreeMb: 0, ...settings },
      { clock: time, timers: time, logger },
    );
    store.recover([disk]);
  }

  function filled(id: string, root = ''): VolumeDirectory {
    const volume = { id, instance: 1, root };
    time.advance(1_000);
    store.describe(volume, RESOURCE);
    fs.writeFileSync(path.join(store.open(volume), 'note'), id);
    return volume;
  }

  const trashDirectory = (root = scratch.path): string => path.join(root, 'volumes/A1/.trash');
  const isErased = (root?: string): boolean => fs.readdirSync(trashDirectory(root)).length === 0;
  const notes = (): string[] =>
    store.trash.list().map(({ id }) => {
      const { files, release } = store.trash.borrow(id);
      release();
      return fs.readFileSync(path.join(files, 'note'), 'utf8');
    });

  beforeEach(() => {
    scratch = tempDirectory();
    time = new VirtualTime();
    disk = path.join(scratch.path, 'disk');
    fs.mkdirSync(disk);
    start();
  });
  afterEach(() => {
    store.trash.close();
    scratch.remove();
  });

  it('keeps volumes with their owners on their own disks, through a restart and a new agent id', async () => {
    const volumes = [filled('plain'), filled('files-0.ab-shared'), filled('extra', disk)];
    start();
    for (const volume of volumes) await store.delete(volume);
    start({}, 'A2');
    assert.deepEqual(notes().sort(), ['extra', 'files-0.ab-shared', 'plain']);
    for (const { resource } of store.trash.list()) assert.deepEqual(resource, RESOURCE);
    assert.equal(fs.readdirSync(trashDirectory(disk)).length, 1);
    assert.deepEqual(store.possibleOrphans(), []);
  });

  it("lists orphans on further disks under this host's former ids, and not those of another agent there", () => {
    filled('remembered', disk);
    for (const id of ['REMOVED', 'OTHER'])
      fs.mkdirSync(path.join(disk, 'volumes', id, `${id}@1`), { recursive: true });
    start({}, 'A2');
    const ids = store.possibleOrphans([disk], ['REMOVED']).map(({ id }) => id);
    assert.deepEqual(ids.sort(), ['REMOVED', 'remembered']);
  });

  it('is closed to other users, even if volumes are not private', async () => {
    start({ private: false });
    await store.delete(filled('open'));
    assert.equal(fs.statSync(trashDirectory()).mode & 0o777, 0o700);
  });

  it('takes no empty volume, and nothing while it is turned off', async () => {
    const empty = { id: 'empty', instance: 1, root: '' };
    store.open(empty);
    await store.delete(empty);
    start({ trashMs: 0 });
    await store.delete(filled('gone'));
    assert.deepEqual(fs.readdirSync(path.dirname(trashDirectory())), []);
  });

  it('deletes an entry when its time is over, which a restart does not extend', async () => {
    await store.delete(filled('old'));
    time.advance(50_000);
    start({ trashMs: 60_000 });
    time.advance(9_000);
    assert.deepEqual(notes(), ['old']);
    time.advance(2_000);
    await eventually(isErased, TIMEOUT_MS);
  });

  it('gives up its oldest entry for space, but none that is being restored', async () => {
    for (const id of ['first', 'second', 'third']) await store.delete(filled(id));
    start();
    const { id } = store.trash.list()[0]!;
    store.trash.borrow(id);
    assert.equal(await store.trash.reclaim(scratch.path), true);
    assert.deepEqual(notes(), ['first', 'third']);
    await store.trash.reclaim(scratch.path);
    assert.equal(await store.trash.reclaim(scratch.path), false);
    await assert.rejects(store.trash.purge(id), { code: 'VOLUME_IN_USE' });
  });

  it('empties itself on an extra disk that is short of space', async () => {
    start({ trashMinFreeMb: 1e12 });
    await store.delete(filled('extra', disk));
    assert.deepEqual(notes(), ['extra']);
    time.advance(2_000);
    await eventually(() => isErased(disk), TIMEOUT_MS);
  });

  it('gets the files that an import had replaced just before a crash', () => {
    const directory = store.pathOf(filled('replaced'));
    fs.renameSync(directory, `${directory}.replaced`);
    fs.mkdirSync(directory);
    start();
    assert.deepEqual(notes(), ['replaced']);
  });

  it('finishes a deletion that a crash interrupted, and keeps files whose record is damaged', async () => {
    for (const id of ['half', 'damaged']) await store.delete(filled(id));
    const [half, damaged] = store.trash.list().map(({ id }) => path.join(trashDirectory(), id));
    fs.rmSync(`${half}/entry.json`);
    fs.writeFileSync(`${damaged}/entry.json`, '{');
    start();
    assert.deepEqual(notes(), ['damaged']);
    await eventually(() => !fs.existsSync(half!), TIMEOUT_MS);
  });
});
