import type { Access } from '../../auth/index.js';
import { listRestores, type World } from '../../orchestrator/index.js';
import { argument } from '../words.js';
import type { Finding } from './finding.js';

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
      remedy: `Remove the cause${retrying ? '' : ' and repeat the restore'}, or give it up with \`tepui backups restore ${argument(name)} --cancel\`.`,
      command: 'tepui backups restores',
    }));
}
