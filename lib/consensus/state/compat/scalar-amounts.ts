// Resources as version 1 of the commands and records represents them. Masters of release 0.1.0 count memory and disk in
// bytes. Every master must decide a version 1 command, and word its refusal, exactly as that release does.
import { MEGABYTE, must, type ByteReader, type ByteWriter } from '../../../base/primitives/index.js';
import {
  isPlainScalar,
  makeResource,
  normalize,
  quantityOf,
  type Resources,
} from '../../../base/resources/index.js';
import { readList, writeList } from '../codec.js';

/** A resource other than `cpus`, `mem` and `disk`, in thousandths of its unit. For example, 2 `gpus` are 2000. */
export interface NamedMilliAmount {
  readonly name: string;
  readonly milli: number;
}

export interface ScalarAmounts {
  readonly cpuMilli: number;
  readonly memoryBytes: number;
  readonly diskBytes: number;
  /** The other resources, sorted by name. Each name occurs once, and each amount is above 0. */
  readonly others: readonly NamedMilliAmount[];
}

/** The largest allowed amount. It is below 2^53 to leave headroom for exact sums. */
const LARGEST = 2 ** 50;
const NAME_LENGTH = 255;
const USUAL_NAMES: ReadonlySet<string> = new Set(['cpus', 'mem', 'disk']);

/**
 * Converts version 1 amounts to resources. The byte counts were rounded down from thousandths of a megabyte, so
 * rounding to the nearest thousandth restores the requested value.
 */
export function resourcesOfAmounts({ cpuMilli, memoryBytes, diskBytes, others }: ScalarAmounts): Resources {
  const named = [
    { name: 'cpus', milli: cpuMilli },
    { name: 'mem', milli: Math.round((memoryBytes / MEGABYTE) * 1000) },
    { name: 'disk', milli: Math.round((diskBytes / MEGABYTE) * 1000) },
    ...others,
  ];
  return normalize(named.map(({ name, milli }) => makeResource(name, { type: 'SCALAR', milli })));
}

/**
 * Converts resources to version 1 amounts, and drops all but plain scalars. Bytes are rounded down, so that five tasks
 * of 204.8 MB fit into 1,024 MB.
 */
export function amountsOfResources(resources: Resources): ScalarAmounts {
  const plain = resources.filter(isPlainScalar);
  const bytesOf = (name: string): number => Math.floor((quantityOf(plain, name) / 1000) * MEGABYTE);
  return {
    cpuMilli: quantityOf(plain, 'cpus'),
    memoryBytes: bytesOf('mem'),
    diskBytes: bytesOf('disk'),
    others: plain
      .filter(({ name }) => !USUAL_NAMES.has(name))
      .map((one) => ({ name: one.name, milli: quantityOf([one], one.name) })),
  };
}

/** Adds all of `list` to `start`, or subtracts it if `sign` is -1. The resulting amounts may be negative. */
export function combineAmounts(
  start: ScalarAmounts,
  sign: 1 | -1,
  list: readonly ScalarAmounts[],
): ScalarAmounts {
  let { cpuMilli, memoryBytes, diskBytes } = start;
  const sums = new Map(start.others.map(({ name, milli }) => [name, milli]));
  for (const amounts of list) {
    cpuMilli += sign * amounts.cpuMilli;
    memoryBytes += sign * amounts.memoryBytes;
    diskBytes += sign * amounts.diskBytes;
    for (const { name, milli } of amounts.others) sums.set(name, (sums.get(name) ?? 0) + sign * milli);
  }
  const others = [...sums].filter(([, milli]) => milli !== 0).map(([name, milli]) => ({ name, milli }));
  return { cpuMilli, memoryBytes, diskBytes, others: others.sort((a, b) => (a.name < b.name ? -1 : 1)) };
}

export const NO_AMOUNTS: ScalarAmounts = { cpuMilli: 0, memoryBytes: 0, diskBytes: 0, others: [] };

export function areNoAmounts({ cpuMilli, memoryBytes, diskBytes, others }: ScalarAmounts): boolean {
  return cpuMilli === 0 && memoryBytes === 0 && diskBytes === 0 && others.length === 0;
}

/**
 * Describes by how much `asked` exceeds `available`, or returns null if it fits. A resource that is already negative in
 * `available` matters only if `asked` includes some of it.
 */
export function amountsShortage(available: ScalarAmounts, asked: ScalarAmounts): string | null {
  const rest = combineAmounts(available, -1, [asked]);
  const short: string[] = [];
  if (rest.cpuMilli < 0 && asked.cpuMilli > 0)
    short.push(`cpus ${asked.cpuMilli} of ${available.cpuMilli} thousandths`);
  if (rest.memoryBytes < 0 && asked.memoryBytes > 0)
    short.push(`memory ${asked.memoryBytes} of ${available.memoryBytes} bytes`);
  if (rest.diskBytes < 0 && asked.diskBytes > 0)
    short.push(`disk ${asked.diskBytes} of ${available.diskBytes} bytes`);
  const names = new Set(asked.others.map(({ name }) => name));
  for (const { name, milli } of names.size === 0 ? [] : rest.others) {
    if (milli < 0 && names.has(name)) short.push(`${name} by ${-milli} thousandths`);
  }
  return short.length === 0 ? null : short.join(', ');
}

/** Validates amounts from a request. Returns a description of the first problem, or null. */
export function amountsFault(amounts: ScalarAmounts, namedLimit: number): string | null {
  const { cpuMilli, memoryBytes, diskBytes, others } = amounts;
  for (const amount of [cpuMilli, memoryBytes, diskBytes, ...others.map((other) => other.milli)]) {
    if (!Number.isSafeInteger(amount) || amount < 0 || amount > LARGEST) return `an amount of ${amount}`;
  }
  if (others.length > namedLimit) return `${others.length} named resources; the limit is ${namedLimit}`;
  for (const [i, { name, milli }] of others.entries()) {
    if (milli === 0) return `0 of ${name}`;
    if (name === '' || name.length > NAME_LENGTH) return `a resource name of ${name.length} characters`;
    if (i > 0 && must(others[i - 1], 'neighbour').name >= name) return `${name} is out of order`;
  }
  return null;
}

export function writeAmounts(w: ByteWriter, amounts: ScalarAmounts): void {
  w.uint(amounts.cpuMilli).uint(amounts.memoryBytes).uint(amounts.diskBytes);
  writeList(w, amounts.others, (w, other) => w.text(other.name).uint(other.milli));
}

export function readAmounts(r: ByteReader): ScalarAmounts {
  return {
    cpuMilli: r.uint(),
    memoryBytes: r.uint(),
    diskBytes: r.uint(),
    others: readList(r, (r): NamedMilliAmount => ({ name: r.text(), milli: r.uint() })),
  };
}
