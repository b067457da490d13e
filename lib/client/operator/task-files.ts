import { TepuiError } from '../../base/primitives/index.js';
import type { agent, mesos, api } from '../../protocol/wire/index.js';

/**
 * Sends a request to a task's agent, and retries while the agent is unreachable. The request must be safe to repeat.
 */
export type AskAgent = (
  request: Omit<api.AgentRequest, 'agent_id' | 'task' | 'without_root'>,
) => Promise<api.AgentReply>;

/** The options of `TaskFiles.logs`. */
export interface LogOptions {
  /** Set to true to read stderr. Default: stdout. */
  readonly stderr?: boolean;
  /** Set to true to keep yielding new output until the task has ended. Default: false. */
  readonly follow?: boolean;
  /** Starts this many lines before the end of the output, but at most 1 MiB before it. Default: all output. */
  readonly tailLines?: number;
  /** Called when log rotation has deleted output before it was read. */
  readonly onSkipped?: () => void;
  /** Called when the last `tailLines` lines exceed 1 MiB, so that fewer lines are returned. */
  readonly onTailCut?: () => void;
}

/**
 * Reads the output and the sandbox of one task, even after the task has ended. Paths are relative to the sandbox. A
 * call rejects with NO_FILE if the sandbox or the file does not exist.
 */
export class TaskFiles {
  private readonly ask: AskAgent;

  constructor(ask: AskAgent) {
    this.ask = ask;
  }

  /**
   * Yields all output that the agent still keeps, oldest first, across rotated files. The next chunk is fetched only
   * when the caller asks for it.
   */
  async *logs(options: LogOptions = {}): AsyncGenerator<Uint8Array, void> {
    const { stderr = false, follow = false, tailLines = null } = options;
    const tail = tailLines === null ? {} : { tail_lines: tailLines };
    for (let cursor = ''; ;) {
      const output = requireReplyField(
        (await this.ask({ read_output: { stderr, cursor, wait: follow, ...tail } })).output,
      );
      if (output.skipped) options.onSkipped?.();
      if (output.tail_cut === true) options.onTailCut?.();
      if (output.data.length > 0) yield output.data;
      if (!output.more && (output.ended || !follow)) return;
      cursor = output.cursor;
    }
  }

  /** Lists a directory of the sandbox, by default its root. */
  async list(path: string = '.'): Promise<readonly mesos.FileInfo[]> {
    const response = await this.call({ type: 'LIST_FILES', list_files: { path } });
    return requireReplyField(response?.type === 'LIST_FILES' ? response.list_files : null).file_infos ?? [];
  }

  /**
   * Reads up to `length` bytes of a file from the byte `offset`, but at most 128 KiB. `size` in the result is the size
   * of the whole file.
   */
  async read(
    path: string,
    offset: number = 0,
    length?: number,
  ): Promise<{ readonly size: number; readonly data: Uint8Array }> {
    const read_file = {
      path,
      offset: String(offset),
      ...(length === undefined ? {} : { length: String(length) }),
    };
    const response = await this.call({ type: 'READ_FILE', read_file });
    const { size, data } = requireReplyField(response?.type === 'READ_FILE' ? response.read_file : null);
    return { size: Number(size), data };
  }

  /** Yields a whole file in chunks. Bytes that are appended after the download has started are left out. */
  async *download(path: string): AsyncGenerator<Uint8Array, void> {
    for (let offset = 0, end: number | undefined; offset !== end;) {
      const { size, data } = await this.read(path, offset, end === undefined ? undefined : end - offset);
      if (data.length === 0) return;
      end ??= size;
      offset += data.length;
      yield data;
    }
  }

  private async call(call: agent.Call): Promise<agent.Response | undefined> {
    return (await this.ask({ call })).response;
  }
}

export function requireReplyField<T>(part: T | null | undefined): T {
  if (part === null || part === undefined)
    throw new TepuiError('UNSUPPORTED', 'the reply of the agent lacks the requested data');
  return part;
}
