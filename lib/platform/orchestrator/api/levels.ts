// Refuses what a master of the previous release would ignore if it became the leader.
import { TepuiError } from '../../../base/primitives/index.js';
import { COMMAND_LEVEL } from '../../../consensus/state/index.js';
import { newKeysInUse, type Spec } from '../../../workloads/spec/index.js';

/**
 * Returns the masters that are known to be below a command level, or null if all masters have that level. The list is empty if the
 * only doubt is that some have not reported their level.
 */
export type MastersBelow = (level: number) => readonly string[] | null;

export function checkKeysKnown(spec: Spec, mastersBelow: MastersBelow): void {
  // Skip the search if all masters are current, since it would block the event loop for 0.3 s with 1,000 specs.
  if (mastersBelow(COMMAND_LEVEL) === null) return;
  for (const { key, level } of newKeysInUse(spec)) {
    const behind = mastersBelow(level);
    if (behind === null) continue;
    const fault = `${spec.kind} ${spec.name}: ${key}: needs command level ${level} on every master`;
    // If no master is known to be behind, throw NO_LEADER, which makes clients retry: a new cluster's masters report their levels
    // just after the first election.
    if (behind.length === 0) throw new TepuiError('NO_LEADER', `${fault}, and not all have reported theirs`);
    throw new TepuiError(
      'UNSUPPORTED',
      `${fault}; upgrade ${behind.toSorted().join(', ')}, or remove the key`,
    );
  }
}
