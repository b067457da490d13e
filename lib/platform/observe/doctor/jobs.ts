import { formatDuration } from '../../../base/primitives/index.js';
import type { LastRun } from '../../orchestrator/index.js';
import { lastShellArgument, counted } from '../words.js';
import type { Finding } from './finding.js';

export function jobFindings(lastRuns: readonly LastRun[], nowMs: number): Finding[] {
  const ago = (ms: number): string => `${formatDuration(Math.max(0, nowMs - ms))} ago`;
  return lastRuns.flatMap((last): Finding | [] => {
    if (last.result === 'ok') return [];
    const { name, result, atMs, message, state } = last;
    const about = { severity: 'warning', subject_kind: 'job', subject: name } as const;
    const success =
      state.lastSuccessMs === null
        ? 'it has never succeeded'
        : `it last succeeded ${ago(state.lastSuccessMs)}`;
    const again = `\`tepui jobs run ${lastShellArgument(name)}\` runs the job now.`;
    if (result === 'failed')
      return {
        code: 'job-failed',
        ...about,
        summary: `The last run of job ${name} failed`,
        evidence: [
          `${counted(state.failuresInRow, 'failure')} in a row, most recently ${ago(atMs)}: ${message}`,
          success,
        ],
        remedy: `Read its output, and correct the cause. ${again}`,
        command: `tepui jobs logs ${lastShellArgument(name)}`,
      };
    return {
      code: 'job-missed',
      ...about,
      summary: `Job ${name} missed its last run`,
      evidence: [`the run was due ${ago(atMs)}, but ${message}`, success],
      remedy: `Check that the masters were up, and that an agent has the resources for the job. ${again}`,
      command: `tepui jobs show ${lastShellArgument(name)}`,
    };
  });
}
