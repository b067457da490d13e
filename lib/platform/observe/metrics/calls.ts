import { CATALOGUE, type Clock, type ErrorCode } from '../../../base/primitives/index.js';
import type { AccessHooks, CallOutcome } from '../../../cluster/master/index.js';
import { Histogram } from '../../../cluster/metrics/index.js';

type Outcome = 'ok' | 'refused' | 'failed';

interface RouteCounts {
  readonly durations: Histogram;
  readonly outcomes: Record<Outcome, number>;
}

const FAILURES: ReadonlySet<ErrorCode> = new Set([
  'INTERNAL',
  'NO_LEADER',
  'OVERLOADED',
  'STORAGE',
  'GROWTH_REFUSED',
]);

export function outcomeOf({ error, status = 200 }: CallOutcome): Outcome {
  if (error === null) return status >= 500 ? 'failed' : status >= 400 ? 'refused' : 'ok';
  return FAILURES.has(error.code) || CATALOGUE[error.code].certainty === 'unknown' ? 'failed' : 'refused';
}

/** Times and counts every call except streams. The labels are bounded, since routes come from the route tables. */
export class CallMetrics implements AccessHooks {
  readonly routes = new Map<string, RouteCounts>();
  private readonly clock: Clock;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  admitted({
    route,
    stream,
  }: {
    readonly route: string;
    readonly stream: boolean;
  }): ((outcome: CallOutcome) => void) | undefined {
    if (stream) return undefined;
    const beganMs = this.clock.monotonicMs();
    return (outcome) => {
      let counts = this.routes.get(route);
      if (counts === undefined)
        this.routes.set(
          route,
          (counts = { durations: new Histogram(), outcomes: { ok: 0, refused: 0, failed: 0 } }),
        );
      counts.durations.observe(this.clock.monotonicMs() - beganMs);
      counts.outcomes[outcomeOf(outcome)]++;
    };
  }
}
