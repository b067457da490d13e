// The files in a backup of the cluster, from which `tepui init --from-backup` rebuilds it.
import path from 'node:path';
import { formatKeySet, replaceFile, type KeySet } from '../../../cluster/pki/index.js';
import type { BackupSource } from '../../../consensus/replica/index.js';
import type { MasterConfig } from '../config/master-config.js';
import type { FileStore } from '../../../platform/store/index.js';
import { saveVerified } from './directory.js';
import { portableSettings } from './portable-settings.js';
import { verifyInChild } from './verify.js';

/** Beside them are the store's `STORE_DIRECTORIES`. */
export const CLUSTER_FILES = {
  /** As from `tepui snapshot save`. */
  state: 'state.snapshot',
  /** As from `tepui keys export`. */
  keys: 'keys.json',
  settings: 'settings.json',
} as const;

export interface ClusterFilesSource {
  readonly config: MasterConfig;
  readonly source: Pick<BackupSource, 'begin'>;
  readonly store: Pick<FileStore, 'linkInto'>;
  readonly ring: { readonly keys: KeySet };
}

/** Fills `dir`, which must be empty and private: the keys are not encrypted there. The caller deletes it. */
export async function writeClusterFiles(
  dir: string,
  { config, source, ring, store }: ClusterFilesSource,
): Promise<void> {
  const earlierKeys = ring.keys;
  const backup = await source.begin({ linearizable: true });
  try {
    await saveVerified(backup, path.join(dir, CLUSTER_FILES.state), verifyInChild);
  } finally {
    await backup.close();
  }
  // During a rotation, the snapshot's secrets may need a key that was added or retired meanwhile.
  const keys = ring.keys.map((key) =>
    key.secret === undefined ? (earlierKeys.find(({ id }) => id === key.id) ?? key) : key,
  );
  replaceFile(path.join(dir, CLUSTER_FILES.keys), formatKeySet(keys));
  const settings = JSON.stringify(portableSettings(config), null, 2);
  replaceFile(path.join(dir, CLUSTER_FILES.settings), `${settings}\n`);
  await store.linkInto(dir);
}
