export interface VolumeSettings {
  /** False: every user of the host may list and enter a new volume. */
  readonly private: boolean;
}

export const VOLUME_SETTINGS: VolumeSettings = { private: true };
