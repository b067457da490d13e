// Formats the detail of a framework's `updated` event. Masters of every release exchange this text. No role has a
// space.
const PREFIX = 'roles: ';
const SEPARATOR = ', ';

export function rolesDetail(roles: readonly string[]): string {
  return PREFIX + roles.join(SEPARATOR);
}

/** Returns the roles in a detail. The last role may be truncated, and then ends in an ellipsis. */
export function parseRolesDetail(detail: string): string[] {
  return detail === PREFIX ? [] : detail.slice(PREFIX.length).split(SEPARATOR);
}
