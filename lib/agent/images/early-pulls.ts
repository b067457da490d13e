import { randomUUID } from 'node:crypto';
import { TepuiError, type Timers } from '../../base/primitives/index.js';
import { parseContainerSpec, type api } from '../../protocol/wire/index.js';
import { unlessAborted } from '../common/abort.js';
import type { ContainerSettings } from '../common/container-settings.js';
import { imageSourceOf } from './store/source.js';
import type { ImageStore } from './store/store.js';

/** A pull is dropped if the masters have not asked about it for this long. Its image may then be pruned. */
const IDLE_MS = 60_000;

interface EarlyPull {
  readonly done: Promise<true>;
  readonly stop: () => void;
  idle?: { cancel(): void };
}

/** Pulls the image of a task's successor while the task still runs, which shortens the downtime of an update. */
export class EarlyPulls {
  private readonly store: Pick<ImageStore, 'acquire' | 'release'>;
  private readonly settings: ContainerSettings;
  private readonly timers: Timers;
  private readonly pulls: Map<string, EarlyPull> = new Map();

  constructor(store: Pick<ImageStore, 'acquire' | 'release'>, settings: ContainerSettings, timers: Timers) {
    this.store = store;
    this.settings = settings;
    this.timers = timers;
  }

  /**
   * Starts or joins the pull, and returns true once it is done. If the signal aborts first, returns false and keeps
   * pulling.
   */
  async pull(taskId: string, wanted: api.RewriteCallPull, signal: AbortSignal): Promise<boolean> {
    const key = `${taskId} ${wanted.image} ${wanted.role} ${wanted.force}`;
    const pull = this.pulls.get(key) ?? this.start(key, wanted);
    pull.idle?.cancel();
    pull.idle = this.timers.after(IDLE_MS, pull.stop);
    try {
      return (await unlessAborted(pull.done, signal)) ?? false;
    } catch (error) {
      pull.stop();
      throw new TepuiError('BAD_SPEC', (error as Error).message);
    }
  }

  close(): void {
    for (const { stop } of this.pulls.values()) stop();
  }

  private start(key: string, { image, role, force }: api.RewriteCallPull): EarlyPull {
    const [user, abort] = [randomUUID(), new AbortController()];
    const acquire = async (): Promise<true> => {
      const source = imageSourceOf(
        parseContainerSpec({ type: 'DOCKER', docker: { image } }),
        this.settings,
        role,
      );
      await this.store.acquire(user, source, force, abort.signal);
      return true;
    };
    const pull: EarlyPull = {
      done: acquire(),
      stop: () => {
        pull.idle?.cancel();
        abort.abort();
        this.pulls.delete(key);
        const release = (): void => this.store.release(user);
        pull.done.then(release, release);
      },
    };
    this.pulls.set(key, pull);
    return pull;
  }
}
