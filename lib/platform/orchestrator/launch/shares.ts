import type { ContainerSpec } from '../../../workloads/spec/index.js';
import type { api } from '../../../protocol/wire/index.js';

function passwordVolume(share: number): string {
  return `/run/tepui-share-passwords/${share}`;
}

/** Returns the passwords of network shares as `secretFiles`, so they reach the agent with the same checks as any secret. */
export function sharePasswords({ networkShares }: ContainerSpec): Record<string, string> {
  return Object.fromEntries(
    networkShares.flatMap(({ passwordSecret }, i) =>
      passwordSecret === undefined ? [] : [[passwordVolume(i), passwordSecret] as const],
    ),
  );
}

export function sharesAndDevices({
  networkShares,
  devices,
}: ContainerSpec): Pick<api.TaskLaunch, 'network_shares' | 'devices'> {
  return {
    network_shares: networkShares.map((share, i) => ({
      type: share.type,
      source: share.source,
      options: share.options ?? '',
      path: share.path,
      read_only: share.readOnly,
      subpath: share.subpath ?? '',
      no_copy: share.noCopy,
      ...(share.passwordSecret !== undefined && { password_volume: passwordVolume(i) }),
    })),
    devices: devices.map(({ source, path = source, permissions }) => ({ source, path, permissions })),
  };
}
