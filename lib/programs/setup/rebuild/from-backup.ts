// `tepui init --from-backup`. It reads and plans everything before `init` writes its first file.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { subnetsOverlap, type MemberId } from '../../../base/primitives/index.js';
import { checkCredentials, readStorageFlags, type CliIo } from '../../../interfaces/cli/index.js';
import { SYSTEM } from '../../../client/internal/index.js';
import { chooseNetwork, hostNetworks } from '../../dev/index.js';
import { networkSettings } from '../../../platform/network/index.js';
import type { MasterConfig } from '../../node/config/index.js';
import { keysDirOf } from '../../node/index.js';
import { planRebuild, savedRoles, savedWorld } from '../../../platform/backups/rebuild/index.js';
import { currentKey, type KeySet } from '../../../cluster/pki/index.js';
import { Repository, clusterAccess } from '../../../workloads/restic/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import type { ConfigSettings } from '../layout.js';
import { downloadCluster, listRecoveries, listVolumeBackups, type RebuildDownload } from './download.js';
import type { RebuildFlags } from './flags.js';
import { savedPackages } from './packages.js';
import { volumeReport, writeReport } from './report.js';

const NEW_CA =
  'The old cluster had no CA of its own, so clients need the new CA and a token. Run `tepui upgrade` for each installed package.';

type Flags = RebuildFlags & { readonly portOffset: number };

/** What a new cluster takes from a backup. */
export interface BackupInheritance {
  readonly keys: KeySet;
  readonly settings: ConfigSettings;
  writeState(config: MasterConfig): Promise<void>;
}

/** The downloaded files have the cluster's keys, so they are also deleted after Ctrl-C. */
export async function withBackup<T>(
  flags: Flags,
  io: CliIo,
  use: (inheritance: BackupInheritance) => Promise<T>,
): Promise<T> {
  const named = typeof flags.fromBackup === 'string' ? { ...flags, repository: flags.fromBackup } : flags;
  const credentials = await readStorageFlags(named, io);
  const scratch = mkdtempSync(path.join(tmpdir(), 'tepui-rebuild-'));
  const interrupt = new AbortController();
  const cleanUp = (): void => {
    process.off('SIGINT', exit).off('SIGTERM', exit);
    interrupt.abort();
    rmSync(scratch, { recursive: true, force: true, maxRetries: 3 });
  };
  const exit = (signal: NodeJS.Signals): void => {
    cleanUp();
    process.kill(process.pid, signal);
  };
  process.on('SIGINT', exit).on('SIGTERM', exit);
  try {
    const access = clusterAccess(credentials.storage, credentials.password);
    const repository = new Repository(access, scratch, interrupt.signal);
    for (const warning of await checkCredentials(credentials, () => repository.exists()))
      io.err(`tepui: warning: ${warning}\n`);
    return await use(
      await inherit({ access, untilMs: flags.at ?? Infinity, scratch, signal: interrupt.signal }, flags),
    );
  } finally {
    cleanUp();
  }
}

async function inherit(
  download: RebuildDownload,
  { takeOver = false, portOffset }: Flags,
): Promise<BackupInheritance> {
  const { loadArchive } = await import('../../offline/load-archive.js');
  const {
    keys,
    settings,
    omitted,
    snapshotFile,
    restoreStore,
    timeMs: backupMs,
  } = await downloadCluster(download);
  const archive = await loadArchive(snapshotFile);
  const { stateMachine } = archive;
  const world = savedWorld(stateMachine);
  const backups = await listVolumeBackups(download, savedRoles(stateMachine, world));
  const packages = savedPackages(stateMachine, world, keys);
  const nowMs = Date.now();
  const plan = planRebuild(stateMachine, world, {
    ...packages,
    access: download.access,
    backupMs,
    backups,
    recoveries: await listRecoveries(download, backups, stateMachine),
    keys,
    takeOver,
    nowMs,
  });
  const notes = [
    ...plan.notes,
    ...packages.withoutSoftware.map(
      (name) =>
        `The backup lacks the software of ${name}. If the new agents cannot fetch it, run \`tepui upgrade ${name} --software-in-cluster\`.`,
    ),
    ...(currentKey(keys, 'ca') === undefined ? [NEW_CA] : []),
    ...omitted.map(
      (key) => `The old master's setting ${key} depends on its host, and was not saved. Set it again.`,
    ),
  ];
  return {
    keys,
    settings: { ...settings, network: networkSection(stateMachine, portOffset) },
    async writeState(config) {
      const { restoreAsNewCluster } = await import('../../offline/restore.js');
      const target = { memberId: config.id as MemberId, directory: config.dataDir };
      const changes = { commands: plan.commands, writes: [...plan.writes, ...packages.writes] };
      await restoreStore(config.dataDir);
      await restoreAsNewCluster(snapshotFile, archive, target, {
        ...changes,
        wallMs: nowMs,
        random: SYSTEM.random,
      });
      writeReport(keysDirOf(config), {
        backupMs,
        rehearsal: !takeOver,
        volumes: plan.volumes.map(volumeReport),
        notes,
      });
    },
  };
}

/** The old ranges stay, unless this host uses them, or may run the old cluster too. */
function networkSection(stateMachine: StateMachine, portOffset: number): object | undefined {
  const old = networkSettings(stateMachine);
  if (old === null) return undefined;
  const { range, virtual_range: virtualRange, subnet_prefix: subnetPrefix, mode, port } = old;
  const isTaken = hostNetworks().some(
    (one) => subnetsOverlap(one, range) || subnetsOverlap(one, virtualRange),
  );
  return isTaken || portOffset !== 0
    ? { ...chooseNetwork(portOffset), mode }
    : { range, virtualRange, subnetPrefix, mode, port };
}
