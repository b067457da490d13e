import { updateRecords } from '../../../consensus/replica/index.js';
import {
  RecoveryArchive,
  archiveName,
  resticCause,
  type ArchiveBatch,
  type Repository,
} from '../../../workloads/restic/index.js';
import {
  BACKUPS_NAMESPACE,
  allVolumes,
  backupsWrite,
  isRestore,
  type BackupItem,
} from '../../orchestrator/volumes/index.js';
import type { BackupParts } from '../parts.js';

const DEFAULT_KEEP_SECONDS = 7 * 86_400;
/**
 * The arguments of `restic prune`, which merges the index files that every upload reads. They rewrite no pack, since files
 * expire in the order of their packs.
 */
const PRUNE = ['prune', '--max-unused=unlimited'];
/** The key prefix of a record per role, which says that a leader may have locked the role's archive repository. */
const LOCK_PREFIX = 'archive-lock/';
/** The limits of maintenance. `lockedMs` is the timeout of a restic command whose exclusive lock blocks the agents' uploads. */
const LIMITS = {
  fewestToCompact: 30,
  attempts: 8,
  retryMs: 1_000,
  lockedMs: 300_000,
  idsPerCommand: 500,
} as const;
/**
 * A new leader waits `waitMs` for its predecessor's restic to exit, and then removes all locks. Running uploads lose their
 * locks too, so the leader deletes nothing for another `settleMs`.
 */
const TAKEOVER = { waitMs: 20_000, settleMs: 900_000 } as const;

/**
 * Compacts, expires and unlocks the archive repositories for one leader. The work on each repository runs in sequence.
 */
export class ArchiveMaintenance {
  /** The roles whose agents must pause their uploads, so that maintenance can lock the repository. */
  readonly contended: Set<string> = new Set();
  private readonly parts: BackupParts;
  private readonly term: number;
  private readonly signal: AbortSignal;
  private readonly queues: Map<string, Promise<unknown>> = new Map();
  private readonly unlockedMs: Map<string, number> = new Map();

  constructor(parts: BackupParts, term: number, signal: AbortSignal) {
    this.parts = parts;
    this.term = term;
    this.signal = signal;
  }

  /** Removes the locks that a former leader may have left, which restic would otherwise respect for 30 minutes. */
  async removeFormerLocks(): Promise<void> {
    const { replica, timers, clock } = this.parts;
    const roles = replica.stateMachine.store
      .list(BACKUPS_NAMESPACE, LOCK_PREFIX)
      .map(({ key }) => key.slice(LOCK_PREFIX.length));
    const unlock = async (role: string, repository: Repository): Promise<void> => {
      await new Promise<void>((resolve) => timers.after(TAKEOVER.waitMs, resolve));
      this.unlockedMs.set(role, clock.monotonicMs());
      await repository.run(['unlock', '--remove-all']);
      await this.markLocked(role, false);
    };
    await Promise.all(roles.map((role) => this.inTurn(role, (repository) => unlock(role, repository))));
  }

  async compact(role: string, batches: readonly ArchiveBatch[]): Promise<void> {
    const ids = batches.flatMap(({ superseded }) => superseded);
    if (ids.length >= LIMITS.fewestToCompact) await this.remove(role, ids);
  }

  /** Removes a role's expired logs from its archives. Resolves with the ids of the base backups that the rest need. */
  async expire(role: string, subjects: readonly BackupItem[]): Promise<Set<string>> {
    const { repositories, clock } = this.parts;
    const [backups, batches] = await Promise.all([repositories.list(role), repositories.listBatches(role)]);
    const ids = batches.flatMap(({ superseded }) => superseded);
    const needed = new Set<string>();
    for (const name of new Set([
      ...subjects.map((one) => archiveName(one.name)),
      ...batches.map((one) => one.archive),
    ])) {
      const [seconds = DEFAULT_KEEP_SECONDS] = subjects.flatMap(({ name: own, volume }) =>
        archiveName(own) === name && volume?.backup ? (volume.backup.archiveKeep ?? []) : [],
      );
      const { bases, expired } = (await RecoveryArchive.read(name, backups, batches)).retain(
        clock.wallMs() - seconds * 1000,
      );
      for (const { id } of bases) needed.add(id);
      for (const { id } of expired) ids.push(id);
    }
    await this.remove(role, ids);
    return needed;
  }

  inTurn(role: string, work: (repository: Repository) => Promise<unknown>): Promise<unknown> {
    const turn = (this.queues.get(role) ?? Promise.resolve()).then(async () =>
      work(await this.parts.repositories.open(role, this.signal, 'archives')),
    );
    this.queues.set(
      role,
      turn.catch(() => {}),
    );
    return turn;
  }

  private remove(role: string, ids: readonly string[]): Promise<unknown> {
    return this.inTurn(role, async (repository) => {
      if (ids.length === 0 || this.mustWait(role)) return;
      await this.markLocked(role, true);
      try {
        for (let at = 0; at < ids.length; at += LIMITS.idsPerCommand)
          await this.runLocked(role, repository, [
            'forget',
            '--',
            ...ids.slice(at, at + LIMITS.idsPerCommand),
          ]);
        await this.runLocked(role, repository, PRUNE);
      } finally {
        await this.markLocked(role, false);
      }
    });
  }

  /**
   * Returns whether deleting must wait: locks were removed recently, or a restore is downloading, which takes no lock.
   */
  private mustWait(role: string): boolean {
    const { view, clock } = this.parts;
    return (
      clock.monotonicMs() - (this.unlockedMs.get(role) ?? -Infinity) < TAKEOVER.settleMs ||
      allVolumes(view.world()).some(
        (one) => one.role === role && isRestore(one.lastMove) && one.lastMove.state === 'staging',
      )
    );
  }

  private async runLocked(role: string, repository: Repository, args: readonly string[]): Promise<void> {
    try {
      for (let attempt = 1; ; attempt++) {
        try {
          // Keep existing locks until the last attempt: before the agents have paused, restic could remove an upload's
          // lock along with a stale one.
          const keepsLocks = attempt < LIMITS.attempts;
          return void (await repository.run(args, { timeoutMs: LIMITS.lockedMs, keepsLocks }));
        } catch (error) {
          if (resticCause(error) !== 'locked' || attempt === LIMITS.attempts) throw error;
          this.contended.add(role);
          await new Promise<void>((resolve) => this.parts.timers.after(LIMITS.retryMs, resolve));
        }
      }
    } finally {
      this.contended.delete(role);
    }
  }

  private markLocked(role: string, isLocked: boolean): Promise<number> {
    return updateRecords(this.parts.replica, (stateMachine) => ({
      kind: 'records-write',
      term: this.term,
      writes: [backupsWrite(stateMachine, LOCK_PREFIX + role, isLocked ? {} : null)],
    }));
  }
}

/** Deletes the archives of these volumes, unless the backups of another instance still need them. */
export async function removeArchives(
  { repositories }: BackupParts,
  subjects: readonly BackupItem[],
): Promise<void> {
  for (const role of new Set(subjects.map((one) => one.role))) {
    const names = new Set(subjects.flatMap((one) => (one.role === role ? archiveName(one.name) : [])));
    for (const { name } of await repositories.list(role)) names.delete(archiveName(name));
    const batches = (await repositories.listBatches(role)).filter(({ archive }) => names.has(archive));
    if (batches.length === 0) continue;
    const repository = await repositories.open(role, undefined, 'archives');
    await repository.forget(batches.flatMap(({ id, superseded }) => [id, ...superseded]));
    await repository.run(PRUNE, { timeoutMs: LIMITS.lockedMs });
  }
}
