import { createHash, randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import type { Logger } from '../../../base/primitives/index.js';
import { KeyedMutex } from '../../../base/tools/index.js';
import { listSandboxes, type AgentDirectory } from '../../common/names.js';
import type { SandboxDescription } from './describe.js';

export interface SandboxRecord extends SandboxDescription {
  /** The sandbox's random id, which stays the same when it is renamed to make way for a new task with the same id. */
  readonly id: string;
  /** The sandbox's path, with links resolved. */
  directory: string;
  ended: boolean;
  /** When the sandbox was created. Absent if the task ran before it had a record. */
  readonly startedMs?: number;
}

const writeFile = promisify(fs.writeFile);

/** Records which task's output each sandbox holds. A record is a file that the task cannot reach, deleted with the sandbox. */
export class SandboxRecords {
  /** Called for a record that is new, or whose sandbox is about to be deleted. */
  listener: ((record: SandboxRecord, isDeleted: boolean) => void) | undefined;
  /** The latest end time of a task whose sandbox is deleted or has no record. It is stored as a file's mtime. */
  deletedUntilMs = 0;
  private readonly agentDirectory: AgentDirectory;
  private readonly directory: string;
  private readonly logger: Logger;
  /** The records, by the path of their sandbox. */
  private readonly records: Map<string, SandboxRecord> = new Map();
  private readonly writes: KeyedMutex = new KeyedMutex();
  private realTasks = '';

  constructor(directory: AgentDirectory, logger: Logger) {
    this.agentDirectory = directory;
    this.directory = path.join(directory.meta, 'sandboxes');
    this.logger = logger;
  }

  /** Returns all records. A sandbox whose task ended under release 0.3.0 or earlier has none. */
  all(): SandboxRecord[] {
    return [...this.records.values()];
  }

  load(inUse: ReadonlyMap<string, () => SandboxDescription>): void {
    const { tasks } = this.agentDirectory;
    // An operator may have linked `tasks` to another disk.
    this.realTasks = fs.existsSync(tasks) ? fs.realpathSync(tasks) : tasks;
    this.attempt(() => {
      fs.mkdirSync(this.directory, { recursive: true, mode: 0o700 });
      this.deletedUntilMs = fs.statSync(`${this.directory}.deleted`, { throwIfNoEntry: false })?.mtimeMs ?? 0;
      const unused = new Set(fs.readdirSync(this.directory).map((name) => path.join(this.directory, name)));
      for (const sandbox of listSandboxes(this.agentDirectory)) {
        const file = this.fileOf(sandbox);
        // A power cut can leave a new record empty.
        if (unused.has(file) && fs.statSync(file).size > 0) {
          unused.delete(file);
          this.attempt(() => this.read(sandbox, !inUse.has(sandbox)));
        } else if (!inUse.has(sandbox)) this.noteLoss(sandbox);
      }
      for (const file of unused) fs.unlinkSync(file);
    });
    for (const [sandbox, describe] of inUse) if (!this.records.has(sandbox)) this.add(sandbox, describe());
  }

  created(sandbox: string, description: SandboxDescription): void {
    this.add(sandbox, { ...description, startedMs: Date.now() });
  }

  private add(sandbox: string, description: SandboxDescription & Pick<SandboxRecord, 'startedMs'>): void {
    this.deleting(sandbox);
    const stored = { id: randomBytes(8).toString('hex'), ...description };
    const record = { ...stored, directory: this.realPath(sandbox), ended: false };
    this.records.set(sandbox, record);
    this.write(sandbox, () => writeFile(this.fileOf(sandbox), JSON.stringify(stored)));
    this.listener?.(record, false);
  }

  moved(sandbox: string, aside: string): void {
    const record = this.records.get(sandbox);
    if (record === undefined) return;
    this.records.delete(sandbox);
    this.records.set(aside, record);
    record.directory = this.realPath(aside);
    this.write(sandbox, () => fs.promises.rename(this.fileOf(sandbox), this.fileOf(aside)));
    const renamed = this.writes.settled(sandbox);
    this.write(aside, () => renamed);
  }

  retired(sandbox: string): void {
    const record = this.records.get(sandbox);
    if (record !== undefined) record.ended = true;
  }

  deleting(sandbox: string): void {
    const record = this.records.get(sandbox);
    if (record === undefined) return;
    this.records.delete(sandbox);
    this.listener?.(record, true);
    this.write(sandbox, () => fs.promises.unlink(this.fileOf(sandbox)));
    this.noteLoss(sandbox);
  }

  /** Advances `deletedUntilMs` to the sandbox's end time, rounded up to a minute so that a busy agent seldom writes it. */
  private noteLoss(sandbox: string): void {
    this.attempt(() => {
      const endedMs = fs.lstatSync(sandbox, { throwIfNoEntry: false })?.mtimeMs ?? 0;
      if (endedMs <= this.deletedUntilMs) return;
      const until = new Date(Math.ceil(Math.min(endedMs, Date.now()) / 60_000) * 60_000);
      this.deletedUntilMs = until.getTime();
      this.write(this.directory, () => writeFile(`${this.directory}.deleted`, ''));
      this.write(this.directory, () => fs.promises.utimes(`${this.directory}.deleted`, until, until));
    });
  }

  private read(sandbox: string, ended: boolean): void {
    const stored = JSON.parse(fs.readFileSync(this.fileOf(sandbox), 'utf8')) as SandboxRecord;
    this.records.set(sandbox, { ...stored, directory: this.realPath(sandbox), ended });
  }

  private realPath(sandbox: string): string {
    return path.join(this.realTasks, path.relative(this.agentDirectory.tasks, sandbox));
  }

  private fileOf(sandbox: string): string {
    const digest = createHash('sha256')
      .update(path.relative(this.agentDirectory.tasks, sandbox))
      .digest('hex');
    return path.join(this.directory, digest.slice(0, 32));
  }

  /** Changes a file after all earlier changes for the same path. Nothing waits for that, so a hanging disk blocks no start or exit. */
  private write(subject: string, change: () => Promise<unknown>): void {
    this.writes.run(subject, change).catch((error: unknown) => this.failed(error));
  }

  private attempt(action: () => void): void {
    try {
      action();
    } catch (error) {
      this.failed(error);
    }
  }

  /** Logs a failed write instead of throwing, so that no task fails for lack of its record, as on a full disk. */
  private failed(error: unknown): void {
    this.logger.warn(
      { error: String(error) },
      'cannot keep the record of a sandbox, so searches may miss its output',
    );
  }
}
