import path from 'node:path';

/** The annotation of a Compose service in which each VOLUME of the image has got a mount. */
export const KEEPS_IMAGE_VOLUMES = 'compose.keeps-image-volumes';

/** The most paths that `unkeptVolumes` returns, and their greatest length. Every status update of the task repeats them. */
const LIMITS = { paths: 4, characters: 200 } as const;

/**
 * Returns the image's VOLUME paths that no mount covers. A sibling of a covered path is left out, since a user who
 * mounts MongoDB's `/data/db` has no use for `/data/configdb`.
 */
export function unkeptVolumes(declared: readonly string[], targets: readonly string[]): string[] {
  const all = declared.map((one) => path.posix.resolve('/', one));
  const isCovered = (one: string): boolean => targets.some((target) => `${one}/`.startsWith(`${target}/`));
  const parents = new Set(all.filter(isCovered).map((one) => path.posix.dirname(one)));
  parents.delete('/');
  return all
    .filter((one) => !isCovered(one) && !parents.has(path.posix.dirname(one)))
    .slice(0, LIMITS.paths)
    .map((one) => one.slice(0, LIMITS.characters));
}

export function unkeptVolumeText(paths: readonly string[]): string {
  return `it declares a volume at ${paths.join(', ')}, but none is mounted, so data there would be lost at each restart. Mount a volume there, or list the path in \`tmpfs\` if its data need not last`;
}
