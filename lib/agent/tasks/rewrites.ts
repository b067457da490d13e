import { constants } from 'node:os';
import { ORCHESTRATOR_ID, TepuiError } from '../../base/primitives/index.js';
import { hasImage, type api } from '../../protocol/wire/index.js';
import { rewriteFile } from '../common/confined/index.js';
import type { SpawnOrder } from './supervisor/port.js';
import { killProcess } from './supervisor/signals.js';
import type { Container, Isolator } from './isolation/types.js';
import { identityOf, isAlive, type Platform, type ProcessIdentity } from '../common/platform/index.js';
import type { SecretIsolator } from './secrets/isolator.js';

const SECRETS_LIMIT_MS = 5_000;

export interface RewritesOptions {
  readonly platform: Platform;
  readonly secrets: SecretIsolator;
  /** Returns the container's spawn order, whose user owns the rewritten files. */
  readonly orderOf: (container: Container) => SpawnOrder | undefined;
}

interface Running {
  /** The running process, with its start time, since a bare pid may have been reused after an unreported exit. */
  process: ProcessIdentity | undefined;
  revision: number;
  /** True if a file has changed and the signal is not yet sent. */
  isOwed: boolean;
}

/** Rewrites the files of a service's running instance, and signals the instance if any has changed. Calls may be repeated. */
export class Rewrites implements Isolator {
  private readonly options: RewritesOptions;
  private readonly running: WeakMap<Container, Running> = new WeakMap();

  constructor(options: RewritesOptions) {
    this.options = options;
  }

  recover(containers: readonly Container[]): void {
    for (const container of containers) this.update(container);
  }

  update(container: Container): void {
    const { frameworkId, pid } = container;
    if (frameworkId !== ORCHESTRATOR_ID) return;
    const process = pid === null ? undefined : identityOf(this.options.platform, pid);
    this.running.set(container, Object.assign(this.stateOf(container), { process }));
  }

  async serve(container: Container | undefined, call: api.RewriteCall): Promise<void> {
    const { platform, secrets, orderOf } = this.options;
    const state = container && this.running.get(container);
    const order = container && orderOf(container);
    if (container === undefined || state === undefined || order === undefined)
      throw new TepuiError('UNKNOWN_TASK', `task ${call.task_id} has not started yet`);
    if (!Object.hasOwn(constants.signals, call.signal))
      throw new TepuiError('UNSUPPORTED', `this agent does not know the signal ${call.signal}`);
    const values = call.secrets
      ? await secrets.readFiles(container, AbortSignal.timeout(SECRETS_LIMIT_MS))
      : [];
    // Ignore a delayed call from a former leader.
    if (call.revision < state.revision) return;
    state.revision = call.revision;
    const { uid = process.getuid!(), gid = process.getgid!() } = order;
    // A file that is mounted in the container must keep its inode.
    const inPlace = hasImage(container.task?.container);
    for (const { path, content, executable } of call.files) {
      const options = { owner: { uid, gid }, mode: executable ? 0o755 : 0o644, inPlace };
      try {
        if (rewriteFile(container.sandbox, path, content, options)) state.isOwed = true;
      } catch (cause) {
        const { code, message } = cause as NodeJS.ErrnoException;
        const why = code === 'ENOTDIR' ? message : (code ?? message);
        throw new TepuiError('INVALID_ARGUMENT', `${path} cannot be written: ${why}`, { cause });
      }
    }
    if (secrets.replaceFiles(container, values)) state.isOwed = true;
    // A container that is between two processes needs no signal, since the next process reads the new files.
    if (state.isOwed && state.process !== undefined && isAlive(platform, state.process))
      killProcess(state.process.pid, call.signal as NodeJS.Signals);
    state.isOwed = false;
  }

  private stateOf(container: Container): Running {
    return this.running.get(container) ?? { process: undefined, revision: 0, isOwed: false };
  }
}
