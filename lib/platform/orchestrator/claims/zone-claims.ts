// Reserves the host names in a DNS zone for the roles that an admin has chosen.
import { TepuiError } from '../../../base/primitives/index.js';
import { ACME_CERTIFICATES } from '../../../workloads/spec/ingress/index.js';
import { readZones, zoneFault } from '../acme/index.js';
import { eachInSlices } from '../../../base/offload/index.js';
import { keyed } from '../../../workloads/spec/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import type { SpecClaim } from './claim.js';
import type { ClaimChange } from './grant.js';
import { ownerOfClaimant, type ClaimTable, type ClaimEntry } from './table.js';

/**
 * Throws PERMISSION_DENIED for a new name in another role's zone. A service keeps the names
 * that it has, so a role that has lost a zone can still deploy.
 */
export async function checkZoneClaims(
  stateMachine: StateMachine,
  table: ClaimTable,
  changes: readonly ClaimChange[],
): Promise<void> {
  const zones = changes.length === 0 ? [] : readZones(stateMachine);
  for (const { claimant, entries } of changes) {
    const { kind, name, role } = claimant.spec;
    const faults = new Map<string, string>();
    await eachInSlices(entries, (entry) => {
      const { claim } = entry;
      const text = 'host' in claim ? zoneFault(zones, claim.host, role, hostUse(claim)) : null;
      if (text !== null) faults.set(useKey(entry), keyed({ path: claim.at, text }));
    });
    if (faults.size === 0) continue;
    await table.catchUp();
    await eachInSlices(
      table.entriesOf(ownerOfClaimant(claimant)),
      (held) => void faults.delete(useKey(held)),
    );
    const [fault] = faults.values();
    if (fault !== undefined) throw new TepuiError('PERMISSION_DENIED', `${kind} ${name}: ${fault}`);
  }
}

function hostUse(claim: SpecClaim): 'route' | 'certificate' | 'acme' {
  if (claim.kind !== 'certificate') return 'route';
  return claim.secret === ACME_CERTIFICATES ? 'acme' : 'certificate';
}

function useKey({ claim, claimant }: ClaimEntry): string {
  return 'host' in claim ? `${claimant.spec.role} ${claim.host} ${hostUse(claim)}` : '';
}
