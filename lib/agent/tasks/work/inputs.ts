import { plainPath } from '../../../protocol/files/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { removeEntries, removeFile } from '../../common/confined/index.js';
import type { MasterFiles } from '../../common/master-files.js';
import type { Fetcher } from '../fetcher/index.js';
import type { Container, Isolator } from '../isolation/types.js';
import { taskOfProcess } from '../processes/names.js';
import { fetchUnprivileged } from '../processes/unprivileged-fetch.js';
import type { SpawnOrder } from '../supervisor/port.js';

const LARGE_BYTES = 1 << 20;

/** Fetches the inputs of a scheduler's task, or a stored upload. It must follow the image's isolator, which chooses the user. */
export class InputIsolator implements Isolator {
  private readonly fetcher: Fetcher;
  private readonly files: MasterFiles;
  private readonly fetching: WeakSet<Container> = new WeakSet();

  constructor(fetcher: Fetcher, files: MasterFiles) {
    this.fetcher = fetcher;
    this.files = files;
  }

  async prepare(container: Container, order: SpawnOrder, signal: AbortSignal): Promise<SpawnOrder> {
    const { stored: work, sandbox } = container;
    if (work === undefined || Object.keys(work.inputs).length === 0) return order;
    const { uid, gid, groups = [] } = order;
    const task = taskOfProcess(container.name);
    const onOver = (): void => void this.fetching.delete(container);
    const request = {
      uris: [],
      inputs: { work, transfer: (shared: AbortSignal) => this.files.transferFor(task, shared) },
      sandbox,
      user: uid === undefined || gid === undefined ? undefined : { uid, gid, groups },
      signal,
      onTimeout: onOver,
    };
    this.fetching.add(container);
    const fetched = order.imageOnly ? fetchUnprivileged(this.fetcher, request) : this.fetcher.fetch(request);
    await fetched.finally(onOver);
    return order;
  }

  isProgressing(container: Container): boolean {
    return this.fetching.has(container);
  }
}

/**
 * Returns the inputs to delete after a success, since a thousand ended sandboxes would each keep a copy. Those that
 * overlap an output stay, because the next agent process may have to store the outputs again.
 */
export function largeInputs({ inputs, outputs }: api.TaskLaunchWork): string[] {
  const overlaps = (a: string, b: string): boolean => `${a}/`.startsWith(`${b}/`) || b.startsWith(`${a}/`);
  return Object.entries(inputs)
    .map(([name, file]) => [plainPath(name), file] as const)
    .filter(([name, { size, directory }]) => size >= LARGE_BYTES && !(directory && name.includes('/')))
    .map(([name]) => name)
    .filter((name) => !outputs.some((output) => overlaps(name, plainPath(output))));
}

export async function removeInputs(sandbox: string, names: readonly string[]): Promise<void> {
  if (names.length === 0) return;
  await removeEntries(sandbox, (one) => !names.includes(Buffer.from(one, 'latin1').toString()));
  for (const name of names) if (name.includes('/')) removeFile(sandbox, name);
}
