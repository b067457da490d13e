/** `tepui run --download`: copies files out of the sandboxes of tasks that have succeeded. */
import { randomBytes } from 'node:crypto';
import { constants, createWriteStream, statSync } from 'node:fs';
import { mkdir, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { pipeline } from 'node:stream/promises';
import { MEGABYTE, TepuiError, errorMessage, formatSize } from '../../../base/primitives/index.js';
import type { TaskFiles } from '../../../client/index.js';
import type { mesos } from '../../../protocol/wire/index.js';
import { FOLLOW_TIMEOUT_MS } from '../commands/files.js';
import type { Context } from '../context.js';
import { ProgressBar } from '../progress.js';
import { printable } from '../table.js';

export interface DownloadFlags {
  readonly download?: readonly string[];
  readonly downloadTo?: string;
  readonly upload?: string;
}

/** A task whose files are wanted. They go to `subdirectory` of `--download-to`. */
export interface DownloadSource {
  readonly frameworkId: string;
  readonly taskId: string;
  readonly subdirectory: string;
}

export class RunDownloads {
  private readonly context: Context;
  private readonly paths: readonly string[];
  private readonly to: string;
  /** The task's working directory within its sandbox. */
  private readonly base: string;
  private readonly bar: ProgressBar;

  /** Throws USAGE, so that a bad flag is found before the tasks run. */
  constructor(context: Context, { download = [], downloadTo, upload }: DownloadFlags) {
    if (download.length === 0 && downloadTo !== undefined)
      throw new TepuiError('USAGE', '--download-to needs --download');
    this.context = context;
    this.paths = [...new Set(download.map(relativePath))];
    this.to = downloadTo ?? '.';
    this.base = upload === undefined ? '' : 'upload';
    this.bar = new ProgressBar(context);
    if (this.to === '' || statSync(this.to, { throwIfNoEntry: false })?.isDirectory() === false)
      throw new TepuiError('USAGE', `--download-to ${JSON.stringify(this.to)} is not a directory`);
  }

  /** Resolves with whether everything has arrived. It reports each failure, and goes on with the other paths. */
  async fetch(sources: readonly DownloadSource[], signal: AbortSignal): Promise<boolean> {
    if (this.paths.length === 0) return true;
    const { io, json } = this.context;
    const operator = this.context.operator();
    const close = (): void => operator.close();
    signal.addEventListener('abort', close);
    let isComplete = true;
    for (const { frameworkId, taskId, subdirectory } of sources)
      for (const wanted of this.paths) {
        const files = operator.taskFiles(frameworkId, taskId, FOLLOW_TIMEOUT_MS);
        const local = path.join(this.to, subdirectory, wanted);
        const outcome = await this.copyPath(files, path.posix.join(this.base, wanted), local).catch(
          errorMessage,
        );
        this.bar.clear();
        if (signal.aborted) return false;
        isComplete &&= typeof outcome === 'number';
        if (typeof outcome === 'string')
          io.err(`tepui: ${printable(`cannot download ${wanted} of ${taskId}: ${outcome}`)}\n`);
        else if (!json) io.err(`tepui: downloaded ${printable(local)} (${formatSize(outcome)})\n`);
      }
    signal.removeEventListener('abort', close);
    close();
    return isComplete;
  }

  /** Resolves with the number of bytes. */
  private async copyPath(files: TaskFiles, remote: string, local: string): Promise<number> {
    const siblings = await files.list(path.posix.dirname(remote));
    const entry = siblings.find((one) => path.posix.basename(one.path) === path.posix.basename(remote));
    if (entry === undefined) throw new Error('the task has not written it');
    if (!isCopied(entry)) throw new Error('it is neither a regular file nor a directory');
    await mkdir(path.dirname(local), { recursive: true });
    return this.copyEntry(files, entry, remote, local);
  }

  private async copyEntry(
    files: TaskFiles,
    entry: mesos.FileInfo,
    remote: string,
    local: string,
  ): Promise<number> {
    if (typeOf(entry) === constants.S_IFREG) return this.copyFile(files, entry, remote, local);
    await mkdir(local, { recursive: true });
    let bytes = 0;
    for (const child of await files.list(remote)) {
      const name = path.posix.basename(child.path);
      if (isCopied(child) && !['', '.', '..'].includes(name))
        bytes += await this.copyEntry(files, child, `${remote}/${name}`, path.join(local, name));
      else {
        this.bar.clear();
        this.context.io.err(
          `tepui: skipped ${printable(path.join(local, name))}, which is not a regular file\n`,
        );
      }
    }
    return bytes;
  }

  /** A failed transfer leaves an earlier file of that name as it was. */
  private async copyFile(
    files: TaskFiles,
    entry: mesos.FileInfo,
    remote: string,
    local: string,
  ): Promise<number> {
    const partial = path.join(path.dirname(local), `.tepui-${randomBytes(8).toString('hex')}`);
    const mode = ((entry.mode ?? 0) & constants.S_IXUSR) === 0 ? 0o666 : 0o777;
    const { bar } = this;
    let bytes = 0;
    async function* counted(): AsyncGenerator<Uint8Array, void> {
      for await (const data of files.download(remote)) {
        bytes += data.length;
        if (bytes > MEGABYTE)
          bar.update(Math.ceil(bytes / MEGABYTE), Math.ceil(Number(entry.size) / MEGABYTE), `MB of ${local}`);
        yield data;
      }
    }
    try {
      await pipeline(counted(), createWriteStream(partial, { flags: 'wx', mode }));
      await rename(partial, local);
      return bytes;
    } finally {
      await rm(partial, { force: true });
    }
  }
}

function typeOf({ mode = 0 }: mesos.FileInfo): number {
  return mode & constants.S_IFMT;
}

function isCopied(entry: mesos.FileInfo): boolean {
  return typeOf(entry) === constants.S_IFREG || typeOf(entry) === constants.S_IFDIR;
}

function relativePath(given: string): string {
  const normal = path.posix.normalize(given).replace(/(?<=.)\/$/, '');
  if (normal !== '.' && !/^(?:\/|\.\.(?:\/|$))/.test(normal)) return normal;
  throw new TepuiError(
    'USAGE',
    `--download ${JSON.stringify(given)} must name a file or directory below the task's working directory, such as out/model.pt`,
  );
}
