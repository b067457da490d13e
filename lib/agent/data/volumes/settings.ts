export interface VolumeSettings {
  /** Whether volumes are closed to the host's other users. If false, every user may list and enter a new volume. */
  readonly private: boolean;
  /** How long the trash keeps a volume. 0 turns the trash off. */
  readonly trashMs: number;
  readonly trashMinFreeMb?: number | undefined;
}

export const VOLUME_SETTINGS: VolumeSettings = { private: true, trashMs: 7 * 24 * 3_600_000 };

/** The default of `trashMinFreeMb` is the smaller of `mb` and `largestShare` of the disk. */
export const TRASH_MIN_FREE = { mb: 5_120, largestShare: 0.1 } as const;
