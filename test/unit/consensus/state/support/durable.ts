import {
  DEFAULT_LIMITS,
  type StateFlush,
  type LoadMeta,
  StateMachine,
  type StateRecord,
} from '../../../../../lib/consensus/state/index.js';

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex');
}

/** Stands for the state on disk, by holding the records of the last complete flush. */
export class FlushedState {
  readonly records: Map<string, StateRecord> = new Map();
  meta: LoadMeta | null = null;

  take(flush: StateFlush): void {
    if (flush.whole) this.records.clear();
    const seen = new Set<string>();
    const once = (key: string): void => {
      if (seen.has(key)) throw new Error(`${key} is in the cut twice`);
      seen.add(key);
    };
    for (const record of flush.records) {
      const key = `${record.table}/${hex(record.key)}`;
      once(key);
      this.records.set(key, record);
    }
    for (const deletion of flush.deletions) {
      const key = `${deletion.table}/${hex(deletion.key)}`;
      once(key);
      if (!this.records.delete(key)) throw new Error(`${key} is deleted but was never there`);
    }
    this.meta = { index: flush.index, term: flush.term, revision: flush.revision, digest: flush.digest };
  }

  /** Loads a state machine from these records; `reversed` loads children before their parents. */
  load(reversed: boolean = false): StateMachine {
    const stateMachine = new StateMachine(DEFAULT_LIMITS);
    const keys = [...this.records.keys()].sort();
    if (reversed) keys.reverse();
    for (const key of keys) stateMachine.load(this.records.get(key)!);
    stateMachine.finishLoad(this.meta!);
    return stateMachine;
  }

  /** Returns the records' keys and values as text, for comparison. */
  contents(): Map<string, string> {
    const keys = [...this.records.keys()].sort();
    return new Map(keys.map((key) => [key, hex(this.records.get(key)!.value)]));
  }
}

/** Encodes a complete state flush at once. */
export function wholeFlush(stateMachine: StateMachine, index: number, term: number): StateFlush {
  const flush = stateMachine.beginFlush(index, term);
  while (!flush.encodeSlice(1000));
  return flush;
}
