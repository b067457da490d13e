import fs from 'node:fs';
import path from 'node:path';
import { HOST_GATEWAY, type ExtraHost } from '../../../base/primitives/index.js';
import type { BindMount } from '../../tasks/supervisor/port.js';
import { addressesOf, type CniAttachment } from './cni.js';

const NAMES = ['hostname', 'hosts', 'resolv.conf'] as const;
/**
 * The file that lists the real DNS servers under systemd-resolved, where /etc/resolv.conf names only a loopback server.
 */
const UPSTREAM_SERVERS = '/run/systemd/resolve/resolv.conf';
const ANY_SERVER = /^\s*nameserver\s.*$/gm;
const LOOPBACK_SERVER = /^\s*nameserver\s+(127\.|::1\b).*$/gm;
const USUAL_HOSTS = `127.0.0.1 localhost
::1 localhost ip6-localhost ip6-loopback
ff02::1 ip6-allnodes
ff02::2 ip6-allrouters
`;

/** Writes the container's `hostname`, `hosts` and `resolv.conf` into its bundle. */
export function writeNameFiles(
  bundle: string,
  hostname: string,
  onHostNetwork: boolean,
  attachment?: CniAttachment,
): void {
  const own = `${(attachment && addressesOf(attachment)[0]) ?? '127.0.1.1'} ${hostname}\n`;
  const texts = {
    hostname: `${hostname}\n`,
    hosts: onHostNetwork ? `${read('/etc/hosts')}\n${own}` : `${USUAL_HOSTS}${own}`,
    'resolv.conf': onHostNetwork ? read('/etc/resolv.conf') : resolverOf(attachment),
  };
  for (const name of NAMES) {
    fs.writeFileSync(path.join(bundle, name), texts[name]);
    fs.chmodSync(path.join(bundle, name), 0o644);
  }
}

/** Appends the spec's extra hosts to the bundle's `hosts`. `host-gateway` becomes the host's address, or 127.0.0.1. */
export function addExtraHosts(bundle: string, hosts: readonly ExtraHost[], attachment?: CniAttachment): void {
  const gateway = attachment?.hostAddress ?? attachment?.result?.ips?.[0]?.gateway ?? '127.0.0.1';
  const lines = hosts.map(({ name, address }) => `${address === HOST_GATEWAY ? gateway : address} ${name}\n`);
  fs.appendFileSync(path.join(bundle, 'hosts'), lines.join(''));
}

/**
 * Appends the host's /etc/hosts to the bundle's, for a container without an image, which runs the host's programs.
 * Loopback entries are left out, since they would now mean the container itself.
 */
export function addHostsOfHost(bundle: string): void {
  fs.appendFileSync(
    path.join(bundle, 'hosts'),
    read('/etc/hosts').replaceAll(/^\s*(127\.|::1\s).*\n?/gm, ''),
  );
}

/** Returns the default host name of a container that has its own network. */
export function ownHostname({ id }: { readonly id: string }): string {
  // glibc takes a name of only digits for an address, and does not look it up.
  return id.slice(0, 12).replace(/^\d(?=\d*$)/, 'a');
}

export function nameMounts(bundle: string): BindMount[] {
  return NAMES.map((name) => ({ source: path.join(bundle, name), target: `/etc/${name}`, readOnly: true }));
}

/**
 * Returns a value that changes whenever the host replaces a file that `nameMounts` covers, or a symlink to such a file.
 */
export function hostFilesVersion(): string {
  return NAMES.flatMap((name) =>
    [fs.lstatSync, fs.statSync].map((stat) => stat(`/etc/${name}`, { throwIfNoEntry: false })),
  )
    .map((stats) => `${stats?.ino}:${stats?.ctimeMs}`)
    .join();
}

function resolverOf(attachment: CniAttachment | undefined): string {
  const { nameservers = [], search = [] } = attachment?.result?.dns ?? {};
  const lines = [
    ...nameservers.map((one) => `nameserver ${one}\n`),
    search.length > 0 ? `search ${search.join(' ')}\n` : '',
  ];
  if (nameservers.length > 0) return lines.join('');
  // No second server: musl asks all at once, and would take another's NXDOMAIN for a name of the cluster.
  if (attachment?.nameserver !== undefined) {
    const ofHost = read('/etc/resolv.conf').replaceAll(ANY_SERVER, '');
    return `nameserver ${attachment.nameserver}\n${attachment.router === undefined ? ofHost : clusterSettings(ofHost, attachment)}`;
  }
  return reachableResolvers();
}

function clusterSettings(ofHost: string, { options }: CniAttachment): string {
  const { dns_search: search = [], dns_options: own = [] } = options ?? {};
  let kept = ofHost;
  if (search.length > 0) kept = kept.replaceAll(/^\s*(search|domain)\s.*$/gm, '');
  if (own.length > 0) kept = kept.replaceAll(/^\s*options\s.*$/gm, '');
  const domains = search.filter((one) => one !== '.');
  // With `ndots:0`, a name such as `db` is looked up as it is before any search domain is tried.
  const all = own.some((one) => one.startsWith('ndots:')) ? own : [...own, 'ndots:0'];
  return `${kept}\n${domains.length > 0 ? `search ${domains.join(' ')}\n` : ''}options ${all.join(' ')}\n`;
}

/** Returns whether the container would have no name server, because the host's are all on loopback. */
export function lacksResolver(attachment: CniAttachment): boolean {
  const usable = resolverOf(attachment).replaceAll(LOOPBACK_SERVER, '');
  const isOwn = (attachment.result?.dns?.nameservers ?? []).length > 0;
  return !isOwn && usable.search(ANY_SERVER) < 0 && hasLoopbackResolver();
}

export function hasLoopbackResolver(): boolean {
  return read('/etc/resolv.conf').search(LOOPBACK_SERVER) >= 0;
}

function reachableResolvers(): string {
  const reachable = read('/etc/resolv.conf').replaceAll(LOOPBACK_SERVER, '');
  return /^\s*nameserver/m.test(reachable) ? reachable : read(UPSTREAM_SERVERS) || reachable;
}

function read(file: string): string {
  return fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : '';
}
