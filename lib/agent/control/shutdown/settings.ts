/** The same as systemd's default timeout for stopping a unit. */
export const SHUTDOWN_TIMEOUT_MS = 90_000;
