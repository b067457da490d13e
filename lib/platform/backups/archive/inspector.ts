import { RecoveryArchive, archiveName, type RecoveryGap } from '../../../workloads/restic/index.js';
import type { BackupParts } from '../parts.js';
import type { BackupItem } from '../../orchestrator/volumes/index.js';
import type { ArchiveMaintenance } from './maintenance.js';

/**
 * The delays until the next inspection: while files arrive, after a new gap, and after an error. A new gap counts only if
 * it is still there after `confirmMs`, since a file may be in transit.
 */
const DELAYS = { activeMs: 3_600_000, confirmMs: 15_000, errorMs: 300_000 } as const;

/** Looks for gaps in one role's archives of database logs: after each backup, and hourly while new files arrive. */
export class ArchiveInspector {
  private readonly parts: BackupParts;
  private readonly maintenance: ArchiveMaintenance;
  private readonly role: string;
  private readonly suspected: Map<string, number | undefined> = new Map();
  private lastBackups = '';
  private inspectedMs = 0;
  private dueMs = Infinity;

  constructor(parts: BackupParts, maintenance: ArchiveMaintenance, role: string) {
    this.parts = parts;
    this.maintenance = maintenance;
    this.role = role;
  }

  noteUpload(savedAtMs: number): void {
    if (savedAtMs > this.inspectedMs) this.againIn(DELAYS.activeMs);
  }

  async inspectIfDue(
    subjects: readonly BackupItem[],
    record: (some: BackupItem[], gap: RecoveryGap | undefined) => Promise<unknown>,
  ): Promise<void> {
    const { repositories, clock } = this.parts;
    const lastBackups = subjects.map(({ history }) => history?.last?.startedMs).join('');
    if (clock.wallMs() < this.dueMs && (lastBackups === this.lastBackups || subjects.some(awaitsBackup)))
      return;
    [this.lastBackups, this.inspectedMs, this.dueMs] = [lastBackups, clock.wallMs(), Infinity];
    try {
      const [backups, batches] = await Promise.all([
        repositories.list(this.role),
        repositories.listBatches(this.role),
      ]);
      for (const name of new Set(subjects.map((one) => archiveName(one.name)))) {
        const own = subjects.filter((one) => archiveName(one.name) === name);
        if (own.some(awaitsBackup)) continue;
        const gap = (await RecoveryArchive.read(name, backups, batches)).lastGap();
        const isConfirmed = gap === undefined || gap.fromMs === this.suspected.get(name);
        this.suspected.set(name, gap?.fromMs);
        if (gap !== undefined) this.againIn(isConfirmed ? DELAYS.activeMs : DELAYS.confirmMs);
        if (isConfirmed) await record(own, gap);
      }
      await this.maintenance.compact(this.role, batches);
    } catch (error) {
      this.againIn(DELAYS.errorMs);
      throw error;
    }
  }

  private againIn(ms: number): void {
    this.dueMs = Math.min(this.dueMs, this.inspectedMs + ms);
  }
}

function awaitsBackup({ history }: BackupItem): boolean {
  return history?.running !== undefined;
}
