import { setMaxListeners } from 'node:events';
import { shareNameOf } from '../../../protocol/auth/index.js';
import { TepuiError, TEAM_SHARES } from '../../../base/primitives/index.js';
import type { Caller } from '../../../protocol/net/index.js';

const { runningSearches: RUNNING, waitingSearches: WAITING } = TEAM_SHARES;
const WATCH_MS = 100;
/** The longest that a search may run, whatever its caller's timeout, since it holds a slot that other searches wait for. */
export const LONGEST_SEARCH_MS = 120_000;

interface Turn {
  readonly team: string;
  readonly start: () => void;
}

/** Limits how many searches a master runs at once, and for how long. One team cannot take all the slots. */
export class SearchTurns {
  private readonly running: Set<Turn> = new Set();
  private readonly waiting: Set<Turn> = new Set();

  /**
   * Runs `work` when its turn comes, or rejects with OVERLOADED. The signal aborts when the time is up or the caller
   * has left. The caller's `timeoutMs` replaces `usualMs`, and includes the wait for the turn.
   */
  async run<T>(
    { access, isGone }: Pick<Caller, 'access' | 'isGone'>,
    { usualMs, timeoutMs }: { readonly usualMs: number; readonly timeoutMs: number | undefined },
    work: (signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const team = shareNameOf(access);
    if (this.waiting.size >= WAITING.total || count(this.waiting, team) >= WAITING.team)
      throw new TepuiError('OVERLOADED', 'too many searches wait at this master; try again later');
    const arrivedMs = performance.now();
    const turn = await new Promise<Turn>((resolve) => {
      const own: Turn = { team, start: () => resolve(own) };
      this.waiting.add(own);
      this.admit();
    });
    const abort = new AbortController();
    setMaxListeners(0, abort.signal);
    const limitMs = timeoutMs ? timeoutMs - (performance.now() - arrivedMs) : usualMs;
    const limit = setTimeout(() => abort.abort(), Math.max(1, Math.min(limitMs, LONGEST_SEARCH_MS)));
    const watch = setInterval(() => isGone?.() === true && abort.abort(), WATCH_MS);
    try {
      if (isGone?.() === true) throw new TepuiError('DEADLINE', 'the client left before its search began');
      return await work(abort.signal);
    } finally {
      clearTimeout(limit);
      clearInterval(watch);
      abort.abort();
      this.running.delete(turn);
      this.admit();
    }
  }

  /** Starts waiting searches, first those of the teams with the fewest running searches. */
  private admit(): void {
    for (let has = 0; has < RUNNING.team; has++)
      for (const turn of this.waiting) {
        if (this.running.size === RUNNING.total) return;
        if (count(this.running, turn.team) > has) continue;
        this.waiting.delete(turn);
        this.running.add(turn);
        turn.start();
      }
  }
}

function count(turns: ReadonlySet<Turn>, team: string): number {
  return [...turns].filter((turn) => turn.team === team).length;
}
