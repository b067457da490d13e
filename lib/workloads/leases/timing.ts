/**
 * How long a lease lasts, from when its request was sent. It must outlast an election and an agent's move to another
 * master.
 */
export const LEASE_MS: number = 15_000;

/** How long a grantor counts a lease as outstanding. The margin covers killing the writer's tasks, and clock drift. */
export const OUTSTANDING_MS: number = LEASE_MS + 2000;

/** The time between two renewal requests to one grantor. */
export const RENEW_MS: number = 2000;

/** The time between two checks of whether a lease has run out. */
export const ENFORCE_MS: number = 500;
