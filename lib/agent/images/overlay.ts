// Mounts images with overlayfs. An image's directory has an empty `rootfs` as the lowest layer, and above it
// `layers/0`, `layers/1`, …, which are symlinks into a layer storage. An image from release 0.2.0 has all its files in
// `rootfs`.
import fs from 'node:fs';
import path from 'node:path';
import { MNT_DETACH, libc } from '../common/platform/libc.js';

const MS = { RDONLY: 1, NOSUID: 2, NODEV: 4, NOEXEC: 8 };
/** The most layers that fit into the 4 KiB of mount options that the kernel reads. Docker allows 125. */
const MAX_LAYERS = 160;
const WRITABLE = ['upperdir=upper', 'workdir=work'];

export const OVERLAY_REMEDY =
  "the agent's data directory must be on a file system that overlayfs can write to, such as ext4";

/**
 * Creates an image's symlinks to its `layers`, lowest first. They resolve once `directory` is renamed to
 * `finalDirectory`.
 */
export function linkLayers(directory: string, finalDirectory: string, layers: readonly string[]): void {
  if (layers.length > MAX_LAYERS)
    throw new Error(`it has ${layers.length} layers; build it with at most ${MAX_LAYERS}`);
  for (const name of ['rootfs', 'layers']) fs.mkdirSync(path.join(directory, name), { recursive: true });
  for (const [i, layer] of layers.entries())
    fs.symlinkSync(
      path.relative(path.join(finalDirectory, 'layers'), layer),
      path.join(directory, 'layers', String(i)),
    );
}

/** Mounts the image on `./rootfs`, with `./upper` as its writable layer. */
export function mountWritable(rootfs: string): void {
  mountOverlay(rootfs, 'rootfs', MS.NODEV, WRITABLE);
}

/** Returns the options with which `mount` mounts a bundle's overlay. Paths go through its symlink `lower` to stay short. */
export function writableOptions(bundle: string): string {
  const count = countLayers(fs.readlinkSync(path.join(bundle, 'lower')));
  const layers = Array.from({ length: count }, (_, i) => `lower/../layers/${i}`).toReversed();
  return ['nodev', `lowerdir=${[...layers, 'lower'].join(':')}`, ...WRITABLE].join();
}

/** Opens a directory with the image's merged layers. Its mount is detached, and vanishes when the descriptor is closed. */
export function openMerged(rootfs: string): number {
  if (countLayers(rootfs) === 0) return fs.openSync(rootfs, 'r');
  mountOverlay(rootfs, rootfs, MS.RDONLY | MS.NOSUID | MS.NODEV | MS.NOEXEC, []);
  try {
    return fs.openSync(rootfs, 'r');
  } finally {
    libc('umount2', rootfs, MNT_DETACH);
  }
}

/** Unmounts the overlay that remains if an agent died inside `openMerged`. */
export function detachLeftMount(rootfs: string): void {
  if (countLayers(rootfs) > 0 && fs.statSync(rootfs).dev !== fs.statSync(path.dirname(rootfs)).dev)
    libc('umount2', rootfs, MNT_DETACH);
}

function countLayers(rootfs: string): number {
  const links = path.join(rootfs, '../layers');
  return fs.existsSync(links) ? fs.readdirSync(links).length : 0;
}

function mountOverlay(rootfs: string, target: string, flags: number, options: readonly string[]): void {
  const descriptors: number[] = [];
  try {
    // Layers are named by descriptor: such paths are short, and have no comma or colon that would end an option.
    for (let i = countLayers(rootfs) - 1; i >= 0; i--)
      descriptors.push(fs.openSync(path.join(rootfs, `../layers/${i}`), 'r'));
    descriptors.push(fs.openSync(rootfs, 'r'));
    const lower = `lowerdir=${descriptors.map((fd) => `/proc/self/fd/${fd}`).join(':')}`;
    libc('mount', 'overlay', target, 'overlay', flags, Buffer.from(`${[lower, ...options].join()}\0`));
  } catch (cause) {
    throw new Error(`${(cause as Error).message}; ${OVERLAY_REMEDY}`, { cause });
  } finally {
    for (const fd of descriptors) fs.closeSync(fd);
  }
}
