import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { readControl, writeControl } from '../../../common/platform/cgroup-files.js';
import { delegatingUnit, openScope } from './systemd.js';

const CONTROLLERS = ['cpu', 'cpuacct', 'memory', 'pids'] as const;
export type Controller = (typeof CONTROLLERS)[number] | 'freezer';

/** A mounted cgroup file system. Version 2 has one for all controllers. */
export interface Hierarchy {
  readonly version: 1 | 2;
  readonly controllers: readonly Controller[];
  readonly mountPoint: string;
  /** The cgroup that is mounted at `mountPoint`. It is not `/` in some containers. */
  readonly root: string;
}

/** A directory in which the agent can create cgroups. */
export interface CgroupParent extends Hierarchy {
  readonly directory: string;
  /** The control files that a new cgroup has here. They depend on the kernel's configuration. */
  readonly files: ReadonlySet<string>;
}

export const DEFAULT_V2_PARENT = '/tepui';

/** Returns the hierarchies with `wanted` controllers, from the text of /proc/self/mountinfo. Each controller counts once. */
export function hierarchiesIn(mountinfo: string, wanted: readonly Controller[] = CONTROLLERS): Hierarchy[] {
  const found: Hierarchy[] = [];
  for (const line of mountinfo.split('\n')) {
    const [head = '', tail = ''] = line.split(' - ');
    const [, , , root = '', mountPoint = ''] = head.split(' ');
    const [type, , options = ''] = tail.split(' ');
    if (type !== 'cgroup' && type !== 'cgroup2') continue;
    // Version 2 has the freezer built in, from Linux 5.2 on.
    const names =
      type === 'cgroup' ? options : `freezer ${readControl(mountPoint, 'cgroup.controllers') ?? ''}`;
    const controllers = wanted.filter(
      (name) => names.split(/[ ,]/).includes(name) && !found.some((one) => one.controllers.includes(name)),
    );
    if (controllers.length > 0)
      found.push({ version: type === 'cgroup' ? 1 : 2, controllers, mountPoint, root });
  }
  return found;
}

/** The directory of a process's cgroup, from the text of /proc/PID/cgroup. */
export function directoryIn(hierarchy: Hierarchy, membership: string): string | undefined {
  const wanted = hierarchy.version === 1 ? hierarchy.controllers[0]! : '';
  for (const line of membership.split('\n')) {
    const [, names, cgroup] = /^\d+:([^:]*):(.*)$/.exec(line) ?? [];
    if (cgroup !== undefined && names!.split(',').includes(wanted))
      return path.join(hierarchy.mountPoint, path.relative(hierarchy.root, cgroup));
  }
  return undefined;
}

/** Creates the parent of the containers' cgroups, and tests it with a child cgroup. Throws if the host does not allow that. */
export function openParent(hierarchy: Hierarchy, configured: string | undefined): CgroupParent {
  const { version, mountPoint } = hierarchy;
  const named = configured ?? (version === 2 ? defaultV2Parent(mountPoint) : undefined);
  const directory =
    named === undefined
      ? (directoryIn(hierarchy, fs.readFileSync('/proc/self/cgroup', 'utf8')) ?? mountPoint)
      : path.join(mountPoint, named);
  fs.mkdirSync(directory, { recursive: true });
  if (version === 2) for (const one of lineage(hierarchy, directory)) enableControllers(hierarchy, one);
  const probe = path.join(directory, `tepui-probe-${randomBytes(6).toString('hex')}`);
  fs.mkdirSync(probe);
  const files = new Set(fs.readdirSync(probe));
  fs.rmdirSync(probe);
  return { ...hierarchy, directory, files };
}

function defaultV2Parent(mountPoint: string): string {
  const unit = delegatingUnit(fs.readFileSync('/proc/self/cgroup', 'utf8'));
  return unit === undefined ? DEFAULT_V2_PARENT : openScope(mountPoint, unit);
}

/** Returns the cgroups from the mount point down to `directory`, inclusive. */
export function lineage({ mountPoint }: Hierarchy, directory: string): string[] {
  const names = path.relative(mountPoint, directory).split('/').filter(Boolean);
  return [mountPoint, ...names.map((_, i) => path.join(mountPoint, ...names.slice(0, i + 1)))];
}

function enableControllers({ controllers }: Hierarchy, cgroup: string): void {
  const enabled = readControl(cgroup, 'cgroup.subtree_control')?.split(' ') ?? [];
  const missing = controllers.filter((name) => !enabled.includes(name)).map((name) => `+${name}`);
  if (missing.length > 0) writeControl(cgroup, 'cgroup.subtree_control', missing.join(' '));
}
