import type { SoftwareArchive, ListedService } from './installation.js';
import { recordsIn } from './records.js';

/**
 * Finds archives of the same software in other installations. It skips those applied by another principal with limited
 * rights, whose record could name any archive.
 */
export function reusableArchives(
  services: readonly ListedService[],
  principal: string,
  key: string,
  { id, platform }: Omit<SoftwareArchive, 'uri'>,
): SoftwareArchive[] {
  return recordsIn(services)
    .usable.filter(({ holder }) => (holder.restrictedAuthor ?? principal) === principal)
    .flatMap(({ installation }) => installation.archives[key] ?? [])
    .filter((one) => one.id === id && one.platform === platform);
}
