export function defaultRole(hasVolumes: boolean): string {
  return hasVolumes ? 'services' : '*';
}

/**
 * Returns the roles sorted, with both default roles if either is among them. Specs without `role` thus admit each
 * other, since their author has not asked to separate a service from its database.
 */
export function withDefaultRoles(roles: readonly string[]): string[] {
  const defaults = [defaultRole(false), defaultRole(true)];
  return [...new Set(roles.flatMap((one) => (defaults.includes(one) ? defaults : [one])))].sort();
}
