import { assert } from '../../../lib/base/primitives/index.js';
import { decodeConfiguration } from '../../../lib/consensus/raft/configuration-codec.js';
import { sameConfiguration } from '../../../lib/consensus/raft/membership.js';
import type { LogIndex } from '../../../lib/consensus/raft/types.js';
import type { RaftNodeView } from '../../../lib/consensus/raft/view.js';
import { checkStep, type GroupHistory } from './history.js';
import type { Observer } from './observer.js';

/** Records the whole log of a node that has just started. */
export function readWholeLog(observer: Observer, view: RaftNodeView, history: GroupHistory): void {
  startFromBase(observer, view);
  for (let index = view.firstIndex; index <= view.lastIndex; index++) see(observer, view, history, index);
}

/**
 * Checks and records what has changed in a node's log since the last call (S5, S6, S9). It walks back only as far as
 * the log has changed, since equal terms at an index mean equal logs below it.
 */
export function followLog(observer: Observer, view: RaftNodeView, history: GroupHistory): void {
  if (view.baseIndex() > observer.commit) startFromBase(observer, view);
  const { terms } = observer;
  const { firstIndex, lastIndex } = view;
  const oldLast = terms.length - 1;
  let same = lastIndex;
  while (same >= firstIndex && terms[same] !== view.termAt(same)) same--;
  if (same === lastIndex && oldLast === lastIndex) return;
  if (same < oldLast) checkTruncation(observer, view, same + 1);
  terms.length = Math.min(terms.length, same + 1);
  while (observer.configurations.length > 1 && observer.configurations.at(-1)!.index > same) {
    observer.configurations.pop();
  }
  for (let index = Math.max(same + 1, firstIndex); index <= lastIndex; index++)
    see(observer, view, history, index);
}

function checkTruncation(observer: Observer, view: RaftNodeView, from: LogIndex): void {
  const { id, term } = view;
  assert(
    view.role !== 'leader' || observer.role !== 'leader' || observer.term !== term,
    () => `S5 leader ${id} of term ${term} changes its log from ${from} on`,
  );
  assert(from > observer.commit, () => `S9 ${id} truncates from ${from}, committed is ${observer.commit}`);
}

/** Forgets all of a node's log but its base. This happens at a start, and when a snapshot has replaced the log. */
function startFromBase(observer: Observer, view: RaftNodeView): void {
  observer.terms = [];
  observer.configurations = [{ index: view.baseIndex(), configuration: view.baseConfiguration() }];
}

function see(observer: Observer, view: RaftNodeView, history: GroupHistory, index: LogIndex): void {
  const entry = view.entryAt(index);
  observer.terms[index] = entry.term;
  const first = history.saw(entry, view.termAt(index - 1));
  if (entry.kind !== 'configuration') return;
  if (first) checkChange(observer, view, index);
  observer.configurations.push({ index, configuration: decodeConfiguration(entry.data) });
}

/** Checks that quorums overlap in a configuration change, and that its leader has committed in its own term (S17). */
function checkChange(observer: Observer, view: RaftNodeView, index: LogIndex): void {
  const entry = view.entryAt(index);
  checkStep(observer.configurations.at(-1)!.configuration, entry);
  if (view.leadingFrom === null || entry.term !== view.term) return;
  assert(
    view.commit >= view.leadingFrom,
    () => `S17 ${view.id} changes the configuration at ${index} before it committed ${view.leadingFrom}`,
  );
}

/** Checks that a node uses the last configuration in its log, or else that of its snapshot (S17). */
export function checkConfigurationRule(observer: Observer, view: RaftNodeView): void {
  const expected = observer.configurations.at(-1)!;
  if (view.configuration === expected.configuration) return;
  assert(
    sameConfiguration(view.configuration, expected.configuration),
    () =>
      `S17 ${view.id} acts by ${JSON.stringify(view.configuration)}, ` +
      `but entry ${expected.index} says ${JSON.stringify(expected.configuration)}`,
  );
  // Keep the node's own object. Configurations are immutable, so the next check only has to compare references.
  observer.configurations.splice(-1, 1, { index: expected.index, configuration: view.configuration });
}
