import type { api } from '../../../../protocol/wire/index.js';

/** The classes by which requests are counted, in the order of `RouteTraffic.by_status`. */
export const STATUS_CLASSES: readonly string[] = ['none', '1xx', '2xx', '3xx', '4xx', '5xx', 'maintenance'];
/** The upper bounds of `RouteTraffic.by_duration`. Masters and load balancers of all releases must agree on them. */
export const DURATION_BOUNDS_MS: readonly number[] = [5, 10, 25, 50, 100, 250, 500, 1000, 2500, 10_000];
export const NO_REQUESTS: api.RecentRequests = {
  requests: 0,
  client_errors: 0,
  server_errors: 0,
  error_periods: 0,
};

const MAINTENANCE = STATUS_CLASSES.indexOf('maintenance');
const PERIOD_MS = 10_000;
const RECENT_PERIODS = 30;

export function addRecent(a: api.RecentRequests, b: api.RecentRequests): api.RecentRequests {
  return {
    requests: a.requests + b.requests,
    client_errors: a.client_errors + b.client_errors,
    server_errors: a.server_errors + b.server_errors,
    error_periods: a.error_periods | b.error_periods,
  };
}

/** Counts the requests of one route. Times come from a monotonic clock. */
export class RouteCounts {
  private readonly byStatus: number[] = STATUS_CLASSES.map(() => 0);
  private readonly byDuration: number[] = [0, ...DURATION_BOUNDS_MS].fill(0);
  private sumMs = 0;
  /** The request counts of the recent periods of `PERIOD_MS`, the newest first. */
  private periods: { number: number; requests: number; client_errors: number; server_errors: number }[] = [];

  count(status: number, durationMs: number, inMaintenance: boolean, nowMs: number): void {
    const usual = status >= 100 && status < 600 ? Math.floor(status / 100) : 0;
    const kind = inMaintenance && status === 503 ? MAINTENANCE : usual;
    this.byStatus[kind]!++;
    const number = Math.floor(nowMs / PERIOD_MS);
    if (this.periods[0]?.number !== number)
      this.periods = [
        { number, requests: 0, client_errors: 0, server_errors: 0 },
        ...this.periods.slice(0, RECENT_PERIODS),
      ];
    const period = this.periods[0]!;
    period.requests++;
    if (kind === 4) period.client_errors++;
    if (kind === 5) period.server_errors++;
    // Record no duration for a WebSocket or a TCP connection, since its lifetime is no response time.
    if (kind < 2) return;
    let bucket = 0;
    while (bucket < DURATION_BOUNDS_MS.length && durationMs > DURATION_BOUNDS_MS[bucket]!) bucket++;
    this.byDuration[bucket]!++;
    this.sumMs += durationMs;
  }

  report(nowMs: number): Pick<api.RouteTraffic, 'recent' | 'by_status' | 'by_duration' | 'duration_sum_ms'> {
    let recent = NO_REQUESTS;
    for (const period of this.periods) {
      const age = Math.floor(nowMs / PERIOD_MS) - period.number;
      if (age < RECENT_PERIODS)
        recent = addRecent(recent, { ...period, error_periods: period.server_errors > 0 ? 1 << age : 0 });
    }
    return {
      recent,
      by_status: [...this.byStatus],
      by_duration: [...this.byDuration],
      duration_sum_ms: this.sumMs,
    };
  }
}
