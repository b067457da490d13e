// Finds the ports that belong to the cluster. A load balancer that published one would take it as soon as its real owner is down.
import { usualOwnerOf } from '../../../base/primitives/index.js';
import { copyHostOf } from '../../../cluster/master/health/index.js';
import { masterPorts } from '../../../cluster/master/index.js';
import { agentInfoOf } from '../../../cluster/master/mesos/index.js';
import { presentAgents } from '../../network/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import { agentInfoExtension } from '../../../protocol/wire/index.js';
import { SHARED_PORTS, isSharedPort } from './keys.js';
import type { ClaimEntry } from './table.js';

const FIRST_UNPRIVILEGED = 1024;

export interface ClusterPort {
  readonly text: string;
  /** Whether something is likely to listen on the port. If so, even an administrator's spec gets a warning. */
  readonly isInUse: boolean;
}

/**
 * Returns a function that says why a claimed port belongs to the cluster. Use it for one
 * request only, since it caches the masters' and agents' ports.
 */
export function clusterPortFinder(replica: Replica): (entry: ClaimEntry) => ClusterPort | undefined {
  let ports: ReturnType<typeof readPorts> | undefined;
  return ({ claim, claimant }) => {
    if (claim.kind !== 'port' || claim.port === 0) return undefined;
    const { port } = claim;
    if (Object.values(claimant.servicePorts ?? {}).includes(port)) return undefined;
    const { listeners, offered } = (ports ??= readPorts(replica));
    const program = listeners.has(port) ? 'Tepui' : usualOwnerOf(port);
    if (program !== undefined) return { text: `port ${port} belongs to ${program}`, isInUse: true };
    if (port === SHARED_PORTS.https && claim.use === 'http')
      return {
        text: `plain HTTP on port ${port} would keep HTTPS from every route with lb.certificate`,
        isInUse: false,
      };
    if (isSharedPort(port)) return undefined;
    if (offered[port] === 1) return { text: `agents give port ${port} to their tasks`, isInUse: false };
    if (port >= FIRST_UNPRIVILEGED) return undefined;
    return { text: `port ${port} is below ${FIRST_UNPRIVILEGED}, and belongs to the hosts`, isInUse: false };
  };
}

/** The ports on which masters and agents listen, also while they are down. */
export function listenerPorts(stateMachine: StateMachine): Set<number> {
  const ofAgents = presentAgents(stateMachine).flatMap((agent) => [
    agentInfoOf(agent)?.port ?? 0,
    copyHostOf(stateMachine, agent.agentId)?.port ?? 0,
    agentInfoExtension.decode(agent.spec).dnsPort,
  ]);
  return new Set([...masterPorts(stateMachine), ...ofAgents]);
}

/** Returns the ports that Tepui listens on, and in `offered` a 1 for each port among the agents' resources. */
function readPorts({ stateMachine }: Replica): { listeners: Set<number>; offered: Uint8Array } {
  const offered = new Uint8Array(2 ** 16);
  for (const agent of presentAgents(stateMachine))
    for (const { name, amount } of agent.resources)
      if (name === 'ports' && amount.type === 'RANGES')
        for (const { begin, end } of amount.ranges) offered.fill(1, begin, end + 1);
  return { listeners: listenerPorts(stateMachine), offered };
}
