import { EventEmitter, once } from 'node:events';
import { isPathWithin } from '../../../base/primitives/index.js';
import type { VolumeUse } from '../../../protocol/wire/index.js';
import type { SpawnOrder } from '../../tasks/supervisor/port.js';
import type { Container, Isolator } from '../../tasks/isolation/types.js';

interface Use {
  readonly directory: string;
  /** How the directory is used. A hold with `replace` keeps out all containers, and one with `write` keeps out writers. */
  readonly mode: 'read' | 'write' | 'replace';
  /** If set, this reader keeps out containers that write. Each calls this function before it waits. */
  readonly onWriter?: () => void;
}

/**
 * Tracks who uses each volume's directory: containers, backups, exports and imports. A container's start waits while a
 * backup, export or import excludes it.
 */
export class VolumeDirectoryUsers implements Isolator {
  private readonly usesOf: (container: Container) => Use[];
  private readonly containers: Map<Container, readonly Use[]> = new Map();
  private readonly copies: Set<Use> = new Set();
  private readonly events: EventEmitter = new EventEmitter().setMaxListeners(0);

  constructor(volumesOf: (container: Container) => readonly VolumeUse[], pathOf: (use: VolumeUse) => string) {
    this.usesOf = (container) =>
      volumesOf(container).map((use) => ({ directory: pathOf(use), mode: use.readOnly ? 'read' : 'write' }));
  }

  recover(containers: readonly Container[]): void {
    for (const container of containers) this.update(container);
  }

  async prepare(container: Container, order: SpawnOrder, signal: AbortSignal): Promise<SpawnOrder> {
    while (this.usesOf(container).some((use) => this.isKeptOut(use))) {
      const released = once(this.events, 'released', { signal });
      for (const { directory, mode } of this.usesOf(container))
        if (mode === 'write') for (const other of this.of(directory)) other.onWriter?.();
      await released;
    }
    this.update(container);
    return order;
  }

  update(container: Container): void {
    if (container.executor === undefined && this.containers.has(container)) return;
    this.containers.set(container, this.usesOf(container));
  }

  vacate(container: Container): void {
    this.containers.delete(container);
  }

  /**
   * Holds a directory for an export, import or backup. Returns a function that releases the hold, and may be called
   * twice.
   */
  hold(directory: string, mode: Use['mode']): () => void {
    return this.add({ directory, mode });
  }

  /**
   * Holds a directory so that containers that write must wait. Each calls `onWriter` first. Returns the release
   * function.
   */
  holdAgainstWriters(directory: string, onWriter: () => void): () => void {
    return this.add({ directory, mode: 'read', onWriter });
  }

  all(): Container[] {
    return [...this.containers.keys()];
  }

  writersOf(directory: string): Container[] {
    return [...this.containers]
      .filter(([, uses]) => uses.some((use) => use.directory === directory && use.mode === 'write'))
      .map(([container]) => container);
  }

  private add(use: Use): () => void {
    this.copies.add(use);
    return () => void (this.copies.delete(use) && this.events.emit('released'));
  }

  hasTask(directory: string): boolean {
    return [...this.containers.values()].flat().some((use) => use.directory === directory);
  }

  isUsed(directory: string): boolean {
    return this.of(directory).length > 0;
  }

  containersWithin(parent: string): Container[] {
    return [...this.containers]
      .filter(([, uses]) => uses.some(({ directory }) => isPathWithin(parent, directory)))
      .map(([container]) => container);
  }

  isUsedWithin(parent: string): boolean {
    return (
      this.containersWithin(parent).length > 0 ||
      [...this.copies].some(({ directory }) => isPathWithin(parent, directory))
    );
  }

  isWritten(directory: string): boolean {
    return this.of(directory).some(({ mode }) => mode !== 'read');
  }

  private of(directory: string): Use[] {
    return [...this.copies, ...[...this.containers.values()].flat()].filter(
      (use) => use.directory === directory,
    );
  }

  private isKeptOut({ directory, mode }: Use): boolean {
    return [...this.copies].some(
      (copy) =>
        copy.directory === directory &&
        (copy.mode === 'replace' ||
          ((copy.mode === 'write' || copy.onWriter !== undefined) && mode === 'write')),
    );
  }
}
