import { createHash } from 'node:crypto';
import { SECRETS_NAMESPACE } from '../../cluster/master/secrets/index.js';
import type { StateMachine, StateEvent } from '../../consensus/state/index.js';
import { NAMESPACE } from '../orchestrator/engine/index.js';
import { DRILL_JOB_PREFIX } from './drills/job.js';
import type { Completed } from '../orchestrator/volumes/index.js';

/**
 * The least delays from a change, and from the last backup, until the state is backed up. So the changes of one command
 * share a backup, and constant changes cause one a minute.
 */
const DELAYS = { afterChangeMs: 10_000, afterBackupMs: 60_000 } as const;

type Records = { readonly store: Pick<StateMachine['store'], 'get' | 'list'> };

/** Finds secrets and specs that the last backup of the state lacks. It reads the records only after one has changed. */
export class UnsavedChanges {
  private cached: string | undefined;
  private noticed: { readonly savedMs: number; readonly atMs: number } | undefined;

  applied(events: readonly StateEvent[]): void {
    if (events.some((one) => one.kind === 'restored' || (one.kind === 'record-changed' && isWatched(one))))
      this.forget();
  }

  forget(): void {
    this.cached = undefined;
  }

  /**
   * Returns a digest of the versions of all secrets and specs. Each backup records it, so the next leader also knows
   * what is unsaved.
   */
  digest({ store }: Records): string {
    this.cached ??= [...store.list(SECRETS_NAMESPACE), ...store.list(NAMESPACE)]
      .filter(isWatched)
      .reduce((hash, { key, version }) => hash.update(`${key} ${version}\n`), createHash('sha256'))
      .digest('base64');
    return this.cached;
  }

  /** Returns when the state must be saved because of a change, or Infinity if the backup `last` has everything. */
  dueMs(stateMachine: Records, last: Completed, nowMs: number): number {
    if (last.digest === this.digest(stateMachine)) return Infinity;
    if (this.noticed?.savedMs !== last.startedMs) this.noticed = { savedMs: last.startedMs, atMs: nowMs };
    return Math.max(this.noticed.atMs + DELAYS.afterChangeMs, last.startedMs + DELAYS.afterBackupMs);
  }
}

function isWatched({ namespace, key }: { readonly namespace: string; readonly key: string }): boolean {
  if (namespace === SECRETS_NAMESPACE) return true;
  return (
    namespace === NAMESPACE &&
    /^(service|job)\/[^#]+$/.test(key) &&
    !key.startsWith(`job/${DRILL_JOB_PREFIX}`)
  );
}
