/** Maps volumes with `driver_opts`, which Docker passes to mount(2): NFS and CIFS shares, and binds. */
import { isIP } from 'node:net';
import type { ComposeMount } from '../../load/index.js';
import type { ComposeFrame, ComposeWorkload } from '../frame.js';
import { asLabel } from '../names.js';
import { OVERRIDES } from '../overrides.js';
import { isCifsOption } from './cifs-options.js';
import type { MountUse } from './use.js';

const SHARE_TYPES: ReadonlyMap<string, 'nfs' | 'cifs'> = new Map([
  ['nfs', 'nfs'],
  ['nfs4', 'nfs'],
  ['cifs', 'cifs'],
  ['smb3', 'cifs'],
]);
/** Matches the password among mount options. The kernel reads two commas in a password as one. */
const PASSWORD = /(?:^|,)\s*pass(?:word)?=((?:[^,]|,,)*)/g;
/** Matches the options that mean something only in fstab. They are dropped, since users often copy options from there. */
const FSTAB_OPTION = /^(?:bg|nofail|_netdev|defaults|(?:no)?auto|x-systemd\..*)$/;
/**
 * The label with the times at which the shares' passwords were set, so that a corrected password replaces the
 * instances.
 */
const VERSIONS_LABEL = 'compose.share-passwords';

function driverOptions(
  { project }: ComposeFrame,
  { type, source }: ComposeMount,
): Readonly<Partial<Record<string, string>>> {
  const volume = type === 'volume' && source !== undefined ? project.volumes[source] : undefined;
  const isLocal = volume?.external !== true && (volume?.driver ?? 'local') === 'local';
  return isLocal ? (volume?.driver_opts ?? {}) : {};
}

export function isShare(frame: ComposeFrame, mount: ComposeMount): boolean {
  return SHARE_TYPES.has(driverOptions(frame, mount)['type'] ?? '');
}

/** Returns the directory that a volume with `o: bind` stands for, or undefined for any other mount. */
export function boundDirectory(
  frame: ComposeFrame,
  mount: ComposeMount,
): { device: string; readOnly: boolean } | undefined {
  const { o = '', device } = driverOptions(frame, mount);
  const options = o.split(',');
  const isBind = options.includes('bind') || options.includes('rbind');
  return isBind && device ? { device, readOnly: options.includes('ro') } : undefined;
}

export function mapShare(
  frame: ComposeFrame,
  user: ComposeWorkload,
  { mount, target, readOnly }: MountUse,
): void {
  const key = mount.source!;
  const at = ['volumes', key, 'driver_opts'];
  const { type: written = '', device = '', o = '', ...others } = driverOptions(frame, mount);
  for (const other of Object.keys(others))
    frame.error([...at, other], 'is unknown: a share has type, device and o. Put mount options into o');
  if (frame.project.volumes[key]![OVERRIDES] !== undefined)
    frame.error(
      ['volumes', key, OVERRIDES],
      "has no effect, since the share's server keeps the data. Remove it",
    );
  const type = SHARE_TYPES.get(written)!;
  const password = [...o.matchAll(PASSWORD)].at(-1)?.[1]?.replaceAll(',,', ',');
  if (hasTruncatedPassword(o))
    return frame.error(
      [...at, 'o'],
      'has no known option after the password and its comma: write each comma of a password as ,, or put the password last',
    );
  const all = o
    .replaceAll(PASSWORD, '')
    .split(',')
    .map((one) => one.trim());
  const address = all.findLast((one) => one.startsWith('addr='))?.slice('addr='.length);
  const options = all.filter((one) => !/^(?:|r[ow]|addr=.*)$/.test(one) && !FSTAB_OPTION.test(one));
  if (written === 'nfs4' && !options.some((one) => /^(?:nfs)?vers=/.test(one))) options.push('vers=4');
  if (type === 'cifs' && isIP(address ?? '') !== 0) options.push(`ip=${address}`);
  if (type === 'nfs' && !address && /^(?:[:/]|$)/.test(device))
    return frame.error(at, 'name no server. Write `o: addr=HOST` and `device: ":/PATH"`');
  const { subpath, nocopy = false } = mount.volume ?? {};
  const share = {
    type,
    source: type === 'nfs' ? nfsSource(device, address) : cifsSource(device, address),
    path: target,
    ...(options.length > 0 && { options: options.join() }),
    ...(password ? { passwordSecret: passwordSecret(frame, user, key, password) } : {}),
    ...(subpath ? { subpath } : {}),
    readOnly: readOnly || all.findLast((one) => /^r[ow]$/.test(one)) === 'ro',
    noCopy: nocopy,
  };
  user.draft.add('networkShares', share, at);
}

function hasTruncatedPassword(options: string): boolean {
  return [...options.matchAll(PASSWORD)].some((match) => {
    const next =
      options
        .slice(match.index + match[0].length)
        .split(',')[1]
        ?.trim() ?? '';
    return next !== '' && !isCifsOption(next);
  });
}

function nfsSource(device: string, address: string | undefined): string {
  if (!address) return device;
  const exported = device.replace(/^[^/]*:/, '').replace(/^\/?/, '/');
  return `${isIP(address) === 6 ? `[${address}]` : address}:${exported}`;
}

/**
 * Returns the source of a CIFS share. A host name in `addr` replaces the source's host, because Docker resolves that
 * name but mount.cifs does not.
 */
function cifsSource(device: string, address: string | undefined): string {
  const source = device.replaceAll('\\', '/');
  return address && isIP(address) === 0 ? source.replace(/(?<=^\/\/)[^/]*/, () => address) : source;
}

function passwordSecret(
  frame: ComposeFrame,
  { kind, draft }: ComposeWorkload,
  key: string,
  password: string,
): string {
  const name = `${frame.group}/volumes/${asLabel(key)}/password`;
  const at = ['volumes', key, 'driver_opts', 'o'];
  const known = frame.needs.secrets.find((one) => one.name === name);
  if (known === undefined) frame.needs.secrets.push({ name, at, value: Buffer.from(password) });
  else if (known.at[1] !== key)
    frame.error(at, `${String(known.at[1])} has the secret ${name} too. Rename one`);
  const version = frame.answers.secretVersions?.[name];
  if (kind === 'service' && version !== undefined)
    draft.put(
      'labels',
      VERSIONS_LABEL,
      `${draft.get('labels')?.[VERSIONS_LABEL] ?? ''} ${version}`.trim(),
      at,
    );
  return name;
}
