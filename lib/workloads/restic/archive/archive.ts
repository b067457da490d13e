// Plans point-in-time recoveries from a database's archived log files and its bases. A base is a consistent backup with
// a position in that log.
import type { StoredBackup } from '../layout.js';
import { Chains, type ChainEnd } from './chains.js';
import {
  archiveName,
  fileKey,
  type ArchiveBatch,
  type ArchivedFile,
  type IdleMark,
  type ArchivePosition,
} from './files.js';

export interface RecoverySpan {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** A period that cannot be recovered. `untilMs` is absent if no base backup has followed yet. */
export interface RecoveryGap {
  readonly fromMs: number;
  readonly untilMs?: number;
}

/** Says whether a backup may be damaged. */
export type DamageCheck = (backup: StoredBackup) => boolean;

interface Base {
  readonly backup: StoredBackup;
  readonly position: ArchivePosition;
  readonly end: ChainEnd;
}

export class RecoveryArchive {
  readonly name: string;
  private readonly batches: readonly ArchiveBatch[];
  private readonly chains: Chains;
  /** The archive's base backups, newest first. */
  private readonly bases: readonly Base[];

  private constructor(
    name: string,
    backups: readonly StoredBackup[],
    batches: readonly ArchiveBatch[],
    chains: Chains,
  ) {
    this.name = name;
    this.batches = batches;
    this.chains = chains;
    this.bases = backups
      .filter((one) => isBase(one) && archiveName(one.name) === name)
      .map((backup) => ({ backup, position: backup.position!, end: chains.endFrom(backup.position!) }))
      .sort((a, b) => b.backup.timeMs - a.backup.timeMs);
  }

  /** Builds the archive called `name`. It ignores the `backups` and `batches` that belong to other archives. */
  static async read(
    name: string,
    backups: readonly StoredBackup[],
    batches: readonly ArchiveBatch[],
    marks: readonly IdleMark[] = [],
  ): Promise<RecoveryArchive> {
    const own = batches.filter(({ archive }) => archive === name);
    return new RecoveryArchive(name, backups, own, await Chains.build(own, marks));
  }

  /** Returns the periods to which the database can be recovered, oldest first. */
  spans(): RecoverySpan[] {
    const spans: { fromMs: number; untilMs: number }[] = [];
    for (const { backup, end } of this.bases.toReversed()) {
      const last = spans.at(-1);
      if (last !== undefined && backup.timeMs <= last.untilMs)
        last.untilMs = Math.max(last.untilMs, end.untilMs);
      else if (backup.timeMs <= end.untilMs) spans.push({ fromMs: backup.timeMs, untilMs: end.untilMs });
    }
    return spans;
  }

  /** Returns the base backup and the files to replay for a recovery to `targetMs`, or undefined if there is a gap there. */
  recoveryAt(targetMs: number, doubts?: DamageCheck): StoredBackup | undefined {
    const bases = this.bases.filter(
      ({ backup, end }) => backup.timeMs <= targetMs && targetMs <= end.untilMs,
    );
    return this.chooseRecovery(bases, targetMs, doubts);
  }

  /** Returns the recovery to the latest state at or before `limitMs`, or undefined if there is no base by then. */
  latestRecovery(limitMs = Infinity, doubts?: DamageCheck): StoredBackup | undefined {
    const bases = this.bases.filter(({ backup }) => backup.timeMs <= limitMs);
    return this.chooseRecovery(bases, limitMs === Infinity ? undefined : limitMs, doubts);
  }

  /** Returns the most recent period of the current database that cannot be recovered, if there is one. */
  lastGap(): RecoveryGap | undefined {
    const best = furthest(this.bases);
    if (best === undefined) return this.batches[0] && { fromMs: this.batches[0].timeMs };
    // Ignore abandoned branches and streams, to which a former primary may go on writing.
    const streams = new Set(this.bases.map(({ position }) => position.stream));
    const isBeyond = ({ stream, rank, untilMs }: ArchivedFile): boolean =>
      untilMs > reachMs(best) &&
      (stream === best.position.stream ? rank >= (best.end.rank ?? 0) : !streams.has(stream));
    if (this.batches.some(({ files }) => files.some(isBeyond))) return { fromMs: reachMs(best) };
    const own = this.bases.filter(({ position }) => position.stream === best.position.stream);
    const first = own.findLastIndex(({ end }) => end.key === best.end.key);
    const fromMs = Math.max(...own.slice(first + 1).map(reachMs));
    const untilMs = own[first]!.backup.timeMs;
    return fromMs > 0 && fromMs < untilMs ? { fromMs, untilMs } : undefined;
  }

  /** Returns the bases to keep for recoveries from `sinceMs` on, and the batches that no such recovery needs. */
  retain(sinceMs: number): { bases: StoredBackup[]; expired: ArchiveBatch[] } {
    const anchor = furthest(this.bases.filter(({ backup }) => backup.timeMs <= sinceMs));
    const kept = this.bases.filter((one) => one === anchor || one.backup.timeMs > sinceMs);
    const needed = this.chains.keysFrom(kept.map(({ position }) => position));
    return {
      bases: kept.map(({ backup }) => backup),
      expired: this.batches.filter(
        ({ timeMs, files }) => timeMs < sinceMs && !files.some((one) => needed.has(fileKey(one))),
      ),
    };
  }

  private chooseRecovery(
    bases: readonly Base[],
    targetMs: number | undefined,
    doubts: DamageCheck = () => false,
  ): StoredBackup | undefined {
    const best = furthest(bases);
    if (best === undefined) return undefined;
    const sound = [best, ...bases].find(({ backup, end }) => end.key === best.end.key && !doubts(backup));
    const base = sound ?? best;
    const last = this.chains.pathFrom(base.position, targetMs).at(-1)?.name ?? base.position.after;
    const untilMs = Math.min(targetMs ?? Infinity, reachMs(base));
    return {
      ...base.backup,
      replay: {
        archive: this.name,
        last,
        targetMs,
        untilMs,
        ...(sound === undefined && { isInDoubt: true as const }),
      },
    };
  }
}

export function isBase({ kind, position }: StoredBackup): boolean {
  return kind === 'consistent' && position !== undefined;
}

function reachMs({ backup, end }: Base): number {
  return Math.max(backup.timeMs, end.untilMs);
}

/**
 * Returns the base whose chain of log files reaches the latest state, and the newest base among equals. The newest base
 * overall may be the wrong choice, because a replica that was cut off may have made a new backup of an old state.
 */
function furthest(bases: readonly Base[]): Base | undefined {
  const lastBegun = [...new Set(bases.toReversed().map(({ position }) => position.stream))].at(-1);
  const own = bases.filter(({ position }) => position.stream === lastBegun);
  const rank = Math.max(...own.map(({ end }) => end.rank ?? 0));
  const progressMs = ({ backup, end }: Base): number => end.untilMs || backup.timeMs;
  return own
    .filter(({ end }) => (end.rank ?? rank) === rank)
    .sort((a, b) => progressMs(b) - progressMs(a))[0];
}
