/** The flags of `tepui lb` for how clients reach it: through a floating address, or through a load balancer in front. */
import { isIPv4, isIPv6 } from 'node:net';
import type { Command } from 'commander';
import { TepuiError } from '../../../base/primitives/index.js';
import type { Operator } from '../../../client/index.js';
import {
  FloatingAddress,
  IPV6_COUNTERPARTS,
  type FloatingStatus,
  type Forwarding,
  type Haproxy,
} from '../../../platform/discovery/balancer/index.js';
import { parseAddress } from '../../../protocol/net/index.js';
import { swapFileSync } from '../../../base/tools/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { collect, type ClientFlags, type Context } from '../context.js';
import { durationFlag } from '../durations.js';
import { printable } from '../table.js';
import { checkProxies, floatingAddresses } from './addresses.js';

export interface EntryFlags extends ClientFlags {
  readonly listen: string;
  readonly ipv6?: boolean;
  readonly trustedProxy?: readonly string[];
  readonly dropClientHeaders?: boolean;
  readonly proxyFrom?: readonly string[];
  readonly floatingAddress?: string;
  readonly floatingPeers?: string;
  readonly floatingInterface?: string;
  readonly floatingStatusFile?: string;
  readonly moveCommand?: string;
  readonly moveTimeout: string;
}

export function addEntryFlags(command: Command): Command {
  return command
    .option('--ipv6', 'also listen on IPv6, if the host has it; needs --listen on 0.0.0.0 or 127.0.0.1')
    .option(
      '--trusted-proxy <subnet>',
      'X-Forwarded-For and X-Forwarded-Proto count from this address or subnet; may be repeated',
      collect,
    )
    .option(
      '--drop-client-headers',
      'remove X-Real-IP, X-Forwarded-* and similar headers, unless a trusted proxy sent them (the default)',
    )
    .option(
      '--no-drop-client-headers',
      'pass those headers on from every client, except X-Forwarded-For, X-Forwarded-Proto and Forwarded',
    )
    .option(
      '--proxy-from <subnet>',
      'connections from this address or subnet begin with a PROXY header; may be repeated',
      collect,
    )
    .option(
      '--floating-address <ip>',
      'an IPv4 or IPv6 address, or both with a comma, that one of the load balancers holds; needs root and keepalived, and takes the VRRP password from $VRRP_PASSWORD',
    )
    .option(
      '--floating-peers <service|ips>',
      "the service that runs those load balancers, or all their hosts' addresses with commas",
    )
    .option(
      '--floating-interface <name>',
      "the interface for that address (default: the one in its subnet, else that of the host's address)",
    )
    .option(
      '--floating-status-file <file>',
      'keep a line there that says whether this host holds the address',
    )
    .option(
      '--move-command <command>',
      'a shell command that makes a provider route $FLOATING_ADDRESS to this host',
    )
    .option('--move-timeout <duration>', 'the time limit of that command', '30s');
}

function refuse(message: string): never {
  throw new TepuiError('USAGE', message);
}

export function ipv6ListenAddress({ ipv6, listen }: EntryFlags): string | undefined {
  return ipv6 === true ? IPV6_COUNTERPARTS.get(parseAddress(listen).host) : undefined;
}

export function forwardingSettings({ proxyFrom, trustedProxy, dropClientHeaders }: EntryFlags): Forwarding {
  return { proxies: proxyFrom, trustedProxies: trustedProxy, dropClientHeaders };
}

/** Throws USAGE. */
export function checkEntryFlags(flags: EntryFlags): void {
  const { floatingAddress: address, floatingPeers: peers, floatingInterface: device, moveCommand } = flags;
  checkProxies('--proxy-from', flags.proxyFrom);
  checkProxies('--trusted-proxy', flags.trustedProxy);
  if (flags.ipv6 === true && ipv6ListenAddress(flags) === undefined)
    refuse('--ipv6 needs --listen on 0.0.0.0 or 127.0.0.1, such as 0.0.0.0:80');
  if (address === undefined) {
    if ((peers ?? device ?? moveCommand ?? flags.floatingStatusFile) !== undefined)
      refuse('--move-command and the other --floating flags need --floating-address');
    return;
  }
  if (floatingAddresses('--floating-address', address).some(isIPv6) && flags.ipv6 !== true)
    refuse('--floating-address with an IPv6 address needs --ipv6');
  if (peers === undefined || !(peers.split(',').every(isIPv4) || /^(?=.*[a-z])[a-z\d./-]+$/.test(peers)))
    refuse(
      '--floating-address needs --floating-peers with a service or with IPv4 addresses, such as 10.0.0.1,10.0.0.2',
    );
  if (!flags.listen.startsWith('0.0.0.0:'))
    refuse('--floating-address needs --listen on all addresses, such as 0.0.0.0:80');
  if (device !== undefined && !/^(?!lo$)\w[\w.-]{0,14}$/.test(device))
    refuse(`--floating-interface must be an interface such as eth0, not ${JSON.stringify(device)}`);
  if (device !== undefined && moveCommand !== undefined)
    refuse('--floating-interface does not go with --move-command, which puts the address on loopback');
  if (durationFlag('--move-timeout', flags.moveTimeout) === 0)
    refuse('--move-timeout must be above 0, such as 30s');
  if (process.getuid?.() !== 0)
    refuse("--floating-address changes the host's addresses; run the load balancer as root");
}

/** Null without --floating-address. */
export function newFloatingAddress(
  context: Context<EntryFlags>,
  operator: Operator,
  haproxy: Haproxy,
  findService: (name: string) => api.DiscoveredService | undefined,
): FloatingAddress | null {
  const {
    floatingAddress: address,
    floatingPeers: peers = '',
    floatingInterface,
    moveCommand,
    moveTimeout,
  } = context.flags;
  if (address === undefined) return null;
  const { TEPUI_TOKEN: _, VRRP_PASSWORD: password = '', ...env } = context.io.env;
  let members = peers.split(',').filter(isIPv4);
  const isService = members.length === 0;
  return new FloatingAddress({
    addresses: floatingAddresses('--floating-address', address),
    device: floatingInterface,
    password,
    move:
      moveCommand === undefined
        ? undefined
        : { command: moveCommand, timeoutMs: durationFlag('--move-timeout', moveTimeout), env },
    haproxy,
    members: () => {
      const instances = (isService && findService(peers)?.instances) || [];
      // Load balancers outlive their agents, so an empty list must not end the election.
      if (instances.length > 0) members = instances.map((one) => one.address).filter(isIPv4);
      return [...new Set(members)];
    },
    askLeader: () => operator.services.list({ prefix: isService ? peers : 'lb/' }),
    onStatus: (status) => report(context, status),
  });
}

function report({ flags, io }: Context<EntryFlags>, { state, reason }: FloatingStatus): void {
  const line = reason === undefined ? `${state}\n` : `${state}: ${printable(reason)}\n`;
  io.err(`tepui: ${state === 'failed' ? 'warning: ' : ''}floating address ${flags.floatingAddress}: ${line}`);
  const file = flags.floatingStatusFile;
  if (file === undefined) return;
  try {
    swapFileSync(file, line);
  } catch (error) {
    io.err(`tepui: warning: cannot write ${file}: ${(error as Error).message}\n`);
  }
}
