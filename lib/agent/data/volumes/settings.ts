export interface VolumeSettings {
  /** Whether volumes are closed to the host's other users. If false, every user may list and enter a new volume. */
  readonly private: boolean;
  /** How long the trash keeps a volume. 0 turns the trash off. */
  readonly trashMs: number;
  /** Below this much free space, the oldest entries are deleted early. If absent, no entry is. */
  readonly trashMinFreeMb?: number | undefined;
}

export const VOLUME_SETTINGS: VolumeSettings = { private: true, trashMs: 7 * 24 * 3_600_000 };
