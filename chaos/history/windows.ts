import type { FaultWindow } from '../faults/nemesis.js';
import type { HistoryEvent } from './history.js';

/** A fault as the history records it. One that was never over lasts to the end of the history. */
export interface RecordedFault extends FaultWindow {
  readonly healedNs: number;
  /** What showed that it took effect; null if nothing did. */
  readonly confirmed: string | null;
  readonly over: boolean;
}

type Step = Pick<FaultWindow, 'number' | 'kind'> &
  Partial<Pick<FaultWindow, 'victims'>> & { readonly confirmed?: string; readonly over?: true };

export function faultsOf(events: readonly HistoryEvent[]): RecordedFault[] {
  const lastNs = events.at(-1)?.ns ?? 0;
  const faults = new Map<number, RecordedFault>();
  for (const event of events) {
    if (event.type !== 'fault') continue;
    const { ns } = event;
    const { number, kind, victims = [], confirmed, over } = event.data as Step;
    const begun = faults.get(number);
    if (begun === undefined) {
      const open = { healedNs: lastNs, endNs: lastNs, confirmed: null, over: false };
      faults.set(number, { number, kind, victims, beginNs: ns, ...open });
    } else if (over === true) faults.set(number, { ...begun, endNs: ns, over });
    else faults.set(number, { ...begun, healedNs: ns, confirmed: confirmed ?? null });
  }
  return [...faults.values()];
}
