// Deletes a leftover ACME certificate when another team claims its host name.
import type { Access } from '../../../protocol/auth/index.js';
import { ACME_CERTIFICATES, acmeSecret } from '../../../workloads/spec/ingress/index.js';
import { hostWrite, readHost, secretDeletion, withoutCertificate, type HostRecord } from '../acme/index.js';
import { eachInSlices } from '../../../base/offload/index.js';
import type { StateMachine, RecordWrite } from '../../../consensus/state/index.js';
import type { SpecClaim } from './claim.js';
import { rivalKeysOf } from './keys.js';
import type { ClaimTable, ClaimEntry } from './table.js';

/**
 * Returns the deletions of the certificates that other teams have left for these claims. They are committed with the claims, so no
 * load balancer serves the new route with the old certificate.
 */
export async function leftCertificateDeletions(
  stateMachine: StateMachine,
  table: ClaimTable,
  { access, nowMs }: { readonly access: Access; readonly nowMs: number },
  entries: readonly ClaimEntry[],
): Promise<RecordWrite[]> {
  const writes = new Map<string, RecordWrite[]>();
  await eachInSlices(entries, ({ claim, claimant }) => {
    if (claim.kind !== 'certificate' || !usesAcme(claim) || isServed(table, claim)) return;
    const { host } = claim;
    const record = readHost(stateMachine, host);
    if (record?.certificate === undefined || isOwn(record, claimant.spec.role, access)) return;
    writes.set(host, [
      hostWrite(stateMachine, host, withoutCertificate(record, nowMs)),
      secretDeletion(acmeSecret(host)),
    ]);
  });
  return [...writes.values()].flat();
}

function usesAcme(claim: SpecClaim): boolean {
  return claim.kind === 'certificate' && claim.secret === ACME_CERTIFICATES;
}

/** Whether a service that is not deleted still uses ACME for the claim's host. Its certificate is then no leftover, and is kept. */
function isServed(table: ClaimTable, claim: SpecClaim): boolean {
  return rivalKeysOf(claim).some((key) =>
    [...table.index.at(key)].some((other) => usesAcme(other.claim) && other.claimant.deleted !== true),
  );
}

function isOwn({ holder, orders }: HostRecord, role: string, access: Access): boolean {
  if (holder !== undefined) return holder.role === role && access.allows('service.write', holder);
  // A record from release 0.3.0 has no `holder`, so compare with the top-level role that its last order recorded.
  return orders?.attempts.at(-1)?.team === role;
}
