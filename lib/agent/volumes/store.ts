import fs from 'node:fs';
import path from 'node:path';
import { must, type AgentId, type Logger } from '../../base/index.js';
import type { VolumeName } from '../../wire/index.js';
import { makeRoot, openToAll, removeTree } from '../confined/index.js';
import type { AgentMessage } from '../link.js';
import { fileName, foldersIn } from '../names.js';
import type { VolumeSettings } from './settings.js';

/** The directories of persistent volumes. One is made at its first use, and removed only when the masters ask for that. */
export class VolumeStore {
  private readonly dataDir: string;
  private readonly agentId: () => AgentId | null;
  private readonly settings: VolumeSettings;
  private readonly logger: Logger;
  private readonly deleting: Set<string> = new Set();
  private send: ((message: AgentMessage) => void) | null = null;

  constructor(dataDir: string, agentId: () => AgentId | null, settings: VolumeSettings, logger: Logger) {
    this.settings = settings;
    this.dataDir = dataDir;
    this.agentId = agentId;
    this.logger = logger;
  }

  connected(send: (message: AgentMessage) => void): void {
    this.send = send;
  }

  disconnected(): void {
    this.send = null;
  }

  /** Agents may share a disk, and an instance is unique only under one agent id. */
  pathOf({ id, instance, root }: VolumeName): string {
    const agentId = must(this.agentId(), 'only a registered agent has volumes');
    return path.join(root || this.dataDir, 'volumes', fileName(agentId), `${fileName(id)}@${instance}`);
  }

  /** Those that must be private: all in the data directory, and this agent's on `disks`, which other agents may use too. */
  privateDirectories(disks: readonly string[]): string[] {
    if (!this.settings.private) return [];
    const agentId = this.agentId();
    const onDisks =
      agentId === null ? [] : disks.map((root) => path.join(root, 'volumes', fileName(agentId)));
    return [...foldersIn(path.join(this.dataDir, 'volumes')), ...onDisks].flatMap(foldersIn);
  }

  /** Returns its path. */
  open(volume: VolumeName): string {
    const directory = this.pathOf(volume);
    if (fs.existsSync(directory)) return directory;
    this.checkRoot(volume);
    makeRoot(directory);
    // Whatever the umask, tasks of other users must be able to reach it.
    for (const made of ['..', '../..']) openToAll(path.join(directory, made));
    if (!this.settings.private) openToAll(directory);
    // What a task syncs inside the volume must not vanish with the volume's own entry.
    for (const parent of ['..', '../..', '../../..']) syncDirectory(path.join(directory, parent));
    return directory;
  }

  /** Never rejects. It answers only if the directory is gone, and the masters ask again until they hear that. */
  async delete(volume: VolumeName): Promise<void> {
    const directory = this.pathOf(volume);
    if (this.deleting.has(directory)) return;
    this.deleting.add(directory);
    try {
      this.checkRoot(volume);
      await removeTree(directory);
      this.logger.info({ directory }, 'deleted a destroyed volume');
      this.send?.({ ...volume, kind: 'volumeDeleted' });
    } catch (error) {
      this.logger.warn({ directory, error: String(error) }, 'cannot delete a destroyed volume');
    } finally {
      this.deleting.delete(directory);
    }
  }

  private checkRoot({ id, root }: VolumeName): void {
    if (root !== '' && !fs.existsSync(root)) throw new Error(`the disk ${root} of volume ${id} is missing`);
  }
}

function syncDirectory(directory: string): void {
  const fd = fs.openSync(directory, 'r');
  try {
    fs.fsyncSync(fd);
  } finally {
    fs.closeSync(fd);
  }
}
