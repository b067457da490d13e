import { formatAge } from '../../base/primitives/text/index.js';

/**
 * Describes a volume's backup for a table: `3 h ago`, `none`, or `2 d ago, then failed`. The age is that of the last
 * consistent backup.
 */
export function describeBackup(state: string, consistentMs: number, nowMs: number): string {
  if (consistentMs === 0 || state === 'off') return state;
  const age = `${formatAge(nowMs - consistentMs)} ago`;
  return state === 'ok' ? age : `${age}, then ${state}`;
}
