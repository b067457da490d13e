import fs from 'node:fs';
import os from 'node:os';
import { ToolError, findTool, runTool } from '../../../base/tools/index.js';
import { isOnBtrfs } from './store/btrfs.js';

const PACKAGES = {
  'btrfs-progs': ['btrfs', 'mkfs.btrfs'],
  'util-linux': ['mount', 'losetup', 'findmnt', 'fallocate'],
};
const CAP_SYS_ADMIN = 1n << 21n;
/** The ctime of the kernel's module index when btrfs was last found missing from it. */
let lackingIndexMs: number | undefined;

/** Returns why this agent cannot hold copies of volumes, with the remedy, or an empty string if it can. */
export async function findCopiesObstacle(dataDir: string): Promise<string> {
  if (process.platform !== 'linux') return 'copies need an agent on Linux';
  if (process.getuid?.() !== 0) return 'it does not run as root. Run the agent as root';
  const [, capabilities = '0'] = /^CapEff:\s*(\w+)/m.exec(fs.readFileSync('/proc/self/status', 'utf8')) ?? [];
  if ((BigInt(`0x${capabilities}`) & CAP_SYS_ADMIN) === 0n)
    return 'it may not mount file systems. Give the agent CAP_SYS_ADMIN';
  for (const [name, tools] of Object.entries(PACKAGES))
    if (tools.some((tool) => findTool(tool) === undefined))
      return `its host lacks ${name}. Install that package`;
  if (!(await kernelHasBtrfs())) return 'its kernel has no btrfs. Install a kernel with that module';
  if (!isOnBtrfs(dataDir) && !fs.existsSync('/dev/loop-control'))
    return 'its host has no loop devices. Run `modprobe loop`, or put its data directory on btrfs';
  return '';
}

export async function kernelHasBtrfs(): Promise<boolean> {
  if (/\bbtrfs$/m.test(fs.readFileSync('/proc/filesystems', 'utf8'))) return true;
  // Run modprobe only if the module index has changed, since an agent without btrfs checks repeatedly.
  const indexMs =
    fs.statSync(`/lib/modules/${os.release()}/modules.dep`, { throwIfNoEntry: false })?.ctimeMs ?? 0;
  if (indexMs === lackingIndexMs || findTool('modprobe') === undefined) return false;
  try {
    await runTool('modprobe', ['--dry-run', 'btrfs']);
    return true;
  } catch (error) {
    if (error instanceof ToolError && error.code === 1) lackingIndexMs = indexMs;
    return false;
  }
}
