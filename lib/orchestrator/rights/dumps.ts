// A volume's dump command runs inside instances that someone else may have specified, and changing it restarts none.
import { isDeepStrictEqual } from 'node:util';
import { Permissions, UNRESTRICTED, mayLaunch, rulesAllowing, type Access } from '../../auth/index.js';
import type { Spec } from '../../spec/index.js';
import { standing, type Proposal } from '../api/references.js';
import type { DumpAuthor, RestrictedGrant } from '../engine/core.js';
import { splitOwner } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { usedRights } from '../launch/index.js';
import { ServiceRecords, type Instance, type Version } from '../services/records.js';
import { checkReach, instanceRights, launchedVersion, mountedHolders, reachFinder } from './reach.js';

/** Whoever sets a dump must be allowed to write and to launch the services in which it may run. */
export function checkDumpRights({ world, access, given }: Proposal): void {
  let find: ReturnType<typeof reachFinder> | undefined;
  for (const [owner, spec] of given) {
    const dumps = dumpsOf(spec);
    if (dumps.length === 0 || isDeepStrictEqual(dumps, dumpsOf(standing(world, owner)?.spec))) continue;
    const hosts = (find ??= reachFinder(world))(spec).filter((one) => {
      const { kind, name } = splitOwner(one.owner);
      return kind === 'service' && dumps.some(({ service = name }) => service === name);
    });
    checkReach(access, hosts, `the ${commandsName(spec)} of ${spec.name}`);
    for (const host of new Set(hosts.map((one) => one.owner)))
      access.check('service.write', { role: spec.role, name: splitOwner(host).name });
  }
}

/** An authorizer module has no rules to store, so its verdicts on the volume's present users stand in for them. */
export function dumpAuthorOf(
  world: World,
  access: Access,
  spec: Spec,
  appliedWith: readonly Spec[],
): DumpAuthor {
  const presentUses = () => [
    ...reachFinder(world)(spec).flatMap(({ uses }) => uses),
    ...appliedWith.filter((one) => mountedHolders(one).includes(spec.name)).flatMap(usedRights),
  ];
  return {
    principal: access.principal.name,
    rules: access.launchRules() ?? rulesAllowing(presentUses().filter((one) => mayLaunch(access, [one]))),
  };
}

/** Asked before each dump, since the instance may be of a spec that was applied after the dump's. */
export function mayDumpIn(world: World, holder: string, service: string, instance: Instance): boolean {
  const grant = new ServiceRecords(world, holder).desired()?.grant;
  if (grant === undefined) return false;
  if (grant === UNRESTRICTED) return true;
  const records = new ServiceRecords(world, service);
  if (grant.dumpAuthor === undefined) return releasedGrantCovers(grant, launchedVersion(records, instance));
  const { rules, principal } = grant.dumpAuthor;
  return mayLaunch(new Permissions(rules, principal), instanceRights(records, instance));
}

/** Release 0.3.0 stored no rules, so only the two grants can be compared. */
function releasedGrantCovers(author: RestrictedGrant, launched: Version | undefined): boolean {
  if (launched === undefined || launched.grant === UNRESTRICTED) return false;
  const { principal, root, privileged } = launched.grant;
  if (author.principal === principal) return true;
  if (author.imageUsers !== undefined && !usedRights(launched.spec).every(({ imageOnly }) => imageOnly))
    return false;
  return (author.root || !root) && (author.privileged || !privileged);
}

/** A drill's command has the rules of a dump. */
export function dumpsOf(
  spec: Spec | undefined,
): { dump: string | readonly string[]; service: string | undefined }[] {
  return (spec?.kind === 'service' ? spec.volumes : []).flatMap(({ backup }) =>
    backup
      ? [backup.dump, backup.verify].flatMap((dump) =>
          dump === undefined ? [] : { dump, service: backup.service },
        )
      : [],
  );
}

/** What messages call the commands of `dumpsOf`. */
export function commandsName(spec: Spec): string {
  const volumes = spec.kind === 'service' ? spec.volumes : [];
  return volumes.some(({ backup }) => backup && backup.dump !== undefined) ? 'dump' : 'drill';
}
