import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import { Bundles } from '../../../../lib/agent/images/bundles.js';
import { KeptLayers } from '../../../../lib/agent/images/kept-layers.js';
import {
  makeLayers,
  takeKeptLayer,
  writeRecord,
  type BundleRecord,
} from '../../../../lib/agent/images/runtime/bundle.js';
import type { Container } from '../../../../lib/agent/tasks/isolation/types.js';
import type { SpawnOrder } from '../../../../lib/agent/tasks/supervisor/port.js';
import { quiet } from '../../../support/quiet.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { VirtualTime } from '../../../support/virtual-time.js';

describe('the writable layer of an ended container', () => {
  let directory: ReturnType<typeof tempDirectory>;
  let time: VirtualTime;
  let layers: KeptLayers;
  let bundles: Bundles;
  let count = 0;

  beforeEach(function () {
    if (process.platform !== 'linux') this.skip();
    directory = tempDirectory();
    time = new VirtualTime();
    layers = new KeptLayers(path.join(directory.path, 'kept'), time, quiet);
    bundles = new Bundles(path.join(directory.path, 'bundles'), quiet);
  });

  afterEach(() => directory?.remove());

  /** Starts a container that adds a dot to a file, and begins its removal. Returns that file's content. */
  async function run(filesId: string, digest: string): Promise<string> {
    const container = { id: `c${count++}` } as Container;
    const [bundle, keptLayer] = [bundles.pathOf(container), layers.pathOf(filesId, digest)];
    await bundles.open(container, {} as SpawnOrder);
    writeRecord(bundle, { id: container.id, keptLayer } as BundleRecord);
    await bundles.awaitKeptLayer(path.dirname(keptLayer));
    await takeKeptLayer(bundle, keptLayer);
    makeLayers(bundle, directory.path);
    const file = path.join(bundle, 'upper', 'starts');
    fs.appendFileSync(file, '.');
    const content = fs.readFileSync(file, 'utf8');
    bundles.vacate(container);
    removals.push(bundles.destroy(container));
    return content;
  }

  const removals: unknown[] = [];
  const isKept = (filesId: string): boolean => fs.existsSync(layers.pathOf(filesId, 'one'));

  it('goes only to a successor with the same id and the same build', async () => {
    const runs = [];
    for (const one of ['web one', 'web one', 'db one', 'web two', 'web one'])
      runs.push(await run(...(one.split(' ') as [string, string])));
    await Promise.all(removals);
    assert.deepEqual(runs, ['.', '..', '.', '.', '.']);
    assert.equal(fs.statSync(path.dirname(layers.pathOf('db', 'one'))).mode & 0o777, 0o700);
  });

  it('is deleted once a master has not listed it in two sweeps, or when the disk is low', async () => {
    for (const id of ['listed', 'late', 'gone']) await run(id, 'one');
    await Promise.all(removals);
    layers.want([]);
    layers.want(undefined);
    time.advance(600_000);
    assert.equal(await layers.reclaim(), false);
    layers.want(['listed']);
    layers.want(['listed', 'late']);
    time.advance(30_000);
    while (fs.existsSync(path.dirname(layers.pathOf('gone', 'one')))) await turn();
    assert.deepEqual(['listed', 'late'].map(isKept), [true, true]);
    layers.want(['listed']);
    assert.deepEqual([await layers.reclaim(), await layers.reclaim()], [true, false]);
    assert.deepEqual(['listed', 'late'].map(isKept), [true, false]);
  });
});
