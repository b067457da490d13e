// Opens iptables' FORWARD chain for the bridge's published ports. Docker and ufw make that chain drop by default, and
// the plug-in `firewall` admits no new connection to a container.
import { BRIDGE_DEVICE } from '../containers/networks.js';
import { iptables, cachedToolOutput } from './tools.js';

/**
 * The rule that admits published ports, as `iptables -S` prints it. Its comment tells it from an equal rule of the
 * operator's.
 */
const RULE = `-o ${BRIDGE_DEVICE} -m conntrack --ctstate DNAT -m comment --comment tepui -j ACCEPT`;
const REFUSES_ALL = /^-A FORWARD -j (DROP|REJECT)\b/m;

/** Returns whether the FORWARD chain drops or rejects by default. `listed` is the output of `iptables -S`. */
function refusesByDefault(listed: string): boolean {
  return listed.includes('-P FORWARD DROP\n') || REFUSES_ALL.test(listed);
}

/**
 * Returns whether FORWARD blocks the bridge's published ports. False if any rule accepts traffic to the bridge, since
 * the operator may want to admit only some.
 */
export function closesBridgePorts(listed: string): boolean {
  return refusesByDefault(listed) && !/ -o tepui[0+] .*-j ACCEPT$/m.test(listed);
}

/**
 * Adds or deletes the rule that admits published ports. It overrides only the chain's default, so the operator's rules
 * go first. Like the bridge, it outlasts the containers.
 */
export async function setBridgePortsOpen(isOpen: boolean): Promise<void> {
  const listed = await cachedToolOutput('iptables', '-w', '-S', 'FORWARD');
  if (listed.includes(RULE) === isOpen) return;
  if (!isOpen) return void (await iptables('-D', 'FORWARD', ...RULE.split(' ')));
  if (!refusesByDefault(listed)) return;
  // The first line is the policy, and rules count from 1.
  const number = listed.split('\n').findIndex((line) => REFUSES_ALL.test(line));
  await iptables(...(number < 0 ? ['-A', 'FORWARD'] : ['-I', 'FORWARD', String(number)]), ...RULE.split(' '));
}
