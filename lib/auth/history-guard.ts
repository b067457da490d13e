// The history stores have the logs of every team and of Tepui itself, so no policy short of an admin's reaches them.
import { isHistoryRole, isHistorySecret } from '../base/index.js';
import { ACTIONS, type Action } from './actions.js';
import type { Target } from './target.js';

/** Whoever may launch this can read every file of every host anyway. */
export const ADMIN_LAUNCH: Target = { user: 'root', privileged: true };

export function isKeptForAdmins(action: Action, { role, secret }: Target): boolean {
  if (secret !== undefined) return isHistorySecret(secret);
  if (role === undefined || ACTIONS[action].grant === 'read-only') return false;
  if (typeof role === 'string') return isHistoryRole(role);
  // The sandbox of a forgotten task has all roles of its framework.
  return action !== 'sandbox.read' && role.some(isHistoryRole);
}
