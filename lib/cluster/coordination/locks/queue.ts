import { utf8Decode } from '../../../base/primitives/index.js';
import {
  grantedContenders,
  hasSequenceNumber,
  precedes,
  type Contender,
  type TreeView,
} from '../../../consensus/state/index.js';

/** Returns the path of the lock for which the znode at `path` would contend. */
export function lockPathOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/')) || '/';
}

/**
 * The contenders of one lock, in order. The queue is exact once it is complete, provided that `update` has been called
 * for each child that was created or deleted since the queue was constructed.
 */
export class LockQueue {
  private readonly order: Contender[] = [];
  private readonly byPath = new Map<string, Contender>();
  private readonly prefix: string;
  private readonly unread: string[] = [];
  private grantedPaths: ReadonlySet<string> | null = null;

  /** Copies the names of all the lock's children at once, so the caller must check their number first. */
  constructor(tree: TreeView, path: string) {
    this.prefix = path === '/' ? path : `${path}/`;
    tree.forEachChild(path, (bytes, from, to) => void this.unread.push(utf8Decode(bytes, from, to)));
  }

  get isComplete(): boolean {
    return this.unread.length === 0;
  }

  get contenders(): readonly Contender[] {
    return this.order;
  }

  /** The paths of the contenders that have the lock. */
  get granted(): ReadonlySet<string> {
    return (this.grantedPaths ??= new Set(grantedContenders(this.order).map(({ path }) => path)));
  }

  /** Looks up at most `count` further children, and returns how many it has looked up. */
  read(tree: TreeView, count: number): number {
    const names = this.unread.splice(-count);
    for (const name of names) this.update(tree, this.prefix + name);
    return names.length;
  }

  /** Makes the queue agree with the tree about one child, however often the child has changed. */
  update(tree: TreeView, path: string): void {
    const stat = hasSequenceNumber(path) ? tree.exists(path) : null;
    const token = stat === null || stat.ephemeralOwner === null ? null : stat.czxid;
    const known = this.byPath.get(path);
    this.grantedPaths = null;
    if (known !== undefined) {
      if (known.token === token) return;
      this.order.splice(this.positionOf(known), 1);
      this.byPath.delete(path);
    }
    if (token === null) return;
    const contender = { path, token };
    this.order.splice(this.positionOf(contender), 0, contender);
    this.byPath.set(path, contender);
  }

  private positionOf(contender: Contender): number {
    let [low, high] = [0, this.order.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (precedes(this.order[middle]!, contender)) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
