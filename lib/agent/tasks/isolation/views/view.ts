import fs from 'node:fs';
import path from 'node:path';
import { isPathWithin, orElse } from '../../../../base/primitives/index.js';
import { Semaphore } from '../../../../base/tools/index.js';
import {
  claimDirectory,
  makeRoot,
  removeEntries,
  removeFile,
  removeTree,
  statEntry,
} from '../../../common/confined/index.js';
import { realPaths, type AgentDirectory } from '../../../common/names.js';
import { identityOf, isAlive, type Platform, type ProcessIdentity } from '../../../common/platform/index.js';
import { SecretDirectories } from '../../secrets/directories.js';
import { killGroup } from '../../supervisor/signals.js';
import { makeNamespaces, type NamespacePlan } from './namespaces.js';

/** What a view is made from. A view is made again if this changes. */
export interface ViewBasis {
  readonly mounts: string;
  /** The host's paths that tasks need, even if they lie in a directory that the view covers. */
  readonly needed: readonly string[];
  readonly hidesProcesses: boolean;
}

interface AnchorRecord {
  readonly anchor: ProcessIdentity;
  readonly basis: string;
}

/** The directory of a view that has a short link to the temporary directory of each task. */
export const TASK_LINKS = '/tmp/.tepui';
const SHARED_MEMORY = '/dev/shm';
const OPEN_AND_STICKY = 0o1777;
/** The directory that a view mounts, inside one in memory that only root may enter. */
const INNER = 'inner';

/**
 * One user's /tmp, /var/tmp, /dev/shm, /run/lock, /proc and IPC objects on this host. The files are in directories that only root can
 * reach from outside. The namespaces outlive the agent, so tasks, checks and `exec` share them across its restarts.
 */
export class TeamView {
  /** The directory with the files `mnt` and `ipc`. Its path stays the same when the namespaces are made again. */
  readonly namespaces: string;
  /** The directories behind /tmp and /var/tmp. */
  readonly onDisk: readonly [string, string];
  /** The directory behind `TASK_LINKS`. It exists while the view is open. */
  readonly taskLinks: string;
  private readonly directory: string;
  private readonly recordFile: string;
  private readonly supervisorLock: string;
  private readonly platform: Platform;
  private readonly memory: SecretDirectories;
  private readonly changes: Semaphore = new Semaphore(1);
  private record: AnchorRecord | undefined;

  constructor({ views, supervisorLock }: AgentDirectory, uid: number, platform: Platform) {
    this.directory = path.join(views, String(uid));
    this.namespaces = path.join(this.directory, 'ns');
    this.recordFile = path.join(this.directory, 'anchor.json');
    this.onDisk = [path.join(this.directory, 'tmp'), path.join(this.directory, 'var-tmp')];
    this.taskLinks = path.join(this.directory, 'links', INNER);
    this.memory = new SecretDirectories(this.directory);
    this.supervisorLock = supervisorLock;
    this.platform = platform;
  }

  /** Returns the directory behind /dev/shm, while the view is open. */
  sharedMemory(): string | undefined {
    const outer = this.memory.find('shm');
    return outer && path.join(outer, INNER);
  }

  /** Returns when the view was last made or closed. */
  changedMs(): number {
    return fs.statSync(this.directory, { throwIfNoEntry: false })?.mtimeMs ?? Infinity;
  }

  hasAnchor(): boolean {
    return this.record !== undefined && isAlive(this.platform, this.record.anchor);
  }

  /** Takes over what an earlier agent process has left. */
  load(): this {
    this.record = orElse(
      undefined,
      () => JSON.parse(fs.readFileSync(this.recordFile, 'utf8')) as AnchorRecord,
    );
    // Another process may have the pid that the link names.
    if (!this.hasAnchor()) removeFile(this.directory, 'ns');
    return this;
  }

  /** Makes the namespaces, unless they exist and are up to date. Running tasks keep theirs, with the same files. */
  open(basis: ViewBasis): Promise<void> {
    return this.changes.run(async () => {
      const keepsIpc = fs.existsSync(this.taskLinks) && this.hasAnchor();
      if (keepsIpc && this.record!.basis === JSON.stringify(basis)) return;
      if (!keepsIpc) removeFile(this.directory, 'ns');
      const binds = this.prepareBinds(basis.needed);
      const hasRebooted = this.record !== undefined && this.record.anchor.bootId !== this.platform.bootId;
      if (hasRebooted) await emptyTeamDirectory(this.onDisk[0]);
      const { namespaces: link, supervisorLock } = this;
      const { hidesProcesses } = basis;
      this.publish(await makeNamespaces({ binds, link, supervisorLock, keepsIpc, hidesProcesses }), basis);
    });
  }

