/** Keeps work whose cost a caller chooses from stalling the event loop. A process has one loop, so all its listeners share these. */
import { MEGABYTE, TEAM_SHARES } from '../primitives/index.js';
import { TaskThread, type ThreadLimits } from './thread.js';

export {
  eachInSlices,
  filterInSlices,
  finishInSlices,
  inSlice,
  inTurn,
  mapInSlices,
  nextSlice,
} from './slices.js';
export { serveTasks, type OffloadTask } from './task.js';

/** It serves the tasks that `lib/programs/node/parser-main.ts` lists. */
const PROGRAM = new URL('../../../../bin/bundle/parser.js', import.meta.url);

const LIMITS: ThreadLimits = {
  requestsPerPrincipal: TEAM_SHARES.parserRequests.team,
  bytesPerPrincipal: TEAM_SHARES.parserMb.team * MEGABYTE,
  bytes: TEAM_SHARES.parserMb.total * MEGABYTE,
  inputMs: 10_000,
  requestMs: 60_000,
  heapMb: 1_024,
  idleMs: 60_000,
};

/** For specs, where a small input may take long. */
export const parserThread: TaskThread = new TaskThread(PROGRAM, LIMITS);

/** For work that takes time in proportion to its size. A framework's call must not wait for somebody's template. */
export const converterThread: TaskThread = new TaskThread(PROGRAM, LIMITS);

export { endWith, type Text } from './long-text.js';
