export function defaultRole(hasVolumes: boolean): string {
  return hasVolumes ? 'services' : '*';
}

/**
 * Returns the roles sorted, with both default roles (`*` and `services`) if either is among them. Workloads without
 * `role` can thus connect to each other, although a database and its client get different defaults.
 */
export function withDefaultRoles(roles: readonly string[]): string[] {
  const defaults = [defaultRole(false), defaultRole(true)];
  return [...new Set(roles.flatMap((one) => (defaults.includes(one) ? defaults : [one])))].sort();
}
