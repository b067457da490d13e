// Works out the host access that a spec needs. An admin's spec gets common host paths and capabilities on every agent.
import { UNRESTRICTED, type AuthorGrant } from '../../../protocol/auth/index.js';
import {
  COMMON_CAPABILITIES,
  DEFAULT_CAPABILITIES,
  isCommonHostPath,
  isEmptyAccess,
  mergeAccess,
  parseCapability,
  type HostAccess,
} from '../../../base/primitives/index.js';
import {
  mayUseUnofferedHostPort,
  containersOf,
  type ContainerSpec,
  type Spec,
} from '../../../workloads/spec/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { EngineAgent, World } from '../engine/world.js';

/** Returns the host access that an agent's configuration must allow for the spec, or undefined if it needs none. */
export function neededHostAccess(spec: Spec, grant: AuthorGrant): HostAccess | undefined {
  const each = containersOf(spec).flatMap(
    (container) => containerAccess(container, grant === UNRESTRICTED) ?? [],
  );
  return each.length === 0 ? undefined : mergeAccess(each);
}

export function usesHost(container: ContainerSpec): boolean {
  return containerAccess(container, false) !== undefined;
}

function containerAccess(container: ContainerSpec, byAdmin: boolean): HostAccess | undefined {
  const { image, mounts, capAdd, capabilities = [], privileged } = container;
  if (image === undefined) return undefined;
  const onHost = mounts.filter(
    ({ source }) => source.startsWith('/') && !(byAdmin && isCommonHostPath(source)),
  );
  const given = [...DEFAULT_CAPABILITIES, ...(byAdmin ? COMMON_CAPABILITIES : [])];
  const access = {
    hostPaths: onHost.flatMap(({ source, readOnly }) => (readOnly ? [] : source)),
    readOnlyHostPaths: onHost.flatMap(({ source, readOnly }) => (readOnly ? source : [])),
    allowedCapabilities: [...capAdd, ...capabilities]
      .map(parseCapability)
      .flatMap((name) => (typeof name !== 'string' || given.includes(name) ? [] : name)),
    allowPrivileged: privileged,
    devices: container.devices.map(({ source }) => source),
    shareTypes: container.networkShares.map(({ type }) => type),
  };
  return isEmptyAccess(access) ? undefined : access;
}

/** Returns the spec's direct ports: fixed host ports that no agent has among its resources. Only an admin's spec gets them. */
export function findDirectPorts(world: World, spec: Spec, grant: AuthorGrant): api.TaskLaunchDirectPort[] {
  if (grant !== UNRESTRICTED || !mayUseUnofferedHostPort(spec)) return [];
  const agents = world.agents();
  return spec.ports.flatMap(({ hostPort: port, protocol }) =>
    port === undefined || agents.some((agent) => hasPort(agent, port)) ? [] : { port, protocol },
  );
}

function hasPort({ resources }: EngineAgent, port: number): boolean {
  return resources.some(
    ({ name, amount }) =>
      name === 'ports' &&
      amount.type === 'RANGES' &&
      amount.ranges.some(({ begin, end }) => begin <= port && port <= end),
  );
}
