import { shareNameOf } from '../../../protocol/auth/index.js';
import type { SliceQueue } from '../../../base/primitives/index.js';
import type { ZnodeCaller } from '../../../cluster/coordination/index.js';
import type { Caller } from '../../../protocol/net/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { SchedulerPorts } from '../engine/ports.js';

export interface SchedulerServicePorts extends SchedulerPorts {
  /** Returns a caller's rights in the tree of znodes. */
  readonly treeCallerOf: (caller: Caller) => ZnodeCaller;
  /** Reads a task's value or standard error from the store of files. */
  readonly readFile: (reference: api.FileReference) => Promise<Uint8Array>;
}

export interface ApiContext extends SchedulerServicePorts {
  readonly slices: SliceQueue;
}

/** Runs work whose cost a caller chooses, in slices of the event loop's budget. The work yields after each item. */
export function inSlices<Result>(
  { slices }: ApiContext,
  { access }: Caller,
  work: Generator<unknown, Result>,
): Promise<Result> {
  return new Promise((resolve, reject) => {
    const step = (): void => {
      try {
        const last = slices.advance(work);
        if (last.done === true) resolve(last.value);
        else slices.add(step, shareNameOf(access));
      } catch (error) {
        reject(error);
      }
    };
    if (!slices.tryRun(step)) slices.add(step, shareNameOf(access));
  });
}
