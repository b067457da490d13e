// Reports a volume whose drill (test restore) failed or is overdue. It omits the command's output, which may quote the
// volume's data.
import { formatAge } from '../../../base/primitives/index.js';
import { manualOption } from '../../orchestrator/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { lastShellArgument } from '../words.js';
import { remedyFields, type Finding } from './finding.js';

export function drillFindings({ name, drill }: api.BackupSubject, nowMs: number): Finding[] {
  if (drill?.state !== 'failed' && drill?.state !== 'overdue') return [];
  const hasFailed = drill.state === 'failed';
  return [
    {
      code: hasFailed ? 'drill-failed' : 'drill-overdue',
      severity: 'warning',
      subject_kind: 'volume',
      subject: name,
      summary: hasFailed
        ? `The backup of volume ${name} failed its drill`
        : `The drill of volume ${name} has not been able to run for a day`,
      evidence: [
        drill.message || drill.obstacle || 'it waits for other drills or a rebuild',
        drill.proved_at_ms === 0
          ? 'none of its backups was proved'
          : `its last proved backup is ${formatAge(nowMs - drill.backup_at_ms)} old`,
      ],
      ...remedyFields([
        manualOption('Remove the cause, and repeat the drill; see docs/guides/backups.md#drills.'),
      ]),
      command: `tepui backups verify ${lastShellArgument(name)}`,
    },
  ];
}
