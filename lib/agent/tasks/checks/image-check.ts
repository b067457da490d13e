// Builds a health check by Docker's rules. The image's HEALTHCHECK supplies what the task's own check leaves out.
import type { mesos } from '../../../protocol/wire/index.js';

/** The HEALTHCHECK of an image's configuration. Periods are in nanoseconds, and 0 means the default. */
export interface ImageHealthcheck {
  readonly Test?: readonly string[] | null | undefined;
  readonly Interval?: number | undefined;
  readonly Timeout?: number | undefined;
  readonly StartPeriod?: number | undefined;
  readonly Retries?: number | undefined;
}

const DOCKER_DEFAULTS = { seconds: 30, retries: 3 } as const;

function commandOf([form, ...words]: readonly string[]): mesos.CommandInfo | undefined {
  if (words.length === 0) return undefined;
  if (form === 'CMD-SHELL') return { shell: true, value: words[0]! };
  return form === 'CMD' ? { shell: false, value: words[0]!, arguments: words } : undefined;
}

/** Merges the task's health check with the image's. Returns null if there is no command to run. */
export function withImageCheck(
  own: mesos.HealthCheck,
  source: 'image' | 'command',
  image: ImageHealthcheck = {},
): mesos.HealthCheck | null {
  const command = source === 'command' ? own.command : commandOf(image.Test ?? []);
  if (command === undefined) return null;
  const seconds = (nanoseconds = 0): number => Math.max(0, nanoseconds) / 1e9;
  const interval = own.interval_seconds ?? (seconds(image.Interval) || DOCKER_DEFAULTS.seconds);
  const retries = own.consecutive_failures ?? (image.Retries || DOCKER_DEFAULTS.retries);
  return {
    type: 'COMMAND',
    command,
    delay_seconds: 0,
    interval_seconds: interval,
    timeout_seconds: own.timeout_seconds ?? (seconds(image.Timeout) || DOCKER_DEFAULTS.seconds),
    consecutive_failures: retries,
    // Docker waits one interval before its first check. Tepui checks at once, so failures in that interval must not count.
    grace_period_seconds: (own.grace_period_seconds ?? seconds(image.StartPeriod)) + interval,
  };
}
