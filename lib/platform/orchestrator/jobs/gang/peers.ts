// How the ranks of a gang find each other.
import { appendAt } from '../../../../base/primitives/index.js';
import { portVariable, type JobSpec } from '../../../../workloads/spec/index.js';
import type { LaunchIdentity, Peer } from '../../launch/index.js';
import { servingCommand } from './mpi.js';
import type { GangMember } from './state.js';

type Variables = Record<string, string>;

/** Builds the variables, peers and commands that the ranks of one attempt get. `members` is in order of rank. */
export class GangRoster {
  readonly peers: readonly Peer[];
  /** The variables that depend on the addresses of tasks. They are the same for all ranks. */
  readonly addresses: Variables;
  private readonly spec: JobSpec;
  private readonly members: readonly GangMember[];
  /** For each node, its ranks. A node is an agent, or a single rank if the job uses GPUs. */
  private readonly nodes: readonly (readonly number[])[];

  constructor(spec: JobSpec, members: readonly GangMember[]) {
    this.spec = spec;
    this.members = members;
    this.peers = members.map((member) => reachableRank(spec, member));
    this.addresses = addressVariables(spec, this.peers);
    this.nodes = nodesOf(spec, members);
  }

  /** Returns a rank's environment variables, with the names that `torchrun` gives its workers. */
  variables(rank: number): Variables {
    const node = this.nodes.findIndex((ranks) => ranks.includes(rank));
    const local = this.nodes[node]!;
    return {
      RANK: String(rank),
      WORLD_SIZE: String(this.members.length),
      LOCAL_RANK: String(local.indexOf(rank)),
      LOCAL_WORLD_SIZE: String(local.length),
      GROUP_RANK: String(node),
      GROUP_WORLD_SIZE: String(this.nodes.length),
      NODE_RANK: String(node),
      MASTER_PORT: String(this.members[0]!.seat.masterPort),
    };
  }

  /** Returns the values that a rank's templates see. The ports of `self` are host ports. */
  identity(rank: number): Pick<LaunchIdentity, 'self' | 'peers' | 'masterPort'> {
    const { ports, masterPort } = this.members[rank]!.seat;
    return { self: { ...this.peers[rank]!, ports }, peers: this.peers, masterPort };
  }

  specOf(rank: number): JobSpec {
    const { gang } = this.spec;
    const command = rank === 0 ? gang?.rankZeroCommand : gang?.mpi ? servingCommand(this.spec) : undefined;
    return command === undefined ? this.spec : { ...this.spec, command, args: undefined };
  }
}

/** Returns the address and ports at which other ranks reach a rank. In a container network, its `host` is its IP address. */
function reachableRank(spec: JobSpec, { index, taskIds, ended, hostname, seat, address }: GangMember): Peer {
  const name = ended?.taskId ?? taskIds[0] ?? '';
  if (address === undefined) return { ordinal: index, name, host: hostname, ip: seat.ip, ports: seat.ports };
  const ports = spec.ports.map((port) => [port.name, port.containerPort ?? seat.ports[port.name]!] as const);
  return { ordinal: index, name, host: address, ip: address, ports: Object.fromEntries(ports) };
}

function addressVariables(spec: JobSpec, peers: readonly Peer[]): Variables {
  const lists = spec.ports.map(({ name }) => [
    `TEPUI_GANG_PEERS_${portVariable(name).slice('PORT_'.length)}`,
    peers.map(({ ip, ports }) => `${ip.includes(':') ? `[${ip}]` : ip}:${ports[name]}`).join(','),
  ]);
  return {
    MASTER_ADDR: peers[0]!.ip,
    TEPUI_GANG_PEERS: peers.map(({ ip }) => ip).join(','),
    ...(Object.fromEntries(lists) as Variables),
  };
}

/**
 * Groups the ranks into nodes, one for each agent. Programs use LOCAL_RANK as a GPU number
 * and a task sees only its own GPUs, so with GPUs each rank is a node.
 */
function nodesOf({ gpus }: JobSpec, members: readonly GangMember[]): number[][] {
  const nodes = new Map<string | number, number[]>();
  for (const { index, agentId } of members) {
    const key = gpus > 0 ? index : agentId;
    appendAt(nodes, key, index);
  }
  return [...nodes.values()];
}
