import type { Access } from '../../../protocol/auth/index.js';
import type { World } from '../../orchestrator/index.js';
import { describeProgress, readRebuild, restoreObstacle } from '../../backups/rebuild/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import { lastShellArgument } from '../words.js';
import { CLUSTER, remedyFields, type Finding } from './finding.js';

const REHEARSAL = {
  code: 'rehearsal',
  summary: 'This cluster is a rehearsal, so its services, jobs, backups and notifications are stopped',
  remedy:
    'Inspect a service with `tepui services start`. If the old cluster is gone, run `tepui backups resume`.',
} as const;

const TAKE_OVER = {
  code: 'rebuilding',
  summary: 'This cluster is being rebuilt from a backup',
  remedy: 'Join the agents, and wait. Each service starts when its volumes and images are back.',
} as const;

export function rebuildFindings(stateMachine: StateMachine, world: World, access: Access): Finding[] {
  const state = readRebuild(stateMachine);
  if (state === null) return [];
  const ofVolumes = state.lost.flatMap((lost): Finding | [] => {
    const {
      role,
      holder: { name },
    } = lost;
    const obstacle = restoreObstacle(lost, world);
    if (obstacle === null || !access.allows('service.read', { role, name })) return [];
    return {
      code: 'volume-not-restored',
      severity: 'critical',
      subject_kind: 'volume',
      subject: lost.name,
      summary: `The volume ${lost.name} is not restored, so its users cannot start`,
      evidence: [obstacle.cause],
      ...remedyFields(obstacle.remedy),
      command: `tepui backups list ${lastShellArgument(name)}`,
    };
  });
  const evidence = [
    `its state is from ${new Date(state.backupMs).toISOString()}`,
    describeProgress(state, world),
  ];
  return [
    {
      ...(state.isRehearsal ? REHEARSAL : TAKE_OVER),
      severity: 'warning',
      ...CLUSTER,
      evidence,
      command: 'tepui volumes',
    },
    ...ofVolumes,
  ];
}
