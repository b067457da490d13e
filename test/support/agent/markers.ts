import fs from 'node:fs';
import path from 'node:path';

export const MARKER_TEXT = 'outside the tree';

/**
 * Creates a directory with marker files. Returns a function that lists their metadata, so that a test can detect
 * changes.
 */
export function markedDirectory(directory: string, names: readonly string[]): () => string[] {
  for (const name of names) {
    fs.mkdirSync(path.dirname(path.join(directory, name)), { recursive: true });
    fs.writeFileSync(path.join(directory, name), MARKER_TEXT);
  }
  return () =>
    ['.', ...fs.readdirSync(directory, { recursive: true, encoding: 'utf8' }).sort()].map((name) => {
      const { mode, uid, gid, size, mtimeMs } = fs.lstatSync(path.join(directory, name));
      return [name, mode, uid, gid, size, mtimeMs].join(' ');
    });
}
