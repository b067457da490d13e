// Describes the failovers of volumes for notifications and for the timeline.
import { formatDuration } from '../../base/primitives/index.js';
import type { FindingNotice } from '../notify/index.js';
import { WHY_DECLINED, lastFailovers, type CopySet, type OrchestratorView } from '../orchestrator/index.js';
import type { StateMachine } from '../../consensus/state/index.js';
import { agentName } from './names.js';
import { eventOf, type TimelineEntry } from './timeline/event.js';
import { lastShellArgument } from './words.js';
import { formatNames } from '../../workloads/display/index.js';

function describeLoss(lossMs: number | undefined): string {
  if (lossMs === undefined) return 'the writes since the last copy may be lost';
  return lossMs === 0
    ? 'no write is lost'
    : `up to ${formatDuration(Math.ceil(lossMs / 1000) * 1000)} of writes may be lost`;
}

/** Returns a notice for the last failover of each set of replicated volumes that fail over together. */
export function failoverNotices(stateMachine: StateMachine, view: OrchestratorView): FindingNotice[] {
  return lastFailovers(view).flatMap(
    ({ id, atMs, volumes: [name, ...others], isAutomatic, lossMs, ...ids }) => {
      const [from, to] = [agentName(stateMachine, ids.from), agentName(stateMachine, ids.to)];
      if (name === undefined) return [];
      return {
        id: `${id}@${atMs}`,
        sinceMs: atMs,
        code: 'failover',
        severity: 'warning',
        subject_kind: 'volume',
        subject: name,
        summary: `The volume ${name} failed over from ${from} to ${to}; ${describeLoss(lossMs)}`,
        evidence: [
          `${isAutomatic ? 'automatically' : 'on request'}, at ${new Date(atMs).toISOString()}`,
          ...(others.length === 0 ? [] : [`together with ${formatNames(others)}`]),
        ],
        remedy:
          lossMs === 0 ? '' : `If agent ${from} returns with its disk, its trash keeps the lost writes.`,
        command: `tepui volumes show ${lastShellArgument(name)}`,
      };
    },
  );
}

/** Returns an event about the copy set's last failover for each stateful service and shared volume in the set. */
export function failoverEvents(
  stateMachine: StateMachine,
  { lastFailover, members, role }: CopySet,
  revision: number,
): TimelineEntry[] {
  if (lastFailover === undefined) return [];
  const { from, to, atMs, lossMs } = lastFailover;
  const detail = `from ${agentName(stateMachine, from)} to ${agentName(stateMachine, to)}; ${describeLoss(lossMs)}`;
  return [...new Set(members.map(({ name }) => name))].map((name) =>
    eventOf({ kind: 'service', id: name, name, role }, ['failed-over', detail, 'warning'], atMs, revision),
  );
}

export function declineEvents(
  { clockMs, revision }: StateMachine,
  { declined, members, role }: CopySet,
): TimelineEntry[] {
  if (declined === undefined) return [];
  return [...new Set(members.map(({ name }) => name))].map((name) =>
    eventOf(
      { kind: 'service', id: name, name, role },
      ['failover-declined', WHY_DECLINED[declined], 'error'],
      clockMs,
      revision,
    ),
  );
}
