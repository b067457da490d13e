/**
 * How long a lease lasts, from when its request was sent. It must outlast an election and an agent's move to another
 * master.
 */
export const LEASE_MS: number = 15_000;

/** How long a grantor assumes that its grant is in use. The margin covers clock drift and killing the writer's tasks. */
export const OUTSTANDING_MS: number = LEASE_MS + 2000;

/** The time between the writer's requests to renew its lease, at the leader and at each copy. */
export const RENEW_MS: number = 2000;

/** The time between two checks of whether a lease has run out. */
export const ENFORCE_MS: number = 500;
