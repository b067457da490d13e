import { formatDuration } from '../../../base/primitives/index.js';
import { DRILL_PREFIX, parseVolumeName, readDrill } from '../../orchestrator/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import { eventOf, type TimelineEntry, type EventDescription } from './event.js';

/** If the changed record marks the end of a backup drill, returns that end as an event of the volume's service. */
export function drillEvents(stateMachine: StateMachine, key: string): TimelineEntry[] {
  const record = key.startsWith(DRILL_PREFIX) ? readDrill(stateMachine, key) : undefined;
  const last = record?.obstacle ?? record?.failure ?? record?.proof;
  if (record?.hasJustEnded !== true || last === undefined) return [];
  const { name } = parseVolumeName(record.name);
  const happening: EventDescription =
    last.kind === 'proof'
      ? ['drill-passed', `${record.name}: its restore took ${formatDuration(last.restoreMs)}`]
      : last.kind === 'failure'
        ? ['drill-failed', `${record.name}: ${last.message}`, 'error']
        : ['drill-postponed', `${record.name}: ${last.message}`];
  return [
    eventOf(
      { kind: 'service', id: name, name, role: record.role },
      happening,
      last.atMs,
      stateMachine.revision,
    ),
  ];
}
