import fs from 'node:fs';
import path from 'node:path';
import {
  INLINE_BYTES,
  MAX_RESULT_BYTES,
  errorMessage,
  orElse,
  type TimerHandle,
  type Timers,
} from '../../../base/primitives/index.js';
import { bytesContent, sendContent } from '../../../protocol/files/index.js';
import { taskProducts, type api } from '../../../protocol/wire/index.js';
import { openOwnEntry } from '../../common/confined/index.js';
import type { MasterFiles } from '../../common/master-files.js';
import { RESULT_FILE, sandboxOf, type AgentDirectory } from '../../common/names.js';
import type { AgentTaskStatus, TaskToRun } from '../../common/types.js';
import { readStderrEnd } from '../logs/output.js';
import { removeInputs } from './inputs.js';
import type { OutputSender } from './outputs.js';

const STDERR_BYTES = 4096;
/** How long a failed task waits for its stderr to be stored. After that, its status has only the last `INLINE_BYTES`. */
const STDERR_WAIT_MS = 10_000;
/** How much longer a task that is killed, or whose host shuts down, gets for storing its result and outputs. */
const KILL_WAIT_MS = 3000;

interface ProductsOptions {
  readonly directory: AgentDirectory;
  readonly files: MasterFiles;
  readonly outputs: OutputSender;
  readonly timers: Timers;
}

interface Collection {
  readonly abort: AbortController;
  readonly timers: TimerHandle[];
}

/**
 * Adds to the last status of a scheduler's task its result and outputs or, after a failure, the end of its stderr. This
 * step leaves no record. If the agent dies during it, the task supervisor reports the exit to the next agent process,
 * which begins again.
 */
export class ProductCollector {
  private readonly options: ProductsOptions;
  private readonly running: Map<TaskToRun, Collection> = new Map();
  private closed = false;

  constructor(options: ProductsOptions) {
    this.options = options;
  }

  /** Stores what the task has left, and calls `done` with the completed status. A success fails if it cannot be stored. */
  collect(task: TaskToRun, status: AgentTaskStatus, done: (status: AgentTaskStatus) => void): void {
    const collection: Collection = { abort: new AbortController(), timers: [] };
    this.running.set(task, collection);
    void this.lastStatus(task, status, collection.abort.signal).then((last) => {
      for (const timer of collection.timers) timer.cancel();
      this.running.delete(task);
      if (!this.closed) done(last);
    });
  }

  /** Limits the collection to `KILL_WAIT_MS` more, because the task is being killed. */
  hurry(task: TaskToRun): void {
    this.giveUpAfter(task, KILL_WAIT_MS);
  }

  close(): void {
    this.closed = true;
    for (const { abort } of this.running.values()) abort.abort();
  }

  private giveUpAfter(task: TaskToRun, ms: number): void {
    const collection = this.running.get(task);
    collection?.timers.push(this.options.timers.after(ms, () => collection.abort.abort()));
  }

  private async lastStatus(
    task: TaskToRun,
    status: AgentTaskStatus,
    signal: AbortSignal,
  ): Promise<AgentTaskStatus> {
    if (status.state !== 'FINISHED') return withProducts(status, await this.ofFailure(task, signal));
    try {
      return withProducts(status, await this.ofSuccess(task, signal));
    } catch (error) {
      const why = signal.aborted ? 'was killed before its results were stored' : errorMessage(error);
      const state = signal.aborted ? 'KILLED' : 'FAILED';
      const failure = {
        ...status,
        state,
        source: 'AGENT',
        message: `${status.message}, but ${why}`,
      } as const;
      return withProducts(failure, await this.ofFailure(task, signal));
    }
  }

  private async ofSuccess(task: TaskToRun, signal: AbortSignal): Promise<Partial<api.TaskProducts>> {
    const sandbox = sandboxOf(this.options.directory, task);
    const value = readValue(sandbox);
    const paths = task.work?.outputs ?? [];
    const outputs = await this.options.outputs.send(
      sandbox,
      paths,
      this.options.files.transferFor(task, signal),
    );
    // Ignore errors, since the remaining inputs are deleted with the sandbox.
    await removeInputs(sandbox, task.work?.largeInputs ?? []).catch(() => undefined);
    if (value === undefined) return { outputs };
    if (value.length <= INLINE_BYTES) return { outputs, value };
    try {
      return { outputs, value_file: await this.store(task, value, signal) };
    } catch (cause) {
      throw new Error(`its value cannot be stored: ${errorMessage(cause)}`, { cause });
    }
  }

  private async ofFailure(task: TaskToRun, signal: AbortSignal): Promise<Partial<api.TaskProducts>> {
    const stderr = readStderr(sandboxOf(this.options.directory, task));
    if (stderr.length <= INLINE_BYTES) return { stderr };
    this.giveUpAfter(task, STDERR_WAIT_MS);
    const file = await this.store(task, stderr, signal).catch(() => undefined);
    return { stderr: lastCharacters(stderr, INLINE_BYTES), ...(file && { stderr_file: file }) };
  }

  private async store(task: TaskToRun, bytes: Buffer, signal: AbortSignal): Promise<api.FileReference> {
    const file = await sendContent(this.options.files.transferFor(task, signal), bytesContent(bytes));
    return { ...file, directory: false, executable: false };
  }
}

function withProducts(status: AgentTaskStatus, products: Partial<api.TaskProducts>): AgentTaskStatus {
  const encoded = taskProducts.encode({ stderr: Buffer.alloc(0), outputs: {}, ...products });
  return { ...status, produced: Buffer.from(encoded).toString('base64') };
}

/** Reads the task's value, or returns undefined if the task has not written $TEPUI_RESULT. */
function readValue(sandbox: string): Buffer | undefined {
  // Most tasks write no value, and this check costs one system call.
  if (fs.lstatSync(path.join(sandbox, RESULT_FILE), { throwIfNoEntry: false }) === undefined)
    return undefined;
  const entry = openOwnEntry(sandbox, RESULT_FILE);
  if (typeof entry === 'string') throw new Error(`$TEPUI_RESULT ${entry}`);
  try {
    if (entry.type !== 'file') throw new Error('$TEPUI_RESULT is a directory; list a directory in `outputs`');
    const { size } = entry.stats;
    if (size > MAX_RESULT_BYTES)
      throw new Error(
        `$TEPUI_RESULT has ${size} bytes, and the limit is ${MAX_RESULT_BYTES >> 10} KiB; write a file, and list it in \`outputs\``,
      );
    const value = Buffer.alloc(size);
    return value.subarray(0, fs.readSync(entry.fd, value, 0, size, 0));
  } finally {
    entry.close();
  }
}

/** Returns the end of stderr. Empty if the task never started, or replaced the file with something that is not served. */
function readStderr(sandbox: string): Buffer {
  return orElse(Buffer.alloc(0), () => {
    const end = readStderrEnd({ directory: fs.realpathSync(sandbox), volumes: [] }, STDERR_BYTES + 1);
    return lastCharacters(end, STDERR_BYTES);
  });
}

/** Returns at most the last `bytes` bytes, without the remainder of a split UTF-8 character. */
function lastCharacters(text: Buffer, bytes: number): Buffer {
  if (text.length <= bytes) return text;
  let start = text.length - bytes;
  for (const limit = start + 3; start < limit && (text[start]! & 0xc0) === 0x80;) start++;
  return text.subarray(start);
}
