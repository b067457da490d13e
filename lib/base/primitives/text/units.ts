// Sizes are powers of 1024 in every spelling, as in Mesos.
export const KILOBYTE = 1024;
export const MEGABYTE = 1_048_576;
export const GIGABYTE = 1_073_741_824;

export const MINUTE_MS = 60_000;
export const HOUR_MS = 3_600_000;
export const DAY_MS = 86_400_000;
export const WEEK_MS = 604_800_000;
export const DAY_SECONDS = 86_400;

/** The unit of a numeric key, and the suffixes that a value may have instead. */
export interface ValueUnit {
  /** For error messages. */
  readonly hint: string;
  /** The worth of each lower-case suffix, in the key's unit. */
  readonly suffixes: ReadonlyMap<string, number>;
}

const BYTES = {
  b: 1,
  'k kb ki kib': KILOBYTE,
  'm mb mi mib': MEGABYTE,
  'g gb gi gib': GIGABYTE,
  't tb ti tib': 2 ** 40,
};

const MILLISECONDS = {
  ms: 1,
  's sec secs second seconds': 1000,
  'm min mins minute minutes': MINUTE_MS,
  'h hr hrs hour hours': HOUR_MS,
  'd day days': DAY_MS,
  'w week weeks': WEEK_MS,
};

function unit(hint: string, table: Readonly<Record<string, number>>, base: number): ValueUnit {
  const suffixes = Object.entries(table).flatMap(([names, worth]) =>
    names.split(' ').map((name) => [name, worth / base] as const),
  );
  return { hint, suffixes: new Map(suffixes) };
}

type UnitName = 'megabytes' | 'bytes' | 'milliseconds' | 'seconds' | 'minutes' | 'cpus' | 'share';

export const UNITS: Readonly<Record<UnitName, ValueUnit>> = {
  megabytes: unit('a number of megabytes, or a size such as 4G', BYTES, MEGABYTE),
  bytes: unit('a number of bytes, or a size such as 4G', BYTES, 1),
  milliseconds: unit('a number of milliseconds, or a duration such as 15s', MILLISECONDS, 1),
  seconds: unit('a number of seconds, or a duration such as 5m', MILLISECONDS, 1000),
  minutes: unit('a number of minutes, or a duration such as 6h', MILLISECONDS, MINUTE_MS),
  cpus: unit('a number such as 4 or 0.5', { m: 1 }, 1000),
  share: unit('a share such as 0.5 or 50%', { '%': 1 }, 100),
};

/** `4`, `15_000`, `1.5 GB` or `1m30s` in the unit; undefined for any other text. `1,500` is ambiguous and not read. */
export function parseQuantity(text: string, unit: ValueUnit | undefined): number | undefined {
  const parts = text.trim().match(/^(\d+ ?[a-z]+) ?(\d+ ?[a-z]+(?: ?\d+ ?[a-z]+){0,2})$/i);
  if (parts !== null && unit?.suffixes.has('min') === true) {
    const [first, rest] = parts.slice(1).map((part) => parseQuantity(part, unit));
    return first === undefined || rest === undefined ? undefined : first + rest;
  }
  const [, digits, suffix = ''] =
    /^([+-]?(?:\d+(?:_\d+)*(?:\.\d+)?|\.\d+)) ?([a-z]*|%)$/i.exec(text.trim()) ?? [];
  if (digits === undefined) return undefined;
  const value = Number(digits.replaceAll('_', ''));
  if (suffix === '') return value;
  const worth = unit?.suffixes.get(suffix.toLowerCase());
  // 1.1 * 1000 is not a whole number in binary.
  return worth === undefined ? undefined : Number((value * worth).toPrecision(15));
}

/** "350 ms", "4.2 s", "45 s", "1 min 30 s", "3 h 5 min", "2 d". */
export function formatDuration(ms: number): string {
  if (ms === 0) return '0 s';
  if (ms < 999.5) return `${ms < 10 ? tenths(ms) : Math.round(ms)} ms`;
  if (ms < 10_000) return `${tenths(ms / 1000)} s`;
  const seconds = Math.round(ms / 1000);
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 3600) return twoUnits(seconds, 60, 'min', 's');
  if (seconds < DAY_SECONDS) return twoUnits(Math.floor(seconds / 60), 60, 'h', 'min');
  return twoUnits(Math.floor(seconds / 3600), 24, 'd', 'h');
}

/** How long ago: whole seconds, and from a minute on whole minutes. */
export function formatAge(ms: number): string {
  return formatDuration(Math.max(0, ms - (ms % (ms < MINUTE_MS ? 1000 : MINUTE_MS))));
}

/** The failover timeout of a framework that never expires. Mesos has no value for that, so it is 100 years. */
export const NO_FAILOVER_TIMEOUT_MS: number = 100 * 365 * DAY_MS;

export function formatFailoverTimeout(ms: number): string {
  return ms >= NO_FAILOVER_TIMEOUT_MS ? 'none' : formatDuration(ms);
}

function twoUnits(count: number, ratio: number, large: string, small: string): string {
  const whole = `${Math.floor(count / ratio)} ${large}`;
  return count % ratio === 0 ? whole : `${whole} ${count % ratio} ${small}`;
}

const SIZES = ['B', 'KB', 'MB', 'GB', 'TB', 'PB'];

/** "512 B", "1.5 GB". As in Mesos, a KB is 1,024 bytes. */
export function formatSize(bytes: number): string {
  const power = bytes < 1 ? 0 : Math.min(SIZES.length - 1, Math.floor(Math.log2(bytes) / 10));
  const amount = bytes / 1024 ** power;
  return `${amount < 100 ? tenths(amount) : Math.round(amount)} ${SIZES[power]}`;
}

function tenths(value: number): number {
  return Math.round(value * 10) / 10;
}
