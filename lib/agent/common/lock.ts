import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { TepuiError, must } from '../../base/primitives/index.js';
import { identityOf, isAlive, type Platform, type ProcessIdentity } from './platform/index.js';

/**
 * Takes a lock file, since Node has no flock(2). The file names its owner by pid, start time and boot id, so a killed
 * process's lock is free at once, even if its pid is reused. link(2) creates the file atomically. Throws FOLDER_IN_USE
 * with the owner's pid.
 */
export function acquireLock(file: string, platform: Platform): DirectoryLock {
  const self = must(identityOf(platform, process.pid), 'a process must find itself');
  const draft = `${file}.${randomBytes(6).toString('hex')}`;
  try {
    fs.writeFileSync(draft, JSON.stringify(self), { mode: 0o600 });
    while (!tryLink(draft, file)) removeStale(file, platform);
  } finally {
    fs.rmSync(draft, { force: true });
  }
  return new DirectoryLock(file);
}

export class DirectoryLock {
  private readonly file: string;

  constructor(file: string) {
    this.file = file;
  }

  release(): void {
    fs.rmSync(this.file, { force: true });
  }
}

/** The live owner of a lock, undefined when it is free. */
export function lockOwner(file: string, platform: Platform): ProcessIdentity | undefined {
  const owner = readOwner(file);
  return owner !== undefined && isAlive(platform, owner) ? owner : undefined;
}

function tryLink(draft: string, file: string): boolean {
  try {
    fs.linkSync(draft, file);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  }
}

/**
 * Moves a dead owner's lock aside before deleting it. If two processes find the owner dead, one moves the stale file.
 * The other may move the first one's new lock, and then puts it back.
 */
function removeStale(file: string, platform: Platform): void {
  const owner = lockOwner(file, platform);
  if (owner !== undefined) {
    throw new TepuiError('FOLDER_IN_USE', `${file} is held by process ${owner.pid}`, {
      fields: { pid: owner.pid },
    });
  }
  const aside = `${file}.${randomBytes(6).toString('hex')}`;
  try {
    fs.renameSync(file, aside);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return;
    throw error;
  }
  if (lockOwner(aside, platform) !== undefined) tryLink(aside, file);
  fs.rmSync(aside, { force: true });
}

function readOwner(file: string): ProcessIdentity | undefined {
  try {
    return JSON.parse(fs.readFileSync(file, 'utf8')) as ProcessIdentity;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT' || error instanceof SyntaxError) return undefined;
    throw error;
  }
}
