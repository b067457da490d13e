// Decides when a receiver gets a message, and what is in it. Most delays are multiples of the receiver's `periodMs`.
import type { api } from '../../protocol/wire/index.js';
import { followNotices } from './notices.js';
import {
  elapsedMs,
  followProblems,
  headlineOf,
  identifyFindings,
  type FindingsById,
  type Headline,
  type Observation,
  type TrackedProblem,
} from './problems.js';
import type { ReceiverProgress, NotificationReceiver } from './records.js';

export interface ProblemChange extends api.DoctorFinding {
  readonly id: string;
  readonly sinceMs: number;
  /** When the problem ended, or null while it lasts. */
  readonly endedMs: number | null;
}

export interface NotifyStep {
  readonly progress: ReceiverProgress;
  /** The new, worsened and resolved problems that the next message reports. Empty if no message is to be sent now. */
  readonly changes: readonly ProblemChange[];
}

const FLOOD = { messages: 10, withinPeriods: 60, pausePeriods: 5 } as const;
const GATHERING_PERIODS = 2;
const MOST_PERIODS_TO_END = 32;
const LONGEST_RETRY_MS = 5 * 60_000;

export function nextStep(
  {
    name,
    ignore,
    periodMs,
    updatedMs,
  }: Pick<NotificationReceiver, 'updatedMs' | 'name' | 'ignore' | 'periodMs'>,
  before: ReceiverProgress,
  observation: Observation,
  agentTimeoutMs: number,
  nowMs: number,
): NotifyStep {
  const wanted = observation.findings.filter(
    ({ code, subject }) => !ignore.includes(code) && !(code === 'receiver-failing' && subject === name),
  );
  const findings = identifyFindings(wanted, before.problems);
  const followed = before.problems.filter(({ headline }) => !ignore.includes(headline.code));
  const problems = followProblems(followed, findings, observation.isHidden, periodMs, nowMs);
  const happened = (observation.notices ?? []).filter(
    ({ code, sinceMs }) => sinceMs >= updatedMs && !ignore.includes(code),
  );
  const notices = followNotices(before.notices ?? [], happened);
  const progress = { ...before, problems, ...(notices.length > 0 && { notices }) };
  const unsent = problems.flatMap((problem) => {
    const lateMs = latenessMs(problem, periodMs, nowMs);
    return lateMs === null ? [] : { problem, lateMs };
  });
  const due = [
    ...unsent.flatMap(({ problem, lateMs }) =>
      lateMs < 0 ? [] : { change: changeOf(problem, findings), lateMs },
    ),
    ...notices.flatMap(({ id, sinceMs, unsent: headline }) => {
      if (headline === undefined) return [];
      const notice = happened.find((one) => one.id === id) ?? withoutDetails(headline);
      return { change: { ...notice, id, sinceMs, endedMs: null }, lateMs: elapsedMs(sinceMs, nowMs) };
    }),
  ];
  if (due.length === 0) return { progress: { ...progress, failure: undefined }, changes: [] };

  // Wait for related findings: a dead host shows as a master that is down, then as degraded services, and last as an
  // unreachable agent.
  const coming = unsent.filter(({ lateMs }) => lateMs < 0 && lateMs >= -periodMs);
  const isLosingHost =
    observation.isAgentInDoubt || coming.some(({ problem }) => problem.headline.code === 'agent-unreachable');
  const longestWaitMs = GATHERING_PERIODS * periodMs + (isLosingHost ? 2 * agentTimeoutMs : 0);
  // A critical problem is sent at once. If an agent is silent, that may be the cause, so the problem waits up to the agent
  // timeout to be reported with it. A silent agent cannot fill a volume, so `volume-full` does not wait.
  const isUrgent = due.some(
    ({ change: { code, severity, endedMs }, lateMs }) =>
      severity === 'critical' &&
      endedMs === null &&
      (!observation.isAgentInDoubt || lateMs >= agentTimeoutMs || code === 'volume-full'),
  );
  const early = coming.flatMap(({ problem }) =>
    isUrgent && problem.goneMs === undefined ? changeOf(problem, findings) : [],
  );
  const isGathering =
    !isUrgent && (isLosingHost || coming.length > 0) && due.every(({ lateMs }) => lateMs < longestWaitMs);
  const waits = isGathering || isPaused(before, periodMs, nowMs);
  return {
    progress,
    changes: waits ? [] : [...due.map(({ change }) => change), ...early],
  };
}

/**
 * Returns for how long a message about the problem has been due: negative if it is not due yet, and null if there is
 * nothing to say.
 */
function latenessMs(problem: TrackedProblem, periodMs: number, nowMs: number): number | null {
  const { phase, sinceMs, goneMs, worseMs, relapses } = problem;
  if (phase === 'closed' || (phase === 'new' && goneMs !== undefined)) return null;
  if (phase !== 'open') return elapsedMs(goneMs ?? sinceMs, nowMs) - periodMs;
  if (goneMs !== undefined)
    return elapsedMs(goneMs, nowMs) - Math.min(2 ** relapses, MOST_PERIODS_TO_END) * periodMs;
  return worseMs === undefined ? null : elapsedMs(worseMs, nowMs) - periodMs;
}

function isPaused({ sentMs, failure }: ReceiverProgress, periodMs: number, nowMs: number): boolean {
  if (failure !== undefined)
    return elapsedMs(failure.atMs, nowMs) < Math.min((failure.count * periodMs) / 4, LONGEST_RETRY_MS);
  return (
    sentMs.length >= FLOOD.messages &&
    elapsedMs(sentMs[0]!, nowMs) < FLOOD.withinPeriods * periodMs &&
    elapsedMs(sentMs.at(-1)!, nowMs) < FLOOD.pausePeriods * periodMs
  );
}

function changeOf({ id, headline, sinceMs, goneMs }: TrackedProblem, findings: FindingsById): ProblemChange {
  const finding = findings.get(id) ?? withoutDetails(headline);
  return { ...finding, id, sinceMs, endedMs: goneMs ?? null };
}

function withoutDetails(headline: Headline): api.DoctorFinding {
  return { ...headline, evidence: [], remedy: '', command: '' };
}

export function afterDelivery({ progress, changes }: NotifyStep, nowMs: number): ReceiverProgress {
  const sent = new Map(changes.map((change) => [change.id, change]));
  const problems = progress.problems.map((problem): TrackedProblem => {
    const change = sent.get(problem.id);
    if (change === undefined) return problem;
    return {
      ...problem,
      headline: headlineOf(change),
      phase: change.endedMs === null ? 'open' : 'closed',
      worseMs: undefined,
    };
  });
  const notices = progress.notices?.map(({ id, sinceMs }) => ({ id, sinceMs }));
  return { problems, notices, sentMs: [...progress.sentMs, nowMs].slice(-FLOOD.messages) };
}

export function afterFailure(progress: ReceiverProgress, message: string, nowMs: number): ReceiverProgress {
  return { ...progress, failure: { atMs: nowMs, count: (progress.failure?.count ?? 0) + 1, message } };
}
