import type { VolumeDirectory } from '../../../protocol/wire/index.js';
import type { TrashCause } from './trash.js';

/**
 * Finds the volumes whose files lie in copy sets, by their plain paths: the directories that they would have outside a
 * set.
 */
export interface SetMembers {
  plainPaths(): string[];
  find(plain: string): SetMemberFiles | undefined;
}

export interface SetMemberFiles {
  readonly directory: string;
  /** Throws unless the set is mounted, and this agent is its primary. */
  check(): void;
  beforeWrite(): void;
  /** Sets aside files that lie beside the volume in its copy set, to be moved to the trash later. */
  discard(files: string, cause: TrashCause | undefined): void;
  /** Removes the volume from its copy set, for the trash. Resolves with false while the masters' plan still has it. */
  remove(): Promise<boolean>;
  reassign(volume: VolumeDirectory, plain: string): void;
}
