import path from 'node:path';

interface Node {
  /** `own` has the marks of this path, and `inside` those of all paths inside it. */
  own: number;
  inside: number;
  children?: Map<string, Node>;
}

/** A trie of paths in a sandbox, each marked with bits. A lookup's time does not depend on the number of marked paths. */
export class PathMarks {
  private readonly root: Node = { own: 0, inside: 0 };

  mark(file: string, bits: number): void {
    let node = this.root;
    for (const name of namesOf(file)) {
      node.inside |= bits;
      const children = (node.children ??= new Map<string, Node>());
      node = children.get(name) ?? { own: 0, inside: 0 };
      children.set(name, node);
    }
    node.own |= bits;
  }

  /** Returns the combined marks of this path, of the paths inside it, and of its ancestors. */
  overlapping(file: string): number {
    let [node, bits] = [this.root, this.root.own];
    for (const name of namesOf(file)) {
      const child = node.children?.get(name);
      if (child === undefined) return bits;
      node = child;
      bits |= node.own;
    }
    return bits | node.inside;
  }
}

function namesOf(file: string): string[] {
  return path.posix
    .join('/', file)
    .split('/')
    .filter((name) => name !== '');
}
