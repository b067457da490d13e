/** What a task needs: cpus, memory and disk in thousandths, and its time limit in ms. */
export type Needs = readonly [cpus: number, mem: number, disk: number, durationMs: number];

export interface Ranked {
  readonly priority: number;
  /** Orders the items of one priority. It is unique within a tree. */
  readonly sequence: number;
  readonly needs: Needs;
}

interface TreapNode<T> {
  readonly item: T;
  readonly weight: number;
  left: TreapNode<T> | null;
  right: TreapNode<T> | null;
  /** The minimum of each element of `Needs` over the items in this subtree. */
  least: Needs;
}

export function outranks(a: Ranked, b: Ranked): boolean {
  return a.priority === b.priority ? a.sequence < b.sequence : a.priority > b.priority;
}

/**
 * Keeps items ordered by priority and sequence, and finds those whose needs fit, skipping the subtrees in which none can.
 * It is a treap, so each change takes logarithmic time. An item must not change while it is in the tree.
 */
export class FitTree<T extends Ranked> {
  private root: TreapNode<T> | null = null;
  private lastWeight = 1;

  get first(): T | null {
    let node = this.root;
    while (node?.left) node = node.left;
    return node?.item ?? null;
  }

  /** The minimum of each element of `Needs` over all items, or null if the tree is empty. */
  get least(): Needs | null {
    return this.root?.least ?? null;
  }

  add(item: T): void {
    // The weights need only look random, and a fixed sequence keeps simulated runs repeatable.
    this.lastWeight = (this.lastWeight * 48_271) % 2_147_483_647;
    this.root = insert(this.root, {
      item,
      weight: this.lastWeight,
      left: null,
      right: null,
      least: item.needs,
    });
  }

  delete(item: T): void {
    this.root = remove(this.root, item);
  }

  /**
   * Returns the first item that fits and for which `accepts` is true. If `fits` holds for some needs, it must hold for all
   * smaller ones.
   */
  find(fits: (needs: Needs) => boolean, accepts: (item: T) => boolean = () => true): T | null {
    const search = (node: TreapNode<T> | null): T | null => {
      if (node === null || !fits(node.least)) return null;
      return (
        search(node.left) ?? (fits(node.item.needs) && accepts(node.item) ? node.item : search(node.right))
      );
    };
    return search(this.root);
  }
}

function lower(a: Needs, b: Needs | undefined): Needs {
  if (b === undefined || (a[0] <= b[0] && a[1] <= b[1] && a[2] <= b[2] && a[3] <= b[3])) return a;
  return [Math.min(a[0], b[0]), Math.min(a[1], b[1]), Math.min(a[2], b[2]), Math.min(a[3], b[3])];
}

function updated<T extends Ranked>(node: TreapNode<T>): TreapNode<T> {
  node.least = lower(lower(node.item.needs, node.left?.least), node.right?.least);
  return node;
}

function insert<T extends Ranked>(node: TreapNode<T> | null, added: TreapNode<T>): TreapNode<T> {
  if (node === null) return added;
  const [near, far] = outranks(added.item, node.item)
    ? (['left', 'right'] as const)
    : (['right', 'left'] as const);
  const child = (node[near] = insert(node[near], added));
  if (child.weight <= node.weight) return updated(node);
  node[near] = child[far];
  child[far] = updated(node);
  return updated(child);
}

function remove<T extends Ranked>(node: TreapNode<T> | null, item: T): TreapNode<T> | null {
  if (node === null) return null;
  if (node.item === item) return join(node.left, node.right);
  if (outranks(item, node.item)) node.left = remove(node.left, item);
  else node.right = remove(node.right, item);
  return updated(node);
}

function join<T extends Ranked>(left: TreapNode<T> | null, right: TreapNode<T> | null): TreapNode<T> | null {
  if (left === null || right === null) return left ?? right;
  if (left.weight > right.weight) left.right = join(left.right, right);
  else right.left = join(left, right.left);
  return updated(left.weight > right.weight ? left : right);
}
