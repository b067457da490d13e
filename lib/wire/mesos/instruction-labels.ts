// The labels by which the orchestrator instructs agents. docs/internals/trusted-names.md says who reads each.
import { ORCHESTRATOR_ID } from '../../base/index.js';
import { BARRIER_LABEL } from './barrier-labels.js';
import { BORROWED_VOLUME_LABEL } from './borrowed-volumes.js';
import { EXTRA_HEALTH_LABEL, HTTPS_CHECK_LABEL } from './check-labels.js';
import type * as mesos from './generated/mesos.js';
import { IMAGE_CHECK_LABEL } from './image-check-label.js';
import { FILLED_MOUNT_LABEL } from './image-labels.js';
import { RESTART_POLICY_LABEL } from './restart-labels.js';
import { JOB_LABEL, SERVICE_LABEL } from './service-label.js';
import { SHARED_VOLUME_LABEL } from './shared-volumes.js';
import { USED_VOLUME_LABEL } from './used-volumes.js';
import { WORKING_DIR_LABEL } from './working-dir-label.js';

/** Neither a spec nor another framework can set these. */
export const INSTRUCTION_LABELS: ReadonlySet<string> = new Set([
  BARRIER_LABEL,
  BORROWED_VOLUME_LABEL,
  EXTRA_HEALTH_LABEL,
  FILLED_MOUNT_LABEL,
  HTTPS_CHECK_LABEL,
  IMAGE_CHECK_LABEL,
  JOB_LABEL,
  RESTART_POLICY_LABEL,
  SERVICE_LABEL,
  SHARED_VOLUME_LABEL,
  USED_VOLUME_LABEL,
  WORKING_DIR_LABEL,
]);

/** A TaskInfo or ExecutorInfo as an agent may act on it. */
export function withoutForeignInstructions<Info extends Pick<mesos.TaskInfo, 'labels'>>(
  frameworkId: string,
  info: Info,
): Info {
  const labels = info.labels?.labels;
  if (frameworkId === ORCHESTRATOR_ID || labels === undefined) return info;
  return { ...info, labels: { labels: labels.filter(({ key }) => !INSTRUCTION_LABELS.has(key)) } };
}
