import fs from 'node:fs';
import path from 'node:path';
import { runToolSync } from '../../../base/tools/index.js';
import { hasImage } from '../../../protocol/wire/index.js';
import { mayEnter } from '../../common/confined/index.js';
import type { AgentDirectory } from '../../common/names.js';
import { SYSTEM_PATH } from '../../common/platform/system-tools.js';
import type { SpawnOrder } from '../supervisor/port.js';
import type { Container, Isolator } from './types.js';

/**
 * Lets a task use absolute paths to its sandbox and volumes, although its user may not enter an ancestor such as /root.
 * In the task's mount namespace, that ancestor is covered by an open directory that leads only to the agent's data.
 */
export class ClosedParentIsolator implements Isolator {
  private readonly directory: Pick<AgentDirectory, 'root' | 'meta'>;
  private mayMount: boolean | undefined;

  constructor(directory: ClosedParentIsolator['directory']) {
    this.directory = directory;
  }

  prepare(container: Container, order: SpawnOrder): SpawnOrder {
    return this.enter(container, order);
  }

  enter({ task, executor }: Container, order: SpawnOrder): SpawnOrder {
    if (process.platform !== 'linux' || process.getuid!() !== 0) return order;
    const { uid = 0, groups = [] } = order;
    if (uid === 0 || hasImage((task ?? executor)?.container)) return order;
    const closed = parentsOf(this.directory.root).find((one) => !mayEnter(one, uid, groups));
    if (closed === undefined) return order;
    // Root inside a container often may not mount. The task then starts without the mounts, and needs relative paths.
    this.mayMount ??= canUnshareMounts();
    return this.mayMount ? this.withCover(closed, order) : order;
  }

  private withCover(closed: string, order: SpawnOrder): SpawnOrder {
    const { root, meta } = this.directory;
    const cover = path.join(meta, 'cover');
    const inner = path.join(cover, path.relative(closed, root));
    fs.mkdirSync(inner, { recursive: true });
    for (const one of parentsOf(inner)) if (one.startsWith(cover)) fs.chmodSync(one, 0o755);
    const mounts = [
      { source: root, target: inner, readOnly: false },
      { source: cover, target: closed, readOnly: false },
    ];
    return { ...order, mounts: [...(order.mounts ?? []), ...mounts] };
  }
}

function canUnshareMounts(): boolean {
  try {
    runToolSync('unshare', ['--mount', 'true'], { env: { PATH: SYSTEM_PATH } });
    return true;
  } catch {
    return false;
  }
}

/** Returns the directory's ancestors, outermost first. */
function parentsOf(directory: string): string[] {
  const parent = path.dirname(directory);
  return parent === directory ? [] : [...parentsOf(parent), parent];
}
