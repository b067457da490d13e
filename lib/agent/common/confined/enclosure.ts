// Restricts the files that a restore drill without an image sees, since it usually runs as the user of production's tasks.
import fs from 'node:fs';
import { libc } from '../platform/libc.js';
import { O_PATH, hasCode, pathOfDescriptor } from './directory.js';
import { MS, bind } from './mount.js';

/** The paths to hide and to keep. No task may be able to replace any of them. */
export interface Enclosure {
  /** The directories that appear empty. */
  readonly hidden: readonly string[];
  /** The directories that stay as they are, even inside a hidden one. */
  readonly kept: readonly string[];
}

const PRIVATE = ['/tmp', '/run', '/dev'];
const DEVICES = ['null', 'zero', 'full', 'random', 'urandom'].map((name) => `/dev/${name}`);
const DESCRIPTORS = { fd: '', stdin: '/0', stdout: '/1', stderr: '/2' } as const;
const READ_ONLY = MS.RDONLY | MS.NOSUID | MS.NODEV;

/** Applies an enclosure, and makes all else read-only. The process must have its own mount and pid namespaces. */
export function encloseFiles({ hidden, kept }: Enclosure, mountPoints: readonly string[]): void {
  const held = [...kept, ...DEVICES].map((file) => {
    bind(file, file);
    return { file, source: pathOfDescriptor(fs.openSync(file, O_PATH)) };
  });
  for (const point of mountPoints)
    if (!held.some(({ file }) => `${point}/`.startsWith(`${file}/`))) makeReadOnly(point);
  for (const directory of [...hidden, ...PRIVATE])
    if (fs.existsSync(directory)) libc('mount', 'tmpfs', directory, 'tmpfs', MS.NOSUID | MS.NODEV, null);
  fs.chmodSync('/dev', 0o755);
  fs.mkdirSync('/dev/shm');
  fs.chmodSync('/dev/shm', 0o1777);
  for (const [name, fd] of Object.entries(DESCRIPTORS)) fs.symlinkSync(`/proc/self/fd${fd}`, `/dev/${name}`);
  for (const { file, source } of held) {
    if (DEVICES.includes(file)) fs.writeFileSync(file, '');
    else fs.mkdirSync(file, { recursive: true });
    bind(source, file);
  }
  libc('mount', 'proc', '/proc', 'proc', READ_ONLY, null);
}

function makeReadOnly(point: string): void {
  try {
    libc('mount', null, point, null, MS.REMOUNT | MS.BIND | READ_ONLY, null);
  } catch (error) {
    // Ignore a mount that is covered by another, is gone, or is a user's private FUSE mount.
    if (!hasCode(error, 'EINVAL', 'ENOENT', 'EACCES', 'ESTALE')) throw error;
  }
}
