// Finds who could have tampered with the data of an earlier version of a service. While that version does not run, principals with
// fewer rights can change its volumes and secrets.
import { UNRESTRICTED } from '../../../protocol/auth/index.js';
import { grantCovers, grantedRights } from '../launch/index.js';
import { mountedHolders, writtenHolders } from '../volumes/holders.js';
import type { VersionRecord } from './records.js';

/**
 * Returns the principals that could not launch the version, and may have changed its volumes or
 * secrets since it was last deployed. `versions` are all versions of the service, the newest first.
 */
export function exposedTo(
  versions: readonly VersionRecord[],
  { hash }: Pick<VersionRecord, 'hash'>,
): string[] {
  const at = versions.findIndex((one) => one.hash === hash);
  if (at <= 0) return [];
  const { spec, grant: own, exposedTo: recorded = [] } = versions[at]!;
  const mounted = mountedHolders(spec);
  // Also derive such principals from the later versions, since release 0.4.0 and an undo do not record them in `exposedTo`.
  const writers = versions.slice(0, at).flatMap(({ spec: later, grant }) => {
    if (grant === UNRESTRICTED || !writtenHolders(later).some((name) => mounted.includes(name))) return [];
    const isSameAuthor = own !== UNRESTRICTED && own.principal === grant.principal;
    const lacksRights =
      grant.noRollbackTo?.includes(hash) === true ||
      (!isSameAuthor && !grantCovers(grant, grantedRights(versions[at]!)));
    return lacksRights ? grant.principal : [];
  });
  return [...new Set([...recorded, ...writers])];
}
