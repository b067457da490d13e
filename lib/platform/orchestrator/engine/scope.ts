// Decides which reservations a service or job may use: those of its role, apart from those that belong to other teams.
import { UNRESTRICTED } from '../../../protocol/auth/index.js';
import { isSubrole, type ParsedResource } from '../../../base/resources/index.js';
import type { Spec } from '../../../workloads/spec/index.js';
import type { Desired } from './core.js';
import type { Owner } from './records.js';
import { reserverKey, type World } from './world.js';

/**
 * A role, followed by one line for each team's reservation in that role that may not be used. So a role alone is a scope.
 * It is a string because the placer and the queue of gangs cache free resources by it.
 */
export type ReservationScope = string;

/** Returns the scope of a service or job. An admin's spec may use every team's reservations, as an admin's framework may. */
export function scopeOf(world: World, owner: Owner, role: string): ReservationScope {
  const grant = world.record<Desired<Spec>>(owner)?.value.grant;
  if (grant === undefined || grant === UNRESTRICTED) return role;
  const barred = world
    .teamReservations()
    .filter((one) => one.role === role || isSubrole(role, one.role))
    .filter(({ team, members }) => team !== grant.uidOwner && !members.includes(grant.principal));
  return [role, ...barred.map(reserverKey).sort()].join('\n');
}

/** Returns the scope with only those reservations that all of these scopes of the role have. */
export function commonScope(role: string, scopes: readonly ReservationScope[]): ReservationScope {
  return [...new Set([role, ...scopes.flatMap((one) => one.split('\n'))])].join('\n');
}

/** Whether the resource is unreserved, or is reserved for the scope's role or an ancestor and belongs to no other team. */
export function isInScope(scope: ReservationScope, { traits }: ParsedResource): boolean {
  const reservation = traits?.reservations.at(-1);
  if (reservation === undefined) return true;
  const [role = '', ...barred] = scope.split('\n');
  const isOfRole = reservation.role === role || isSubrole(role, reservation.role);
  return isOfRole && (barred.length === 0 || !barred.includes(reserverKey(reservation)));
}
