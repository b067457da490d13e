import { randomUUID } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { MEGABYTE, errorMessage } from '../../../base/primitives/index.js';
import { Semaphore, announceBulkWork } from '../../../base/tools/index.js';
import {
  MOST_ENTRIES,
  archiveContent,
  listDirectoryInTurns,
  sendContent,
  type Transfer,
} from '../../../protocol/files/index.js';
import type { api } from '../../../protocol/wire/index.js';
import {
  TreeReader,
  TreeWriter,
  makeRoot,
  mayRead,
  openOwnEntry,
  removeTree,
  type OwnEntry,
  type TreeEntry,
} from '../../common/confined/index.js';
import { shown } from '../../common/confined/tree.js';
import { descriptorContent } from '../../common/descriptor-content.js';
import type { FetcherLimits } from '../fetcher/limits.js';

type Limits = Pick<FetcherLimits, 'concurrency' | 'maxDownloadMb'>;

/** Sends tasks' output files to the masters' file store. It must cope with a process that still changes them meanwhile. */
export class OutputSender {
  private readonly staging: string;
  private readonly limits: Limits;
  private readonly permits: Semaphore;
  private cleared: Promise<void> = Promise.resolve();

  /** `staging` is the directory for copies of outputs. Nothing else may use it, and only the agent can enter its parent. */
  constructor(staging: string, limits: Limits) {
    this.staging = staging;
    this.limits = limits;
    this.permits = new Semaphore(limits.concurrency);
  }

  /** Deletes the copies that an earlier agent process has left. */
  recover(): void {
    if (fs.existsSync(this.staging)) this.cleared = removeTree(this.staging).catch(() => {});
  }

  /** Stores the outputs. Rejects with the rest of a sentence that names the output, such as `its output "a" is missing`. */
  async send(
    sandbox: string,
    outputs: readonly string[],
    transfer: Transfer,
  ): Promise<Record<string, api.FileReference>> {
    // Check all outputs first, so that a task that fails for its last output has not filled the store with the others.
    for (const output of outputs) openOutput(sandbox, output).close();
    const counted = { ...transfer, onProgress: announceBulkWork };
    const stored: [string, api.FileReference][] = [];
    for (const output of outputs)
      stored.push([
        output,
        await this.permits.run(() => this.sendOne(sandbox, output, counted), transfer.signal),
      ]);
    return Object.fromEntries(stored);
  }

  private async sendOne(sandbox: string, output: string, transfer: Transfer): Promise<api.FileReference> {
    const entry = openOutput(sandbox, output);
    try {
      if (entry.type === 'directory') return await this.sendDirectory(sandbox, entry.path, transfer);
      const { size, mode } = entry.stats;
      this.checkSize(size);
      const file = await sendContent(transfer, descriptorContent(entry.fd, size));
      return { ...file, directory: false, executable: (mode & 0o100) !== 0 };
    } catch (cause) {
      throw new Error(`its output ${JSON.stringify(output)} cannot be stored: ${errorMessage(cause)}`, {
        cause,
      });
    } finally {
      entry.close();
    }
  }

  /** Packs and sends a directory. The packing code follows paths, so it gets a copy that no task can change. */
  private async sendDirectory(
    sandbox: string,
    source: string,
    transfer: Transfer,
  ): Promise<api.FileReference> {
    await this.cleared;
    const copy = path.join(this.staging, randomUUID());
    makeRoot(copy);
    try {
      const reader = new TreeReader(source, { xattrs: false });
      const writer = new TreeWriter(copy, { keepsPrivileges: () => false, maxBytes: Infinity });
      await writer.write(this.checked(reader.entries(), fs.statSync(sandbox), transfer.signal));
      if (reader.changed) throw new Error(`a process still writes to it: ${reader.notes.lines().join('; ')}`);
      const root = fs.realpathSync(copy);
      const { entries, skipped } = await listDirectoryInTurns(root, { ignoring: false });
      for (const [reason, [first]] of skipped)
        throw new Error(
          `${JSON.stringify(first)} would be left out ${reason}; delete or replace it in the task`,
        );
      const file = await sendContent(transfer, archiveContent(root, entries));
      return { ...file, directory: true, executable: false };
    } finally {
      await removeTree(copy);
    }
  }

  /** Yields the entries with the agent as their owner. Throws for one that the task's user may not read, or beyond the limits. */
  private async *checked(
    entries: AsyncIterable<TreeEntry>,
    user: fs.Stats,
    signal: AbortSignal | undefined,
  ): AsyncGenerator<TreeEntry> {
    const agent = { uid: process.getuid!(), gid: process.getgid!() };
    let [count, bytes] = [0, 0];
    for await (const entry of entries) {
      signal?.throwIfAborted();
      announceBulkWork();
      const isDirectory = entry.type === 'directory';
      if (entry.type !== 'symlink' && !mayRead(entry, isDirectory, user))
        throw new Error(`${shown(entry.path)} belongs to another user, and the task's user may not read it`);
      if (count++ > MOST_ENTRIES)
        throw new Error(`it has more than ${MOST_ENTRIES} files and directories; put them into one archive`);
      if (entry.type === 'file') this.checkSize((bytes += entry.size));
      const own = { ...entry, ...agent, mode: isDirectory ? 0o700 : 0o600 | (entry.mode & 0o100) };
      yield own.type === 'file' ? { ...own, data: untilAborted(own.data, signal) } : own;
    }
  }

  /** Refuses an oversized output. The masters' default limit is lower, but they learn the size only after one full read. */
  private checkSize(bytes: number): void {
    const { maxDownloadMb } = this.limits;
    if (bytes > maxDownloadMb * MEGABYTE)
      throw new Error(
        `it is larger than ${maxDownloadMb} MB (fetcher.maxDownloadMb); keep it in your own storage`,
      );
  }
}

function openOutput(sandbox: string, output: string): OwnEntry {
  const entry = openOwnEntry(sandbox, output);
  if (typeof entry === 'string') throw new Error(`its output ${JSON.stringify(output)} ${entry}`);
  return entry;
}

async function* untilAborted(
  data: AsyncIterable<Buffer>,
  signal: AbortSignal | undefined,
): AsyncGenerator<Buffer> {
  for await (const part of data) {
    signal?.throwIfAborted();
    yield part;
  }
}
