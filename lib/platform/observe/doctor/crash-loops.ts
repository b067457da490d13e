import { formatDuration, shellWord, type FrameworkId } from '../../../base/primitives/index.js';
import { downloadRemedy } from '../../../workloads/display/index.js';
import { reasonNumber } from '../../../cluster/master/mesos/index.js';
import { manualOption } from '../../orchestrator/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import { frameworkName } from '../names.js';
import type { TimelineEntry } from '../timeline/event.js';
import { workloadOf } from '../timeline/workload-events.js';
import { lastShellArgument } from '../words.js';
import { remedyFields, type Finding } from './finding.js';

const CRASH_LOOP = { failures: 3, withinMs: 15 * 60_000, calmMs: 60_000 } as const;
/** The reason of a task that was lost in its host's reboot. Such a failure is no part of a crash loop. */
const REBOOTED = reasonNumber('REASON_AGENT_RESTARTED');

/** Finds crash loops: tasks of one service, job or task name that fail one after the other. Parallel failures do not count. */
export function crashLoopFindings(
  stateMachine: StateMachine,
  events: readonly TimelineEntry[],
  healthyServices: ReadonlySet<string>,
  nowMs: number,
): Finding[] {
  const chains = new Map<string, TimelineEntry[]>();
  for (const event of events) {
    if (event.kind !== 'task' || event.event !== 'failed' || event.timeMs < nowMs - CRASH_LOOP.withinMs)
      continue;
    if (event.reason === REBOOTED) continue;
    const key = JSON.stringify([event.frameworkId, nameOf(event)]);
    const chain = chains.get(key) ?? [];
    if (event.launchedMs! >= (chain.at(-1)?.timeMs ?? 0)) chain.push(event);
    chains.set(key, chain);
  }
  return [...chains.values()].flatMap((chain) => {
    if (healthyServices.has(chain[0]?.owner ?? '') && isCrashLoopOver(chain, nowMs)) return [];
    const sinceMs = chain.length < CRASH_LOOP.failures ? null : currentSinceMs(stateMachine, chain[0]!);
    const current = sinceMs === null ? [] : chain.filter(({ launchedMs }) => launchedMs! >= sinceMs);
    return current.length < CRASH_LOOP.failures ? [] : [findingOf(stateMachine, current, nowMs)];
  });
}

/** Whether the crash loop is over: nothing has failed for much longer than the loop's last tasks ran. */
export function isCrashLoopOver(
  chain: readonly Pick<TimelineEntry, 'timeMs' | 'launchedMs'>[],
  nowMs: number,
): boolean {
  const lifetimesMs = chain
    .slice(1 - CRASH_LOOP.failures)
    .map(({ timeMs, launchedMs }) => timeMs - launchedMs!);
  return nowMs - chain.at(-1)!.timeMs >= CRASH_LOOP.calmMs + 2 * Math.max(...lifetimesMs);
}

function nameOf({ owner = '', name }: TimelineEntry): string {
  return owner === '' ? name : owner;
}

/**
 * Returns the time from which launches count towards a crash loop. For a service or job, that is its last update, since
 * a new spec may have fixed the crash. Returns null if nothing will launch the task again.
 */
function currentSinceMs(
  stateMachine: StateMachine,
  { owner = '', frameworkId }: TimelineEntry,
): number | null {
  if (owner !== '') return workloadOf(stateMachine, owner)?.updatedMs ?? null;
  const status = stateMachine.frameworks.get(frameworkId as FrameworkId)?.status.kind;
  return status === 'connected' || status === 'disconnected' ? 0 : null;
}

function findingOf(stateMachine: StateMachine, chain: readonly TimelineEntry[], nowMs: number): Finding {
  const last = chain.at(-1)!;
  const { id, frameworkId = '', owner = '' } = last;
  const kind = owner === '' ? 'task' : workloadOf(stateMachine, owner)!.kind;
  const download = downloadRemedy(last.detail);
  const whose =
    owner === ''
      ? `named ${last.name} of framework ${frameworkName(stateMachine, frameworkId)}`
      : `of ${kind} ${owner}`;
  return {
    code: 'crash-loop',
    severity: 'warning',
    subject_kind: kind,
    subject: owner === '' ? id : owner,
    ...(owner === '' && { identity: JSON.stringify([frameworkId, last.name]) }),
    summary: `Tasks ${whose} fail again and again`,
    evidence: [
      `${chain.length} failed one after the other in the last ${formatDuration(nowMs - chain[0]!.timeMs)}`,
      `${id}: ${last.detail}`,
    ],
    ...remedyFields([manualOption(download ?? "Read the last one's output.")]),
    command: `tepui ${download === null ? 'logs --stderr' : 'timeline'} --framework ${shellWord(frameworkId)} ${lastShellArgument(id)}`,
  };
}
