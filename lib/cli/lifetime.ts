import { TepuiError } from '../base/index.js';

const UNITS_MS: Readonly<Record<string, number>> = {
  '': 1000,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

/** A flag's duration in milliseconds, at least one. Throws USAGE. */
export function lifetimeFlag(flag: string, text: string): number {
  const [, amount, unit = ''] = /^(\d{1,6}(?:\.\d+)?)([smhd]?)$/.exec(text) ?? [];
  const ms = Math.round(Number(amount) * UNITS_MS[unit]!);
  if (ms > 0) return ms;
  throw new TepuiError(
    'USAGE',
    `${flag} must be seconds, or a duration such as 90s, 10m, 2h or 30d, not "${text}"`,
  );
}
