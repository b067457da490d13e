export interface LogSettings {
  /** The size at which a file is rotated. 0 turns rotation off. */
  readonly maxFileMb: number;
  readonly maxFiles: number;
}

export const LOG_SETTINGS: LogSettings = { maxFileMb: 50, maxFiles: 5 };

export const MAX_LOG_FILES = 100;

/** Who may read sandboxes, and when those of ended tasks are deleted. */
export interface SandboxSettings {
  readonly private: boolean;
  /** The Unix users who may read all sandboxes. */
  readonly readers: readonly string[];
  readonly maxCount: number;
  readonly maxAgeMs: number;
  readonly minFreePercent: number;
  readonly minAgeMs: number;
}

export const SANDBOX_SETTINGS: SandboxSettings = {
  private: true,
  readers: [],
  maxCount: 1000,
  maxAgeMs: 7 * 86_400_000,
  minFreePercent: 10,
  minAgeMs: 600_000,
};
