import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import path from 'node:path';
import { readControl, removeCgroup, writeControl } from '../../../lib/agent/platform/cgroup-files.js';
import { eventually } from '../../support/eventually.js';

interface Hierarchy {
  readonly mountPoint: string;
  readonly version: 1 | 2;
  /** The cgroup of this process. */
  readonly own: string;
}

function hierarchies(): Hierarchy[] {
  const memberships = fs
    .readFileSync('/proc/self/cgroup', 'utf8')
    .trim()
    .split('\n')
    .map((line) => line.split(':'));
  const mounts = fs
    .readFileSync('/proc/self/mounts', 'utf8')
    .split('\n')
    .map((line) => line.split(' '));
  return mounts.flatMap(([, mountPoint = '', type, options = '']) => {
    if (type !== 'cgroup' && type !== 'cgroup2') return [];
    const [, , own = '/'] = memberships.find(([, names = '']) =>
      type === 'cgroup2' ? names === '' : options.split(',').includes(names.split(',')[0]!),
    )!;
    return [{ mountPoint, version: type === 'cgroup' ? 1 : 2, own: path.join(mountPoint, own) }];
  });
}

/**
 * Runs a command with its own processes, network, mounts, /run and cgroups, so that bridges, firewall rules and
 * containers never touch the host. Its network has only loopback. Resolves with its exit code.
 */
export async function runInBox(
  command: readonly string[],
  variables: NodeJS.ProcessEnv = {},
): Promise<number | null> {
  // With version 2, a cgroup that has processes cannot pass controllers on, so the box is made at the root.
  const boxes = hierarchies().map((one) => ({
    ...one,
    box: path.join(one.version === 1 ? one.own : one.mountPoint, `box-${process.pid}`),
  }));
  try {
    for (const { own, box, version, mountPoint } of boxes) {
      if (version === 2)
        for (const name of readControl(mountPoint, 'cgroup.controllers')!.match(/\b(cpu|memory|pids)\b/g) ??
          [])
          writeControl(mountPoint, 'cgroup.subtree_control', `+${name}`);
      fs.mkdirSync(version === 1 ? box : path.join(box, 'init'), { recursive: true });
      for (const file of version === 1 ? ['cpuset.cpus', 'cpuset.mems'] : []) {
        const value = readControl(own, file);
        if (value !== undefined) writeControl(box, file, value);
      }
    }
    const enter = (cgroup: string): string => `echo 0 > ${cgroup}/cgroup.procs`;
    const inside = [
      // A mount that is only covered stays in mountinfo, where the JDK finds it and fails.
      ...boxes.map(
        ({ box, mountPoint }) =>
          `mount -n --bind ${box} /run; umount -n --lazy ${mountPoint}; mount -n --move /run ${mountPoint}`,
      ),
      'mount -t tmpfs tmpfs /run',
      'ip link set lo up',
      // This shell stays, since process 1 must collect orphans.
      '"$@" || exit',
    ];
    const outside = [...boxes.map(({ box }) => enter(box)), 'exec "$@"'];
    // Before the fork: the parent must leave the box's own cgroup too.
    const between = [
      ...boxes.filter(({ version }) => version === 2).map(({ box }) => enter(`${box}/init`)),
      'exec "$@"',
    ];
    const unshare = ['unshare', '--mount', '--net', '--pid', '--kill-child', '--mount-proc'];
    const shell = (lines: readonly string[]): string[] => ['-ec', lines.join('\n'), 'sh'];
    const env = { ...variables, PATH: `${process.env['PATH']}:/usr/sbin:/sbin`, IN_BOX: '1' };
    const entered = [...shell(outside), 'unshare', '--cgroup', 'sh', ...shell(between)];
    const child = spawn('sh', [...entered, ...unshare, 'sh', ...shell(inside), ...command], {
      env,
      stdio: ['ignore', 'inherit', 'inherit'],
    });
    const [code] = (await once(child, 'exit')) as [number | null];
    return code;
  } finally {
    await eventually(
      () => boxes.map(({ box }) => removeCgroup(box)).every(Boolean),
      30_000,
      'the cgroups of the box go',
    );
  }
}

/** What containers could leave behind in the box, apart from the bridge that they share. */
export function traces(): Record<string, string[]> {
  const lines = (file: string, ...args: string[]): string[] =>
    execFileSync(file, args, { encoding: 'utf8' }).split('\n');
  const addresses = '/run/tepui/cni/tepui';
  return {
    processes: processesOutside(fs.readlinkSync('/proc/self/ns/mnt')),
    mounts: lines('cat', '/proc/self/mounts').filter((line) => /nsfs|\/meta\//.test(line)),
    cgroups: lines('find', '/sys/fs/cgroup', '-type', 'd').filter((line) => /\/(tepui|oci)-/.test(line)),
    interfaces: lines('ip', '-o', 'link').filter((line) => line.includes('veth')),
    rules: lines('iptables-save').filter((line) => /172\.27\.|CNI-DN-/.test(line)),
    addresses: fs.existsSync(addresses) ? fs.readdirSync(addresses).filter((name) => /^\d/.test(name)) : [],
  };
}

/** Containers and their runtimes are the only processes with another mount namespace. */
function processesOutside(namespace: string): string[] {
  return fs.readdirSync('/proc').filter((pid) => {
    try {
      return /^\d+$/.test(pid) && fs.readlinkSync(`/proc/${pid}/ns/mnt`) !== namespace;
    } catch {
      return false;
    }
  });
}

export const NO_TRACES = { processes: [], mounts: [], cgroups: [], interfaces: [], rules: [], addresses: [] };
