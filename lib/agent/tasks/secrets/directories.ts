import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { claimDirectory } from '../../common/confined/index.js';

const SHARED_MEMORY = '/dev/shm';
const RUN = '/run';
const TMPFS_MAGIC = 0x0102_1994;

/**
 * Manages a directory in memory for each container that has secrets. Anyone may create names in /dev/shm, so each
 * directory gets a random name, and a link in the agent's data directory leads to it.
 */
export class SecretDirectories {
  private readonly links: string;

  constructor(links: string) {
    this.links = links;
  }

  /** Returns the ids of the containers that have a directory. */
  list(): string[] {
    return fs.existsSync(this.links) ? fs.readdirSync(this.links) : [];
  }

  create(containerId: string, parent: string = memoryDirectory()): string {
    this.remove(containerId);
    fs.mkdirSync(this.links, { recursive: true, mode: 0o700 });
    const directory = fs.mkdtempSync(path.join(parent, 'tepui-secrets-'));
    fs.symlinkSync(directory, path.join(this.links, containerId));
    return directory;
  }

  /** Returns a container's directory if the agent's user still owns it. After a reboot, another user may have taken its name. */
  find(containerId: string): string | undefined {
    const link = path.join(this.links, containerId);
    if (fs.lstatSync(link, { throwIfNoEntry: false }) === undefined) return undefined;
    const directory = fs.readlinkSync(link);
    const found = fs.lstatSync(directory, { throwIfNoEntry: false });
    return found?.isDirectory() === true && found.uid === process.getuid?.() ? directory : undefined;
  }

  remove(containerId: string): void {
    const directory = this.find(containerId);
    if (directory !== undefined) fs.rmSync(directory, { recursive: true, force: true });
    fs.rmSync(path.join(this.links, containerId), { force: true });
  }
}

/** Returns the tmpfs for secrets, preferably /run. In /dev/shm, systemd-logind deletes a user's files at logout (`RemoveIPC`). */
export function memoryDirectory(): string {
  if (isWritableTmpfs(RUN)) return RUN;
  if (!fs.existsSync(SHARED_MEMORY)) return tmpdir();
  // A team has its own /dev/shm, in which it sees only this directory of the host's.
  return process.getuid?.() === 0 ? claimDirectory(SHARED_MEMORY, 'tepui-secrets', 0o711) : SHARED_MEMORY;
}

function isWritableTmpfs(directory: string): boolean {
  try {
    fs.accessSync(directory, fs.constants.W_OK);
    return fs.statfsSync(directory).type === TMPFS_MAGIC;
  } catch {
    return false;
  }
}
