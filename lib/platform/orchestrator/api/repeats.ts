// Lets a repeated apply report what its first attempt changed. A client repeats an apply whose answer is late, and the repetition
// finds nothing to do.
import type { api } from '../../../protocol/wire/index.js';
import { ownerOf, type OwnerKind } from '../engine/records.js';
import type { OrchestratorView } from '../host/view.js';
import { ServiceRecords } from '../services/records.js';
import { jsonOf } from './digest.js';
import { liveRecord } from './references.js';

const KEPT = 16;
/** The most characters of specs that are remembered. The changes of one apply have at most 8 MiB. */
const KEPT_CHARACTERS = 16 << 20;
const MOST_ID_CHARACTERS = 64;

const keyOf = ({ kind, name }: api.SpecChange): string => `${kind} ${name}`;

/** Remembers what the latest applies at this master have changed. */
export class RecentApplies {
  private readonly done: Map<string, readonly api.SpecChange[]> = new Map();

  /** Returns the changes to report for a committed request, its earlier attempts' included, and remembers them under `id`. */
  report(id: string | undefined, changes: readonly api.SpecChange[]): readonly api.SpecChange[] {
    if (id === undefined) return changes;
    const earlier = new Map(this.done.get(id)?.map((one) => [keyOf(one), one]));
    const merged = changes.map((one) => {
      const first = earlier.get(keyOf(one));
      earlier.delete(keyOf(one));
      return one.action === 'none' && first?.version === one.version ? first : one;
    });
    const all = [...merged, ...earlier.values()];
    const made = all.filter(({ action }) => action !== 'none');
    if (made.length > 0) this.done.set(id, made);
    while (this.done.size > KEPT || this.characters() > KEPT_CHARACTERS)
      this.done.delete(this.done.keys().next().value!);
    return all;
  }

  private characters(): number {
    return [...this.done.values()]
      .flat()
      .reduce((sum, one) => sum + one.before_json.length + one.after_json.length, 0);
  }
}

export function repeatableId({ dry_run: isDry, request_id: id = '' }: api.ApplyRequest): string | undefined {
  return isDry || id === '' || id.length > MOST_ID_CHARACTERS ? undefined : id;
}

/** Returns `change`, or the change that an earlier attempt of the same request made, if the records show one. */
export function withEarlierAttempt(
  view: OrchestratorView,
  id: string | undefined,
  change: api.SpecChange,
): api.SpecChange {
  if (id === undefined || change.action !== 'none') return change;
  const world = view.world();
  const stored = liveRecord(world, ownerOf(change.kind as OwnerKind, change.name));
  if (stored?.requestId !== id) return change;
  if (stored.createdMs === stored.updatedMs) return { ...change, action: 'create', before_json: '' };
  if (change.kind === 'job') return { ...change, action: 'update' };
  const records = new ServiceRecords(world, change.name);
  const { spec, version, hash, instancesBefore, stopped } = records.desired()!;
  if (instancesBefore !== undefined)
    return { ...change, action: 'scale', before_json: jsonOf({ ...spec, instances: instancesBefore }) };
  const before = records.version(version - 1);
  if (before === null) return change;
  const restarts = before.hash !== hash && stopped === undefined;
  return { ...change, action: 'update', before_json: jsonOf(before.spec), restarts };
}
