// Release 0.2.0 unpacked all files of an image into `images/ID/rootfs`, and linked the image's names in `names`.
// Containers may still run from these directories, so they stay in place until the image cache prunes them.
import fs from 'node:fs';
import path from 'node:path';

/** The subdirectories of the image cache that hold the images of release 0.2.0, and the links from their names. */
export const FLAT = { images: 'images', names: 'names' } as const;

export function findFlatImage(root: string, id: string): string | undefined {
  const directory = path.join(root, FLAT.images, id);
  return fs.existsSync(directory) ? directory : undefined;
}
