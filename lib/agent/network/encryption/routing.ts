// The policy routing that leads traffic for other agents' hosts into WireGuard. Each command is a line for `ip -batch`.
import type { api } from '../../../protocol/wire/index.js';
import { routeCommands } from '../changes.js';
import { WIREGUARD_DEVICE, type KernelRoute } from '../host.js';

/**
 * The packet mark that bypasses the tunnel. It is set on connections to another address of this host, such as a
 * floating IP.
 */
export const DIRECT_MARK = '0x1000';
/**
 * The protocols that are tunnelled: TCP, UDP, ICMP and SCTP. A rule for all would also cover ARP, which a strict
 * rp_filter would then drop.
 */
export const PROTOCOLS: readonly number[] = [6, 17, 1, 132];

const TABLE = '5090';
/** The priorities of the policy rules: those that bypass the tunnel, those that use it, and the end of both. */
const [BYPASS, LOOKUP, END] = [5090, 5091, 5092];

/** An encryption plan in which `peers` lists the other hosts, without the agent's own. */
export interface EncryptedTunnel extends Omit<api.EncryptionPlan, 'hosts'> {
  readonly peers: readonly api.EncryptedHost[];
}

/** A policy routing rule, as `ip -Numeric -json rule` lists it. */
export interface PolicyRule {
  readonly priority: number;
  readonly iif?: string;
  readonly ipproto?: string;
  readonly sport?: number;
  readonly dport?: number;
  readonly fwmark?: string;
  readonly table?: string;
  readonly goto?: number;
  readonly nop?: null;
}

/**
 * Returns the commands that correct the policy rules, or remove them all if `tunnel` is null. The bypass rules are
 * added first and removed last, so connections to the masters never stall.
 */
export function ruleChanges(tunnel: EncryptedTunnel | null, listed: readonly PolicyRule[]): string[] {
  const present = listed.filter(isOurs).map(ruleText);
  const wanted = tunnel === null ? [] : policyRules(tunnel).map(ruleText);
  const surplus = present.filter((rule) => !wanted.includes(rule));
  const isLookup = (rule: string): boolean => rule.startsWith(`priority ${LOOKUP}`);
  return [
    // The rules claim `protocol kernel`, since systemd-networkd deletes all rules but its own and the kernel's.
    ...wanted.filter((rule) => !present.includes(rule)).map((rule) => `rule add ${rule} protocol kernel`),
    ...[...surplus.filter(isLookup), ...surplus.filter((rule) => !isLookup(rule))].map(
      (rule) => `rule del ${rule}`,
    ),
  ];
}

/**
 * Returns the commands that correct the tunnel's routing table. `listed` has the routes of all tables. Each peer also
 * gets an unreachable route, which applies while it has no key or the device is gone.
 */
export function tableChanges(
  tunnel: EncryptedTunnel | null,
  isDeviceUp: boolean,
  listed: readonly KernelRoute[],
): string[] {
  const wanted = tunnel?.peers.flatMap(({ address: dst, public_key: key }): KernelRoute[] => [
    { dst, type: 'unreachable', metric: 2 },
    ...(isDeviceUp && key !== '' ? [{ dst, dev: WIREGUARD_DEVICE, prefsrc: tunnel.address, metric: 1 }] : []),
  ]);
  const present = listed.filter(({ table }) => table === TABLE);
  return routeCommands(present, wanted ?? []).map((command) => `${command} table ${TABLE} protocol kernel`);
}

function policyRules({ port, direct_ports: directPorts }: EncryptedTunnel): PolicyRule[] {
  const bypasses = [
    { fwmark: DIRECT_MARK },
    { ipproto: '17', dport: port },
    // Match the source port only for the host's own packets. A container's reply is routed before NAT sets it.
    ...directPorts.flatMap((one) => [
      { ipproto: '6', dport: one },
      { ipproto: '6', sport: one, iif: 'lo' },
    ]),
  ];
  return [
    { priority: END, nop: null },
    ...bypasses.map((selector) => ({ priority: BYPASS, ...selector, goto: END })),
    ...PROTOCOLS.map((one) => ({ priority: LOOKUP, ipproto: String(one), table: TABLE })),
  ];
}

function isOurs({ priority, table, goto, nop }: PolicyRule): boolean {
  return table === TABLE || goto === END || (priority === END && nop !== undefined);
}

function ruleText({ priority, iif, ipproto, sport, dport, fwmark, table, goto, nop }: PolicyRule): string {
  const values = {
    priority,
    iif,
    ipproto: ipproto?.replace('ipproto-', ''),
    sport,
    dport,
    fwmark: fwmark && `${fwmark}/${fwmark}`,
    table,
    goto,
  };
  const words = Object.entries(values).flatMap(([name, value]) =>
    value === undefined ? [] : `${name} ${value}`,
  );
  return [...words, ...(nop === undefined ? [] : ['nop'])].join(' ');
}
