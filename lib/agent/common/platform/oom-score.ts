import { subscribe } from 'node:diagnostics_channel';
import fs from 'node:fs';
import { orElse } from '../../../base/primitives/index.js';

/** The OOM scores to try, in order. The first needs CAP_SYS_RESOURCE. Without it, a process can usually go back to 0. */
const WANTED = [-900, 0];

/** Runs `spawn` with the score of `unprotectedOomScore`, so that the children do not inherit the protection. */
export type Unprotected = (spawn: () => void) => void;

let unprotected: number | undefined;

/** The score for tasks, checks and tools: the one that this process was started with, but not below 0. */
export function unprotectedOomScore(): number {
  return (unprotected ??= Math.max(0, readScore('self') ?? 0));
}

/** Makes this process one of the last that Linux kills for lack of memory, as far as the host allows. */
export function protectFromOomKiller(): Unprotected {
  const scores = protectSelf();
  if (scores === null) return (spawn) => spawn();
  return (spawn) => {
    setScore('self', scores.children);
    try {
      spawn();
    } finally {
      setScore('self', scores.own);
    }
  };
}

/**
 * Like `protectFromOomKiller`, for a process that starts children in many places. Only the children of `spawnSync` and
 * of worker threads inherit the protection.
 */
export function protectWithoutChildren(): void {
  const scores = protectSelf();
  if (scores === null) return;
  // Node publishes each ChildProcess just before it forks.
  subscribe('child_process', () => {
    setScore('self', scores.children);
    queueMicrotask(() => setScore('self', scores.own));
  });
}

/** Protects a process, and the children that it starts from now on. Returns whether its score changed. */
export function lowerOomScore(pid: number | 'self'): boolean {
  const present = readScore(pid) ?? -Infinity;
  return WANTED.some((score) => score < present && setScore(pid, score));
}

/** Lowers this process's score. Returns that score and the one for children, or null if they are equal. */
function protectSelf(): { own: number; children: number } | null {
  const children = unprotectedOomScore();
  lowerOomScore('self');
  const own = readScore('self') ?? children;
  return own === children ? null : { own, children };
}

function readScore(pid: number | 'self'): number | undefined {
  return orElse(undefined, () => Number(fs.readFileSync(`/proc/${pid}/oom_score_adj`, 'utf8')));
}

function setScore(pid: number | 'self', score: number): boolean {
  try {
    fs.writeFileSync(`/proc/${pid}/oom_score_adj`, String(score));
    return true;
  } catch {
    return false;
  }
}
