// Lists the file systems that a host should have mounted, and those that it has. The two can differ, since systemd starts
// services without waiting for a mount with `nofail` or `_netdev`.
import fs from 'node:fs';
import path from 'node:path';
import { isPathWithin, orElse } from '../../../base/primitives/index.js';

export interface ExpectedMount {
  readonly point: string;
  /** The file that declares the mount: fstab, or a mount unit. */
  readonly origin: string;
  /** True if the mount has `noauto`, like an encrypted disk that an operator unlocks. */
  readonly isManual?: boolean;
}

const MOST_LINKS = 40;

/** Returns the mount points, or none without /proc. An automount point counts, since the kernel makes its users wait. */
export function mountPoints(): string[] {
  return readLines('/proc/self/mountinfo').map(pointOf);
}

/** Returns the mount points that hold lasting data: not those of the kernel, containers or snaps. The root is omitted. */
export function diskMountPoints(): string[] {
  const points = readLines('/proc/self/mountinfo')
    .filter((line) => !/ - (?:tmpfs|overlay|nsfs|squashfs) /.test(line))
    .map(pointOf);
  return [...new Set(points)].filter((point) => !/^\/(?:$|(?:proc|sys|dev|run)(?:$|\/))/.test(point));
}

function pointOf(mountinfoLine: string): string {
  return unescapeOctal(mountinfoLine.split(' ')[4] ?? '');
}

/** The entries of fstab and the enabled mount units that are not mounted. */
export function absentMounts(etc: string = '/etc'): ExpectedMount[] {
  const mounted = new Set(mountPoints());
  if (mounted.size === 0) return [];
  const isAbsent = ({ point }: ExpectedMount): boolean => point !== '/' && !mounted.has(point);
  // Only the absent ones are resolved, because a look at a mounted NFS share can hang.
  return [...fstabMounts(path.join(etc, 'fstab')), ...unitMounts(path.join(etc, 'systemd/system'))]
    .filter(isAbsent)
    .map((one) => ({ ...one, point: followLinks(one.point) }))
    .filter(isAbsent);
}

export function isOnMount(file: string, { point }: Pick<ExpectedMount, 'point'>): boolean {
  return isPathWithin(point, path.resolve(file)) || isPathWithin(point, followLinks(file));
}

/** Resolves the links in a path. Unlike `realpath`, it also follows a link whose target does not exist yet. */
export function followLinks(file: string): string {
  const rest = path.resolve(file).split('/');
  let resolved = '/';
  for (let links = 0; rest.length > 0;) {
    const next = path.join(resolved, rest.shift()!);
    const target = links < MOST_LINKS ? orElse(null, () => fs.readlinkSync(next)) : null;
    if (target === null) resolved = next;
    else {
      links++;
      if (path.isAbsolute(target)) resolved = '/';
      rest.unshift(...target.split('/'));
    }
  }
  return resolved;
}

/** Returns a file's non-empty lines, or none if it cannot be read. */
export function readLines(file: string): string[] {
  return orElse([], () => fs.readFileSync(file, 'utf8').split('\n').filter(Boolean));
}

function fstabMounts(origin: string): ExpectedMount[] {
  return readLines(origin).flatMap((line) => {
    const [device = '', point = '', type, options = ''] = line.trim().split(/\s+/);
    if (device.startsWith('#') || !point.startsWith('/') || type === 'swap') return [];
    return {
      point: path.resolve(unescapeOctal(point)),
      origin,
      isManual: options.split(',').includes('noauto'),
    };
  });
}

/** Returns the enabled mount units. A unit is named after its mount point; see systemd-escape(1). */
function unitMounts(directory: string): ExpectedMount[] {
  const list = (parent: string, pattern: RegExp): string[] =>
    orElse([], () => fs.readdirSync(parent))
      .filter((name) => pattern.test(name))
      .map((name) => path.join(parent, name));
  return list(directory, /\.(wants|requires)$/)
    .flatMap((parent) => list(parent, /\.(auto)?mount$/))
    .filter((origin) => fs.existsSync(origin))
    .map((origin) => {
      const point = path
        .parse(origin)
        .name.replaceAll('-', '/')
        .replace(/(\\x[\da-f]{2})+/g, (bytes) => Buffer.from(bytes.replaceAll('\\x', ''), 'hex').toString());
      return { point: path.resolve('/', point), origin };
    });
}

function unescapeOctal(text: string): string {
  return text.replace(/\\([0-7]{3})/g, (_, code: string) => String.fromCharCode(parseInt(code, 8)));
}
