import { randomBytes } from 'node:crypto';
// The global of that name is behind a getter.
import { performance, type PerformanceNodeTiming } from 'node:perf_hooks';
import {
  LONGEST_TIMER_MS,
  TurnBudget,
  type Clock,
  type Random,
  type Timers,
} from '../../primitives/index.js';
import { around } from './shared-timers.js';

const POOL_BYTES = 4096;
const RESOLVED = Promise.resolve();

/** Clock, timers and randomness as one bundle, so that tests can replace all three at once. */
export interface SystemPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
}

/**
 * The real world: the one implementation of these ports, for every process of the package. Timers keep the
 * process alive, as open sockets do, until their owner is closed.
 */
export const SYSTEM: SystemPorts = {
  clock: {
    monotonicMs: () => performance.now(),
    wallMs: () => Date.now(),
  },
  timers: {
    after: (delayMs, callback) => {
      const timer = setTimeout(callback, Math.min(delayMs, LONGEST_TIMER_MS));
      return { cancel: () => clearTimeout(timer) };
    },
    around: (delayMs, callback) => around(Math.min(delayMs, LONGEST_TIMER_MS - 1000), callback),
    soon: (callback) => {
      setImmediate(callback);
    },
    promptly: (callback) => {
      // Not `queueMicrotask`, which makes an async resource and a bound function for each call.
      void RESOLVED.then(callback);
    },
    // A tick that a promise callback asks for runs when no promise callback is left.
    afterPromises: (callback) => void RESOLVED.then(() => process.nextTick(callback)),
    // Node 21 and 22 before 22.8 do not tell: to them all is one round, which costs time only.
    round: () => (performance.nodeTiming as Partial<PerformanceNodeTiming>).uvMetricsInfo?.loopCount ?? 0,
  },
  random: kernelRandom(),
};

/** The budget of this thread's event loop. All sliced work of the thread shares it. */
export const LOOP_BUDGET: TurnBudget = new TurnBudget(SYSTEM);

/** The kernel's generator, drawn in pools: ids of different processes never collide by seed. */
function kernelRandom(): Random {
  let pool = new Uint8Array(0);
  let at = 0;
  return {
    uint32: () => {
      if (at + 4 > pool.length) {
        pool = randomBytes(POOL_BYTES);
        at = 0;
      }
      at += 4;
      return new DataView(pool.buffer, pool.byteOffset + at - 4, 4).getUint32(0);
    },
  };
}
