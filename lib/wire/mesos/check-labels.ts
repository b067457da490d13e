// Mesos's TaskInfo has one HealthCheck, and its CheckInfo has no scheme, so what a service needs beyond that travels as labels.
import type * as mesos from './index.js';

/** On a service's task, once for each check besides its `health_check`. The value is a HealthCheck as JSON. */
export const EXTRA_HEALTH_LABEL = 'tepui.extra_health';

/** On a service's task whose `check` of type HTTP uses TLS. */
export const HTTPS_CHECK_LABEL = 'tepui.https_check';

export function hasHttpsCheck({ labels }: Pick<mesos.TaskInfo, 'labels'>): boolean {
  return labels?.labels?.some(({ key }) => key === HTTPS_CHECK_LABEL) ?? false;
}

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
