// Follows the doctor's findings over time, for one receiver.
import { createHash } from 'node:crypto';
import type { api } from '../../protocol/wire/index.js';
import { plainLine } from './text.js';

export interface FindingNotice extends api.DoctorFinding {
  readonly id: string;
  readonly sinceMs: number;
}

export interface Observation {
  readonly findings: readonly (api.DoctorFinding & { readonly identity?: string })[];
  readonly notices?: readonly FindingNotice[];
  /** Returns whether a problem may still exist although the doctor no longer lists it, for example because its host is down. */
  readonly isHidden: (problem: Headline) => boolean;
  /** Whether some agent is silent, but is not reported as unreachable yet. */
  readonly isAgentInDoubt: boolean;
}

export type Headline = Omit<api.DoctorFinding, 'evidence' | 'remedy' | 'command'>;

export interface TrackedProblem {
  readonly id: string;
  readonly headline: Headline;
  /**
   * A problem starts as `new`. It is `due` once it has lasted the receiver's `periodMs`, `open` once it was sent to the
   * receiver, and `closed` once its end was sent.
   */
  readonly phase: 'new' | 'due' | 'open' | 'closed';
  readonly sinceMs: number;
  /** Since when the doctor has no longer found the problem. */
  readonly goneMs?: number | undefined;
  /** Since when the problem has been critical, if it was sent as a warning. */
  readonly worseMs?: number | undefined;
  /** How often the problem has come back soon after its end was sent. */
  readonly relapses: number;
}

/** The doctor's present findings, keyed by problem id. */
export type FindingsById = ReadonlyMap<string, api.DoctorFinding>;

const MOST_OF_A_CODE = 50;
const PERIODS_REMEMBERED = 60;
const LONGEST_STORED_TEXT = 200;

/**
 * Returns the absolute time difference, so that a clock that was set back, or a new leader's clock, postpones no
 * message.
 */
export function elapsedMs(sinceMs: number, nowMs: number): number {
  return Math.abs(nowMs - sinceMs);
}

function problemId(...parts: string[]): string {
  return createHash('sha256').update(JSON.stringify(parts)).digest('hex').slice(0, 16);
}

/**
 * Maps problem ids to the present findings. Beyond `MOST_OF_A_CODE` problems of one code, a single overflow finding stands
 * for the rest, which bounds the size of the receiver's record.
 */
export function identifyFindings(
  all: Observation['findings'],
  problems: readonly TrackedProblem[],
): FindingsById {
  const followed = new Map<string, Set<string>>();
  for (const {
    id,
    headline: { code },
    phase,
  } of problems)
    if (phase !== 'closed') followed.set(code, (followed.get(code) ?? new Set<string>()).add(id));
  const findings = new Map<string, api.DoctorFinding>();
  const add = (id: string, finding: api.DoctorFinding): void => {
    if (findings.get(id)?.severity !== 'critical') findings.set(id, finding);
  };
  for (const { identity, ...finding } of all) {
    const id = problemId(finding.code, finding.subject_kind, identity ?? finding.subject);
    const ids = followed.get(finding.code) ?? new Set();
    if (ids.size < MOST_OF_A_CODE) followed.set(finding.code, ids.add(id));
    if (ids.has(id)) add(id, finding);
    else add(problemId(finding.code), overflowFinding(finding));
  }
  return findings;
}

function overflowFinding({ code, severity }: api.DoctorFinding): api.DoctorFinding {
  return {
    code,
    severity,
    subject_kind: 'cluster',
    subject: '',
    summary: `There are more than ${MOST_OF_A_CODE} findings of this kind`,
    evidence: [],
    remedy: 'The rest are not reported one by one.',
    command: 'tepui doctor',
  };
}

export function headlineOf({ code, severity, subject_kind, subject, summary }: Headline): Headline {
  return {
    code,
    severity,
    subject_kind,
    subject: plainLine(subject, LONGEST_STORED_TEXT),
    summary: plainLine(summary, LONGEST_STORED_TEXT),
  };
}

/** Updates the tracked problems from the present findings. A change in a finding's text alone changes nothing. */
export function followProblems(
  problems: readonly TrackedProblem[],
  findings: FindingsById,
  isHidden: Observation['isHidden'],
  periodMs: number,
  nowMs: number,
): TrackedProblem[] {
  const known = new Map(problems.map((one) => [one.id, one]));
  const present = [...findings].map(([id, finding]): TrackedProblem => {
    const before = known.get(id);
    if (before === undefined || before.phase === 'closed') {
      const relapses = before === undefined ? 0 : before.relapses + 1;
      return { id, headline: headlineOf(finding), phase: 'new', sinceMs: nowMs, relapses };
    }
    const { phase, sinceMs, headline } = before;
    const isWorse = phase === 'open' && finding.severity === 'critical' && headline.severity !== 'critical';
    return {
      ...before,
      phase: phase === 'new' && elapsedMs(sinceMs, nowMs) >= periodMs ? 'due' : phase,
      goneMs: undefined,
      worseMs: isWorse ? (before.worseMs ?? nowMs) : undefined,
    };
  });
  const hidden = new Set(
    problems
      .filter(
        ({ id, phase, headline }) =>
          !findings.has(id) && (phase === 'open' || phase === 'due') && isHidden(headline),
      )
      // The overflow finding of a code has no subject to check, so it is hidden whenever another problem of its code
      // is.
      .flatMap(({ id, headline }) => [id, problemId(headline.code)]),
  );
  const absent = problems
    .filter(({ id }) => !findings.has(id))
    .flatMap((problem): TrackedProblem[] => {
      const { id, phase, goneMs = nowMs } = problem;
      if ((phase === 'open' || phase === 'due') && hidden.has(id))
        return [{ ...problem, goneMs: undefined, worseMs: undefined }];
      // Keep a new problem through a short gap, or a problem that comes and goes would never be reported.
      const periodsKept = { new: 0.5, due: Infinity, open: Infinity, closed: PERIODS_REMEMBERED }[phase];
      return elapsedMs(goneMs, nowMs) >= periodsKept * periodMs
        ? []
        : [{ ...problem, goneMs, worseMs: undefined }];
    });
  const closed = absent.filter(({ phase }) => phase === 'closed').sort((a, b) => b.goneMs! - a.goneMs!);
  return [
    ...present,
    ...absent.filter(({ phase }) => phase !== 'closed'),
    ...closed.slice(0, MOST_OF_A_CODE),
  ].sort((a, b) => (a.id < b.id ? -1 : 1));
}
