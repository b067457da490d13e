import type * as mesos from './generated/mesos.js';

/** See `Register.protocol` in agent.proto. */
export const PROTOCOL_OF_SHARED_VOLUMES = 2;

/** One for each volume of its role that a task shares without holding it. It counts on the orchestrator's tasks only. */
export const SHARED_VOLUME_LABEL = 'tepui.shared-volume';

export interface SharedVolumeUse {
  readonly id: string;
  /** In the sandbox. */
  readonly path: string;
  readonly readOnly: boolean;
  readonly limitMb?: number | undefined;
  /** Tasks with the same lock use the volume one after another. */
  readonly lock?: string | undefined;
}

export function sharedVolumeLabel(use: SharedVolumeUse): mesos.Label {
  return { key: SHARED_VOLUME_LABEL, value: JSON.stringify(use) };
}

/** An earlier release let a spec set a label of this name, so one that has another form is passed over. */
export function findSharedVolumes({ labels }: Pick<mesos.TaskInfo, 'labels'>): SharedVolumeUse[] {
  return (labels?.labels ?? []).flatMap(({ key, value = '' }) => {
    if (key !== SHARED_VOLUME_LABEL) return [];
    try {
      const use = JSON.parse(value) as SharedVolumeUse;
      return typeof use.id === 'string' && typeof use.path === 'string' ? use : [];
    } catch {
      return [];
    }
  });
}
