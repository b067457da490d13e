import { randomHex, type Logger, type Random } from '../../../base/primitives/index.js';
import { updateRecords } from '../../../consensus/replica/index.js';
import { NAMESPACE, encodeRecord, ownerOf, type StoredRecord } from '../../orchestrator/engine/index.js';
import type { DesiredJob } from '../../orchestrator/jobs/index.js';
import { isRebuilding } from '../rebuild/records.js';
import {
  BACKUPS_NAMESPACE,
  DRILL_PREFIX,
  canBeDrilled,
  drillBegun,
  drillDueMs,
  drillEnded,
  drillKey,
  readSettings,
  volumesOf,
  wantsDrills,
  type DrillOutcome,
  type BackupItem,
  type WorkloadVolume,
} from '../../orchestrator/volumes/index.js';
import type { BackupParts } from '../parts.js';
import { attemptDrill } from './attempt.js';
import { DRILL_JOB_PREFIX } from './job.js';
import { deleteDrills, updateDrills } from './updates.js';

const AGAIN_MS = 1_000;

interface RunnerParts extends BackupParts {
  readonly random: Random;
  readonly logger: Logger;
}

interface LeaderTermState {
  readonly term: number;
  readonly over: AbortController;
}

/** Runs the due drills (test restores) on the leader, one at a time. A new leader restarts its predecessor's drill. */
export class DrillRunner {
  /** The role of the running drill. The role's repository must not be pruned, since a drill takes no lock on what it reads. */
  role: string | undefined;
  private readonly parts: RunnerParts;
  private readonly reviewIn: (delayMs: number) => void;

  constructor(parts: RunnerParts, reviewIn: (delayMs: number) => void) {
    this.parts = parts;
    this.reviewIn = reviewIn;
  }

  /** Removes the jobs of drills that have ended or lost their leader. Resolves with whether another drill may begin. */
  async sweep(term: number): Promise<boolean> {
    const { replica, clock } = this.parts;
    if (this.role !== undefined || readSettings(replica.stateMachine) === undefined) return false;
    if (this.jobs().length === 0) return true;
    this.reviewIn(AGAIN_MS);
    await updateRecords(replica, () => {
      const writes = this.jobs()
        .filter(({ value }) => value.deleted !== true)
        .map(({ key, version, value }) => ({
          namespace: NAMESPACE,
          key,
          expectedVersion: version,
          value: encodeRecord({ ...value, deleted: true, updatedMs: clock.wallMs() }),
        }));
      return { kind: 'records-write', term, writes };
    });
    return false;
  }

  /**
   * Starts the next due drill, and creates and deletes drill records. `subjects` must have been read after `sweep` returned
   * true. `busy` lists the backups and the repository maintenance that are running.
   */
  async beginNext(
    subjects: readonly BackupItem[],
    busy: readonly BackupItem[],
    leaderTerm: LeaderTermState,
  ): Promise<void> {
    const { replica, clock } = this.parts;
    const lastMs = ({ drill }: BackupItem): number =>
      (drill?.obstacle ?? drill?.failure ?? drill?.proof)?.atMs ?? 0;
    // During a rebuild, hold back scheduled drills: production has yet to start, and needs the hosts.
    const latestMs = isRebuilding(replica.stateMachine) ? 0 : clock.wallMs();
    const [next] = subjects
      .filter((one) => drillDueMs(one) <= latestMs)
      .filter(({ role, key }) => !busy.some((one) => one.key === key || one.key === `prune/${role}`))
      .sort((a, b) => drillDueMs(a) - drillDueMs(b) || lastMs(a) - lastMs(b));
    if (next !== undefined) void this.run(next, leaderTerm);
    const kept = new Set(subjects.filter(canBeDrilled).map(drillKey));
    const stored = replica.stateMachine.store.list(BACKUPS_NAMESPACE, DRILL_PREFIX);
    await deleteDrills(
      replica,
      stored.flatMap(({ key }) => (kept.has(key) ? [] : key)),
    );
    const added = subjects.filter((one) => one.drill === undefined && wantsDrills(one));
    await updateDrills(this.parts, added, (record) => record, leaderTerm.term);
  }

  private jobs(): StoredRecord<DesiredJob>[] {
    const world = this.parts.view.world();
    return world
      .owners()
      .filter((owner) => owner.startsWith(ownerOf('job', DRILL_JOB_PREFIX)))
      .flatMap((owner) => world.record<DesiredJob>(owner) ?? [])
      .filter(({ value }) => value.drill !== undefined);
  }

  /** Runs one drill and records its outcome. Never rejects. */
  private async run(subject: BackupItem, { term, over: { signal } }: LeaderTermState): Promise<void> {
    const { parts } = this;
    const { name, role, volume, drill } = subject;
    const currentVolume = (): WorkloadVolume => {
      const found = volumesOf(parts.view.world(), volume!.holder).find(
        (one) => one.name === name && one.role === role,
      );
      if (found === undefined) throw new Error('the volume was removed');
      return found;
    };
    this.role = role;
    try {
      await updateDrills(parts, [subject], drillBegun, term);
      const run = { id: randomHex(parts.random, 4), term, signal, avoidedHost: drill?.obstacle?.hostname };
      const outcome = await attemptDrill(parts, currentVolume, run).catch(
        ({ message }: Error): DrillOutcome => ({ kind: 'obstacle', message }),
      );
      signal.throwIfAborted();
      const nowMs = parts.clock.wallMs();
      await updateDrills(
        parts,
        [subject],
        (one) => (one.running ? drillEnded(one, outcome, nowMs) : one),
        term,
      );
    } catch (error) {
      parts.logger.warn({ name, why: String(error) }, 'a drill was interrupted, and is tried again');
    }
    this.role = undefined;
    this.reviewIn(AGAIN_MS);
  }
}
