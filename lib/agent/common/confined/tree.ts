// The entries that `TreeReader` yields and `TreeWriter` takes. Paths are latin1, which keeps bytes that are not UTF-8.

/** The deepest tree that can be walked. A walk holds two descriptors for each level. */
export const MAX_TREE_DEPTH = 200;

/** Extended attributes by name, POSIX ACLs included. */
export type Xattrs = ReadonlyMap<string, Buffer>;

export interface Attributes {
  /** The path relative to the root, whose own path is empty. */
  readonly path: string;
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  readonly mtimeNs: bigint;
  /** The extended attributes. Absent if they were not read. */
  readonly xattrs?: Xattrs | undefined;
}

/** A part of a sparse file that is not a hole. */
export interface Extent {
  readonly offset: number;
  readonly length: number;
}

export type TreeEntry = Attributes &
  (
    | { readonly type: 'directory' | 'special' }
    | { readonly type: 'symlink' | 'hardlink'; readonly target: string }
    | {
        readonly type: 'file';
        readonly size: number;
        readonly data: AsyncIterable<Buffer>;
        /** A sparse file's extents, in order. If set, `data` has only their bytes, and no buffer spans two extents. */
        readonly extents?: readonly Extent[] | undefined;
      }
  );

export interface WriteOptions {
  /** Called for each entry. If false, the entry loses its `security.*` and `trusted.*` attributes, and a file its set-id bits. */
  readonly keepsPrivileges: () => boolean;
  /** If true, an extended attribute that cannot be set is an error instead of a warning. */
  readonly exact?: boolean;
  readonly maxBytes: number;
}

/** Quotes and shortens a path for a message. */
export function shown(path: string): string {
  return JSON.stringify(
    Buffer.from(path || '.', 'latin1')
      .toString()
      .slice(0, 200),
  );
}

/** Warnings about the entries of a tree: one line for each kind. */
export class TreeWarnings {
  private readonly kinds: Map<string, { readonly first: string; count: number }> = new Map();

  add(text: string, path: string): void {
    const kind = this.kinds.get(text) ?? { first: path, count: 0 };
    kind.count++;
    this.kinds.set(text, kind);
  }

  lines(): string[] {
    return [...this.kinds].map(
      ([text, { first, count }]) => `${text}: ${shown(first)}${count > 1 ? ` and ${count - 1} more` : ''}`,
    );
  }
}
