// The iptables rules that CNI plug-ins make for one container, and that a firewall's reload removes.
import { createHash } from 'node:crypto';
import { addressesOf, rerunPlugin, type CniAttachment } from '../containers/cni.js';
import { isOnBridge } from '../containers/networks.js';
import { iptables, toolOutput } from './tools.js';

export interface RuleGroup {
  /** Returns whether the rules are in `listed`, the output of `iptables -S` for the tables `filter` and `nat`. */
  isIn(listed: string): boolean;
  restore(): Promise<void>;
  /** Deletes the rules. May be repeated. */
  remove(): Promise<void>;
}

/**
 * Returns the container's groups of rules. There are none on an operator's network, whose plug-ins may work in any way.
 */
export function ruleGroupsOf(attachment: CniAttachment): RuleGroup[] {
  const ports = attachment.ports.length > 0 ? [publishedPorts(attachment)] : [];
  if (isOnBridge(attachment)) return [forwarding(attachment), masquerading(attachment), ...ports];
  return attachment.router === undefined ? [] : ports;
}

function byPlugin(type: 'firewall' | 'portmap', attachment: CniAttachment): Omit<RuleGroup, 'isIn'> {
  return {
    restore: () => rerunPlugin('ADD', type, attachment),
    remove: () => rerunPlugin('DEL', type, attachment),
  };
}

function publishedPorts(attachment: CniAttachment): RuleGroup {
  const rules = [
    /^-A PREROUTING .*-j CNI-HOSTPORT-DNAT$/m,
    /^-A OUTPUT .*-j CNI-HOSTPORT-DNAT$/m,
    /^-A POSTROUTING .*-j CNI-HOSTPORT-MASQ$/m,
    // The plug-in puts the container's id into its rule's comment.
    new RegExp(`^-A CNI-HOSTPORT-DNAT .*${attachment.containerId}`, 'm'),
  ];
  return { ...byPlugin('portmap', attachment), isIn: (listed) => rules.every((rule) => rule.test(listed)) };
}

function forwarding(attachment: CniAttachment): RuleGroup {
  const own = `-A CNI-FORWARD -s ${addressesOf(attachment)[0]}/32 `;
  return {
    ...byPlugin('firewall', attachment),
    isIn: (listed) => /^-A FORWARD .*-j CNI-FORWARD$/m.test(listed) && listed.includes(own),
  };
}

/**
 * Returns the container's masquerading rules. They are restored by hand, since the plug-in `bridge` cannot be called
 * twice. They equal that plug-in's rules, so it deletes them when the container exits.
 */
function masquerading(attachment: CniAttachment): RuleGroup {
  const { containerId, network, result } = attachment;
  const chain = `CNI-${createHash('sha512')
    .update(network.name + containerId)
    .digest('hex')
    .slice(0, 24)}`;
  const comment = `-m comment --comment "name: \\"${network.name}\\" id: \\"${containerId}\\""`;
  const jump = `POSTROUTING -s ${addressesOf(attachment)[0]}/32 ${comment} -j ${chain}`;
  const isIn = (listed: string): boolean => listed.includes(`-j ${chain}\n`);
  // Declaring the chain creates or empties it.
  const commit = async (...lines: string[]): Promise<void> => {
    const script = ['*nat', `:${chain} - [0:0]`, ...lines, 'COMMIT', ''].join('\n');
    await toolOutput('iptables-restore', ['-w', '--noflush'], script);
  };
  return {
    isIn,
    restore: () =>
      commit(
        `-A ${chain} -d ${result!.ips![0]!.address} ${comment} -j ACCEPT`,
        `-A ${chain} ! -d 224.0.0.0/4 ${comment} -j MASQUERADE`,
        `-A ${jump}`,
      ),
    async remove(): Promise<void> {
      if (isIn(await iptables('-t', 'nat', '-S'))) await commit(`-D ${jump}`, `-X ${chain}`);
    },
  };
}
