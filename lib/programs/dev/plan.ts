import path from 'node:path';
import { resolveLocalUsers } from '../../base/tools/index.js';
import type { ApplyOptions, Operator, Spec, SpecChange, SpecWarning } from '../../client/index.js';
import { literalPath, OFF } from '../node/config/index.js';
import { TepuiError } from '../../base/primitives/index.js';
import type { TlsFiles } from '../../protocol/net/index.js';
import type { ChildSpec } from './children.js';
import type { NetworkChoice } from './network.js';

/** What `dev` is asked to run. */
export interface DevOptions {
  readonly dir: string;
  readonly masters: number;
  readonly agents: number;
  readonly portOffset: number;
  readonly sample: boolean;
  readonly respawn: boolean;
  readonly json: boolean;
  readonly fresh: boolean;
  readonly limits?: boolean;
  readonly secure?: boolean;
  readonly localUsers?: readonly string[];
  /** Services and jobs to apply once the cluster serves. */
  readonly apply?: DevSpecs;
}

export interface DevSpecs {
  readonly specs: readonly Spec[];
  readonly gitIgnored?: ApplyOptions['gitIgnored'];
  /** The lines for a master's warnings, except those that were shown when the files were read. */
  readonly describe: (warnings: readonly SpecWarning[]) => string;
  /** For a Compose project: does what must come first, and gives the specs as they are then. `warnings` are lines. */
  readonly takeSteps?: (
    operator: Operator,
    masters: string,
  ) => Promise<{
    readonly specs: readonly Spec[];
    readonly manager: string;
    readonly warnings: string;
    /** Once the specs are applied. Resolves with lines about their published ports. */
    readonly afterApply?: (changes: readonly SpecChange[]) => Promise<string>;
  }>;
}

export interface MasterPlan {
  readonly id: string;
  readonly directory: string;
  readonly grpc: string;
  readonly peer: string;
  readonly zookeeper: string;
  /** Clusters that are not for people have none. */
  readonly http?: string;
  readonly dns?: string;
}

export interface AgentPlan {
  readonly id: string;
  readonly directory: string;
}

export interface DevSecurity {
  /** The admin token. */
  readonly token: string;
  readonly tokenFile: string;
  readonly bootstrapToken: string;
  /** The path of the CA's certificate. */
  readonly ca: string;
}

export interface DevPlan {
  readonly security?: DevSecurity;
  readonly network?: NetworkChoice;
  readonly masters: readonly MasterPlan[];
  readonly agents: readonly AgentPlan[];
  readonly sampleDirectory: string;
  /** Where the ports begin that the agents share out; default 31000. */
  readonly firstTaskPort?: number;
  /** Whether the agents enforce limits. */
  readonly limits?: boolean;
  /** Further Unix users who may use a cluster without `security`. */
  readonly localUsers?: readonly string[];
}

export const HOST = '127.0.0.1';
/** Base ports of the first master; the next ones follow in steps of 100. */
const HTTP = 5050;
const DNS = 5053;
const GRPC = 5060;
const PEER = 5070;
const ZOOKEEPER = 2181;
/** All clients of a local cluster come from one address, and may use every four-letter word. */
const LOCAL = { maxConnectionsPerAddress: 0, words: ['*'] };
export const MESOS_ZK_PATH = '/mesos';
/** The name of the sample's scheduler, and the ids of the processes that are its replicas. */
export const SAMPLE = 'sample';
export const SAMPLE_REPLICAS: readonly string[] = ['sample-1', 'sample-2'];
const STEP = 100;
const FIRST_UNPRIVILEGED_PORT = 1_024;
const LAST_PORT = 65_535;
const TASK_PORTS = { first: 31_000, count: 1000 };

function range(count: number): number[] {
  return Array.from({ length: count }, (_, i) => i);
}

/** Throws USAGE when the offset moves a port beyond the last one there is, and CONFIG for an unknown user. */
export function makePlan({
  dir,
  masters,
  agents,
  portOffset,
  limits = false,
  localUsers = [],
}: DevOptions): DevPlan {
  resolveLocalUsers(localUsers);
  const space = LAST_PORT - (PEER + STEP * (masters - 1));
  if (portOffset > space) {
    throw new TepuiError(
      'USAGE',
      `--port-offset can be ${space} at most with ${masters} masters, not ${portOffset}`,
    );
  }
  const listener = (base: number, i: number) => `${HOST}:${base + STEP * i + portOffset}`;
  return {
    masters: range(masters).map((i) => {
      const id = `m${i + 1}`;
      // Clients of ZooKeeper expect its servers side by side.
      const zookeeper = `${HOST}:${ZOOKEEPER + i + portOffset}`;
      const listeners = {
        grpc: listener(GRPC, i),
        peer: listener(PEER, i),
        zookeeper,
        http: listener(HTTP, i),
        dns: listener(DNS, i),
      };
      return { id, directory: path.join(dir, id), ...listeners };
    }),
    agents: range(agents).map((i) => ({ id: `a${i + 1}`, directory: path.join(dir, `a${i + 1}`) })),
    sampleDirectory: path.join(dir, 'sample'),
    firstTaskPort: firstTaskPort(portOffset),
    limits,
    localUsers,
  };
}

/** Where the usual place, moved by the offset, would be among the ports of outgoing connections, tasks get ports below the masters'. */
function firstTaskPort(portOffset: number): number {
  return portOffset < FIRST_UNPRIVILEGED_PORT ? TASK_PORTS.first + portOffset : portOffset;
}

