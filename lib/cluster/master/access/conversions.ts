// Authorizes operations on reservations and persistent volumes. The same checks apply to frameworks and to operators.
import type { Access, Action } from '../../../protocol/auth/index.js';
import {
  reservedRole,
  volumeId,
  type ResourceConversion,
  type Resources,
} from '../../../base/resources/index.js';

export type ConversionKind =
  'RESERVE' | 'RESERVE_AGAIN' | 'UNRESERVE' | 'CREATE' | 'DESTROY' | 'GROW_VOLUME' | 'SHRINK_VOLUME';

export function checkConversion(
  access: Access,
  kind: ConversionKind,
  { consumed, converted }: ResourceConversion,
): void {
  switch (kind) {
    case 'RESERVE':
      return checkReserving(access, converted, -1);
    case 'RESERVE_AGAIN':
      // RESERVE_AGAIN replaces the whole stack of reservations, so check every level and not only the last.
      checkUnreserving(access, consumed, 0);
      return checkReserving(access, converted, 0);
    case 'UNRESERVE':
      return checkUnreserving(access, consumed, -1);
    case 'CREATE':
      for (const { traits } of converted) checkNamedPrincipal(access, traits?.disk?.persistence?.principal);
      return checkVolumes(access, 'volume.create', converted);
    case 'DESTROY':
      return checkVolumes(access, 'volume.delete', consumed);
    case 'GROW_VOLUME':
    case 'SHRINK_VOLUME':
      return checkVolumes(access, 'volume.update', consumed);
  }
}

/**
 * Checks a principal that the caller names in a request. Naming any principal but its own requires
 * `principal.impersonate`.
 */
export function checkNamedPrincipal(access: Access, principal: string | null | undefined): void {
  if (principal && principal !== access.principal.name)
    access.check('principal.impersonate', { id: principal });
}

function checkReserving(access: Access, resources: Resources, fromLevel: number): void {
  for (const { role, principal } of resources.flatMap(
    ({ traits }) => traits?.reservations.slice(fromLevel) ?? [],
  )) {
    access.check('reservation.create', { role });
    checkNamedPrincipal(access, principal);
  }
}

function checkUnreserving(access: Access, resources: Resources, fromLevel: number): void {
  for (const { role, principal } of resources.flatMap(
    ({ traits }) => traits?.reservations.slice(fromLevel) ?? [],
  )) {
    access.check('reservation.delete', { role, owner: principal ?? '', requested: true });
  }
}

function checkVolumes(access: Access, action: Action, resources: Resources): void {
  for (const resource of resources) {
    const id = volumeId(resource);
    const owner = resource.traits?.disk?.persistence?.principal ?? '';
    if (id !== null)
      access.check(action, { id, role: reservedRole(resource) ?? '*', owner, requested: true });
  }
}
