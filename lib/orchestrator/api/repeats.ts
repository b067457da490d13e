// A client repeats an apply whose answer is late. The repetition finds nothing to do, but must still say what was done.
import type { api } from '../../wire/index.js';

/** The changes of one apply have at most 2 MiB. */
const KEPT = 16;
const MOST_ID_CHARACTERS = 64;

const keyOf = ({ kind, name }: api.SpecChange): string => `${kind} ${name}`;

/** What the latest applies that this master has committed have changed. */
export class RecentApplies {
  private readonly done: Map<string, readonly api.SpecChange[]> = new Map();

  /** The changes to report for a committed request: its own, and those of its earlier attempts. */
  report(id: string, changes: readonly api.SpecChange[]): readonly api.SpecChange[] {
    if (id === '' || id.length > MOST_ID_CHARACTERS) return changes;
    const earlier = new Map(this.done.get(id)?.map((one) => [keyOf(one), one]));
    const merged = changes.map((one) => {
      const first = earlier.get(keyOf(one));
      earlier.delete(keyOf(one));
      return one.action === 'none' && first?.version === one.version ? first : one;
    });
    const all = [...merged, ...earlier.values()];
    const made = all.filter(({ action }) => action !== 'none');
    if (made.length > 0) this.done.set(id, made);
    if (this.done.size > KEPT) this.done.delete(this.done.keys().next().value!);
    return all;
  }
}
