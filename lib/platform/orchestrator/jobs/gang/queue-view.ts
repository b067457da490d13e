import type { QueueEntry } from '../../engine/core.js';
import { describeAmounts } from '../../engine/gangs/entries.js';

/** Returns sentences on a waiting gang's position in the queue, what it lacks, and what is set aside for it. */
export function explainQueued(entry: QueueEntry): string[] {
  const { run, position, members, fitting, lacking, kept, keptAgents, expectedMs } = entry;
  const lines = [
    `Run ${run} is number ${position} in the queue of gangs: ${fitting} of its ${members} tasks fit now` +
      (fitting < members ? `, and the rest need ${describeAmounts(lacking)}.` : '.'),
  ];
  if (keptAgents > 0)
    lines.push(
      `Resources are kept for it on ${keptAgents === 1 ? '1 agent' : `${keptAgents} agents`} as they come free: ${describeAmounts(kept) || 'none'} so far.`,
    );
  if (expectedMs !== undefined)
    lines.push(
      `The tasks that it waits for reach their time limits by ${new Date(expectedMs).toISOString().replace(/\.\d+/, '')}.`,
    );
  return lines;
}
