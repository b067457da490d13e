// The programs that a host needs, and the packages that have them.

export interface Tool {
  /** Any one of them is enough. */
  readonly programs: readonly string[];
  readonly neededFor: string;
  readonly required: boolean;
  readonly deb: string;
  /** Where the name differs. */
  readonly rpm?: string;
}

// prettier-ignore
export const TOOLS: readonly Tool[] = [
  // Docker's containerd.io has runc, and conflicts with the package of that name.
  { programs: ['runc', 'crun'], neededFor: 'images', required: true, deb: 'runc' },
  { programs: ['skopeo'], neededFor: 'images', required: true, deb: 'skopeo' },
  { programs: ['host-local'], neededFor: 'the network', required: true, deb: 'containernetworking-plugins' },
  { programs: ['ip'], neededFor: 'the network', required: true, deb: 'iproute2', rpm: 'iproute' },
  { programs: ['nft'], neededFor: 'the network', required: true, deb: 'nftables' },
  { programs: ['iptables'], neededFor: 'the network', required: true, deb: 'iptables' },
  { programs: ['wg'], neededFor: 'encryption', required: true, deb: 'wireguard-tools' },
  { programs: ['conntrack'], neededFor: 'moving connections', required: false, deb: 'conntrack', rpm: 'conntrack-tools' },
  { programs: ['catatonit'], neededFor: 'containers with `init`', required: false, deb: 'catatonit' },
  { programs: ['restic'], neededFor: 'backups', required: false, deb: 'restic' },
  { programs: ['btrfs'], neededFor: 'copies of volumes', required: false, deb: 'btrfs-progs' },
  { programs: ['haproxy'], neededFor: 'the load balancer', required: false, deb: 'haproxy' },
  { programs: ['keepalived'], neededFor: 'a floating address', required: false, deb: 'keepalived' },
];

/** Red Hat's own repositories lack these. */
const IN_EPEL = ['restic', 'btrfs-progs'];

/** The command that installs packages on the distribution of this /etc/os-release, and removes none. */
export function installCommand(osRelease: string, packages: readonly Pick<Tool, 'deb' | 'rpm'>[]): string {
  const ids = [...osRelease.matchAll(/^ID(?:_LIKE)?=["']?([^"'\n]*)/gm)].flatMap(([, list]) =>
    list!.split(' '),
  );
  const debs = packages.map(({ deb }) => deb).join(' ');
  const rpms = packages.map(({ deb, rpm = deb }) => rpm);
  if (ids.includes('debian') || ids.includes('ubuntu'))
    return `apt-get update && apt-get install --no-remove --no-install-recommends ${debs}`;
  if (!ids.includes('fedora') && !ids.includes('rhel'))
    return `Install your distribution's packages for: ${debs}`;
  const needsEpel = ids.includes('rhel') && rpms.some((name) => IN_EPEL.includes(name));
  return `dnf install ${rpms.join(' ')}${needsEpel ? '   # after you have enabled the EPEL repository' : ''}`;
}
