import fs from 'node:fs';
import path from 'node:path';
import { TepuiError } from '../../base/primitives/index.js';
import type { api } from '../../protocol/wire/index.js';
import { makeRoot, removeFile, rewriteFile } from '../common/confined/index.js';
import type { SpawnOrder } from '../tasks/supervisor/port.js';
import type { Container, Isolator } from '../tasks/isolation/types.js';
import type { MpiLaunchers } from './mpi.js';

type Variables = Readonly<Record<string, string>>;

export interface BarrierOptions {
  /** The directory that stores each released task's variables, for checks and `exec`. It is not synced: a reboot ends tasks. */
  readonly directory: string;
  /** Returns the container's IP address, or undefined if it uses the host's network. */
  readonly addressOf: (container: Container) => string | undefined;
  readonly launchers: MpiLaunchers;
  readonly onPrepared: (container: Container, launcherKey: string | undefined) => void;
}

/**
 * Holds a task of a gang between its preparation and its start, until the orchestrator releases it. The wait leaves no
 * record, so after a restart the agent prepares the task and reports it as prepared again.
 */
export class GangBarrier implements Isolator {
  private readonly options: BarrierOptions;
  private readonly waiting: WeakMap<Container, (call: api.RewriteCall) => void> = new WeakMap();
  private readonly released: WeakSet<Container> = new WeakSet();

  constructor(options: BarrierOptions) {
    this.options = options;
  }

  recover(containers: readonly Container[]): void {
    const { directory } = this.options;
    const live = new Map(containers.map((container) => [container.id, container]));
    for (const id of fs.existsSync(directory) ? fs.readdirSync(directory) : []) {
      const container = live.get(id);
      if (container === undefined) removeFile(directory, id);
      else this.released.add(container);
    }
  }

  async prepare(container: Container, given: SpawnOrder, signal: AbortSignal): Promise<SpawnOrder> {
    if (container.held !== true) return given;
    const { files, release } = await this.wait(container, signal);
    const address = this.options.addressOf(container) ?? '';
    if (address !== release!.address)
      throw new Error(
        `the agent prepared the task again, at the address ${address}, after the other ranks were given ${release!.address}`,
      );
    const mpi = release!.mpi && (await this.options.launchers.install(container, given, release!.mpi));
    const order = mpi?.order ?? given;
    const defaults = Object.entries(mpi?.variables ?? {}).filter(([name]) => !Object.hasOwn(order.env, name));
    const env = { ...Object.fromEntries(defaults), ...release!.env };
    writeFiles(order, [...files, ...(mpi?.files ?? [])]);
    fs.mkdirSync(this.options.directory, { recursive: true, mode: 0o700 });
    fs.writeFileSync(this.fileOf(container), JSON.stringify(env), { mode: 0o600 });
    this.released.add(container);
    return { ...order, env: { ...order.env, ...env } };
  }

  /** Lets a held task start. A repeated call has no effect. Throws UNKNOWN_TASK if the task is not prepared. */
  release(container: Container | undefined, call: api.RewriteCall): void {
    if (container !== undefined && this.released.has(container)) return;
    const proceed = container && this.waiting.get(container);
    if (proceed === undefined) throw new TepuiError('UNKNOWN_TASK', `task ${call.task_id} is not prepared`);
    proceed(call);
  }

  /** Whether the task waits at the barrier, where the gang's `startTimeLimit` applies instead of the start timeout. */
  isProgressing(container: Container): boolean {
    return this.waiting.has(container);
  }

  enter(container: Container, order: SpawnOrder): SpawnOrder {
    if (!this.released.has(container)) return order;
    const variables = JSON.parse(fs.readFileSync(this.fileOf(container), 'utf8')) as Variables;
    return { ...order, env: { ...order.env, ...variables } };
  }

  destroy(container: Container): void {
    if (this.released.delete(container)) removeFile(this.options.directory, container.id);
  }

  private async wait(container: Container, signal: AbortSignal): Promise<api.RewriteCall> {
    signal.throwIfAborted();
    const { launchers, onPrepared } = this.options;
    const key = container.launch.barrier?.mpi ? launchers.keys.publicKey(container.id) : undefined;
    try {
      return await new Promise((resolve, reject) => {
        signal.addEventListener('abort', () => reject(signal.reason as Error), { once: true });
        this.waiting.set(container, resolve);
        onPrepared(container, key);
      });
    } finally {
      this.waiting.delete(container);
    }
  }

  private fileOf({ id }: Container): string {
    return path.join(this.options.directory, id);
  }
}

function writeFiles(order: SpawnOrder, files: api.RewriteCall['files']): void {
  if (files.length === 0) return;
  makeRoot(order.sandbox, order);
  const { uid = process.getuid!(), gid = process.getgid!() } = order;
  for (const { path: file, content, executable } of files) {
    const mode = executable ? 0o755 : 0o644;
    try {
      rewriteFile(order.sandbox, file, content, { owner: { uid, gid }, mode, inPlace: false });
    } catch (cause) {
      throw new Error(`${file} cannot be written: ${(cause as Error).message}`, { cause });
    }
  }
}
