import { constants } from 'node:os';

/** Returns a signal's name. Real-time signals have none, and are called SIG34 and so on, as in gdb. */
export function signalName(signal: number): string {
  return Object.entries(constants.signals).find(([, number]) => number === signal)?.[0] ?? `SIG${signal}`;
}

export function signalNumber(name: string): number | undefined {
  if (Object.hasOwn(constants.signals, name)) return constants.signals[name as NodeJS.Signals];
  return /^SIG[1-9]\d?$/.test(name) ? Number(name.slice(3)) : undefined;
}
