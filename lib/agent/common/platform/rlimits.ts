import { libc } from './libc.js';

/** A limit of setrlimit(2). The values are decimal; absent: unlimited. */
export interface Rlimit {
  /** The limit's name without `RLIMIT_`, such as NOFILE. */
  readonly name: string;
  readonly soft?: string;
  readonly hard?: string;
}

const LINUX = process.platform === 'linux';
/** The names of the rlimits, in the order of their numbers. */
const NAMES = (
  LINUX
    ? 'CPU FSIZE DATA STACK CORE RSS NPROC NOFILE MEMLOCK AS LOCKS SIGPENDING MSGQUEUE NICE RTPRIO RTTIME'
    : 'CPU FSIZE DATA STACK CORE RSS MEMLOCK NPROC NOFILE'
).split(' ');
const UNLIMITED = LINUX ? 2n ** 64n - 1n : 2n ** 63n - 1n;

export function hasRlimit(name: string): boolean {
  return NAMES.includes(name);
}

/** Returns whether the hard limit is above this process's own, so that only root could set it. */
export function exceedsOwnLimit({ name, hard }: Rlimit): boolean {
  return BigInt(hard ?? UNLIMITED) > ownLimits(name)[1]!;
}

/** Sets a limit of this process. */
export function setRlimit({ name, soft, hard }: Rlimit): void {
  const values = BigUint64Array.of(BigInt(soft ?? UNLIMITED), BigInt(hard ?? UNLIMITED));
  libc('setrlimit', NAMES.indexOf(name), values);
}

/**
 * Marks this process and the children that it starts, until the returned function is called.
 *
 * The mark is the soft limit on file locks, which Linux keeps but has not enforced since 2.4.25. It survives what hides a
 * daemon otherwise: a new session, a new parent and an overwritten environment. It needs no privileges.
 */
export function markProcess(mark: number | undefined): () => void {
  const marked = markAsRlimit(mark);
  if (marked === undefined) return () => {};
  const before = ownLimits(marked.name);
  setRlimit(marked);
  return () => void libc('setrlimit', NAMES.indexOf(marked.name), before);
}

/** Returns the rlimit that encodes `mark` on a task's processes, or undefined if this host allows no mark. */
export function markAsRlimit(mark: number | undefined): Rlimit | undefined {
  if (mark === undefined || !LINUX || !process.arch.endsWith('64')) return undefined;
  const hard = ownLimits('LOCKS')[1]!;
  return hard < BigInt(mark) ? undefined : { name: 'LOCKS', soft: String(mark), hard: String(hard) };
}

/** Returns this process's soft and hard limit. */
function ownLimits(name: string): BigUint64Array {
  const own = new BigUint64Array(2);
  libc('getrlimit', NAMES.indexOf(name), own);
  return own;
}

/** Returns the soft limit on file locks, which is a task's mark, from the text of /proc/PID/limits; NaN if it has none. */
export function markIn(limits: string | undefined): number {
  return Number(/^Max file locks +(\d+)/m.exec(limits ?? '')?.[1]);
}
