// Detects from restic's output that the storage is down. From 0.17 on, restic retries a failing request for 15 minutes.
// Version 0.14 never says that a retry has succeeded, so silence proves nothing.

const RETRY = /(\w+\(.*?\)) returned error, retrying after (\S+):/g;
/**
 * Matches harmless retries. If another process releases its lock just after restic 0.14 has listed it, restic retries
 * loading the lock for about a minute, and then goes on.
 */
const RELEASED_LOCK = /Load\(<lock\/.*(?:does not exist|no such file).*/g;
/** Matches a retry delay below two seconds, which restic uses only after the first failures of a request. */
const FIRST_DELAY = /^(?:[\d.]+ms|1(?:\.\d+)?s)$/;
const LIMITS = { failingMs: 45_000, requests: 1_000 } as const;

/** Watches restic's retries, to tell a storage that is down from one that has failed only briefly. */
export class RetryWatch {
  private readonly failingSinceMs: Map<string, number> = new Map();
  private doneBytes = 0;

  /** Takes text from restic's standard error. Returns `stuck` if a request still fails after 45 s without progress. */
  note(text: string, doneBytes: number, nowMs: number): 'stuck' | 'alive' {
    const { failingSinceMs } = this;
    if (doneBytes !== this.doneBytes || failingSinceMs.size > LIMITS.requests) failingSinceMs.clear();
    this.doneBytes = doneBytes;
    for (const [, request = '', delay = ''] of text.replaceAll(RELEASED_LOCK, '').matchAll(RETRY)) {
      // A short delay means that a listing or download has begun anew. An upload (`Save`) is never begun twice.
      const isNew = !failingSinceMs.has(request) || (FIRST_DELAY.test(delay) && !request.startsWith('Save'));
      if (isNew) failingSinceMs.set(request, nowMs);
      if (nowMs - failingSinceMs.get(request)! > LIMITS.failingMs) return 'stuck';
    }
    return 'alive';
  }
}
