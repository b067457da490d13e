import { describeRemedy, type Remedy } from '../../orchestrator/index.js';
import { FINDING_CODES, type api } from '../../../protocol/wire/index.js';

export interface Finding extends api.DoctorFinding {
  readonly code: (typeof FINDING_CODES)[number];
  readonly severity: 'critical' | 'warning';
  /** Together with `code`, identifies the problem in notifications. The default is the subject. */
  readonly identity?: string;
  /** The remedy as data, from which the text in `remedy` is made. Findings about volumes and services have it. */
  readonly options?: Remedy;
}

export function remedyFields(options: Remedy): Required<Pick<Finding, 'remedy' | 'options'>> {
  return { remedy: describeRemedy(options), options };
}

export const CLUSTER = { subject_kind: 'cluster', subject: '' } as const;

export const MOST_OF_A_CODE = 20;

/** Sorts the findings with the critical ones first, and keeps at most `MOST_OF_A_CODE` of each code. */
export function rankFindings(findings: readonly Finding[]): Finding[] {
  const bySeverity = (a: Finding, b: Finding): number =>
    Number(b.severity === 'critical') - Number(a.severity === 'critical');
  const kept = FINDING_CODES.flatMap((code) => {
    const all = findings.filter((one) => one.code === code).sort(bySeverity);
    if (all.length <= MOST_OF_A_CODE) return all;
    const last = all[MOST_OF_A_CODE - 1]!;
    const evidence = [
      ...last.evidence,
      `${all.length - MOST_OF_A_CODE} more findings of this kind are not shown`,
    ];
    return [...all.slice(0, MOST_OF_A_CODE - 1), { ...last, evidence }];
  });
  return kept.sort(bySeverity);
}
