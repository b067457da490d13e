/** Masks the bits of `error_periods` that cover the last two minutes. */
const LAST_TWO_MINUTES = 0xfff;

type RecentRequests = Readonly<
  Record<'requests' | 'client_errors' | 'server_errors' | 'error_periods', number>
>;

export function hasFailedLately({ error_periods: periods }: RecentRequests): boolean {
  return (periods & LAST_TWO_MINUTES) !== 0;
}

/**
 * Returns whether at least half of a route's requests get 5xx, however few they are. Responses with 4xx are left out of
 * the count, because the load balancer itself redirects to HTTPS and asks for passwords.
 */
export function isRouteFailing(recent: RecentRequests | undefined): boolean {
  if (recent === undefined || recent.server_errors === 0) return false;
  const served = recent.requests - recent.client_errors - recent.server_errors;
  return served === 0 || (served <= recent.server_errors && hasFailedLately(recent));
}
