/** Selects the last two minutes in `error_periods`, which has one bit for each 10 s in which a request got a 5xx. */
const LAST_TWO_MINUTES = 0xfff;

type RecentRequests = Readonly<
  Record<'requests' | 'client_errors' | 'server_errors' | 'error_periods', number>
>;

export function hasFailedLately({ error_periods: periods }: RecentRequests): boolean {
  return (periods & LAST_TWO_MINUTES) !== 0;
}

/**
 * Returns whether all recent requests of a route got 5xx, or at least half did, one of them in the last two minutes.
 * 4xx responses are not counted, as the load balancer itself redirects to HTTPS and asks for passwords.
 */
export function isRouteFailing(recent: RecentRequests | undefined): boolean {
  if (recent === undefined || recent.server_errors === 0) return false;
  const served = recent.requests - recent.client_errors - recent.server_errors;
  return served === 0 || (served <= recent.server_errors && hasFailedLately(recent));
}
