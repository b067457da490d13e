import { formatDuration } from '../../../base/primitives/index.js';
import { ORCHESTRATOR_ID, isTerminal, type StateMachine } from '../../../consensus/state/index.js';
import { lastShellArgument, counted } from '../words.js';
import type { Finding } from './finding.js';

const OVERDUE_MS = 60_000;
/** The check reads at most this many of a framework's ended tasks, starting with the earliest launched. */
const SAMPLE = 100;

/** Finds the connected frameworks that leave the ends of tasks unacknowledged, so that those tasks never complete. */
export function acknowledgementFindings({ frameworks, tasks }: StateMachine, nowMs: number): Finding[] {
  return frameworks.list().flatMap(({ frameworkId, name, status, reregisteredMs }): Finding[] => {
    // Skip the orchestrator: the remedy is for a framework's author, and services and jobs have their own findings.
    if (frameworkId === ORCHESTRATOR_ID) return [];
    if (status.kind !== 'connected' || nowMs - reregisteredMs < OVERDUE_MS) return [];
    const ended = tasks.namesOf(frameworkId, isTerminal);
    const endsMs = ended.slice(0, SAMPLE).map(({ taskId }) => tasks.brief(frameworkId, taskId)!.stateMs);
    const waitedMs = nowMs - Math.min(nowMs, ...endsMs);
    if (waitedMs < OVERDUE_MS) return [];
    return [
      {
        code: 'unacknowledged-updates',
        severity: 'warning',
        subject_kind: 'framework',
        subject: frameworkId,
        summary: `Framework ${name} does not acknowledge its status updates`,
        evidence: [
          `it has not acknowledged the end of ${counted(ended.length, 'task')}, one of them for ${formatDuration(waitedMs)}`,
        ],
        remedy:
          "A task's next update waits for the acknowledgement of the previous one. Make the framework acknowledge every update that has a `uuid`. With the SDK, look for a handler that throws or never returns.",
        command: `tepui tasks --framework ${lastShellArgument(frameworkId)}`,
      },
    ];
  });
}
