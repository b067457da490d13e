// Warns if masters lack some of the input or output files of schedulers' tasks.
import type { Replica } from '../../../consensus/replica/index.js';
import { missingFileCounts } from '../../store/index.js';
import { CLUSTER, type Finding } from './finding.js';

export function fileFindings(replica: Replica): Finding[] {
  const counts = [...missingFileCounts(replica)];
  const lacking = counts.filter(([, count]) => count > 0);
  if (lacking.length === 0) return [];
  const isLost = lacking.length === counts.length;
  return [
    {
      code: 'files-missing',
      severity: 'warning',
      ...CLUSTER,
      summary: `${isLost ? 'No' : 'Not every'} master has all the files of schedulers' tasks`,
      evidence: lacking.map(([id, count]) => `${id} lacks ${count}`),
      remedy: isLost
        ? "Snapshot files do not contain tasks' files. Upload them again, and forget the tasks that produced them, so that those run again."
        : 'Wait for the copies, which need `files.minFreeMb` of free disk on each master.',
      command: '',
    },
  ];
}
