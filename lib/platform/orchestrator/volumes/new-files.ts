import type { Caller } from '../../../protocol/net/index.js';
import { commitWrites } from '../api/commit.js';
import type { ApiParts } from '../api/parts.js';
import { volumeExposureWrites } from '../rights/old-versions.js';
import type { VolumeHolder } from '../rights/reach.js';

/**
 * Marks the earlier versions that mount these volumes and have more rights than the caller, so that no rollback gives them the
 * caller's files. Call it before the files enter the volumes.
 */
export async function recordNewFiles(
  parts: ApiParts,
  caller: Caller,
  holders: readonly VolumeHolder[],
): Promise<void> {
  if (volumeExposureWrites(parts.view.world(), caller.access, holders).length > 0)
    await commitWrites(parts, caller, ({ world, access }) => volumeExposureWrites(world, access, holders));
}
