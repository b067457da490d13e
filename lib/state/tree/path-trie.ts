interface Part {
  readonly below: Map<string, Part>;
  listed: boolean;
}

function part(): Part {
  return { below: new Map(), listed: false };
}

/** Paths part by part, so that the deepest one at or above another takes one walk, however deep either is. */
export class PathTrie {
  private root: Part = part();
  private readonly all: Set<string> = new Set();

  /** May be gone through while paths come and go. */
  list(): Iterator<string> {
    return this.all.values();
  }

  add(path: string): void {
    let at = this.root;
    for (const name of partsOf(path)) {
      let next = at.below.get(name);
      if (next === undefined) at.below.set(name, (next = part()));
      at = next;
    }
    at.listed = true;
    this.all.add(path);
  }

  delete(path: string): void {
    this.all.delete(path);
    const names = partsOf(path);
    const walk = [this.root];
    for (const name of names) {
      const next = walk.at(-1)!.below.get(name);
      if (next === undefined) return;
      walk.push(next);
    }
    walk.at(-1)!.listed = false;
    for (let i = names.length; i > 0 && !walk[i]!.listed && walk[i]!.below.size === 0; i--) {
      walk[i - 1]!.below.delete(names[i - 1]!);
    }
  }

  clear(): void {
    this.root = part();
    this.all.clear();
  }

  /** The deepest path of the list at or above `path`, or null. Never the root: as in ZooKeeper, nothing is counted there. */
  covering(path: string): string | null {
    let at: Part | undefined = this.root;
    let found: string | null = null;
    for (let from = 1; at.below.size > 0 && from < path.length;) {
      const slash = path.indexOf('/', from);
      const end = slash < 0 ? path.length : slash;
      at = at.below.get(path.slice(from, end));
      if (at === undefined) break;
      if (at.listed) found = path.slice(0, end);
      from = end + 1;
    }
    return found;
  }
}

function partsOf(path: string): readonly string[] {
  return path === '/' ? [] : path.slice(1).split('/');
}
