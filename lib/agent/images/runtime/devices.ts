import fs from 'node:fs';
import path from 'node:path';
import { isPathWithin } from '../../../base/primitives/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { CdiEdits } from '../cdi/specs.js';

export interface OciDevice {
  readonly path: string;
  readonly type: string;
  readonly major: number;
  readonly minor: number;
  readonly fileMode: number;
  /** The access that the device cgroup allows. The default is `rw`. */
  readonly access?: string;
}

/** The entries of /dev that a container has of its own, or that hold no devices of the host. */
const NOT_SHARED = ['ptmx', 'console', 'pts', 'shm', 'fd', 'mqueue', '.lxc', '.lxd-mounts', '.udev'];

/** Returns the devices that a privileged container gets. */
export function hostDevices(directory = '/dev'): string[] {
  return devicesBelow(directory, NOT_SHARED);
}

export function deviceOf(file: string): OciDevice[] {
  const stats = fs.statSync(file, { bigint: true, throwIfNoEntry: false });
  if (stats === undefined || !(stats.isCharacterDevice() || stats.isBlockDevice())) return [];
  const major = Number((stats.rdev >> 8n) & 0xfffn);
  const minor = Number((stats.rdev & 0xffn) | ((stats.rdev >> 12n) & 0xfff00n));
  return [
    {
      path: file,
      type: stats.isBlockDevice() ? 'b' : 'c',
      major,
      minor,
      fileMode: Number(stats.mode & 0o777n),
    },
  ];
}

/** Adds the host devices that a task's spec names to the CDI edits. As under Docker, they keep their owners and modes. */
export function withNamedDevices(
  edits: CdiEdits,
  named: readonly api.TaskLaunchDevice[],
  allowed: readonly string[],
): CdiEdits {
  const nodes = named.flatMap(({ source, path: target, permissions }) => {
    if (!allowed.some((one) => isPathWithin(one, source)))
      throw new Error(`the device ${source} is not under containers.devices of the agent's configuration`);
    const files = deviceOf(source).length > 0 ? [source] : devicesBelow(source);
    if (files.length === 0)
      throw new Error(
        `this host has no device ${source}; attach it, or remove it from the agent's containers.devices`,
      );
    return files.map((hostPath) => {
      const { uid, gid } = fs.statSync(hostPath);
      return { hostPath, path: path.join(target, path.relative(source, hostPath)), permissions, uid, gid };
    });
  });
  return { ...edits, deviceNodes: [...edits.deviceNodes, ...nodes] };
}

function devicesBelow(directory: string, skipped: readonly string[] = []): string[] {
  if (fs.statSync(directory, { throwIfNoEntry: false })?.isDirectory() !== true) return [];
  return fs.readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    if (skipped.includes(entry.name)) return [];
    const file = path.join(directory, entry.name);
    if (entry.isDirectory()) return devicesBelow(file);
    return entry.isCharacterDevice() || entry.isBlockDevice() ? [file] : [];
  });
}
