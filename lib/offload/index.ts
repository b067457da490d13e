/** Keeps work whose cost a caller chooses from stalling the event loop. A process has one loop, so it has one thread and one slice. */
import { TaskThread } from './thread.js';

export { inSlice, mapInSlices } from './slices.js';
export { serveTasks, type Task } from './task.js';

const MIB = 1 << 20;

/** Runs the tasks that `lib/node/parser-main.ts` lists. */
export const parserThread: TaskThread = new TaskThread(
  new URL('../../../bin/bundle/parser.js', import.meta.url),
  {
    requestsPerPrincipal: 2_000,
    bytesPerPrincipal: 32 * MIB,
    bytes: 256 * MIB,
    inputMs: 15_000,
    requestMs: 60_000,
    heapMb: 512,
    idleMs: 60_000,
  },
);
