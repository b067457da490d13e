import type { State } from '../state.js';
import type { CommandContext } from '../command-context.js';
import { HISTORY_START, REVISION_RAISE } from './history.js';
import type { StagingView } from './types.js';

/**
 * Prepares the staged state to replace `running`, and returns it. Frameworks, agents, tasks and znodes come from the
 * snapshot. The cluster's identity, members, join tokens and the positions of the proposal queues come from `running`.
 */
export function prepareSuccessor(
  running: State,
  context: CommandContext,
  staging: StagingView,
  clockRevision: number | undefined,
): State {
  const next = running.restores.stagedState;
  const { chunks: _chunks, staged: _staged, steps: _steps, touchedMs: _touchedMs, ...facts } = staging;
  next.cluster.table.replaceWith(running.cluster.table);
  next.cluster.finishLoad();
  next.proposers.table.replaceWith(running.proposers.table);
  next.checkpoints.table.replaceWith(running.checkpoints.table);
  next.alarms.table.replaceWith(running.alarms.table);
  next.membership.tokens.replaceWith(running.membership.tokens);
  next.membership.marks.replaceWith(running.membership.marks);
  next.membership.policies.replaceWith(running.membership.policies);
  next.membership.retiredNodes.replaceWith(running.membership.retiredNodes);
  const { core } = next;
  core.clusterId = running.core.clusterId;
  core.limits = running.core.limits;
  core.clockMs = Math.max(core.clockMs, running.core.clockMs);
  core.lastOrder = Math.max(core.lastOrder, running.core.lastOrder);
  const known = Math.max(core.revision, running.core.revision);
  // A larger step would get ahead of the clock, on which a later offline restore relies.
  core.revision = clockRevision === undefined ? known + REVISION_RAISE : Math.max(known + 1, clockRevision);
  if (clockRevision !== undefined) next.store.write(HISTORY_START, core.revision);
  next.restores.record({
    ...facts,
    history: running.restores.history + 1,
    restoredAtMs: context.nowMs,
    formerRevision: context.revision,
    atIndex: context.index,
  });
  next.needsFullFlush = true;
  return next;
}
