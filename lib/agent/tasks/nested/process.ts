import { spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { constants } from 'node:os';
import { TepuiError } from '../../../base/primitives/index.js';
import { RELAY_CHUNK_BYTES, type agent, type api } from '../../../protocol/wire/index.js';
import { disown, reap } from '../supervisor/reaper.js';
import type { InnerCommand } from '../isolation/types.js';
import { signalNumber } from '../../common/platform/signal-names.js';
import { drain, type NestedOutput, type Stdio } from './stdio.js';

const KEPT_BYTES = 1 << 20;
/** The size added for each chunk, so that `KEPT_BYTES` also bounds the number of chunks. */
const CHUNK_OVERHEAD_BYTES = 256;
const STOP_GRACE_MS = 1000;
const CANNOT_EXECUTE = 126 << 8;

type Chunk = Required<agent.ProcessIOData>;

/** The process of a nested container, with its latest output. A `position` is the number of output chunks before a point. */
export class NestedProcess {
  /** The status as waitpid(2) reports it; null while the process runs. */
  waitStatus: number | null = null;
  readonly pid: number | undefined;
  private readonly command: InnerCommand;
  private readonly stdio: Stdio;
  private readonly changes: EventEmitter = new EventEmitter().setMaxListeners(0);
  private readonly chunks: Chunk[] = [];
  private firstPosition = 0;
  private keptBytes = 0;
  /** The position up to which the reader has the output. Later output is never dropped: the process is paused instead. */
  private acknowledged: number;
  private inputSequence = 0;

  constructor(command: InnerCommand, stdio: Stdio, session: boolean) {
    this.command = command;
    this.stdio = stdio;
    this.acknowledged = session ? 0 : Infinity;
    stdio.input.on('error', () => {}).on('drain', () => this.changes.emit('change'));
    for (const { type, stream } of stdio.outputs)
      stream.on('error', () => {}).on('data', (data: Buffer) => this.append(type, data));
    const { file, argv, env } = stdio.wrap(command);
    try {
      const child = spawn(file, argv.slice(1), {
        argv0: argv[0],
        env,
        stdio: [...stdio.childFds],
        detached: true,
      });
      child.once('error', (error) => this.notStarted(error));
      if (child.pid !== undefined) {
        const finish = command.follow(child.pid);
        disown(child);
        reap(child.pid, (code, signal) => {
          finish();
          this.exited(signal === null ? code! << 8 : signalNumber(signal)!);
        });
      }
      this.pid = child.pid;
    } catch (error) {
      this.notStarted(error as Error);
    }
    stdio.spawned();
  }

  /** Signals the process's group. */
  kill(signal: number = constants.signals.SIGKILL): void {
    if (this.waitStatus !== null || this.pid === undefined) return;
    try {
      const hasReachedCommand = this.command.signal(this.pid, signal);
      if (!hasReachedCommand || signal === constants.signals.SIGKILL) process.kill(-this.pid, signal);
    } catch {
      // The group is empty.
    }
  }

  /** Sends SIGTERM, and SIGKILL after a second. SIGKILL alone would end a container runtime, but not its command. */
  stop(): void {
    if (this.waitStatus !== null) return;
    this.kill(constants.signals.SIGTERM);
    setTimeout(() => this.kill(), STOP_GRACE_MS).unref();
  }

  /** Resolves with the wait status, or with null if `signal` aborts first. */
  async wait(signal: AbortSignal): Promise<number | null> {
    await this.until(() => this.waitStatus !== null, signal);
    return this.waitStatus;
  }

  /** Returns the output from `position` on. If there is none yet, waits for some, for the exit, or until `signal` aborts. */
  async read(position: number, signal: AbortSignal): Promise<api.AgentReplySessionOutput> {
    await this.until(
      () => this.waitStatus !== null || position < this.firstPosition + this.chunks.length,
      signal,
    );
    const from = Math.max(0, position - this.firstPosition);
    let end = from;
    for (let bytes = 0; end < this.chunks.length && bytes < RELAY_CHUNK_BYTES; end++)
      bytes += sizeOf(this.chunks[end]!);
    const output = { chunks: this.chunks.slice(from, end), position: this.firstPosition + end };
    return end >= this.chunks.length && this.waitStatus !== null
      ? { ...output, wait_status: this.waitStatus }
      : output;
  }

  acknowledge(position: number): void {
    this.acknowledged = Math.max(this.acknowledged, position);
    this.trim();
  }

  /**
   * Writes input. Resolves with false, having written nothing, if `signal` aborts while the input is full. A repeated
   * `sequence` is dropped.
   */
  async write(io: agent.ProcessIO, signal: AbortSignal, sequence?: number): Promise<boolean> {
    const { input } = this.stdio;
    if (io.type === 'CONTROL') {
      const size = io.control?.tty_info?.window_size;
      if (size !== undefined) this.stdio.resize(size);
      return true;
    }
    if (io.data?.type !== 'STDIN')
      throw new TepuiError('INVALID_ARGUMENT', 'input must be CONTROL, or DATA of the type STDIN');
    if (!(await this.until(() => !input.writable || !input.writableNeedDrain, signal))) return false;
    if (!input.writable || (sequence !== undefined && sequence <= this.inputSequence)) return true;
    this.inputSequence = sequence ?? this.inputSequence;
    if ((io.data.data?.length ?? 0) === 0) input.end();
    else input.write(io.data.data);
    return true;
  }

  private async until(holds: () => boolean, signal: AbortSignal): Promise<boolean> {
    while (!holds() && !signal.aborted) await once(this.changes, 'change', { signal }).catch(() => {});
    return holds();
  }

  private append(type: NestedOutput['type'], data: Buffer): void {
    this.chunks.push({ type, data });
    this.keptBytes += sizeOf({ type, data });
    this.trim();
    this.changes.emit('change');
  }

  private trim(): void {
    while (this.keptBytes > KEPT_BYTES && this.firstPosition < this.acknowledged) {
      this.keptBytes -= sizeOf(this.chunks.shift()!);
      this.firstPosition++;
    }
    for (const { stream } of this.stdio.outputs) {
      if (this.keptBytes > KEPT_BYTES) stream.pause();
      else stream.resume();
    }
  }

  private notStarted(error: Error): void {
    this.append('STDERR', Buffer.from(`${error.message}\n`));
    this.exited(CANNOT_EXECUTE);
  }

  private exited(waitStatus: number): void {
    if (this.waitStatus !== null) return;
    this.kill();
    for (const output of this.stdio.outputs) for (const data of drain(output)) this.append(output.type, data);
    this.stdio.close();
    this.waitStatus = waitStatus;
    this.changes.emit('change');
  }
}

function sizeOf({ data }: Chunk): number {
  return data.length + CHUNK_OVERHEAD_BYTES;
}
