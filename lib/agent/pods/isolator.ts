import fs from 'node:fs';
import path from 'node:path';
import type { Mount, SpawnOrder } from '../holder/port.js';
import type { Container, Isolator } from '../isolation/types.js';
import { fileName } from '../names.js';
import type { Pod, SharedVolume } from '../types.js';
import { atSandboxEntry } from '../volumes/sandbox-entry.js';

export interface PodIsolatorOptions {
  readonly podOf: (container: Container) => Pod | undefined;
  /** The container of the pod's executor, once its process runs. */
  readonly executorOf: (pod: Pod) => Container | undefined;
  /** Resolves when the executor's process runs or is gone, or the signal is aborted. */
  readonly settled: (pod: Pod, signal: AbortSignal) => Promise<void>;
}

/** Gives a task of a pod its executor's network, and the directories that it shares through the executor's sandbox. */
export class PodIsolator implements Isolator {
  private readonly options: PodIsolatorOptions;

  constructor(options: PodIsolatorOptions) {
    this.options = options;
  }

  async prepare(container: Container, order: SpawnOrder, signal: AbortSignal): Promise<SpawnOrder> {
    const pod = this.options.podOf(container);
    if (pod === undefined) return order;
    await this.options.settled(pod, signal);
    signal.throwIfAborted();
    const executor = this.executorOf(pod);
    const mounts = pod.volumes.flatMap((volume) => share(container, executor, volume, order));
    const joined = withNetworkOf(executor, order);
    return mounts.length === 0 ? joined : { ...joined, mounts: [...(order.mounts ?? []), ...mounts] };
  }

  enter(container: Container, order: SpawnOrder): SpawnOrder {
    const pod = this.options.podOf(container);
    return pod === undefined ? order : withNetworkOf(this.executorOf(pod), order);
  }

  private executorOf(pod: Pod): Container {
    const executor = this.options.executorOf(pod);
    if (executor === undefined || executor.pid === null)
      throw new Error(`executor ${pod.run.executorId} is not running`);
    return executor;
  }
}

function withNetworkOf({ executor, pid }: Container, order: SpawnOrder): SpawnOrder {
  if (executor?.container?.network_infos?.[0]?.name === undefined) return order;
  return { ...order, namespaces: [...(order.namespaces ?? []), `/proc/${pid}/ns/net`] };
}

/** As a link, or as a mount where a link would not do. */
function share(container: Container, executor: Container, volume: SharedVolume, order: SpawnOrder): Mount[] {
  const { containerPath, readOnly, inImage } = volume;
  const source = sharedDirectory(executor.sandbox, volume.path, order);
  if (path.isAbsolute(containerPath)) return [{ source, target: containerPath, readOnly }];
  const mounted = inImage || readOnly;
  fs.mkdirSync(container.sandbox, { recursive: true });
  atSandboxEntry(container.sandbox, containerPath, (entry) =>
    mounted ? fs.mkdirSync(entry) : fs.symlinkSync(source, entry),
  );
  return mounted ? [{ source, target: path.join(container.sandbox, containerPath), readOnly }] : [];
}

/**
 * The executor's sandbox belongs to the agent's user, and no shared directory lies in another. So no task can put a link where
 * the agent looks, and a link that is there is the agent's own, to a persistent volume.
 */
function sharedDirectory(sandbox: string, name: string, { uid, gid }: SpawnOrder): string {
  const volume = path.join(sandbox, name);
  const persistent =
    !name.includes('/') && fs.lstatSync(volume, { throwIfNoEntry: false })?.isSymbolicLink() === true;
  const directory = persistent ? fs.realpathSync(volume) : path.join(sandbox, `shared-${fileName(name)}`);
  fs.mkdirSync(directory, { recursive: true });
  // The first task that uses it becomes its owner.
  if (uid !== undefined && gid !== undefined && process.getuid?.() === 0 && fs.statSync(directory).uid === 0)
    fs.chownSync(directory, uid, gid);
  return directory;
}
