// Reports databases whose logs are not being archived, and archives with a gap in the times that they can recover.
import { manualOption } from '../../orchestrator/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { lastShellArgument } from '../words.js';
import { remedyFields, type Finding } from './finding.js';

export function archiveFindings(subjects: readonly api.BackupSubject[]): Finding[] {
  // Report each service once, since its instances share one archive.
  const gaps = new Map(
    subjects
      .filter(({ archive }) => archive?.gap_from_ms)
      .toReversed()
      .map((one) => [serviceOf(one), one]),
  );
  return [
    ...subjects.filter(({ archive }) => archive?.failure).map(failureFinding),
    ...[...gaps.values()].map(gapFinding),
  ];
}

function serviceOf({ name }: api.BackupSubject): string {
  return name.split(':', 1)[0]!;
}

function failureFinding({ name, archive }: api.BackupSubject): Finding {
  return {
    code: 'archive-failed',
    severity: 'warning',
    subject_kind: 'volume',
    subject: name,
    summary: `The latest writes to volume ${name} are not being archived`,
    evidence: [archive!.failure],
    ...remedyFields([manualOption('Remove the cause. The agent tries again every 10 seconds.')]),
    command: `tepui backups show ${lastShellArgument(name)}`,
  };
}

function gapFinding(subject: api.BackupSubject): Finding {
  const { gap_from_ms: fromMs, gap_until_ms: untilMs } = subject.archive!;
  const [from, until] = [fromMs, untilMs].map((ms) => new Date(ms).toISOString());
  const isOpen = untilMs === 0;
  return {
    code: 'archive-gap',
    severity: 'warning',
    subject_kind: 'volume',
    subject: subject.name,
    summary: `The archive of ${serviceOf(subject)} has a gap`,
    evidence: [`no time ${isOpen ? `after ${from}` : `between ${from} and ${until}`} can be recovered`],
    ...remedyFields([
      manualOption(
        isOpen
          ? 'The archive needs a consistent backup to start from. If the command fails, remove the cause that it names.'
          : 'Later times can be recovered, and this finding ends after a day. Check why the storage was unavailable.',
      ),
    ]),
    command: `tepui backups ${isOpen ? 'run' : 'show'} ${lastShellArgument(serviceOf(subject))}`,
  };
}
