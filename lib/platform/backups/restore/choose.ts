// Chooses which backups a restore uses.
import { index } from '../../../base/primitives/index.js';
import type { StoredBackup } from '../../../workloads/restic/index.js';
import { nameSome } from '../../orchestrator/volumes/index.js';

export interface ChosenBackups {
  /** The chosen backups, at most one for each volume. */
  readonly backups: readonly StoredBackup[];
  readonly warnings: readonly string[];
}

/**
 * Chooses the latest run that has all these volumes, preferring a consistent one, or else each volume's best backup.
 * `candidates` are their backups of files, newest first. `isEmpty` says whether a volume had no files at its last
 * backup, and so is missing from the latest runs.
 */
export function chooseBackups(
  candidates: readonly StoredBackup[],
  isEmpty: (name: string) => boolean,
): ChosenBackups {
  const [byRun, byName] = [new Map<string, Set<StoredBackup>>(), new Map<string, Set<StoredBackup>>()];
  for (const backup of candidates) {
    index(byRun, backup.run, backup);
    index(byName, backup.name, backup);
  }
  const needed = [...byName.keys()].filter((name) => !isEmpty(name));
  const complete = [...byRun.values()]
    .map((run) => bestOfEach([...run]))
    .filter((run) => needed.every((name) => run.some((one) => one.name === name)));
  const best = bestOfEach(candidates);
  // Use a common run only if it is recent: volumes with different schedules may have had only their first run in
  // common.
  const isRecent = complete[0]?.some((one) =>
    best.some(({ name, timeMs }) => name === one.name && timeMs <= one.timeMs),
  );
  const run = isRecent ? (complete.find((one) => one.every(isConsistent)) ?? complete[0]) : undefined;
  const backups = run ?? best;
  const warnings = backups.flatMap((backup) => {
    const [newest] = byName.get(backup.name)!;
    const why = isConsistent(newest!)
      ? 'its run lacks a consistent backup of another volume'
      : 'it is inconsistent';
    return [
      ...(isConsistent(backup)
        ? []
        : [
            `the backup of ${backup.name} is inconsistent: its files are from different moments, so a database may be damaged`,
          ]),
      ...(newest!.run === backup.run
        ? []
        : [
            `a newer backup of ${backup.name} is not used, because ${why}; choose it with \`tepui backups restore --backup ${newest!.id.slice(0, 8)}\``,
          ]),
    ];
  });
  if (run === undefined && backups.length > 1)
    warnings.push(
      `no recent run has saved ${nameSome(needed)} together, so their files are from different times`,
    );
  return { backups, warnings };
}

function isConsistent({ kind }: StoredBackup): boolean {
  return kind === 'consistent';
}

function bestOfEach(backups: readonly StoredBackup[]): StoredBackup[] {
  const best = new Map<string, StoredBackup>();
  for (const backup of [...backups.filter(isConsistent), ...backups])
    if (!best.has(backup.name)) best.set(backup.name, backup);
  return [...best.values()];
}
