// Stores why a scheduler's tasks wait, for its programs and for operators.
import { equalBytes } from '../../../base/primitives/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { isPaused, progressCodec, readNote, withDefaults } from '../records.js';
import type { CommitDraft } from './draft.js';
import type { ImageTags } from './image-tags.js';
import { launchCapacity, type Launcher } from './launcher.js';
import { timeLimit, type SchedulerPorts } from './ports.js';

/** A group of similar tasks is reported as waiting once none of them has been placed for this long. */
const STUCK_MS = 2_000;
const KINDS_EXAMINED = 20;
const WAITS_REPORTED = 5;
const REASON_CHARACTERS = 500;
const SLICE_MS = 2;

/**
 * Plans the write of the record that says why tasks wait. Returns true if that record is already current, and every
 * examined group of tasks has a reason.
 */
export function planWaits(
  ports: SchedulerPorts,
  draft: CommitDraft,
  launcher: Launcher,
  images: ImageTags,
): boolean {
  const hasTime = timeLimit(ports, SLICE_MS);
  const [misfits, others]: [api.SchedulerProgressWait[], api.SchedulerProgressWait[]] = [[], []];
  const hold = describeHold(draft);
  const kinds = launcher.waiting.someKinds(KINDS_EXAMINED);
  for (const kind of kinds) {
    const task = draft.nowMs - kind.movedMs < STUCK_MS ? null : draft.read(kind.tasks.first!.id, ['WAITING']);
    if (task === null) continue;
    const misfit = isPaused(draft.state, draft.head) ? null : launcher.misfitOf(draft, task);
    const unoffered =
      'no agent has space; the resources are in use, reserved, limited by a quota or due for maintenance';
    const reason = misfit ?? hold ?? (launcher.trouble || kind.refusal || unoffered);
    (misfit === null ? others : misfits).push({
      id: task.id,
      tasks: kind.size,
      reason: reason.slice(0, REASON_CHARACTERS),
    });
    if (!hasTime()) break;
  }
  const waits = [...images.waits(), ...misfits, ...others].slice(0, WAITS_REPORTED);
  const before = readNote(draft.state, draft.head.id, 'waits')?.value;
  const value = waits.length === 0 ? null : progressCodec.encode(withDefaults(progressCodec, { waits }));
  const hasChanged = value === null ? before !== undefined : !before || !equalBytes(before, value);
  if (hasChanged) draft.setNote('waits', value);
  return !hasChanged && !images.isLooking && misfits.length + others.length === kinds.length;
}

function describeHold(draft: CommitDraft): string | null {
  if (isPaused(draft.state, draft.head))
    return 'the scheduler is paused after a restore or the teardown of its framework; start its program, or submit a task';
  return launchCapacity(draft) > 0
    ? null
    : `the scheduler runs at most ${draft.head.settings.max_running} tasks at a time`;
}
