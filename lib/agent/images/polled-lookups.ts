import { unlessAborted } from '../common/abort.js';

const LIMITS = { lookups: 16, lookupMs: 30_000 } as const;

/** Runs questions to registries, which can outlast the master's call that began them. The master then asks again. */
export class PolledLookups<Answer> {
  private readonly failed: (why: string) => Answer;
  private readonly lookups: Map<string, Promise<Answer>> = new Map();

  /** `failed` makes the answer of a lookup that the agent has no room or no more time for. */
  constructor(failed: (why: string) => Answer) {
    this.failed = failed;
  }

  /** Starts or joins the lookup with this key. Resolves with undefined if `signal` aborts first. */
  async poll(
    key: string,
    signal: AbortSignal,
    lookUp: (late: AbortSignal) => Promise<Answer>,
  ): Promise<Answer | undefined> {
    if (!this.lookups.has(key)) {
      if (this.lookups.size >= LIMITS.lookups)
        return this.failed(`the agent is inspecting ${LIMITS.lookups} other images`);
      const late = new AbortController();
      const timer = setTimeout(() => late.abort(), LIMITS.lookupMs);
      const answer = lookUp(late.signal).then((found) =>
        late.signal.aborted ? this.failed('the registry did not answer') : found,
      );
      this.lookups.set(
        key,
        answer.finally(() => {
          clearTimeout(timer);
          this.lookups.delete(key);
        }),
      );
    }
    return unlessAborted(this.lookups.get(key)!, signal);
  }
}
