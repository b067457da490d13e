// Mesos's TaskInfo has one HealthCheck, so further ones travel as labels.
import type * as mesos from './index.js';

/** On a service's task, once for each check besides its `health_check`. The value is a HealthCheck as JSON. */
export const EXTRA_HEALTH_LABEL = 'tepui.extra_health';

export function findExtraHealth({ labels }: Pick<mesos.TaskInfo, 'labels'>): mesos.HealthCheck[] {
  return (labels?.labels ?? []).flatMap(({ key, value = '' }) => {
    try {
      const check = key === EXTRA_HEALTH_LABEL ? (JSON.parse(value) as mesos.HealthCheck | null) : null;
      return check?.type === undefined ? [] : check;
    } catch {
      // An older master passes a user's label on.
      return [];
    }
  });
}
