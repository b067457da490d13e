// Describes claims in errors and warnings. A service is named only to a caller who may read it.
import type { Access } from '../../../protocol/auth/index.js';
import { marathonLabel } from '../../../workloads/dns/index.js';
import type { SpecClaim } from './claim.js';
import { portNumberOf, type Overlap } from './keys.js';
import type { ClaimEntry } from './table.js';

export function describeClaim(claim: SpecClaim): string {
  switch (claim.kind) {
    case 'port':
      return `port ${portNumberOf(claim)} of the load balancer`;
    case 'route':
      return `the route ${claim.host || '*'}${claim.port === 0 ? '' : `:${claim.port}`}${claim.path.text || '/'}`;
    case 'certificate':
    case 'other-paths':
      return `the certificate for ${claim.host}`;
    case 'package':
      return `the package name ${JSON.stringify(claim.name)}`;
    case 'marathon-name':
      return `the DNS name ${marathonLabel(claim.name)}.marathon`;
    default:
      return `the DNS name ${claim.name.replace('#', 'N')}`;
  }
}

export function describeClaimant(access: Access, entry: ClaimEntry): string {
  return readableName(access, entry) ?? `another team's ${entry.claimant.spec.kind}`;
}

export function remedyFor(claim: SpecClaim): string {
  switch (claim.kind) {
    case 'port':
      return 'publish another port';
    case 'route':
    case 'certificate':
      return claim.host === '' ? 'name your hosts in lb.hosts' : 'use another host name';
    case 'other-paths':
      return 'give the certificate to a route without lb.path';
    case 'package':
      return 'install it under another name';
    case 'alias':
      return 'choose another alias';
    default:
      return 'choose another name';
  }
}

export function describeRefusal(
  access: Access,
  claim: SpecClaim,
  { reason }: Overlap,
  other: ClaimEntry,
): string {
  const name = readableName(access, other);
  const holder = `a ${other.claimant.spec.kind} that you may not change${name === undefined ? '' : ` (${name})`}`;
  const subject = describeClaim(claim);
  const cause = {
    port: `${subject} would take requests from ${holder}`,
    route: `${subject} would take requests from ${holder}`,
    certificate: `${subject} would share a host name and a certificate with ${holder}`,
    name: `${subject} belongs to ${holder}`,
    instance: `in DNS it stands for an instance or a port of ${holder}`,
    package: `${subject} belongs to ${holder}`,
  }[reason];
  const remedy = reason === 'port' ? 'publish another port' : remedyFor(claim);
  if (other.isCurrent) return `${cause}; ${remedy}, or have someone apply it who may change both`;
  const until =
    other.claimant.deleted === true
      ? 'That service is being deleted. Wait until its instances have stopped'
      : 'An earlier version of that service has the claim, and still runs or can come back by a rollback. ' +
        'Wait until its new version has run for `update.watchFor`';
  return `${cause}. ${until}, or ${remedy}`;
}

function readableName(access: Access, { claimant }: ClaimEntry): string | undefined {
  const { kind, role, name } = claimant.spec;
  return access.allows(`${kind}.read`, { role, name }) ? `${kind} ${name} in role ${role}` : undefined;
}
