// Summarizes local files, to show the progress of their import and to notice later that they have changed.
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import fs from 'node:fs/promises';

export interface LocalTree {
  /** About the size of its tar archive. */
  readonly bytes: number;
  readonly digest: string;
}

const TAR_BLOCK = 512;
/** The first files count by content, so a new checkout of a small directory is no change. The others count by their times. */
const MOST_BYTES_READ = 16 * 2 ** 20;

interface SummaryOptions {
  /** Hashes the content of every file, however large the files are. */
  readonly byContent?: boolean;
  /** Only the paths that also exist below this directory count. */
  readonly alsoIn?: string;
}

/** Rejects with the error of the file system. Follows a link only at the top. */
export async function summarizeTree(
  root: string,
  { byContent, alsoIn }: SummaryOptions = {},
): Promise<LocalTree> {
  const hash = createHash('sha256');
  let bytes = 0;
  // Paths are bytes, since a name need not be valid UTF-8.
  const top = await fs.realpath(root, 'buffer');
  const visit = async (path: Buffer): Promise<void> => {
    const relative = path.subarray(top.length);
    if (alsoIn !== undefined && !(await exists(Buffer.concat([Buffer.from(alsoIn), relative])))) return;
    const stats = await fs.lstat(path);
    const size = stats.isFile() ? stats.size : 0;
    bytes += TAR_BLOCK * (1 + Math.ceil(size / TAR_BLOCK));
    hash.update(relative).update(`\0${size}\0`);
    if (stats.isSymbolicLink()) hash.update(await fs.readlink(path, 'buffer'));
    if (stats.isFile() && (byContent === true || bytes <= MOST_BYTES_READ))
      for await (const chunk of createReadStream(path)) hash.update(chunk as Buffer);
    else if (stats.isFile()) hash.update(`${stats.mtimeMs}`);
    if (!stats.isDirectory()) return;
    for (const name of (await fs.readdir(path, 'buffer')).sort((a, b) => a.compare(b)))
      await visit(Buffer.concat([path, Buffer.from('/'), name]));
  };
  await visit(top);
  return { bytes, digest: hash.digest('hex').slice(0, 16) };
}

function exists(path: Buffer): Promise<boolean> {
  return fs.lstat(path).then(
    () => true,
    () => false,
  );
}
