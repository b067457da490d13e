import { once } from 'node:events';
import { createRequire } from 'node:module';
import { Worker } from 'node:worker_threads';

const SWAP = `
const fs = require('node:fs');
const { parentPort, workerData: { koffi, pairs, stop } } = require('node:worker_threads');
const renameat2 = require(koffi).load(null).func('int renameat2(int, const char *, int, const char *, unsigned int)');
const [AT_FDCWD, RENAME_EXCHANGE] = [-100, 2];
parentPort.postMessage('ready');
while (Atomics.load(stop, 0) === 0) {
  for (const [entry, target, refills] of pairs) {
    if (renameat2(AT_FDCWD, entry, AT_FDCWD, entry + '.link', RENAME_EXCHANGE) === 0) Atomics.add(stop, 1, 1);
    else try { fs.symlinkSync(target, refills && !fs.existsSync(entry) ? entry : entry + '.link'); } catch {}
  }
}`;

/**
 * Runs `work` while another thread keeps exchanging each entry with a link to its target, as a task could. Linux only.
 * With `refills`, a link also takes the place of an entry that was removed. `work` gets the number of exchanges so far.
 */
export async function whileSwapping(
  pairs: readonly (readonly [entry: string, target: string, refills?: boolean])[],
  work: (swaps: () => number) => void | Promise<void>,
): Promise<void> {
  const stop = new Int32Array(new SharedArrayBuffer(8));
  const koffi = createRequire(import.meta.url).resolve('koffi');
  const worker = new Worker(SWAP, { eval: true, workerData: { koffi, pairs, stop } });
  await once(worker, 'message');
  try {
    await work(() => Atomics.load(stop, 1));
  } finally {
    Atomics.store(stop, 0, 1);
    await once(worker, 'exit');
  }
}
