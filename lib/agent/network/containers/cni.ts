import fs from 'node:fs';
import { findTool, runTool } from '../../../base/tools/index.js';
import { MNT_DETACH, libc } from '../../common/platform/libc.js';
import type { PortMapping, api } from '../../../protocol/wire/index.js';

export interface Plugin {
  readonly type: string;
  readonly capabilities?: Readonly<Record<string, boolean>> | undefined;
  readonly [key: string]: unknown;
}

/** A network configuration list of the CNI specification. */
export interface CniNetwork {
  readonly name: string;
  readonly cniVersion: string;
  readonly plugins: readonly Plugin[];
}

export interface CniResult {
  readonly ips?: readonly { readonly address: string; readonly gateway?: string }[];
  readonly dns?: { readonly nameservers?: readonly string[]; readonly search?: readonly string[] };
}

/** One container's attachment to one CNI network. */
export interface CniAttachment {
  readonly containerId: string;
  /** The network's name as the framework wrote it. */
  readonly name: string;
  /** The file at which the container's network namespace is mounted. */
  readonly netns: string;
  readonly network: CniNetwork;
  /** The file of the namespace of the agent's router, at the other end of the link. Set only in the cluster network. */
  readonly router?: string;
  readonly pluginDirs: readonly string[];
  readonly ports: readonly PortMapping[];
  /** The plug-ins' result. Absent until all have succeeded. */
  readonly result?: CniResult;
  /** The IP address of the container's name server, if the agent provides one. */
  readonly nameserver?: string | undefined;
  /** The IP address at which the container reaches its host, if that is not its gateway. */
  readonly hostAddress?: string;
  readonly options?: api.TaskLaunchNetworkOptions | undefined;
  /** The host name of the container whose namespace and address this one shares, if it shares them. */
  readonly ownerHostname?: string;
}

const PLUGIN_LIMIT_MS = 45_000;
/**
 * The script that lets any user listen on a low port and ping, as in Docker. Containers work without it, so it ignores
 * failures.
 */
const OPEN_TO_USERS = `cd /proc/sys/net/ipv4 || exit 0
echo 0 > ip_unprivileged_port_start
echo 0 2147483647 > ping_group_range
exit 0`;

/** Creates the namespace and connects it. After a failure, `detach` undoes the part that was done. */
export async function attach(attachment: CniAttachment): Promise<CniAttachment> {
  fs.writeFileSync(attachment.netns, '');
  await runTool('unshare', [`--net=${attachment.netns}`, 'sh', '-c', OPEN_TO_USERS]);
  let done = attachment;
  for (const plugin of attachment.network.plugins)
    done = { ...done, result: JSON.parse(await call('ADD', plugin, done)) as CniResult };
  return done;
}

/** Bind-mounts the owner's network namespace for another container, which then needs no plug-ins. */
export async function shareNamespace(owner: CniAttachment, { netns }: CniAttachment): Promise<void> {
  fs.writeFileSync(netns, '');
  await runTool('mount', ['--bind', owner.netns, netns]);
}

/**
 * Disconnects the container and unmounts its namespace. Calls every plug-in even if one fails. May be repeated, also
 * after a reboot.
 */
export async function detach(attachment: CniAttachment): Promise<void> {
  const { netns, network } = attachment;
  const mounted = isNamespace(netns);
  // A full disk must not stop the removal.
  await fs.promises.writeFile(detachMark(netns), '').catch(() => {});
  const failures: Error[] = [];
  for (const plugin of network.plugins.toReversed())
    await call('DEL', plugin, mounted ? attachment : { ...attachment, netns: '' }).catch((error: Error) =>
      failures.push(error),
    );
  unmountNamespace(netns);
  if (failures.length > 0) throw failures[0]!;
}

/** Returns whether the container is attached. That is false as soon as any process has begun to detach it. */
export function isAttached({ netns }: CniAttachment): boolean {
  return !fs.existsSync(detachMark(netns)) && isNamespace(netns);
}

function detachMark(netns: string): string {
  return `${netns}.detached`;
}

/** Calls the CNI plug-in `firewall` or `portmap` again, to add or delete the container's rules. May be repeated. */
export async function rerunPlugin(
  command: 'ADD' | 'DEL',
  type: 'firewall' | 'portmap',
  attachment: CniAttachment,
): Promise<void> {
  for (const plugin of attachment.network.plugins)
    if (plugin.type === type) await call(command, plugin, attachment);
}

/** Returns the container's IP addresses, without their prefix lengths. */
export function addressesOf({ result }: CniAttachment): string[] {
  return (result?.ips ?? []).map(({ address }) => address.split('/')[0]!);
}

export function unmountNamespace(file: string): void {
  if (isNamespace(file)) libc('umount2', file, MNT_DETACH);
}

export function isNamespace(file: string): boolean {
  return fs.statSync(file, { throwIfNoEntry: false })?.dev === fs.statSync('/proc/self/ns/net').dev;
}

async function call(command: 'ADD' | 'DEL', plugin: Plugin, attachment: CniAttachment): Promise<string> {
  const { containerId, netns, network, pluginDirs, ports, result, router } = attachment;
  const isInRouter = router !== undefined && plugin.type === 'ptp';
  // If the router is gone, so are the link and the record of its address, and there is nothing to delete.
  if (isInRouter && command === 'DEL' && !isNamespace(router)) return '';
  const file = findTool(plugin.type, pluginDirs);
  if (file === undefined)
    throw new Error(`the CNI plug-in ${plugin.type} is not in ${pluginDirs.join(', ')}`);
  const portMappings = ports.map((one) => ({
    hostPort: one.host_port,
    containerPort: one.container_port,
    protocol: one.protocol,
    hostIP: attachment.options?.host_addresses[`${one.host_port}/${one.protocol}`],
  }));
  // The specification has the runtime turn `capabilities` into `runtimeConfig`, and not pass it on.
  const { capabilities, ...own } = plugin;
  const input = JSON.stringify({
    ...own,
    name: network.name,
    cniVersion: network.cniVersion,
    prevResult: result,
    ...(capabilities?.['portMappings'] === true ? { runtimeConfig: { portMappings } } : {}),
  });
  const env = {
    CNI_COMMAND: command,
    CNI_CONTAINERID: containerId,
    CNI_NETNS: netns,
    CNI_IFNAME: 'eth0',
    CNI_PATH: pluginDirs.join(':'),
  };
  const [program = file, ...args] = isInRouter ? ['nsenter', `--net=${router}`, file] : [];
  return (await runTool(program, args, { env, input, timeoutMs: PLUGIN_LIMIT_MS })).toString();
}
