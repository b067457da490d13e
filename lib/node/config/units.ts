/** The unit of a numeric key, and the suffixes that a value may have instead. */
export interface Unit {
  /** For error messages. */
  readonly hint: string;
  /** The worth of each lower-case suffix, in the key's unit. */
  readonly suffixes: ReadonlyMap<string, number>;
}

/** Powers of 1024 in every spelling, as in Mesos. */
const BYTES = {
  b: 1,
  'k kb ki kib': 2 ** 10,
  'm mb mi mib': 2 ** 20,
  'g gb gi gib': 2 ** 30,
  't tb ti tib': 2 ** 40,
};

const MILLISECONDS = {
  ms: 1,
  's sec secs second seconds': 1000,
  'm min mins minute minutes': 60_000,
  'h hr hrs hour hours': 3_600_000,
  'd day days': 86_400_000,
};

function unit(hint: string, table: Readonly<Record<string, number>>, base: number): Unit {
  const suffixes = Object.entries(table).flatMap(([names, worth]) =>
    names.split(' ').map((name) => [name, worth / base] as const),
  );
  return { hint, suffixes: new Map(suffixes) };
}

const BY_KEY: readonly (readonly [RegExp, Unit])[] = [
  [/^mem$|^disk$|Mb$/, unit('a number of megabytes, or a size such as 4G', BYTES, 2 ** 20)],
  [/Bytes$/, unit('a number of bytes, or a size such as 4G', BYTES, 1)],
  [/Ms$/, unit('a number of milliseconds, or a duration such as 15s', MILLISECONDS, 1)],
  [/Seconds$/, unit('a number of seconds, or a duration such as 5m', MILLISECONDS, 1000)],
  [/Minutes$/, unit('a number of minutes, or a duration such as 6h', MILLISECONDS, 60_000)],
  [/^cpus$/, unit('a number such as 4 or 0.5', { m: 1 }, 1000)],
];

/** A key's name says its unit. */
export function unitOf(key: string): Unit | undefined {
  return BY_KEY.find(([pattern]) => pattern.test(key))?.[1];
}

/** `4`, `15_000` or `1.5 GB` in the key's unit; undefined for any other text. `1,500` is ambiguous and not read. */
export function parseQuantity(text: string, key: string): number | undefined {
  const [, digits, suffix = ''] =
    /^([+-]?(?:\d+(?:_\d+)*(?:\.\d+)?|\.\d+)) ?([a-z]*)$/i.exec(text.trim()) ?? [];
  if (digits === undefined) return undefined;
  const value = Number(digits.replaceAll('_', ''));
  if (suffix === '') return value;
  const worth = unitOf(key)?.suffixes.get(suffix.toLowerCase());
  // 1.1 * 1000 is not a whole number in binary.
  return worth === undefined ? undefined : Number((value * worth).toPrecision(15));
}
