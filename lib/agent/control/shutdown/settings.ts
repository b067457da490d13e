/** The default time limit for the hand-over at a host's shutdown. It equals systemd's default for stopping a unit. */
export const SHUTDOWN_TIMEOUT_MS = 90_000;