  /** Ends the namespaces, and frees their memory. The files on disk stay. */
  close(): Promise<void> {
    return this.changes.run(async () => {
      removeFile(this.directory, 'ns');
      if (this.hasAnchor()) killGroup(this.record!.anchor.pid, 'SIGKILL');
      const shm = this.sharedMemory();
      if (shm !== undefined) await removeTree(shm);
      for (const name of ['links', 'shm']) this.memory.remove(name);
    });
  }

  /** Deletes the files of a closed view. */
  delete(): Promise<void> {
    return this.changes.run(() => removeTree(this.directory));
  }

  /** Creates the directories and mount points. The mounts inside a directory come before it covers the host's. */
  private prepareBinds(needed: readonly string[]): NamespacePlan['binds'] {
    makeRoot(this.directory);
    const [tmp, varTmp] = this.onDisk.map((one) =>
      claimDirectory(this.directory, path.basename(one), OPEN_AND_STICKY),
    );
    const shm = this.memory.find('shm') ?? this.memory.create('shm', SHARED_MEMORY);
    const links = claimDirectory(this.memory.find('links') ?? this.memory.create('links'), INNER, 0o755);
    const inMemory = claimDirectory(shm, INNER, OPEN_AND_STICKY);
    // One directory serves /run/lock and /dev/shm, so one limit counts both. It lies in the host's /dev/shm, so that is covered last.
    const own = { '/tmp': tmp!, '/var/tmp': varTmp!, '/run/lock': inMemory, [SHARED_MEMORY]: inMemory };
    const covers = Object.entries(own).flatMap(([target, source]) =>
      realPaths([target]).map((real) => [source, real] as const),
    );
    const kept = covers.flatMap(([source, target]) =>
      directoriesLeadingTo(needed, target).map(
        (name) => [path.join(target, name), claimDirectory(source, name, 0o755)] as const,
      ),
    );
    return [...kept, [links, claimDirectory(tmp!, path.basename(TASK_LINKS), 0o755)], ...covers];
  }

  private publish(pid: number, basis: ViewBasis): void {
    const anchor = identityOf(this.platform, pid);
    if (anchor === undefined) throw new Error('the process that keeps its namespaces has exited');
    const record = { anchor, basis: JSON.stringify(basis) };
    removeFile(this.directory, 'ns.new');
    fs.symlinkSync(`/proc/${pid}/ns`, `${this.namespaces}.new`);
    fs.renameSync(`${this.namespaces}.new`, this.namespaces);
    fs.writeFileSync(this.recordFile, JSON.stringify(record));
    this.record = record;
  }
}

/** Returns the uids that have a view in the agent's data directory. */
export function listViews({ views }: AgentDirectory): number[] {
  return fs.existsSync(views) ? fs.readdirSync(views).map(Number) : [];
}

/** Closes all views of an agent whose tasks have ended. */
export async function closeViews(directory: AgentDirectory, platform: Platform): Promise<void> {
  for (const uid of listViews(directory)) await new TeamView(directory, uid, platform).load().close();
}

/** Deletes the team's entries in one of its directories, except those that `keep` selects. Root's are the view's mount points. */
export function emptyTeamDirectory(directory: string, keep?: (stats: fs.Stats) => boolean): Promise<void> {
  return removeEntries(directory, (name) => {
    const stats = statEntry(directory, Buffer.from(name, 'latin1').toString());
    return stats !== undefined && (stats.uid === 0 || keep?.(stats) === true);
  });
}

/** Returns the names of the directories directly in `parent` that contain one of the paths. */
function directoriesLeadingTo(paths: readonly string[], parent: string): string[] {
  const names = paths
    .filter((one) => one !== parent && isPathWithin(parent, one))
    .map((one) => path.relative(parent, one).split('/')[0]!);
  return [...new Set(names)].filter((name) => statEntry(parent, name)?.isDirectory() === true);
}
