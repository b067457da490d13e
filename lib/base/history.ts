/** The role of the history stores. Only admins may change or enter what is in it, so the masters trust its services. */
export const HISTORY_ROLE = 'tepui-history';

/** The secret in which an admin names outside servers. */
export const HISTORY_SERVERS_SECRET = 'tepui-history/servers';

/** A role below it could use its reservations. */
export function isHistoryRole(role: string): boolean {
  return role === HISTORY_ROLE || role.startsWith(`${HISTORY_ROLE}/`);
}

/** The stores' credentials, under any name of the installation. */
export function isHistorySecret(name: string): boolean {
  return name === HISTORY_SERVERS_SECRET || /^packages\/[^/]+\/tepui-history-/.test(name);
}
