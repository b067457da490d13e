// Network shares are mounted only in the mount namespace of a container's runtime. The agent and the supervisor never see
// their files, so they cannot hang on a dead server, or delete, count or chown anything there.
import fs from 'node:fs';
import path from 'node:path';
import { DISK_WORK, ToolError, findTool, runTool } from '../../../base/tools/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { mountFrom } from '../../common/confined/index.js';
import type { SpawnOrder } from '../../tasks/supervisor/port.js';
import { resolveInImage } from '../user.js';

export interface ShareMount extends api.TaskLaunchNetworkShare {
  /** The file with the share's password, in the container's directory of secrets. */
  readonly passwordFile?: string | undefined;
}

const MOUNT_LIMIT_MS = 30_000;
const STAGING_PREFIX = '.tepui-fill-';
/**
 * Matches the error for a missing kernel module (ENODEV). "No such device or address" is about the server's share
 * instead.
 */
const NO_FILE_SYSTEM = /No such device(?! or address)|unknown filesystem type/;

export function mountableShareTypes(): string[] {
  return ['nfs', 'cifs'].filter((type) => findTool(`mount.${type}`) !== undefined);
}

/** Returns the task's network shares, and the spawn order without their password files, which the container must not see. */
export function takeShares(
  { network_shares: wanted }: api.TaskLaunch,
  order: SpawnOrder,
): [ShareMount[], SpawnOrder] {
  if (wanted.length === 0) return [[], order];
  const { mounts = [] } = order;
  const shares = wanted.map((share) => ({
    ...share,
    passwordFile: mounts.find(({ target }) => target === share.password_volume)?.source,
  }));
  const others = mounts.filter(({ source }) => !shares.some(({ passwordFile }) => passwordFile === source));
  return [shares, { ...order, mounts: others }];
}

/**
 * Mounts a share, and fills it from the image if it is empty. File operations are synchronous, since only the main
 * thread is in the new mount namespace.
 */
export async function mountShare(share: ShareMount, mountPoint: string, rootfs: string): Promise<void> {
  const top = share.subpath === '' ? mountPoint : `${mountPoint}.share`;
  fs.mkdirSync(top);
  await runMount(share, top);
  if (top !== mountPoint) mountSubpath(share, top, mountPoint);
  if (!share.read_only && !share.no_copy) await fillIfEmpty(mountPoint, resolveInImage(rootfs, share.path));
}

async function runMount(
  { type, source, options, read_only, passwordFile }: ShareMount,
  top: string,
): Promise<void> {
  // With `retry=0`, mount.nfs reports a failure at once instead of after two minutes. The agent retries the start.
  const all = [type === 'nfs' && 'retry=0', options, read_only && 'ro', 'nosuid', 'nodev'].filter(Boolean);
  const password =
    passwordFile === undefined ? '' : fs.readFileSync(passwordFile, 'utf8').replace(/\r?\n$/, '');
  try {
    await runTool('mount', ['-n', '-t', type, '-o', all.join(), source, top], {
      // PASSWD_FD is set even without a password, or mount.cifs would prompt for one.
      env: { PASSWD_FD: '0' },
      input: password,
      timeoutMs: MOUNT_LIMIT_MS,
    });
    if (fs.statSync(top).dev === fs.statSync(path.dirname(top)).dev) throw new Error('nothing was mounted');
  } catch (cause) {
    const printed =
      cause instanceof ToolError
        ? cause.stderr
            .trim()
            .split('\n')
            .filter((line) => !line.startsWith('Refer to'))
        : [];
    const reason = printed.join(' ') || (cause as Error).message;
    const remedy = NO_FILE_SYSTEM.test(reason)
      ? `This host's kernel lacks ${type}; install the kernel's modules, and run \`modprobe ${type}\``
      : "Check the share's options, and that its server is up and admits this host";
    throw new Error(`cannot mount ${source}: ${reason}. ${remedy}`, { cause });
  }
}

function mountSubpath({ source, subpath }: ShareMount, top: string, mountPoint: string): void {
  try {
    mountFrom(path.join(top, subpath), mountPoint);
  } catch (cause) {
    throw new Error(
      `the subpath ${subpath} of ${source} is missing, closed to root, or leads through a link; create it, or name the real path`,
      { cause },
    );
  }
}

/**
 * Copies the image's files into an empty share, as Docker does. Replicas may race, so each copies into its own
 * directory and then renames.
 */
async function fillIfEmpty(share: string, ofImage: string): Promise<void> {
  if (!fs.existsSync(ofImage) || !fs.lstatSync(ofImage).isDirectory() || isEmpty(ofImage)) return;
  let staging: string;
  try {
    if (!isEmpty(share)) return;
    staging = fs.mkdtempSync(path.join(share, STAGING_PREFIX));
  } catch (error) {
    // Leave the share empty: a server that squashes root may still admit the container's user.
    if (['EACCES', 'EPERM', 'EROFS', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '')) return;
    throw error;
  }
  const copy = (flags: string): Promise<Buffer> => runTool('cp', [flags, `${ofImage}/.`, staging], DISK_WORK);
  try {
    // A server that squashes root refuses to preserve owners, so retry without `-p`.
    await copy('-RPp').catch(async () => {
      await runTool('rm', ['-rf', staging], DISK_WORK);
      await copy('-RP');
    });
    for (const name of fs.readdirSync(staging))
      if (!fs.existsSync(path.join(share, name)))
        fs.renameSync(path.join(staging, name), path.join(share, name));
  } finally {
    await runTool('rm', ['-rf', staging], DISK_WORK);
  }
}

function isEmpty(directory: string): boolean {
  const entries = fs.opendirSync(directory);
  try {
    for (let entry = entries.readSync(); entry !== null; entry = entries.readSync())
      if (!entry.name.startsWith(STAGING_PREFIX)) return false;
    return true;
  } finally {
    entries.closeSync();
  }
}
