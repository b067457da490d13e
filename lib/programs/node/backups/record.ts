import { stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { Backups } from '../../../interfaces/api/index.js';
import type { BackupFacts } from '../../../platform/observe/index.js';
import { KeyFile } from '../../../cluster/pki/index.js';
import type { MasterConfig } from '../config/master-config.js';
import { keysDirOf } from '../master-keys.js';
import type { BackupSchedule } from './schedule.js';

/** Its time of change is when a client last fetched a whole snapshot from this master. */
function markerOf(dataDir: string): string {
  return path.join(dataDir, 'last-snapshot-saved');
}

/** The same source, which notes each snapshot that is read to its end. */
export function notingSaves(backups: Backups, dataDir: string): Backups {
  return {
    begin: async (options) => {
      const backup = await backups.begin(options);
      return {
        header: backup.header,
        close: () => backup.close(),
        async *bytes() {
          yield* backup.bytes();
          // A full disk must not fail the backup.
          await writeFile(markerOf(dataDir), `${new Date().toISOString()}\n`).catch(() => undefined);
        },
      };
    },
  };
}

export async function backupFacts(
  config: MasterConfig,
  schedule: BackupSchedule | null,
  inRepositoryMs: number | undefined,
): Promise<BackupFacts> {
  const { dataDir, backup } = config;
  const saved = await stat(markerOf(dataDir)).catch(() => null);
  const times = [saved?.mtimeMs, await schedule?.newestMs(), inRepositoryMs].filter((ms) => ms !== undefined);
  return {
    newestMs: times.length === 0 ? null : Math.max(...times),
    everyMs: backup === undefined ? null : backup.everyMinutes * 60_000,
    failures: schedule?.warnings() ?? [],
    unexportedKeys: new KeyFile(keysDirOf(config)).unexportedIds(),
  };
}
