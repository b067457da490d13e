// The findings about services and volumes, with the facts behind them. They need no other master, so the simulator uses
// them too.
import type { Access } from '../../../protocol/auth/index.js';
import {
  copiedVolumes,
  keptWrites,
  parseVolumeName,
  readVolumeFacts,
  type CopiedVolume,
  type ServiceView,
  type VolumeParts,
} from '../../orchestrator/index.js';
import { backupStatus } from '../../backups/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { observedServices } from '../services.js';
import { repositoryFindings, unsavedVolumeFindings } from './backups.js';
import { copyFindings, isVolumeHealthy, keptWritesFindings } from './copies.js';
import { fileFindings } from './files.js';
import type { Finding } from './finding.js';
import { leftoverFindings, orphanFindings } from './leftovers.js';
import { rebuildFindings } from './rebuild.js';
import { serviceFindings, volumesOfFailingService } from './services.js';
import { softwareFindings } from './software.js';
import { restoreFindings } from './volume-restores.js';

export interface DoctorWorkloads {
  readonly findings: Finding[];
  readonly services: readonly ServiceView[];
  readonly copied: readonly CopiedVolume[];
  readonly backups: api.BackupStatus;
}

export async function workloadFindings(parts: VolumeParts, access: Access): Promise<Finding[]> {
  return (await examineWorkloads(parts, access)).findings;
}

export async function examineWorkloads(parts: VolumeParts, access: Access): Promise<DoctorWorkloads> {
  const [copied, kept] = await Promise.all([copiedVolumes(parts, access), keptWrites(parts, access)]);
  const leftovers = [...(await leftoverFindings(parts, access)), ...(await orphanFindings(parts, access))];
  const backups = await backupStatus(parts, access);
  const services = await observedServices(parts, access);
  const [world, nowMs] = [parts.view.world(), parts.clock.wallMs()];
  const volumes = await readVolumeFacts(parts, [
    ...copied.flatMap((one) => (isVolumeHealthy(one) ? [] : parseVolumeName(one.name).name)),
    ...services.flatMap((one) => volumesOfFailingService(one, nowMs)),
  ]);
  const ofRebuild = rebuildFindings(parts.replica.stateMachine, world, access);
  const findings = [
    ...repositoryFindings(backups, nowMs),
    ...unsavedVolumeFindings(backups),
    ...ofRebuild,
    ...restoreFindings(world, access),
    ...softwareFindings(parts.replica, services, backups.enabled),
    ...fileFindings(parts.replica),
    ...copyFindings(copied, volumes),
    ...keptWritesFindings(kept),
    ...leftovers,
    // A shared volume is stored as a service too, so skip the service's finding if the rebuild has already reported the
    // volume.
    ...serviceFindings(services, nowMs, volumes).filter(
      ({ subject }) => !ofRebuild.some((one) => one.subject === subject),
    ),
  ];
  return { findings, services, copied, backups };
}
