import { evidenceOf } from '../history/evidence.js';
import type { HistoryEvent } from '../history/history.js';
import { operationsOf, type Operation } from '../history/operations.js';
import type { Register } from '../judges/register.js';

export interface RegisterHistory {
  readonly key: string;
  readonly initial: Register;
  readonly operations: readonly Operation[];
}

export function registersOf(events: readonly HistoryEvent[]): RegisterHistory[] {
  const all = operationsOf(events);
  return evidenceOf(events, 'registers').flatMap((registers) =>
    Object.entries(registers.initial).map(([key, initial]) => {
      return { key, initial, operations: all.filter((operation) => operation.key === key) };
    }),
  );
}

/** The input of `chaos/porcupine`. An operation of unknown outcome has `returnNs: null`, as JSON writes infinity. */
export function forPorcupine(registers: readonly RegisterHistory[]): string {
  return `${JSON.stringify(registers)}\n`;
}
