import type { Chunk } from './pool.js';

// Ctrl-C reaches every process of a terminal, this one also while it loads the rest: the batch says when it ends.
process.on('SIGINT', () => {});
const { runInBatch } = await import('./repeat.js');

/** A worker process of a batch: takes chunks of seeds, answers with one report per seed. */
process.on('message', (chunk: Chunk) => {
  void work(chunk);
});

async function work({ seeds, settings }: Chunk): Promise<void> {
  for (const seed of seeds) process.send!(await runInBatch(seed, settings));
}
