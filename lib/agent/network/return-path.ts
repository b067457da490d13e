// The load balancer connects to this host's instances from its clients' addresses. These rules deliver the replies to
// it, which the host would otherwise forward to the clients.
import fs from 'node:fs';
import { returnPathFile, type ReturnPath } from '../../base/tools/index.js';
import { removeTree } from '../common/confined/index.js';
import { routeMetric, type NetworkLayout } from './layout.js';
import { REPLY_MARK, replyRules, replyTable } from './reply-table.js';
import { deleteTableScript } from './rules.js';

interface HostCommands {
  readonly name: string;
  list<T>(place: 'host', tool: 'ip', args: string): Promise<T[]>;
  batch(place: 'host', tool: 'ip', lines: readonly string[]): Promise<number>;
  setTable(place: 'host', name: string, script: string): Promise<number>;
  run(place: 'host', tool: 'nft', args: readonly string[], input: string): Promise<string>;
}

/** The policy rule's priority. It precedes the WireGuard rules, since a client may be another agent's host. */
const PRIORITY = 5089;

/**
 * Returns the policy rule for replies. It claims `protocol kernel`, since systemd-networkd deletes all rules but its
 * own and the kernel's.
 */
function policyRule(device: string): string {
  return `priority ${PRIORITY} iif ${device} fwmark ${REPLY_MARK}/${REPLY_MARK} table ${routeMetric(device)} protocol kernel`;
}

async function hasPolicyRule(driver: HostCommands): Promise<boolean> {
  const rules = await driver.list<{ priority: number; iif?: string }>('host', 'ip', '-4 rule show');
  return rules.some(({ priority, iif }) => priority === PRIORITY && iif === driver.name);
}

/**
 * Installs or restores the return path. Rejects on a kernel without nft_socket or policy routing; load balancers then
 * connect from the host's address.
 */
export async function keepReturnPath(
  driver: HostCommands,
  { name, own, settings }: NetworkLayout,
): Promise<void> {
  await driver.setTable('host', replyTable(name), replyRules(name));
  const table = routeMetric(name);
  // Listing fails while the table has no route.
  const routes = await driver.list('host', 'ip', `-4 route show table ${table}`).catch(() => []);
  await driver.batch('host', 'ip', [
    ...(routes.length > 0
      ? []
      : [`route replace local 0.0.0.0/0 dev ${name} table ${table} protocol kernel`]),
    ...((await hasPolicyRule(driver)) ? [] : [`rule add ${policyRule(name)}`]),
  ]);
  const offer: ReturnPath = { subnet: own.subnet, ranges: [settings.range, settings.virtual_range] };
  if (!fs.existsSync(returnPathFile(name))) fs.writeFileSync(returnPathFile(name), JSON.stringify(offer));
}

/** Removes the rules for the load balancer's replies. Their route is deleted with the device. May be repeated. */
export async function removeReturnPath(driver: HostCommands): Promise<void> {
  const { name } = driver;
  await removeTree(returnPathFile(name));
  if (await hasPolicyRule(driver).catch(() => false))
    await driver.batch('host', 'ip', [`rule del ${policyRule(name)}`]);
  await driver.run('host', 'nft', ['-f', '-'], deleteTableScript(replyTable(name)));
}