/** The agents run on one host, so each offers a share of its own. */
function taskPorts({ agents, firstTaskPort = TASK_PORTS.first }: DevPlan, agent: number): string {
  const share = Math.floor(TASK_PORTS.count / agents.length);
  const first = firstTaskPort + agent * share;
  return `${first}-${first + share - 1}`;
}

/**
 * Frameworks merge the offers of one host name, so each agent needs its own. Without root, only spellings of 127.0.0.1
 * resolve on both Linux and macOS. From the third agent on they differ in leading zeros, such as 127.0.0.01.
 */
function agentHostname(agent: number): string {
  if (agent < 2) return agent === 0 ? HOST : 'localhost';
  const spelling = agent - 1;
  const zeros = (count: number): string => '0'.repeat(Math.floor(count));
  return `127.${zeros(spelling / 9)}0.${zeros((spelling / 3) % 3)}0.${zeros(spelling % 3)}1`;
}

/** The web UI, the two ways to name this cluster to a Mesos framework, and its credentials, as lines to show. */
export function mesosAddresses({ masters, security }: DevPlan): string[] {
  const http = masters[0]?.http;
  if (http === undefined) return [];
  const ensemble = masters.map(({ zookeeper }) => zookeeper).join(',');
  const scheme = security === undefined ? 'http' : 'https';
  const secured =
    security === undefined ? [] : [`CA:           ${security.ca}`, `Admin token:  in ${security.tokenFile}`];
  return [
    `Web UI:       ${scheme}://${http}/`,
    `Mesos API:    ${scheme}://${http}`,
    `Mesos master: zk://${ensemble}${MESOS_ZK_PATH}`,
    ...secured,
  ];
}

/** Where the configuration of a process of the plan is. */
export function configFile(directory: string): string {
  return path.join(directory, 'config.yaml');
}

/** Where its standard output and error go. */
export function outputFile(directory: string): string {
  return path.join(directory, 'output.log');
}

export function keysDirectory(directory: string): string {
  return path.join(directory, 'keys');
}

export function tlsFiles(directory: string): TlsFiles {
  const file = (name: string): string => path.join(keysDirectory(directory), name);
  return { cert: file('cert.pem'), key: file('key.pem'), ca: file('ca.pem') };
}

/** Configuration files of the plan, by path, as plain values for YAML. */
export function configFiles(plan: DevPlan): Map<string, unknown> {
  const members = Object.fromEntries(plan.masters.map(({ id, peer }) => [id, peer]));
  const files = new Map<string, unknown>();
  const { security, localUsers = [] } = plan;
  const tls = (directory: string) => ({ managed: true, ...tlsFiles(literalPath(directory)) });
  for (const { id, directory, grpc, peer, zookeeper, http, dns } of plan.masters) {
    const listen = { grpc, peer, zookeeper, http: http ?? OFF, ...(dns === undefined ? {} : { dns }) };
    const mesos = http === undefined ? {} : { zkPath: MESOS_ZK_PATH };
    files.set(configFile(directory), {
      id,
      dataDir: literalPath(directory),
      listen,
      members,
      zookeeper: LOCAL,
      mesos,
      ...(localUsers.length > 0 && { localUsers }),
      ...(plan.network && { network: plan.network }),
      ...(security && {
        tls: { ...tls(directory), revokeOnRemoval: false },
        auth: { bootstrapToken: security.bootstrapToken },
      }),
    });
  }
  const masters = plan.masters.map(({ grpc }) => grpc);
  for (const [i, { id, directory }] of plan.agents.entries()) {
    // Declared, not measured, because the sample must fit on any host.
    const resources = { cpus: 4, mem: 4096, disk: 10_240, ports: taskPorts(plan, i) };
    // Only a cluster without an offset has a claim to 5051, the agent's default. Port 0 stays the same across restarts.
    const listen = id === 'a1' && plan.masters[0]?.http === `${HOST}:${HTTP}` ? {} : { http: `${HOST}:0` };
    const limits = plan.limits === true ? { isolation: { enforce: true } } : {};
    files.set(configFile(directory), {
      id,
      dataDir: literalPath(directory),
      masters,
      hostname: agentHostname(i),
      listen: { ...listen, copies: `${HOST}:0` },
      ...(security === undefined ? { localUsers } : { tls: tls(directory) }),
      rejoinAfterRemoval: true,
      resources,
      ...limits,
      ...(plan.network && { network: { openFirewall: true } }),
    });
  }
  return files;
}

/** The processes of the plan, in the order in which they are started. */
export function childSpecs(
  { masters, agents, sampleDirectory, security }: DevPlan,
  sample: boolean,
): ChildSpec[] {
  const process = (kind: string) => {
    return ({ id, directory }: AgentPlan) => ({
      id,
      directory,
      args: [kind, '--config', configFile(directory)],
    });
  };
  const addresses = masters.map(({ grpc }) => grpc).join(',');
  const sampleArgs = ['sample', '--masters', addresses];
  const credentials = security && { env: { TEPUI_TOKEN: security.token, TEPUI_TLS_CA: security.ca } };
  const replica = { directory: sampleDirectory, args: sampleArgs, respawnIfKilled: true, ...credentials };
  return [
    ...masters.map(process('master')),
    ...agents.map(process('agent')),
    ...(sample ? SAMPLE_REPLICAS.map((id) => ({ id, ...replica })) : []),
  ];
}
