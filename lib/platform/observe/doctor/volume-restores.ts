import type { Access } from '../../../protocol/auth/index.js';
import { option, optionGiven, type World } from '../../orchestrator/index.js';
import { listRestores } from '../../backups/index.js';
import { remedyFields, type Finding } from './finding.js';

export function restoreFindings(world: World, access: Access): Finding[] {
  return listRestores(world, access)
    .filter(({ state, retrying }) => state === 'failed' || retrying)
    .map(({ name, message, retrying }) => ({
      code: 'restore-failed',
      severity: 'warning',
      subject_kind: 'volume',
      subject: name,
      summary: `The restore of ${name} has failed${retrying ? ', and is tried again' : ''}`,
      evidence: [message],
      ...remedyFields([
        optionGiven(
          { kind: 'cause-removed', advice: 'Remove the cause.' },
          retrying
            ? { kind: 'wait', until: 'the next attempt' }
            : { kind: 'manual', advice: 'repeat the restore.' },
        ),
        option({ kind: 'cancel-restore', volume: name }),
      ]),
      command: 'tepui backups restores',
    }));
}
