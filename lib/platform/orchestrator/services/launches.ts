import type { PlacementGrant, Want } from '../engine/core.js';
import {
  findDirectPorts,
  hostPortsOf,
  isInClusterNetwork,
  launchOperation,
  reachablePorts,
  requestOf,
  taskIdsOf,
  type LaunchIdentity,
} from '../launch/index.js';
import {
  mayUseUnofferedHostPort,
  containersOf,
  exclusiveSources,
  marathonVariables,
} from '../../../workloads/spec/index.js';
import { takeHostName } from './host-names.js';
import { takeFiles } from './kept-files.js';
import { portCheckFor, unprovenPorts, unroutedPorts } from './port-check.js';
import { flatName, type Instance, type VersionRecord } from './records.js';
import { isPullFailure } from './pins.js';
import type { Rollout } from './rollout.js';
import { locateNetwork } from './shared-network.js';
import { volumesForLaunch } from './shared-volumes.js';

/** Returns the request for resources, with its launch, for one more instance of a stateless service, on `agentId` if given. */
export function instanceWant(
  rollout: Rollout,
  version: VersionRecord,
  more: Partial<Instance>,
  agentId?: string,
): Want {
  const { spec } = version;
  const located = volumesForLaunch(rollout, spec);
  const network = locateNetwork(rollout.pass.world, version);
  if (network !== null && 'obstacle' in network) throw new Error(`cannot launch: ${network.obstacle}`);
  const directPorts = findDirectPorts(rollout.pass.world, spec, version.grant);
  // Watch the agents, since their resources decide which fixed host ports are direct ports (those that no agent offers).
  if (mayUseUnofferedHostPort(spec)) rollout.pass.watches.push('agents');
  return {
    request: {
      agentId: located?.agentId ?? network?.agentId ?? agentId,
      ...requestOf(spec, version.grant, directPorts),
      ...imagePreference(rollout, version, more),
    },
    hash: version.hash,
    grant: (grant) =>
      launchInstance(
        rollout,
        version,
        grant,
        {
          id: `${flatName(spec.name)}.${grant.unique}`,
          shared: located?.shared,
          copySets: located?.copySets,
          used: located?.used,
          networkOf: network?.id,
          directPorts,
        },
        {
          ...(located === null ? { priority: spec.priority } : { shares: located.shares }),
          ...(network && { networkOf: { service: network.service, id: network.id } }),
          ...more,
        },
      ),
  };
}

/**
 * Returns a placement preference for the agents that already have the version's image, or none. The preference is strong after a
 * failed pull, and if an agent has pulled the image in advance for the service's only instance.
 */
function imagePreference(
  { pass, status }: Rollout,
  { hash, spec }: VersionRecord,
  { retried }: Partial<Instance>,
): Pick<Want['request'], 'prefer'> {
  const { pulledOn, finishedMs, hash: deploying } = status.deployment;
  if (pulledOn !== undefined && finishedMs === 0 && hash === deploying && status.count === 1)
    return { prefer: { agentIds: new Set([pulledOn]), strongly: true } };
  if (hash !== status.stable?.hash) return {};
  const strongly = retried === true && isPullFailure(status.lastFailure?.message ?? '');
  const isReplacement = status.deployment.state === 'complete' && status.standbys !== undefined;
  if (!strongly && (!isReplacement || spec.packing === 'binpack')) return {};
  const started = pass.members.filter(
    ({ instance }) => instance.hash === hash && instance.readyMs !== undefined,
  );
  const agentIds = new Set([...(status.standbys ?? []), ...started.map(({ instance }) => instance.agentId)]);
  return { prefer: { agentIds, strongly } };
}

export function launchInstance(
  rollout: Rollout,
  launched: VersionRecord,
  grant: PlacementGrant,
  identity: Omit<LaunchIdentity, 'allowed'>,
  more: Partial<Instance>,
): ReturnType<Want['grant']> {
  const { spec, grant: allowed, mayGainPrivileges, version, hash, versionMs } = launched;
  const { id, directPorts = [] } = identity;
  const { inputs } = rollout;
  const { records } = rollout.pass;
  const kept = takeHostName(rollout, launched, more);
  const ports = reachablePorts(spec, grant.agent, identity.self?.ports ?? hostPortsOf(spec, grant.ports));
  const digests = inputs.digests(launched);
  const exclusive = exclusiveSources(spec);
  const portCheck = portCheckFor(rollout, launched);
  const filesId = takeFiles(rollout, launched, { id, agentId: grant.agent.id, ordinal: more.ordinal });
  const instance: Instance = {
    id,
    taskIds: taskIdsOf(spec, id),
    checks: containersOf(spec).map(({ health, ready }, i) => ({
      health: health !== undefined || (i === 0 && spec.imageCheck !== undefined),
      ready: ready?.statuses ?? (ready !== undefined || (i === 0 && portCheck !== undefined)),
    })),
    ...(portCheck && { portCheck }),
    agentId: grant.agent.id,
    host: grant.agent.hostname,
    ports: spec.ports.map(({ name, protocol }) => ({ name, port: ports[name]!, protocol })),
    ...(isInClusterNetwork(spec, grant.agent) && { clusterNetwork: true }),
    ...(directPorts.length > 0 && { directPorts }),
    ...(exclusive.length > 0 && { exclusive }),
    version,
    hash,
    launchedMs: grant.nowMs,
    ...(kept && { nameIndex: kept.nameIndex }),
    ...(filesId !== undefined && { filesId }),
    ...(digests && { inputs: digests }),
    ...more,
  };
  const env = {
    TEPUI_SERVICE: spec.name,
    TEPUI_VERSION: String(version),
    TEPUI_INSTANCE_ID: id,
    ...marathonVariables(spec, versionMs, ports),
    ...identity.env,
  };
  const pins = records.status()?.pins?.[hash];
  return {
    writes: [{ key: records.keyOf('instance', id), value: instance }],
    operations: [
      launchOperation(kept ? { ...spec, hostname: kept.hostname } : spec, grant, {
        ...identity,
        env,
        allowed,
        mayGainPrivileges,
        requiresVolumes: launched.requiresVolumes,
        installation: launched.installation,
        adminsUser: launched.adminsUser,
        pins,
        portCheck,
        filesId,
        lookups: inputs.lookups(launched),
        routedPorts: unprovenPorts(rollout, launched),
        unroutedPorts: unroutedPorts(spec, grant.agent),
      }),
    ],
  };
}
