import { ByteReader, ByteWriter } from '../../../base/primitives/index.js';
import type { TreeView } from '../../../consensus/state/index.js';
import type { ZnodeCaller } from '../caller.js';
import type { WatchLimits } from './limits.js';
import type { ZnodeCopy, ZnodeEvent, ZnodeScope } from './types.js';
import { isVisible } from './visibility.js';

/** The children of one znode that the walk has yet to visit. */
interface Listing {
  readonly prefix: string;
  readonly names: ByteReader;
}

/**
 * Copies a subtree in steps, while the tree changes between them. Events keep the part that is already copied up to
 * date, so after the last step the copy equals the tree.
 */
export class SubtreeWalk {
  /** The znodes by path, with null for those that the caller does not see. A parent precedes its children. */
  readonly znodes: Map<string, ZnodeCopy | null> = new Map();
  /** The size of the copied paths and data, and of the names that wait in listings. */
  bytes = 0;
  private readonly tree: TreeView;
  private readonly scope: ZnodeScope;
  private readonly caller: ZnodeCaller;
  private readonly limits: WatchLimits;
  private readonly listings: Listing[] = [];
  private listedZnodes = 0;
  private hasBegun = false;
  private isTooLarge = false;
  /** The copied znodes that have changed since the last step. */
  private readonly dirty = new Set<string>();

  constructor(tree: TreeView, scope: ZnodeScope, caller: ZnodeCaller, limits: WatchLimits) {
    this.tree = tree;
    this.scope = scope;
    this.caller = caller;
    this.limits = limits;
  }

  /** Updates the copy for a change of the tree. It must be called for each event between the first step and the last. */
  changed(event: ZnodeEvent): void {
    const { path } = event;
    if (event.kind === 'acl-changed' || event.change === 'set') {
      if (this.znodes.has(path)) this.dirty.add(path);
      return;
    }
    const parent = path.slice(0, Math.max(1, path.lastIndexOf('/')));
    const hasParent = this.znodes.has(parent);
    // The parent must be copied again, since its stat counts its children.
    if (hasParent) this.dirty.add(parent);
    if (event.change === 'deleted') this.remove(path);
    else if (path === this.scope.path || (hasParent && this.scope.recursive)) {
      // If the parent is not copied yet, its listing will have the znode.
      this.put(path, null);
      this.dirty.add(path);
    }
  }

  step(): 'unfinished' | 'finished' | 'too-large' {
    // Recopy all changed znodes at once. That costs no more than applying the changes did, and a walk that left some
    // for later might never finish.
    for (const path of this.dirty) this.copy(path);
    this.dirty.clear();
    const { replyZnodes, replyBytes } = this.limits;
    const untilBytes = this.bytes + replyBytes;
    if (!this.hasBegun) this.visit(this.scope.path);
    this.hasBegun = true;
    for (let visits = 0; visits < replyZnodes && this.bytes < untilBytes && !this.exceedsLimits(); visits++) {
      const path = this.nextListed();
      if (path === null) return 'finished';
      this.visit(path);
    }
    return this.exceedsLimits() ? 'too-large' : 'unfinished';
  }

  private exceedsLimits(): boolean {
    return (
      this.isTooLarge || this.znodes.size > this.limits.subtreeZnodes || this.bytes > this.limits.subtreeBytes
    );
  }

  private nextListed(): string | null {
    const listing = this.listings.at(-1);
    if (listing === undefined) return null;
    const { prefix, names } = listing;
    const before = names.offset;
    const path = prefix + names.text();
    this.bytes -= names.offset - before;
    this.listedZnodes--;
    if (names.remaining === 0) this.listings.pop();
    return path;
  }

  private visit(path: string): void {
    // Skip a znode that was recreated after it was listed: events have already added it and all znodes below it.
    if (this.znodes.has(path)) return;
    const children = this.copy(path);
    if (children === 0 || !this.scope.recursive) return;
    this.listedZnodes += children;
    if (this.listedZnodes >= this.limits.subtreeZnodes) this.isTooLarge = true;
    else this.list(path);
  }

  /** Lists the children at once, because a rolled-back multi reorders them without an event. */
  private list(path: string): void {
    const names = new ByteWriter();
    this.tree.forEachChild(path, (bytes, from, to) => {
      if (names.length > this.limits.childNameBytes) this.isTooLarge = true;
      else names.bytes(bytes.subarray(from, to));
    });
    this.bytes += names.length;
    this.listings.push({ prefix: path === '/' ? path : `${path}/`, names: new ByteReader(names.give()) });
  }

  /** Copies a znode if it exists, and returns the number of its children. */
  private copy(path: string): number {
    const znode = this.tree.get(path);
    if (znode === null) return 0;
    const { data, stat, acl } = znode;
    this.put(path, isVisible(this.caller, path, acl) ? { path, data, stat } : null);
    return stat.numChildren;
  }

  private put(path: string, znode: ZnodeCopy | null): void {
    this.bytes += path.length + (znode?.data.length ?? 0) - this.bytesOf(path);
    this.znodes.set(path, znode);
  }

  private remove(path: string): void {
    this.bytes -= this.bytesOf(path);
    this.znodes.delete(path);
    this.dirty.delete(path);
  }

  private bytesOf(path: string): number {
    const znode = this.znodes.get(path);
    return znode === undefined ? 0 : path.length + (znode?.data.length ?? 0);
  }
}
