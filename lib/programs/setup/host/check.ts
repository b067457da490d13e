// The checks that come before any change to a host.
import { kernelHasWireguard } from '../../../agent/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import type { CliIo } from '../../../interfaces/cli/index.js';
import { listenOf, type AgentConfig, type MasterConfig } from '../../node/config/index.js';
import { parseAddress } from '../../node/index.js';
import { print } from '../../offline/index.js';
import { findTool } from '../../../base/tools/index.js';
import type { HostSetupFlags } from './flags.js';
import { findGaps, gapsText, type HostGap, type HostSetupFacts, type RequiredPort } from './gaps.js';
import { ignoredFlags } from './ignored-flags.js';
import { inspectHost } from './inspect.js';
import { agentModules } from './modules.js';
import { SHARE_TOOLS, installCommand } from './packages.js';
import type { PlannedConfig } from './plan.js';
import { unitState } from './units.js';

export interface HostPlan {
  readonly master: PlannedConfig<MasterConfig> | null;
  readonly agent: PlannedConfig<AgentConfig> | null;
  readonly network: {
    readonly range: string;
    readonly virtualRange: string;
    readonly mode: string;
    readonly port: number;
  } | null;
  readonly isEncrypted: boolean;
  readonly clockAheadMs: number;
}

const EVERYWHERE = '0.0.0.0';

/** Throws HOST_NOT_READY. */
export async function requirePackage(): Promise<void> {
  if (!(await unitState('agent')).installed)
    throw new TepuiError(
      'HOST_NOT_READY',
      "this command needs systemd and Tepui's Debian or RPM package; without them, see docs/guides/separate-processes.md",
    );
  if (process.getuid?.() !== 0)
    throw new TepuiError('HOST_NOT_READY', 'this command needs root: run it with sudo');
}

/** Prints the gaps, and returns them if none is fatal. Throws HOST_NOT_READY. */
export async function checkHost(plan: HostPlan, flags: HostSetupFlags, io: CliIo): Promise<HostGap[]> {
  const { agent, network, clockAheadMs } = plan;
  for (const one of ignoredFlags(flags, io.env)) io.err(`tepui: warning: ${one}\n`);
  const facts = await inspectHost({
    ports: [...(await masterPorts(plan)), ...agentPorts(plan)],
    modules: agent === null ? [] : agentModules(network),
    pluginDirs: agent?.config.containers.cniPluginDirs ?? [],
  });
  const clusterRanges: Record<string, string> =
    network === null ? {} : { range: network.range, virtualRange: network.virtualRange };
  const gaps = [
    ...(await wireguardGaps(plan, facts.osRelease)),
    ...findGaps({ ...facts, clockAheadMs, clusterRanges, ...(agent === null && withoutAgentNeeds(facts)) }),
  ];
  const ready = !gaps.some(({ fatal }) => fatal);
  if (flags.check === true || !ready)
    print(
      flags,
      io,
      { ready, gaps },
      () =>
        gapsText(gaps) +
        (agent === null ? '' : shareToolsText(facts.osRelease)) +
        (ready ? 'This host is ready.\n' : ''),
    );
  else if (flags.json !== true) io.err(gapsText(gaps));
  if (!ready) throw new TepuiError('HOST_NOT_READY', 'this host has failed a check, and nothing was changed');
  return gaps;
}

function shareToolsText(osRelease: string): string {
  return SHARE_TOOLS.filter(({ programs }) => findTool(programs[0]!) === undefined)
    .map((tool) => `Optional, for ${tool.neededFor}: ${installCommand(osRelease, [tool])}\n`)
    .join('');
}

/** A master runs no tasks. It needs restic to back up the cluster's state. */
function withoutAgentNeeds(
  facts: Pick<HostSetupFacts, 'missingTools' | 'oldTools'>,
): Partial<HostSetupFacts> {
  return {
    missingTools: facts.missingTools.filter(({ programs }) => programs.includes('restic')),
    oldTools: facts.oldTools.filter(({ name }) => name !== 'HAProxy'),
    hasMemoryCgroup: true,
    clusterRanges: {},
  };
}

async function wireguardGaps({ agent, isEncrypted }: HostPlan, osRelease: string): Promise<HostGap[]> {
  if (agent === null) return [];
  // Without `ip`, which is a gap of its own, the kernel cannot be asked.
  if (!isEncrypted || findTool('ip') === undefined || (await kernelHasWireguard())) return [];
  const allow = agent.isNew
    ? 'Repeat this command with --wireguard-go.'
    : "Set `network.wireguardGo: true` in the agent's configuration.";
  const steps = [
    ...(findTool('wireguard-go') === undefined ? [installCommand(osRelease, [{ deb: 'wireguard-go' }])] : []),
    ...(agent.config.network.wireguardGo === true ? [] : [allow]),
  ];
  const problem = 'The cluster encrypts traffic between hosts, but this kernel has no WireGuard.';
  return steps.length === 0 ? [] : [{ check: 'kernel', fatal: true, problem, remedy: steps.join('   # ') }];
}

async function masterPorts({ master }: HostPlan): Promise<RequiredPort[]> {
  if (master === null || (await unitState('master')).hasProcess) return [];
  const { grpc, peer, http, zookeeper, zookeeperPlain, zookeeperTls } = listenOf(master.config);
  const { dns } = master.config.listen;
  return [
    ...ports('master', 'tcp', grpc, peer, http, zookeeper, zookeeperPlain, zookeeperTls, dns),
    ...ports('master', 'udp', dns),
  ];
}

/** The tunnel and the tasks of an earlier agent keep their ports while it is stopped. */
function agentPorts({ agent, network, isEncrypted }: HostPlan): RequiredPort[] {
  if (!agent?.isNew) return [];
  return [
    ...ports('agent', 'tcp', agent.config.listen.copies ?? `${EVERYWHERE}:5056`),
    ...ports('agent', 'udp', network?.mode === 'vxlan' ? `${EVERYWHERE}:${network.port}` : null),
    ...ports('agent', 'udp', network && isEncrypted ? `${EVERYWHERE}:${network.port + 1}` : null),
    ...ports('load balancer', 'tcp', `${EVERYWHERE}:80`, `${EVERYWHERE}:443`),
  ];
}

function ports(
  user: RequiredPort['user'],
  protocol: RequiredPort['protocol'],
  ...addresses: readonly (string | null | undefined)[]
): RequiredPort[] {
  return addresses.flatMap((address) =>
    address?.includes(':') ? [{ user, protocol, ...parseAddress(address) }] : [],
  );
}
