import { evidenceOf } from '../history/evidence.js';
import type { HistoryEvent } from '../history/history.js';
import { faultsOf } from '../history/windows.js';
import { isEnd, type MayBeKilled } from '../judges/tasks.js';

const LOST = new Set(['TASK_LOST', 'TASK_GONE', 'TASK_DROPPED']);

/** Whether a fault that kills such a task on purpose was in force at some time between the two moments. */
export function taskKillers(events: readonly HistoryEvent[]): MayBeKilled {
  const faults = faultsOf(events);
  return (fromNs, toNs, inExecutor) =>
    faults.some(({ kind, beginNs, endNs }) => {
      const kills = kind === 'kill-supervisor' || (kind === 'kill-executor' && inExecutor === true);
      return kills && beginNs <= toNs && endNs >= fromNs;
    });
}

/** The tasks of a user's framework: a final state is final, and no running task is lost or staged again. */
export function checkFramework(events: readonly HistoryEvent[]): string[] {
  const wasKilled = taskKillers(events);
  const lives = new Map<string, { readonly fromNs: number; readonly state: string }>();
  return evidenceOf(events, 'task').flatMap(({ task, launch, state, reason, ns }) => {
    const key = `${launch} ${task}`;
    const before = lives.get(key);
    lives.set(key, { fromNs: before?.fromNs ?? ns, state });
    if (before === undefined || before.state === state) return [];
    const isLost = LOST.has(state) && !wasKilled(before.fromNs, ns);
    const isWrong =
      isEnd(before.state) || (before.state === 'TASK_RUNNING' && (isLost || state === 'TASK_STAGING'));
    return isWrong ? [`task ${task} is ${state} (${reason}) after it was ${before.state}`] : [];
  });
}
