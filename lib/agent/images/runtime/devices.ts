import fs from 'node:fs';
import path from 'node:path';

export interface OciDevice {
  readonly path: string;
  readonly type: string;
  readonly major: number;
  readonly minor: number;
  readonly fileMode: number;
  /** What the cgroup allows. Absent: `rw`. */
  readonly access?: string;
}

export function hostDevices(): string[] {
  return fs
    .readdirSync('/dev', { withFileTypes: true })
    .filter(
      (entry) =>
        (entry.isCharacterDevice() || entry.isBlockDevice()) && !['ptmx', 'console'].includes(entry.name),
    )
    .map(({ name }) => path.join('/dev', name));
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
