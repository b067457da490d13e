// What `tepui lock` has inherited, and its command must inherit too. Node changes all of it before any program runs, so
// bin/lock-inheritance.sh records it in a variable, as lines of `Name: value`.
import { constants } from 'node:os';

export const INHERITANCE_VARIABLE = 'TEPUI_LOCK_INHERITANCE';

export interface Inheritance {
  /** Sets of signals, in which bit N - 1 stands for signal N. Only Linux tells which are blocked. */
  readonly ignoredSignals: bigint;
  readonly blockedSignals: bigint;
  /** The open descriptors, including those of standard input, output and error. */
  readonly descriptors: readonly number[];
  /** The soft limit on open files, or null if it is unknown or unlimited. */
  readonly openFiles: bigint | null;
  /** The variables as in /proc/PID/environ, or null if unknown. A shell drops some, such as bash's functions, and adds others. */
  readonly environ: Buffer | null;
}

export function parseInheritance(text: string = ''): Inheritance {
  const values = (name: string, value: string): string[] =>
    Array.from(text.matchAll(new RegExp(`^${name}:\\s*(${value})$`, 'gm')), (match) => match[1]!);
  const signals = (name: string): bigint => BigInt(`0x${values(name, '[0-9a-f]+')[0] ?? 0}`);
  const [openFiles] = values('Files', '\\d+');
  const [environ] = values('Environ', '[\\w+/=\\n]+');
  return {
    ignoredSignals: signals('SigIgn'),
    blockedSignals: signals('SigBlk'),
    descriptors: [...new Set([0, 1, 2, ...values('Fd', '\\d+').map(Number)])],
    openFiles: openFiles === undefined ? null : BigInt(openFiles),
    environ: environ === undefined ? null : Buffer.from(environ, 'base64'),
  };
}

export function hasSignal(set: bigint, signal: number): boolean {
  return ((set >> BigInt(signal - 1)) & 1n) === 1n;
}

export function signalNames(set: bigint): NodeJS.Signals[] {
  return (Object.keys(constants.signals) as NodeJS.Signals[]).filter((name) =>
    hasSignal(set, constants.signals[name]),
  );
}
