import { appendAt } from '../../../base/primitives/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { lastShellArgument, counted } from '../words.js';
import type { Finding } from './finding.js';

/** Groups the warnings about specs into one finding for each service or job. */
export function specFindings(warnings: readonly api.SpecWarning[]): Finding[] {
  const bySpec = new Map<string, api.SpecWarning[]>();
  for (const one of warnings) {
    const subject = `${one.kind} ${one.name}`;
    appendAt(bySpec, subject, one);
  }
  return [...bySpec].map(([subject, all]) => {
    const { kind, name } = all[0]!;
    return {
      code: 'spec-warning',
      severity: 'warning',
      subject_kind: kind,
      subject: name,
      summary: `The spec of ${subject} has ${counted(all.length, 'warning')}`,
      evidence: all.map(({ key, message }) => (key === '' ? message : `${key}: ${message}`)),
      remedy: 'Take the step that each warning names. A corrected spec takes effect when you apply it.',
      command: `tepui ${kind}s show ${lastShellArgument(name)}`,
    };
  });
}

export function claimFindings(conflicts: readonly api.SpecWarning[]): Finding[] {
  return specFindings(conflicts).map((one) => ({
    ...one,
    code: 'claim-conflict',
    summary: `The ${one.subject_kind} ${one.subject} uses a route, port or name that has another owner`,
    remedy: 'Decide who should have each one, and apply a corrected spec for the other.',
  }));
}
