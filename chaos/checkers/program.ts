import { hadNoEffect } from '../faults/fault.js';
import { evidenceOf } from '../history/evidence.js';
import type { HistoryEvent } from '../history/history.js';
import { faultsOf } from '../history/windows.js';
import { abandonedFrameworks } from './abandoned-frameworks.js';
import { countReconnections } from './reconnections.js';

/** Checks the user's program: no replica exits with an error, and `--check` and `--expect-progress` are satisfied. */
export function checkProgram(events: readonly HistoryEvent[]): string[] {
  const [program] = evidenceOf(events, 'program');
  if (program === undefined) return [];
  const [settled] = evidenceOf(events, 'program-settled');
  const crashes = evidenceOf(events, 'crash').map(({ replica, how, output }) => {
    const subject = program.replicas.length > 1 ? `replica ${replica} of the program` : 'the program';
    return withOutput(`${subject} exited with ${how}`, output);
  });
  const lastFault = faultsOf(events).at(-1);
  const stalls =
    program.expectProgress && settled?.progressed === false
      ? [
          `the program made no progress: in ${settled.limitSeconds} s after the last fault${lastFault === undefined ? '' : ` (${lastFault.kind})`}, ` +
            `it ${missingWork(events)} and did not finish`,
        ]
      : [];
  const unfinished =
    settled?.state === 'busy'
      ? ` (the program still had work ${settled.limitSeconds} s after the last fault; if it needs longer, raise --settle-seconds)`
      : '';
  const failedChecks = evidenceOf(events, 'check')
    .filter(({ how }) => how !== '0')
    .map(({ how, limitSeconds, output }) =>
      withOutput(
        how === null
          ? `the check did not end within ${limitSeconds} s (--check-seconds)`
          : `the check exited with ${how}${unfinished}`,
        output,
      ),
    );
  return [...crashes, ...stalls, ...failedChecks, ...failoverFlaws(events, true)];
}

function missingWork(events: readonly HistoryEvent[]): string {
  if (
    evidenceOf(events, 'replica').some(({ event }) => event.kind === 'call' && event.call.kind === 'submit')
  )
    return 'submitted no new task, got no new result';
  return `launched no task${evidenceOf(events, 'task').length > 0 ? '' : ', wrote no persistent znode'}`;
}

/** Returns the flaws of the user's program that the run showed, but that are no violations. */
export function programWarnings(events: readonly HistoryEvent[]): string[] {
  return failoverFlaws(events, false);
}

/**
 * Returns the ways in which a framework mishandled a fault: those that are violations, or the others. They are
 * violations only in a run with `--check` or `--expect-progress`.
 */
function failoverFlaws(events: readonly HistoryEvent[], areViolations: boolean): string[] {
  const [program] = evidenceOf(events, 'program');
  if (program === undefined || program.command === null) return [];
  const isTested = program.check !== null || program.expectProgress;
  const silences = evidenceOf(events, 'unnoticed-silence').map(({ replica, limitSeconds }) => ({
    isViolation: isTested,
    text:
      `the framework did not notice a dead connection: ${replica} got no heartbeat for ${limitSeconds} s. ` +
      'Subscribe again after five missed heartbeats, whose interval SUBSCRIBED gives.',
  }));
  // A framework without a failover timeout may mean to start afresh, so only its own check can judge that.
  const abandoned = abandonedFrameworks(events).map(({ id, successor, tasks, isRemoved }) => ({
    isViolation: isTested && !isRemoved,
    text:
      `the framework subscribed under a new id after a fault: ${successor} replaced ${id}, whose unfinished tasks ` +
      `were ${isRemoved ? 'killed' : 'orphaned'} (${tasks.length}, such as ${tasks[0]}). ` +
      'Store the framework id, and subscribe with it and a failover timeout.',
  }));
  return [...silences, ...abandoned]
    .filter(({ isViolation }) => isViolation === areViolations)
    .map(({ text }) => text);
}

/** Returns a sentence for each property of the user's program that the run did not test, with the flag that does. */
export function untestedProperties(events: readonly HistoryEvent[]): string[] {
  const [program] = evidenceOf(events, 'program');
  if (program === undefined || program.command === null) return [];
  const faults = faultsOf(events);
  const effective = new Set(faults.filter((one) => !hadNoEffect(one)).map(({ kind }) => kind));
  const missed = [...new Set(faults.map(({ kind }) => kind))].filter((kind) => !effective.has(kind));
  return [
    ...(missed.length === 0
      ? []
      : [
          `that your program survives ${missed.join(', ')}, which had no effect. It may need more work to do.`,
        ]),
    ...(faults.length > 0 && countReconnections(events) === 0
      ? [
          'that your program works after a reconnection, since no running replica reconnected. The fault kill-leader causes one.',
        ]
      : []),
    ...(program.check === null
      ? ['that your program did its work correctly, for example each item once. Add --check COMMAND.']
      : []),
    ...(program.expectProgress
      ? []
      : ['that your program still works after each fault. Add --expect-progress.']),
  ];
}

function withOutput(problem: string, output: readonly string[]): string {
  return output.length === 0
    ? `${problem}, and printed nothing`
    : [`${problem}. Its last output:`, ...output].join('\n');
}
