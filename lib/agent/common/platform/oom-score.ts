import { subscribe } from 'node:diagnostics_channel';
import fs from 'node:fs';
import { orElse } from '../../../base/primitives/index.js';

/** The `oom_score_adj` values to try, in order. The first needs CAP_SYS_RESOURCE; without it, 0 is usually still allowed. */
const WANTED = [-900, 0];

/** A function that calls `spawn` with the OOM protection lifted, so that the new children do not inherit it. */
export type Unprotected = (spawn: () => void) => void;

let unprotected: number | undefined;

/** Returns the OOM score for tasks, checks and tools: the one that this process was started with, but at least 0. */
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
 * Protects this process from the OOM killer, and lifts the protection around each spawn. Only the children of `spawnSync`
 * and of worker threads inherit the protection.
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

/** Lowers a process's OOM score, which its later children inherit. Returns whether the score changed. */
export function lowerOomScore(pid: number | 'self'): boolean {
  const present = readScore(pid) ?? -Infinity;
  return WANTED.some((score) => score < present && setScore(pid, score));
}

/** Gives this process a score for its next children to inherit. Returns a function that restores the present one. */
export function passOnOomScore(score: number | undefined): () => void {
  const own = score === undefined ? undefined : readScore('self');
  if (score === undefined || own === undefined) return () => {};
  setScore('self', score);
  return () => void setScore('self', own);
}

/** Sets a process's OOM score, which its later children inherit. Returns whether the score changed. */
export function replaceOomScore(pid: number, score: number): boolean {
  return readScore(pid) !== score && setScore(pid, score);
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
