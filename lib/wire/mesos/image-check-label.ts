// Mesos's HealthCheck cannot ask for Docker's rules or for the image's own check, so that travels as a label.
import type * as mesos from './index.js';

/** On a service's task. What its `health_check` leaves out is the image's. With the value `image`, so is its command. */
export const IMAGE_CHECK_LABEL = 'tepui.image_check';

export function findImageCheck({ labels }: Pick<mesos.TaskInfo, 'labels'>): 'image' | 'command' | undefined {
  const value = labels?.labels?.find(({ key }) => key === IMAGE_CHECK_LABEL)?.value;
  return value === 'image' || value === 'command' ? value : undefined;
}
