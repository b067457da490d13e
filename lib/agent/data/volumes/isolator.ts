import fs from 'node:fs';
import path from 'node:path';
import { hasImage } from '../../../protocol/wire/index.js';
import { addEntry, giveRoot, makeRoot, removeLink, statEntry } from '../../common/confined/index.js';
import type { BindMount, ProcessUser, SpawnOrder } from '../../tasks/supervisor/port.js';
import type { Container, Isolator } from '../../tasks/isolation/types.js';
import { isSamePath } from '../../common/names.js';
import type { AttachedVolume } from '../../common/types.js';
import { findGate } from './gates.js';
import { checkNotOfOtherTeam, isOfTeam } from './ownership.js';
import type { VolumeStore } from './store.js';

/** The directory of each volume, by `container_path`. */
type Attached = Map<string, string>;

/**
 * Attaches persistent volumes to sandboxes: as symlinks, or as mounts if they are read-only or the container has an
 * image.
 */
export class VolumeIsolator implements Isolator {
  private readonly store: VolumeStore;
  private readonly usesOf: (container: Container) => readonly AttachedVolume[];
  private readonly attached: Map<Container, Attached> = new Map();

  /** `usesOf` returns the volumes of a container, and those of its tasks that have not terminated. */
  constructor(store: VolumeStore, usesOf: (container: Container) => readonly AttachedVolume[]) {
    this.store = store;
    this.usesOf = usesOf;
  }

  recover(containers: readonly Container[]): void {
    for (const container of containers) {
      const present = this.usesOf(container).filter(
        ({ containerPath }) => statEntry(container.sandbox, containerPath) !== undefined,
      );
      for (const use of present) this.of(container).set(use.containerPath, this.store.pathOf(use.volume));
    }
  }

  prepare(container: Container, order: SpawnOrder): SpawnOrder {
    const uses = this.usesOf(container);
    if (uses.length === 0) return order;
    const { uid, gid } = order.owner ?? order;
    const owner = uid === undefined || gid === undefined ? undefined : { uid, gid };
    makeRoot(container.sandbox, owner);
    const inImage = hasImage((container.task ?? container.executor)?.container);
    const mounts: BindMount[] = [];
    for (const use of uses) {
      if (use.readOnly && !(isRoot() && process.platform === 'linux'))
        throw new Error(
          `volume ${use.volume.id} is read-only, which needs an agent that runs as root on Linux`,
        );
      const mounted = inImage || use.readOnly;
      const source = this.attach(container, use, mounted, owner);
      const target = path.join(container.sandbox, use.containerPath);
      if (mounted && source !== null) mounts.push({ source, target, readOnly: use.readOnly });
    }
    return mounts.length === 0 ? order : { ...order, mounts: [...(order.mounts ?? []), ...mounts] };
  }

  /** Attaches and detaches volumes in a running executor's sandbox, as its tasks start and finish. */
  update(container: Container): void {
    if (container.executor === undefined) return;
    const uses = this.usesOf(container);
    for (const [containerPath, directory] of this.attached.get(container) ?? []) {
      const used = uses.some(
        (use) => use.containerPath === containerPath && this.store.pathOf(use.volume) === directory,
      );
      if (!used) this.detach(container, containerPath);
    }
    for (const use of uses) this.attach(container, use, false);
  }

  vacate(container: Container): void {
    try {
      for (const containerPath of this.attached.get(container)?.keys() ?? [])
        this.detach(container, containerPath);
    } finally {
      this.attached.delete(container);
    }
  }

  /** Returns the directories of the volumes that are attached to a sandbox. */
  directoriesIn(sandbox: string): string[] {
    return [...this.attached].flatMap(([container, one]) =>
      container.sandbox === sandbox ? [...one.values()] : [],
    );
  }

  /**
   * Returns the directories that the container's user must be allowed to enter for its volumes. For a shared volume
   * that is the closed directory around it, unless an image mounts the volume.
   */
  directoriesOf(container: Container): string[] {
    const inImage = hasImage((container.task ?? container.executor)?.container);
    return [...(this.attached.get(container)?.values() ?? [])].flatMap((directory) => {
      const gate = findGate(directory);
      return gate === undefined ? directory : inImage ? [] : gate;
    });
  }

  /** Returns the directory of the executor's volume at this path, provided that the volume is writable or shared. */
  podVolumeAt(container: Container, containerPath: string): string | undefined {
    const use = this.usesOf(container).find(
      (one) => (!one.readOnly || one.keepsOwner === true) && isSamePath(one.containerPath, containerPath),
    );
    return use && this.store.pathOf(use.volume);
  }

  /**
   * Adds a volume's symlink or mount point to the sandbox. Returns the volume's directory, or null if it was attached
   * already.
   */
  private attach(
    container: Container,
    use: AttachedVolume,
    mounted: boolean,
    owner?: ProcessUser,
  ): string | null {
    const { volume, containerPath } = use;
    if (this.of(container).get(containerPath) === this.store.pathOf(volume)) return null;
    if (container.launch.used_volume_paths.includes(containerPath) && !this.store.exists(volume))
      throw new Error(
        `volume ${containerPath} has held data, but ${this.store.pathOf(volume)} is missing; if \`tepui volumes orphans\` lists it, run \`tepui volumes adopt\`; otherwise put it back with \`tepui backups restore\` or \`tepui volumes import\`, or start empty with \`tepui services replace\``,
      );
    const mounts = container.launch.filled_mounts;
    // Mark a new shared volume as fillable from an image even if this task fills nothing, since a later one may.
    const isShared = use.keepsOwner === true;
    const directory = this.store.open(volume, isShared || mounts.length > 0);
    checkNotOfOtherTeam(container, directory, (owner ?? fs.statSync(container.sandbox)).uid);
    // As in Mesos, only the top directory changes its owner, and not while another container uses it. A shared volume
    // changes only while it is empty and belongs to root.
    const isFree = isShared
      ? fs.statSync(directory).uid === 0 && this.store.isEmpty(volume)
      : !this.inUse(directory);
    // A pod's executor leaves a team's volume with its owner, so that each of the pod's tasks is checked against that.
    const isKept = container.executor?.type === 'DEFAULT' && isOfTeam(container, directory);
    if (!use.readOnly && isFree && !isKept) giveRoot(directory, owner ?? fs.statSync(container.sandbox));
    // Remove a stale symlink, whose task may have finished while the agent was down.
    if (!this.of(container).has(containerPath)) removeLink(container.sandbox, containerPath);
    if (!addEntry(container.sandbox, containerPath, mounted ? 'directory' : { linkTo: directory }))
      throw new Error(
        `volume ${volume.id}: the sandbox already has ${containerPath}; use another container_path`,
      );
    this.of(container).set(containerPath, directory);
    return directory;
  }

  /** Removes a volume's symlink from the sandbox. A mount needs no removal, since it ends with its container. */
  private detach(container: Container, containerPath: string): void {
    this.of(container).delete(containerPath);
    removeLink(container.sandbox, containerPath);
  }

  private inUse(directory: string): boolean {
    return [...this.attached.values()].some((one) => [...one.values()].includes(directory));
  }

  private of(container: Container): Attached {
    const attached = this.attached.get(container) ?? new Map<string, string>();
    this.attached.set(container, attached);
    return attached;
  }
}

function isRoot(): boolean {
  return process.getuid?.() === 0;
}
