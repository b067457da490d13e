import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import type { Logger } from '../../base/index.js';
import { foldersIn, listSandboxes, type AgentFolder } from '../names.js';

/**
 * Keeps the sandboxes of the tasks that ended last, for people to look into, and deletes older ones, so that an
 * agent that runs short tasks for years does not fill its disk.
 */
export class Sandboxes {
  private readonly folder: AgentFolder;
  private readonly keep: number;
  private readonly logger: Logger;
  /** Sandboxes of ended tasks, oldest first. */
  private readonly ended: Set<string> = new Set<string>();
  private deleting = false;

  constructor(folder: AgentFolder, keep: number, logger: Logger) {
    this.folder = folder;
    this.keep = keep;
    this.logger = logger;
  }

  /** Finds what earlier processes left, and removes folders of frameworks without a sandbox. To be called before any task is started. */
  load(inUse: Iterable<string>): void {
    const used = new Set(inUse);
    for (const framework of foldersIn(this.folder.tasks))
      if (foldersIn(framework).length === 0) fs.rmSync(framework, { recursive: true, force: true });
    const found = listSandboxes(this.folder)
      .filter((sandbox) => !used.has(sandbox))
      .map((sandbox) => ({ sandbox, changedMs: fs.statSync(sandbox).mtimeMs }));
    for (const { sandbox } of found.sort((a, b) => a.changedMs - b.changedMs)) this.ended.add(sandbox);
    this.trim();
  }

  /** Makes way for a new process. What an earlier task of that id, or an interrupted fetch, left there is kept beside it. */
  renew(sandbox: string): void {
    this.ended.delete(sandbox);
    if (fs.existsSync(sandbox)) this.retire(moveAside(sandbox));
  }

  /** Its task or executor is gone. */
  retire(sandbox: string): void {
    this.ended.add(sandbox);
    this.trim();
  }

  private trim(): void {
    if (this.deleting || this.ended.size <= this.keep) return;
    const [oldest] = this.ended;
    this.ended.delete(oldest!);
    this.deleting = true;
    void deleteSandbox(oldest!)
      .catch((error: unknown) =>
        this.logger.warn({ sandbox: oldest, error: String(error) }, 'cannot delete a sandbox'),
      )
      .then(() => {
        this.deleting = false;
        this.trim();
      });
  }
}

/** Returns the new path. The suffix is one that `fileName` never yields. */
function moveAside(sandbox: string): string {
  const aside = `${sandbox.replace(/~[0-9a-f]{12}$/, '')}~${randomBytes(6).toString('hex')}`;
  fs.renameSync(sandbox, aside);
  return aside;
}

/** Frees the path at once, since a new task may need it while the deletion goes on. */
async function deleteSandbox(sandbox: string): Promise<void> {
  if (!fs.existsSync(sandbox)) return;
  let folder = sandbox;
  try {
    folder = moveAside(sandbox);
  } catch {
    // A full disk may refuse the new name, and that is when deleting matters most.
  }
  await deleteFolder(folder);
}

/** Also with folders in it that may not be written, as caches of packages have them; root deletes them anyway. */
async function deleteFolder(folder: string): Promise<void> {
  const remove = (): Promise<void> => fs.promises.rm(folder, { recursive: true, force: true });
  try {
    await remove();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EACCES') throw error;
    await makeWritable(folder);
    await remove();
  }
}

async function makeWritable(folder: string): Promise<void> {
  await fs.promises.chmod(folder, 0o700);
  for (const entry of await fs.promises.readdir(folder, { withFileTypes: true })) {
    if (entry.isDirectory()) await makeWritable(path.join(folder, entry.name));
  }
}
