// The configurations that a host has or would get. Nothing here writes a file.
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { TepuiError } from '../../../base/primitives/index.js';
import type { CliIo } from '../../../interfaces/cli/index.js';
import { agentSchema, masterSchema, type AgentConfig, type MasterConfig } from '../../node/config/index.js';
import { parseAddress } from '../../node/index.js';
import { agentSettings, type AgentSetupFlags } from '../join-agent.js';
import { checked, earlierConfig, layoutOf, withAssignments, type ConfigSettings } from '../layout.js';
import { masterSettings, onlyAddress } from '../master-settings.js';
import type { HostSetupFlags } from './flags.js';

export interface PlannedConfig<Config> {
  readonly config: Config;
  readonly isNew: boolean;
}

/** Throws USAGE or CONFIG. */
export function planMaster(
  flags: HostSetupFlags,
  io: CliIo,
  more: ConfigSettings = {},
): PlannedConfig<MasterConfig> {
  const layout = layoutOf('master', flags, io.env);
  const earlier = earlierConfig(masterSchema, layout, io);
  if (earlier !== null) return { config: earlier, isNew: false };
  const settings = withAssignments({ ...masterSettings(flags, layout), ...more }, flags.set);
  return { config: checked(masterSchema, settings, io), isNew: true };
}

/** Throws USAGE or CONFIG. */
export function planAgent(
  flags: AgentSetupFlags,
  masters: readonly string[],
  io: CliIo,
): PlannedConfig<AgentConfig> {
  const layout = layoutOf('agent', flags, io.env);
  const earlier = earlierConfig(agentSchema, layout, io);
  return {
    config: earlier ?? checked(agentSchema, agentSettings(flags, layout, masters), io),
    isNew: earlier === null,
  };
}

export function agentFlags(flags: HostSetupFlags): AgentSetupFlags {
  return { ...flags, set: ['rejoinAfterRemoval=false', ...(flags.setAgent ?? [])] };
}

/**
 * Masters know an agent by the address that it connects from. Debian's /etc/hosts maps a host's own name to 127.0.1.1,
 * so the agent beside a master of that name must state its address. Throws USAGE.
 */
export async function agentFlagsBeside(
  master: MasterConfig,
  flags: HostSetupFlags,
): Promise<AgentSetupFlags> {
  const { host } = parseAddress(master.advertise.grpc ?? 'localhost:5060');
  const own = { ...agentFlags(flags), id: master.id };
  if (isIP(host) !== 0 || host === 'localhost') return own;
  const { address } = await lookup(host).catch((cause: unknown) => {
    throw new TepuiError(
      'USAGE',
      `${host} does not resolve: add it to DNS, or give --advertise an IP address`,
      { cause },
    );
  });
  return /^(127\.|::1$)/.test(address) ? { ...own, hostname: outsideAddress(host) } : own;
}

function outsideAddress(name: string): string {
  try {
    return onlyAddress();
  } catch (cause) {
    const remedy = 'correct its line in /etc/hosts, or give --advertise an IP address';
    throw new TepuiError('USAGE', `${name} resolves to a loopback address on this host: ${remedy}`, {
      cause,
    });
  }
}
