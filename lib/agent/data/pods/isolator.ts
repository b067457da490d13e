import fs from 'node:fs';
import path from 'node:path';
import { addEntry, giveRoot, makeRoot, statEntry } from '../../common/confined/index.js';
import type { BindMount, SpawnOrder } from '../../tasks/supervisor/port.js';
import type { Container, Isolator } from '../../tasks/isolation/types.js';
import { fileName, realPaths } from '../../common/names.js';
import type { AgentPod, SharedVolume } from '../../common/types.js';
import { hasEntries, isFresh } from '../volumes/first-content.js';
import { findGate } from '../volumes/gates.js';

export interface PodIsolatorOptions {
  readonly podOf: (container: Container) => AgentPod | undefined;
  /** Returns the container of the pod's executor, once its process runs. */
  readonly executorOf: (pod: AgentPod) => Container | undefined;
  /** Returns the directory of the persistent volume that an executor has at this path, if there is one. */
  readonly volumeAt: (executor: Container, containerPath: string) => string | undefined;
  /** Resolves when the executor's process runs or is gone, or the signal is aborted. */
  readonly settled: (pod: AgentPod, signal: AbortSignal) => Promise<void>;
}

/** Gives a task of a pod its executor's network, and the directories that it shares through the executor's sandbox. */
export class PodIsolator implements Isolator {
  private readonly options: PodIsolatorOptions;
  private readonly awaitingExecutor: WeakSet<Container> = new WeakSet();

  constructor(options: PodIsolatorOptions) {
    this.options = options;
  }

  async prepare(container: Container, order: SpawnOrder, signal: AbortSignal): Promise<SpawnOrder> {
    const pod = this.options.podOf(container);
    if (pod === undefined) return order;
    this.awaitingExecutor.add(container);
    await this.options.settled(pod, signal);
    this.awaitingExecutor.delete(container);
    signal.throwIfAborted();
    const executor = this.executorOf(pod);
    // Create the sandbox first, so that the parent directories of a nested volume get the sandbox's owner.
    makeRoot(container.sandbox, order);
    const mounts = pod.volumes.flatMap((volume) =>
      share(container, this.sourceOf(executor, volume, order), volume),
    );
    const joined = withNetworkOf(executor, order);
    return mounts.length === 0 ? joined : { ...joined, mounts: [...(order.mounts ?? []), ...mounts] };
  }

  /** Returns the container of the pod's executor, or undefined if the container is not a pod's task. */
  executorOfTask(container: Container): Container | undefined {
    const pod = this.options.podOf(container);
    return pod && this.options.executorOf(pod);
  }

  isProgressing(container: Container): boolean {
    return this.awaitingExecutor.has(container);
  }

  enter(container: Container, order: SpawnOrder): SpawnOrder {
    const pod = this.options.podOf(container);
    return pod === undefined ? order : withNetworkOf(this.executorOf(pod), order);
  }

  /** Returns the directories that a pod's task must be allowed to enter to use its shared volumes. */
  directoriesOf(container: Container): string[] {
    const pod = this.options.podOf(container);
    const executor = pod && this.options.executorOf(pod);
    if (pod === undefined || executor === undefined) return [];
    return pod.volumes.flatMap((volume) => {
      const persistent = this.options.volumeAt(executor, volume.path);
      const gate = persistent === undefined ? undefined : findGate(persistent);
      if (persistent !== undefined && gate === undefined) return persistent;
      return isMounted(volume) ? [] : (gate ?? executor.sandbox);
    });
  }

  /** Returns the persistent volumes that a task of a pod gets from its executor. */
  volumesOf(container: Container): { directory: string; readOnly: boolean }[] {
    const pod = this.options.podOf(container);
    const executor = pod && this.options.executorOf(pod);
    if (pod === undefined || executor === undefined) return [];
    return pod.volumes.flatMap(({ path: at, readOnly }) => {
      const directory = this.options.volumeAt(executor, at);
      return directory === undefined ? [] : { directory, readOnly };
    });
  }

  /** Returns the real paths of the directories that a pod's task has symlinks to. It trusts no symlink in a sandbox. */
  linkedDirectoriesOf(container: Container): string[] {
    const pod = this.options.podOf(container);
    const executor = pod && this.options.executorOf(pod);
    if (pod === undefined || executor === undefined) return [];
    return pod.volumes
      .filter((volume) => !isMounted(volume))
      .flatMap((volume) => {
        const persistent = this.options.volumeAt(executor, volume.path);
        if (persistent !== undefined) return realPaths([persistent]);
        return realPaths([executor.sandbox]).map((sandbox) => path.join(sandbox, sharedName(volume.path)));
      });
  }

  /**
   * Returns a shared volume's directory on the host, creating it if needed. No task can replace it: the executor's
   * sandbox belongs to the agent's user, and shared directories are not nested.
   */
  private sourceOf(executor: Container, volume: SharedVolume, order: SpawnOrder): string {
    const directory =
      this.options.volumeAt(executor, volume.path) ?? makeShared(executor.sandbox, volume.path);
    if (takesOwnership(directory, volume)) giveRoot(directory, order);
    return directory;
  }

  private executorOf(pod: AgentPod): Container {
    const executor = this.options.executorOf(pod);
    if (executor === undefined || executor.pid === null)
      throw new Error(`executor ${pod.run.executorId} is not running`);
    return executor;
  }
}

/**
 * Returns whether the task becomes the owner of a directory that root still owns. A volume that other services share
 * goes only to a writer, and only while it is empty.
 */
function takesOwnership(directory: string, { readOnly }: SharedVolume): boolean {
  if (fs.statSync(directory).uid !== 0) return false;
  if (findGate(directory) === undefined) return true;
  // A volume that is marked as fresh was empty when the executor started, so a quick sidecar's files do not count.
  return !readOnly && (isFresh(directory) || !hasEntries(directory));
}

function withNetworkOf({ executor, pid }: Container, order: SpawnOrder): SpawnOrder {
  if (executor?.container?.network_infos?.[0]?.name === undefined) return order;
  return { ...order, namespaces: [...(order.namespaces ?? []), `/proc/${pid}/ns/net`] };
}

/**
 * Adds a shared directory to the task's sandbox: as a symlink, or as a mount if it is read-only or the task has an
 * image.
 */
function share({ sandbox }: Container, source: string, volume: SharedVolume): BindMount[] {
  const { containerPath, readOnly, inImage } = volume;
  if (inImage && path.isAbsolute(containerPath)) return [{ source, target: containerPath, readOnly }];
  const mounted = isMounted(volume);
  if (!addEntry(sandbox, containerPath, mounted ? 'directory' : { linkTo: source }))
    throw new Error(
      `the sandbox already has ${containerPath}; give the shared volume another container_path`,
    );
  return mounted ? [{ source, target: path.join(sandbox, containerPath), readOnly }] : [];
}

function isMounted({ inImage, readOnly }: SharedVolume): boolean {
  return inImage || readOnly;
}

function sharedName(volumePath: string): string {
  return `shared-${fileName(volumePath)}`;
}

function makeShared(sandbox: string, volumePath: string): string {
  const name = sharedName(volumePath);
  if (!addEntry(sandbox, name, 'directory') && statEntry(sandbox, name)?.isDirectory() !== true)
    throw new Error(`the executor's sandbox already has ${name}; give the shared volume another path`);
  return path.join(sandbox, name);
}
