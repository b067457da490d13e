// What Mesos's messages cannot say about images travels as labels, which masters and agents of every release pass by.
import type * as mesos from './index.js';

/** On a TaskInfo and its pod's ExecutorInfo, once for each mount of a persistent volume that the image may fill. */
export const FILLED_MOUNT_LABEL = 'tepui.fill-volume';
/** On a TaskStatus. */
const DIGEST_LABEL = 'tepui.image_digest';
/** On a TaskStatus, once for each path at which the image declares a volume and nothing is mounted. */
const UNKEPT_VOLUME_LABEL = 'tepui.unkept-volume';

export interface FilledMount {
  /** The volume's `container_path`. */
  readonly source: string;
  /** In the container. */
  readonly path: string;
}

export function filledMountLabel({ source, path }: FilledMount): mesos.Label {
  return { key: FILLED_MOUNT_LABEL, value: `${source}\n${path}` };
}

export function findFilledMounts({ labels }: Pick<mesos.TaskInfo, 'labels'>): FilledMount[] {
  return (labels?.labels ?? []).flatMap(({ key, value = '' }) => {
    const [source = '', path] = key === FILLED_MOUNT_LABEL ? value.split('\n') : [];
    return path === undefined ? [] : { source, path };
  });
}

export function imageDigestLabel(digest: string): mesos.Label {
  return { key: DIGEST_LABEL, value: digest };
}

/** The digest of the image that the task runs. */
export function findImageDigest({ labels }: Pick<mesos.TaskStatus, 'labels'>): string | undefined {
  const digest = labels?.labels?.find(({ key }) => key === DIGEST_LABEL)?.value ?? '';
  return /^sha256:[0-9a-f]{64}$/.test(digest) ? digest : undefined;
}

export function unkeptVolumeLabel(path: string): mesos.Label {
  return { key: UNKEPT_VOLUME_LABEL, value: path };
}

export function findUnkeptVolumes({ labels }: Pick<mesos.TaskStatus, 'labels'>): string[] {
  return (labels?.labels ?? []).flatMap(({ key, value }) =>
    key === UNKEPT_VOLUME_LABEL ? (value ?? []) : [],
  );
}
