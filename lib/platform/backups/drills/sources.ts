// Chooses which backups a drill (a test restore) restores, and where its `backup.verify` command finds them.
import { TepuiError } from '../../../base/primitives/index.js';
import type { StoredBackup } from '../../../workloads/restic/index.js';
import type { ServiceSpec } from '../../../workloads/spec/index.js';
import { instanceVolumeName, type WorkloadVolume } from '../../orchestrator/volumes/index.js';

const DUMP_PATH = '.tepui-dump';

export interface DrillSources {
  readonly newest: StoredBackup;
  /** The directories to mount for the command. One without a backup is empty. */
  readonly directories: readonly { readonly path: string; readonly backup: StoredBackup | undefined }[];
  readonly pathVariables: Readonly<Record<string, string>>;
}

/**
 * Chooses the volume's newest backup and dump, and the backups of the service's other volumes from the same run.
 * `stored` has the newest first. Throws BACKUP_FAILED.
 */
export function chooseSources(
  volume: WorkloadVolume,
  service: ServiceSpec | null,
  stored: readonly StoredBackup[],
): DrillSources {
  const own = stored.filter(({ name }) => name === volume.name);
  const { files: savesFiles = true, dump: command } = volume.backup || {};
  // Look for the files and the dump separately. The newest backup run may lack either, if it is still running or if no
  // instance was up to make the dump.
  const files = savesFiles ? own.find(({ kind }) => kind !== 'dump') : undefined;
  const dump = command === undefined ? undefined : own.find(({ kind }) => kind === 'dump');
  const newest = files ?? dump;
  if (newest === undefined)
    throw new TepuiError(
      'BACKUP_FAILED',
      `the repository has no backup of it. Run \`tepui backups run ${volume.name}\``,
    );
  const mounted =
    service === null
      ? [{ from: volume.name, path: volume.path }]
      : [
          ...service.sharedVolumes,
          ...service.volumes.map(({ path }) => ({
            from: instanceVolumeName({ name: service.name, ordinal: volume.holder.ordinal }, path),
            path,
          })),
        ];
  const directories = mounted.map(({ from, path }) => ({
    path,
    backup: stored.find(({ name, run, kind }) => name === from && run === files?.run && kind !== 'dump'),
  }));
  return {
    newest,
    directories: dump === undefined ? directories : [...directories, { path: DUMP_PATH, backup: dump }],
    pathVariables: {
      TEPUI_VOLUME: mounted.find(({ from }) => from === volume.name)!.path,
      ...(dump && { TEPUI_DUMP: `${DUMP_PATH}/dump` }),
    },
  };
}
