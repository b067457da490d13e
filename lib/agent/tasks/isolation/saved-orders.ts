import fs from 'node:fs';
import path from 'node:path';
import { removeFile } from '../../common/confined/index.js';
import type { SpawnOrder } from '../supervisor/port.js';
import type { Container, Isolator } from './types.js';

const NAME_IN_MEMORY = 'order.json';

/**
 * Saves the final spawn order of a restartable container, so that a restart needs no master, registry or download. It
 * must follow all isolators that change the order. Nothing is synced, since a reboot ends the task.
 */
export class SavedOrders implements Isolator {
  private readonly directory: string;
  private readonly memoryOf: (container: Container) => string | undefined;

  /** `memoryOf` returns a container's in-memory directory of secrets. Its order is saved there, since it may contain them. */
  constructor(directory: string, memoryOf: (container: Container) => string | undefined) {
    this.directory = directory;
    this.memoryOf = memoryOf;
  }

  recover(containers: readonly Container[]): void {
    const live = new Set(containers.map(({ id }) => id));
    for (const id of fs.existsSync(this.directory) ? fs.readdirSync(this.directory) : [])
      if (!live.has(id)) removeFile(this.directory, id);
  }

  prepare(container: Container, given: SpawnOrder): SpawnOrder {
    if (container.restartable !== true) return given;
    // Move the clean-up from each exit to the final stop, since the network and the secrets must survive a crash of the process.
    const order = { ...given, afterExit: [], afterStop: given.afterExit ?? [] };
    fs.mkdirSync(this.directory, { recursive: true, mode: 0o700 });
    fs.writeFileSync(this.fileOf(container), JSON.stringify(order), { mode: 0o600 });
    return order;
  }

  restart(container: Container): SpawnOrder {
    const order = JSON.parse(fs.readFileSync(this.fileOf(container), 'utf8')) as SpawnOrder;
    return { ...order, appendsOutput: true };
  }

  /** Deletes the saved order. An order in the directory of secrets is deleted with that directory. */
  destroy(container: Container): void {
    if (container.restartable === true) removeFile(this.directory, container.id);
  }

  private fileOf(container: Container): string {
    const memory = this.memoryOf(container);
    return memory === undefined ? path.join(this.directory, container.id) : path.join(memory, NAME_IN_MEMORY);
  }
}
