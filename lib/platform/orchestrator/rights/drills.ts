// Decides the rights of a drill, which tests a restored backup by running `backup.verify`. The command runs with the image, user
// and secrets of a service that someone else may have specified.
import {
  UNRESTRICTED,
  intersectGrants,
  launchGrant,
  mayLaunch,
  toLaunchGrant,
} from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import type { JobSpec } from '../../../workloads/spec/index.js';
import type { SpecGrant } from '../engine/core.js';
import { ownerOf } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { uidOwnerOf, usedRights } from '../launch/index.js';
import { ServiceRecords } from '../services/records.js';
import { authorPermissions } from './dumps.js';
import { reachFinder } from './reach.js';

/**
 * Returns what a drill's task may launch: only what the authors of both the command and the service may. Call it before each drill,
 * since the service may have changed.
 */
export function drillGrant(world: World, holder: string, service: string, job: JobSpec): SpecGrant {
  const ofCommand = new ServiceRecords(world, holder).desired()!.grant;
  const desired = new ServiceRecords(world, service).desired()!;
  const ofService = desired.grant;
  if (ofCommand === UNRESTRICTED) return ofService;
  const { dumpAuthor = { principal: ofCommand.principal, rules: [] } } = ofCommand;
  const author = authorPermissions(dumpAuthor);
  const uses = reachFinder(world)({ name: holder, role: job.role }).flatMap((one) =>
    one.owner === ownerOf('service', service) ? one.uses : [],
  );
  if (!mayLaunch(author, uses))
    throw new TepuiError(
      'BACKUP_FAILED',
      `the author of \`backup.verify\` has fewer rights than the service ${service} uses. Apply the volume again as someone who could launch that service`,
    );
  // Drop the author's own uid, since the restored files belong to the service's user.
  const { uidOwner: _, ...ofAuthor } = launchGrant(author, usedRights(job, uidOwnerOf(desired))[0]!);
  return { ...intersectGrants(ofAuthor, toLaunchGrant(ofService)), principal: dumpAuthor.principal };
}
