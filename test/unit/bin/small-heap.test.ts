import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { tempDirectory } from '../../support/temp-directory.js';
import { ROOT } from '../docs/pages.js';

/** Exports a directory with an agent's code and heap, and prints the number of full collections. */
const EXPORT = `
  const [, root, directory] = process.argv;
  require(root + '/bin/small-heap.js').keepHeapSmall();
  require(root + '/bin/young-buffers.js').collectBuffersYoung();
  const { PerformanceObserver, constants } = require('node:perf_hooks');
  (async () => {
    await import(root + '/dist/lib/agent/index.js');
    const { VolumeExport } = await import(root + '/dist/lib/agent/data/volumes/export.js');
    // V8 sets its margin by the recent allocations of objects. An agent has made few since its start.
    for (let i = 0; i < 12; i++) gc();
    let full = 0;
    new PerformanceObserver((list) => {
      full += list.getEntries().filter(({ detail }) => detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR).length;
    }).observe({ entryTypes: ['gc'] });
    const volume = new VolumeExport(directory, false, { large_parts: true });
    for (let reply = { offset: 0 }; !reply.done; ) reply = await volume.read(reply.offset, new AbortController().signal);
    console.log(full);
  })();`;

describe('the small heap of an agent', () => {
  let directory: ReturnType<typeof tempDirectory>;
  before(() => void (directory = tempDirectory()));
  after(() => directory.remove());

  it('has few full collections during the export of 256 MiB', () => {
    const file = path.join(directory.path, 'data');
    fs.writeFileSync(file, '');
    fs.truncateSync(file, 256 << 20);
    const full = Number(execFileSync(process.execPath, ['--expose-gc', '-e', EXPORT, ROOT, directory.path]));
    assert.ok(full <= 5, `${full} full collections`);
  }).timeout(60_000);
});
