// Formats and parses the list of roles in a framework's `updated` event. Masters of all releases exchange this text, so its
// format is fixed. The separator is safe, since no role has a space.
const PREFIX = 'roles: ';
const SEPARATOR = ', ';

export function rolesDetail(roles: readonly string[]): string {
  return PREFIX + roles.join(SEPARATOR);
}

/** Returns the roles in the event's text. The last role may be truncated, and then ends in an ellipsis. */
export function parseRolesDetail(detail: string): string[] {
  return detail === PREFIX ? [] : detail.slice(PREFIX.length).split(SEPARATOR);
}
